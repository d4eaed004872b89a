// Sends commands to one device, and shows their receipts.
import { holdMaxMs } from "../../access.js";
import { CallError, change, readStream } from "../../api.js";
import { ValueInput } from "../../fields.js";
import { typedArguments } from "../../parse.js";
import { useWork } from "../../parts.js";
import { HOLD_DEFAULT_MS } from "../../parts/duration.js";
import { Card } from "../../parts/layout.js";
import { html, useEffect, useState } from "../../vendor/preact.js";
import { pause } from "../../wait.js";
import { moment, optionalText, shown, t, titleOf, unitOf } from "../../words.js";

const FINAL = ["COMMAND_STATE_SUCCEEDED", "COMMAND_STATE_FAILED", "COMMAND_STATE_EXPIRED", "COMMAND_STATE_CANCELLED"];
const RECEIPTS_MAX = 8;
/** The pause before a failed stream is opened again doubles from the first to the last. */
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 10_000;
/** The command has ended too long ago, or the user may no longer read it. */
const LASTING_REASONS = ["NOT_FOUND", "FORBIDDEN"];

/**
 * Notes each state of a command until it has ended. A stream fails when its node stops, or while the shard has no leader.
 * @param {string} name @param {(state: Command) => void} note @param {AbortSignal} signal
 */
async function follow(name, note, signal) {
  const collect = async (/** @type {AsyncGenerator<Command>} */ states) => {
    for await (const state of states) note(state);
  };
  let pauseMs = PAUSE_MIN_MS;
  while (!signal.aborted) {
    try {
      await readStream("CommandService/WatchCommand", { name }, collect, signal);
      return;
    } catch (error) {
      if (error instanceof CallError && LASTING_REASONS.includes(error.reason)) return;
    }
    await pause(pauseMs * (1 + Math.random() / 2));
    pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
  }
}

/** Commands that were sent from this tab, with each state that was seen. @param {string} name */
function useReceipts(name) {
  const key = `kvarter-commands ${name}`;
  const [commands, setCommands] = useState(/** @type {Command[][]} */ ([]));
  const note = (/** @type {Command} */ state) => setCommands((old) => {
    const mine = old.find((one) => one[0].name === state.name) ?? [];
    if (mine.at(-1)?.state === state.state) return old;
    const next = [[...mine, state], ...old.filter((one) => one !== mine)].slice(0, RECEIPTS_MAX);
    window.sessionStorage.setItem(key, JSON.stringify(next));
    return next;
  });
  const [abort] = useState(() => new AbortController());
  useEffect(() => {
    const kept = /** @type {Command[][]} */ (JSON.parse(window.sessionStorage.getItem(key) ?? "[]"));
    setCommands(kept);
    for (const states of kept) if (!FINAL.includes(states.at(-1)?.state ?? "")) follow(states[0].name, note, abort.signal);
    return () => abort.abort();
  }, [name]);
  const begin = (/** @type {Command} */ issued) => {
    note(issued);
    follow(issued.name, note, abort.signal);
  };
  return { commands, begin };
}

/** A command that was sent, with its arguments. @param {{command: Command, kind: Kind}} props */
function Sent({ command: { action = "", arguments: given = [] }, kind }) {
  const declared = kind.commands?.find((one) => one.name === action);
  const texts = given.map(({ name, value }) => {
    const argument = declared?.arguments?.find((one) => one.name === name);
    return `${titleOf(argument ?? { name })} ${shown(value, argument)}`;
  });
  return html`<strong>${titleOf(declared ?? { name: action })}</strong> ${texts.join(", ")}`;
}

/** "0s" asks for the time of the command's kind. @param {CommandKind} command @param {number} maxMs The user's longest hold. */
function holdTimeOf({ sets, holdS }, maxMs) {
  const usualMs = holdS ? holdS * 1000 : HOLD_DEFAULT_MS;
  return sets && usualMs > maxMs ? `${maxMs / 1000}s` : "0s";
}

/** @param {{device: import("../../access.js").Target, kind: Kind}} props */
export function Commands({ device, kind }) {
  const { name } = device;
  const [action, setAction] = useState("");
  const chosen = kind.commands?.find((command) => command.name === action);
  // A second click repeats the same request, which issues nothing. Other arguments make it a new one.
  const [requestId, setRequestId] = useState("");
  const { isBusy, error, submitting } = useWork();
  const { commands, begin } = useReceipts(name);
  const open = (/** @type {CommandKind | null} */ command) => {
    setAction(command?.name ?? "");
    setRequestId(crypto.randomUUID());
  };
  const submit = submitting(async (form) => {
    if (!chosen) return;
    const given = typedArguments(form, chosen);
    const holdTime = holdTimeOf(chosen, holdMaxMs(device));
    const issued = await change("CommandService/IssueCommand", { device: name, action: chosen.name, arguments: given, requestId, priority: "PRIORITY_OPERATOR", holdTime });
    open(null);
    begin(issued);
  });
  if (!kind.commands?.length) return null;
  return html`<${Card} title=${t("device-commands")}>
    <div class="actions">${kind.commands.map((command) => html`<button type="button" aria-pressed=${command === chosen} onClick=${() => open(command === chosen ? null : command)}>${titleOf(command)}</button>`)}</div>
    ${chosen && html`<form key=${action} class="inline" onSubmit=${submit} onInput=${() => setRequestId(crypto.randomUUID())}>
      ${(chosen.arguments ?? []).map((one) => html`<label>${titleOf(one)} <${ValueInput} attribute=${one} /> ${unitOf(one)}</label>`)}
      <button class="main" disabled=${isBusy}>${t("send")}</button>
      ${error && html`<span class="error" role="alert">${error}</span>`}
    </form>`}
    <ul class="receipts" aria-live="polite">${commands.map((states) => html`<li key=${states[0].name}>
      <${Sent} command=${states[0]} kind=${kind} />
      <ol>${states.map((one) => html`<li class=${one.state}><time>${moment(Date.parse(one.stateTime ?? ""))}</time> ${optionalText(`receipt-${one.state}`)}${one.detail && `: ${one.detail}`}</li>`)}</ol>
    </li>`)}</ul>
  <//>`;
}
