// The swaps of a rota, and the form that adds one.
import { dayOf } from "../../clock.js";
import { Act, useWork } from "../../parts.js";
import { Card, Row } from "../../parts/layout.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";
import { endsOf } from "../schedules/syntax.js";
import { clockText, daysText, hoursText } from "../schedules/wording.js";
import { mayChangeRotas, putRota } from "./rota.js";

/**
 * @typedef {import("./rota.js").Rota} Rota
 * @typedef {import("./rota.js").SwapState} SwapState
 */

const SATURDAY = 6;

/** The next Saturday, which may be today, and the Monday after it. */
function weekend() {
  const date = new Date(dayOf(Date.now()));
  date.setUTCDate(date.getUTCDate() + SATURDAY - date.getUTCDay());
  const first = date.toISOString().slice(0, 10);
  date.setUTCDate(date.getUTCDate() + 2);
  return { first, last: date.toISOString().slice(0, 10) };
}

/** @param {{rota: Rota, backup?: string, onAdd: (state: SwapState) => void, close: () => void}} props */
export function SwapForm({ rota, backup = rota.receivers[0], onAdd, close }) {
  const [draft, setDraft] = useState({ ...weekend(), receiver: backup, begin: rota.handover, end: rota.handover });
  const [isDaily, setDaily] = useState(false);
  const { isBusy, error, submitting } = useWork();
  /** @param {keyof typeof draft} key */
  const field = (key) => ({ value: draft[key], onInput: (/** @type {any} */ event) => setDraft({ ...draft, [key]: event.target.value }) });
  const submit = submitting(async () => {
    const { receiver, first, last, begin, end } = draft;
    const swap = isDaily ? { receiver, days: `${first}..${last}`, hours: `${begin}..${end}` } : { receiver, days: `${first}T${begin}..${last}T${end}` };
    const { swapStates } = await putRota({ ...rota, swaps: [...(rota.swaps ?? []), swap] });
    onAdd(swapStates?.at(-1) ?? {});
    close();
  });
  return html`<form class="stacked" onSubmit=${submit}>
    <label class="field">${t("rotas-stand-in")} <select ...${field("receiver")}>
      ${rota.receivers.map((name) => html`<option value=${name}>${name}</option>`)}
      <option value="">${t("rotas-gap")}</option>
    </select></label>
    <div class="pair">
      <label class="field">${t("rotas-first-day")} <input type="date" required ...${field("first")} /></label>
      <label class="field">${t("rotas-last-day")} <input type="date" required min=${draft.first} ...${field("last")} /></label>
      <label class="field">${isDaily ? t("rotas-daily-from") : t("rotas-from-time")} <input type="time" required ...${field("begin")} /></label>
      <label class="field">${isDaily && draft.end <= draft.begin ? t("rotas-until-next-day") : t("rotas-until")} <input type="time" required min=${!isDaily && draft.first === draft.last ? draft.begin : ""} ...${field("end")} /></label>
    </div>
    <label><input type="checkbox" checked=${isDaily} onChange=${() => setDaily(!isDaily)} /> ${t("rotas-daily")}</label>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions">
      <button class="main" disabled=${isBusy}>${t("rotas-save")}</button>
      <button type="button" onClick=${close}>${t("cancel")}</button>
    </div>
  </form>`;
}

/** @param {string} moment Such as `2027-01-08T15:00`. */
function momentText(moment) {
  const [day, hour, minute] = moment.split(/[T:]/);
  return `${daysText(day)}, ${clockText(Number(hour) * 60 + Number(minute))}`;
}

/** @param {import("./rota.js").Swap} swap */
function timesText({ days, hours }) {
  if (days.includes(":")) return endsOf(days).map(momentText).join(" – ");
  return hours ? `${daysText(days)} · ${hoursText(hours)}` : daysText(days);
}

/** Its times, and why it does less than they say. @param {{swap: import("./rota.js").Swap, state?: SwapState}} props */
function About({ swap, state = {} }) {
  const overridden = (state.overridden && t("rotas-swap-overridden")) || (state.partlyOverridden && t("rotas-swap-partly-overridden"));
  return html`${timesText(swap)}${state.passed && ` · ${t("rotas-swap-passed")}`}${overridden && html` · <span data-tone="warning">${overridden}</span>`}`;
}

/** The newest first. @param {{rota: Rota, states: SwapState[], onChange: () => void}} props */
export function Swaps({ rota, states, onChange }) {
  const { swaps = [] } = rota;
  const rows = swaps.map((swap, index) => {
    const undo = () => putRota({ ...rota, swaps: swaps.toSpliced(index, 1) }).then(onChange);
    return html`<${Row} title=${swap.receiver || t("rotas-gap")} subtitle=${html`<${About} swap=${swap} state=${states[index]} />`} action=${mayChangeRotas() && html`<${Act} work=${undo}>${t("rotas-undo")}<//>`} />`;
  });
  return rows.length > 0 && html`<${Card} title=${t("rotas-swaps")} isFlush><ul>${rows.toReversed()}</ul><//>`;
}
