// The form that creates a rota, or changes its weeks.
import { dayOf } from "../../clock.js";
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
  const offered = [...new Set([...receivers.map(({ name }) => name), ...rota.receivers])];
  const swaps = rota.swaps?.filter(({ receiver }) => !receiver || rota.receivers.includes(receiver));
  /** @param {"name" | "firstDay" | "handover"} key */
  const field = (key) => ({ required: true, value: rota[key], onInput: (/** @type {any} */ event) => setRota({ ...rota, [key]: event.target.value }) });
  return html`<form class="stacked" onSubmit=${submitting(() => putRota({ ...rota, name: rota.name.toLowerCase(), swaps }).then(close))}>
    ${!stored && html`<label class="field">${t("name")} <input autocomplete="off" maxlength="58" pattern="[A-Za-z0-9]+(-[A-Za-z0-9]+)*" ...${field("name")} /></label>
      <p class="hint">${t("rotas-name-hint")}</p>`}
    <${Weeks} chosen=${rota.receivers} offered=${offered} onChange=${(/** @type {string[]} */ names) => setRota({ ...rota, receivers: names })} />
    <div class="pair">
      <label class="field">${t("rotas-begin")} <input type="date" ...${field("firstDay")} /></label>
      <label class="field">${t("rotas-handover")} <input type="time" ...${field("handover")} /></label>
    </div>
    <${SelectionFields} selection=${rota.selection} onChange=${(/** @type {Rota["selection"]} */ selection) => setRota({ ...rota, selection })} />
    ${swaps?.length !== rota.swaps?.length && html`<p role="status" data-tone="warning">${t("rotas-swaps-dropped")}</p>`}
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions">
      <button class="main" disabled=${isBusy}>${t("rotas-save")}</button>
      <button type="button" onClick=${close}>${t("cancel")}</button>
    </div>
  </form>`;
}
