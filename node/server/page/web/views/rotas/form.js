// The form that creates a rota, or changes its weeks.
import { CallError } from "../../api.js";
import { dayOf, localTime } from "../../clock.js";
import { InputError } from "../../parse.js";
import { useWork } from "../../parts.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";
import { putRota } from "./rota.js";
import { SelectionFields } from "./selection.js";

/** @typedef {import("./rota.js").Rota & {selection?: import("./selection.js").AlarmSelection}} Rota */

/** Its first week began on this week's Monday. @returns {Rota} */
function newRota() {
  const monday = new Date(dayOf(Date.now()));
  monday.setUTCDate(monday.getUTCDate() - ((monday.getUTCDay() + 6) % 7));
  return { name: "", receivers: [], firstDay: monday.toISOString().slice(0, 10), handover: "08:00" };
}

/** If a new rota's first handover is later today, a swap of yesterday puts its first receiver on duty until then. @param {Rota} rota */
function swapsUntilHandover({ receivers, firstDay, handover }) {
  const now = Date.now();
  if (firstDay !== dayOf(now) || localTime(now) >= `${firstDay}T${handover}`) return [];
  const yesterday = new Date(firstDay);
  yesterday.setUTCDate(yesterday.getUTCDate() - 1);
  return [{ receiver: receivers[0], days: yesterday.toISOString().slice(0, 10) }];
}

/** What to correct if the cluster refuses a field of the request. @param {string} field */
function adviceFor(field) {
  switch (field) {
    case "name": return t("rotas-refused-field", { field: t("name") });
    case "first_day": return t("rotas-refused-field", { field: t("rotas-begin") });
    case "handover": return t("rotas-refused-field", { field: t("rotas-handover") });
    case "receivers": return t("rotas-refused-receivers");
    case "selection.systems": return t("rotas-refused-field", { field: t("selection-systems") });
    case "selection.districts": return t("rotas-refused-field", { field: t("selection-districts") });
    case "selection.kinds": return t("rotas-refused-kinds");
    case "selection.labels": return t("rotas-refused-labels");
    default: return "";
  }
}

/** A choice for each week, and one to add a week. @param {{chosen: string[], offered: string[], onChange: (names: string[]) => void}} props */
function Weeks({ chosen, offered, onChange }) {
  const weeks = chosen.length < offered.length ? [...chosen, ""] : chosen;
  /** A receiver that already has a week trades places. @param {number} index @param {string} name */
  const choose = (index, name) => {
    const traded = weeks.map((other) => (name && other === name ? weeks[index] : other));
    onChange(traded.with(index, name).filter(Boolean));
  };
  return weeks.map((name, index) => html`<label class="field">${t("rotas-week", { number: index + 1 })}
    <select required=${index === 0} value=${name} onChange=${(/** @type {any} */ event) => choose(index, event.target.value)}>
      <option value="">–</option>
      ${offered.map((one) => html`<option value=${one}>${one}</option>`)}
    </select>
  </label>`);
}

/** @param {{stored?: Rota, receivers: import("./rota.js").Receiver[], close: () => void}} props */
export function RotaForm({ stored, receivers, close }) {
  // It keeps the version that was opened, so that saving cannot undo a colleague's change.
  const [rota, setRota] = useState(stored ?? newRota());
  const { isBusy, error, submitting } = useWork();
  const [refused, setRefused] = useState("");
  const offered = [...new Set([...receivers.map(({ name }) => name), ...rota.receivers])];
  const swaps = rota.swaps?.filter(({ receiver }) => !receiver || rota.receivers.includes(receiver));
  /** @param {"name" | "firstDay" | "handover"} key */
  const field = (key) => ({ required: true, value: rota[key], onInput: (/** @type {any} */ event) => setRota({ ...rota, [key]: event.target.value }) });
  const submit = submitting(async () => {
    setRefused("");
    try {
      await putRota({ ...rota, name: rota.name.toLowerCase(), swaps: stored ? swaps : swapsUntilHandover(rota) });
    } catch (failure) {
      if (!(failure instanceof CallError) || !adviceFor(failure.field)) throw failure;
      setRefused(failure.field);
      throw new InputError(adviceFor(failure.field), { cause: failure });
    }
    close();
  });
  return html`<form class="stacked" onSubmit=${submit}>
    ${!stored && html`<label class="field">${t("name")} <input autocomplete="off" maxlength="58" pattern="[A-Za-z0-9]+(-[A-Za-z0-9]+)*" ...${field("name")} /></label>
      <p class="hint">${t("rotas-name-hint")}</p>`}
    <${Weeks} chosen=${rota.receivers} offered=${offered} onChange=${(/** @type {string[]} */ names) => setRota({ ...rota, receivers: names })} />
    <div class="pair">
      <label class="field">${t("rotas-begin")} <input type="date" ...${field("firstDay")} /></label>
      <label class="field">${t("rotas-handover")} <input type="time" ...${field("handover")} /></label>
    </div>
    <${SelectionFields} selection=${rota.selection} refused=${refused} onChange=${(/** @type {Rota["selection"]} */ selection) => setRota({ ...rota, selection })} />
    ${swaps?.length !== rota.swaps?.length && html`<p role="status" data-tone="warning">${t("rotas-swaps-dropped")}</p>`}
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions">
      <button class="main" disabled=${isBusy}>${t("rotas-save")}</button>
      <button type="button" onClick=${close}>${t("cancel")}</button>
    </div>
  </form>`;
}
