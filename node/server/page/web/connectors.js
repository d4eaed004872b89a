// Lists the connectors, and binds devices to them. The rules are those of `actors/src/twins/decide/bindings.rs`.
import { holdMaxMs, may, maySome } from "./access.js";
import { change } from "./api.js";
import { getTwins, listTwins, useList } from "./parts.js";
import { short } from "./words.js";

/**
 * @typedef {{device: string, connector: string, address: string, confirmed?: boolean, dryRun?: boolean}} BindingRequest Names are in full.
 * @typedef {{state: `BINDING_STATE_${"DONE" | "WAITING" | "UNCONFIRMED" | "CONTESTED" | "REFUSED"}`, error?: string}} BindingOutcome
 */

export const KIND = "connector";
export const CONNECTORS_MAX = 100;

export function maySeeConnectors() {
  return maySome("read", { kind: KIND });
}

export function useConnectors() {
  return useList(maySeeConnectors() ? { parent: "districts/-", kind: KIND, pageSize: CONNECTORS_MAX + 1 } : null, CONNECTORS_MAX + 1, 3000);
}

/** The full name by which bindings know a connector. Its twin has another one after a move, or if it runs on several servers. @param {Twin} twin */
export function connectorOf({ device, binding }) {
  return binding?.connector ?? device.name;
}

/** @param {string} connector a full name, as in a binding @param {Twin[]} [twins] those of the connectors */
export function twinOfConnector(connector, twins = []) {
  return twins.find((twin) => connectorOf(twin) === connector);
}

/**
 * If `device` is the last twin of a connector that has devices, returns the connector's short name and their number.
 * @param {Device} device @returns {Promise<{connector: string, count: number} | null>}
 */
export async function readAbandoned({ name, kind }) {
  const [own] = kind === KIND ? await getTwins([name]) : [];
  const connector = own?.binding?.connector;
  if (!connector) return null;
  const { twins } = await listTwins({ parent: "districts/-", filter: { connector } });
  const others = twins.filter(({ device, binding }) => binding?.connector === connector && device.name !== name);
  if (others.length === 0 || others.some(({ device }) => device.kind === KIND)) return null;
  return { connector: short(connector), count: others.length };
}

/** A first binding needs `configure`. A change also needs `steer`, without the limit of a vendor. @param {Twin} twin */
export function mayBind({ device, binding }) {
  const mayChange = may("steer", device) && holdMaxMs(device) === Infinity;
  return may("configure", device) && (!binding || mayChange);
}

/** It is safe to repeat. An empty address keeps the present one. @param {BindingRequest} request @returns {Promise<BindingOutcome>} */
export async function bind({ device, address, ...request }) {
  const { outcomes } = await change("ConnectorService/BindDevices", { ...request, devices: [{ device, address }] });
  return outcomes[0];
}
