// On-call rotas as `rota.proto` has them, and who may change them.
import { may } from "../../access.js";
import { change } from "../../api.js";
import { full } from "../../words.js";

/**
 * @typedef {{receiver?: string, days: string, hours?: string}} Swap
 * @typedef {{name: string, receivers: string[], firstDay: string, handover: string, swaps?: Swap[], version?: string}} Rota
 * @typedef {{passed?: boolean, partlyPassed?: boolean, overridden?: boolean, partlyOverridden?: boolean}} SwapState
 * @typedef {{shifts?: Shift[], knownSinceTime?: string, warnings?: string[]}} Past
 * @typedef {{beginTime: string, endTime: string, callOrder?: string[], swapped?: boolean}} Shift
 * @typedef {{name: string, error?: string}} Receiver
 * @typedef {{rotas?: {rota: Rota, shifts?: Shift[], swapStates?: SwapState[], past?: Past}[], receivers?: Receiver[], escalateAfter?: string}} Listed
 */

const ANY_RECORD = { name: full("city/rota-any"), kind: "rota" };

export function maySeeRotas() {
  return may("read", ANY_RECORD);
}

export function mayChangeRotas() {
  return may("edit-records", ANY_RECORD);
}

/** Fails if somebody has changed the rota since it was read. @param {Rota} rota @returns {Promise<{swapStates?: SwapState[]}>} */
export function putRota(rota) {
  return change("RotaService/PutRota", { rota });
}
