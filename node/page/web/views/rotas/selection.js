// What a rota or a receiver selects: in words, and as the fields of a form.
import { may } from "../../access.js";
import { Detail, kindName } from "../../parts.js";
import { SYSTEM_IDS } from "../../systems.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, full, short, t } from "../../words.js";

/**
 * @typedef {{systems?: string[], kinds?: string[], districts?: string[], labels?: Record<string, string>, rest?: boolean}} AlarmSelection
 * @typedef {{name: string, error?: string, severity?: string, served?: boolean, selection?: AlarmSelection, selectionProblem?: string}} Receiver
 */

const MODES = /** @type {const} */ (["everything", "some", "rest"]);

/** A link to who would be told about a twin. Those who cannot read the receivers get none. @param {{name: string}} props */
export function NotifiedLink({ name }) {
  const address = name ? `/notified?${new URLSearchParams({ name: short(name) })}` : "/notified";
  return mayAskWhoIsTold() && html`<a class="button" href=${address}>${t("notified-title")}</a>`;
}

export function mayAskWhoIsTold() {
  return may("read", { name: full("city/receiver-any"), kind: "receiver" });
}

/** @param {string} id */
export function systemTitle(id) {
  const known = SYSTEM_IDS.find((one) => one === id);
  return known ? t(`system-title-${known}`) : id;
}

/** @param {Record<string, string>} labels */
const labelTexts = (labels) => Object.entries(labels).map(([key, value]) => `${key}=${value}`);

/** @param {AlarmSelection} selection */
function inWords({ systems = [], kinds = [], districts = [], labels = {}, rest }) {
  if (rest) return t("selection-mode-rest");
  const lists = [systems.map(systemTitle), kinds.map((kind) => kindName(kind)), districts.map((district) => districtTitle(district)), labelTexts(labels)];
  return lists.filter((list) => list.length > 0).map((list) => list.join(", ")).join(" · ");
}

/** Nothing for one that selects everything. @param {{name: string, selection?: AlarmSelection, selectionProblem?: string}} props */
export function Selected({ name, selection, selectionProblem }) {
  return html`${selection && html`<p class="quiet">${t("selection-of", { name, selection: inWords(selection) })}</p>`}
    ${selectionProblem && html`<p data-tone="warning">${t("selection-problem", { name })} <${Detail} text=${selectionProblem} /></p>`}`;
}

/** @param {string} text */
const entriesOf = (text) => text.split(",").map((entry) => entry.trim()).filter(Boolean);

/** @param {string} text */
const labelsOf = (text) => Object.fromEntries(entriesOf(text).map((entry) => [entry.split("=")[0].trim(), entry.slice(entry.indexOf("=") + 1).trim()]));

/** The cluster checks the names. @param {{selection?: AlarmSelection, onChange: (selection: AlarmSelection) => void}} props */
export function SelectionFields({ selection, onChange }) {
  const [mode, setMode] = useState(selection?.rest ? "rest" : selection ? "some" : "everything");
  const { systems = [], kinds = [], districts = [], labels = {} } = selection ?? {};
  // The texts stay as they are typed, also while they end with a comma.
  const [texts, setTexts] = useState({ kinds: kinds.join(", "), districts: districts.join(", "), labels: labelTexts(labels).join(", ") });
  const choose = (/** @type {any} */ event) => {
    setMode(event.target.value);
    setTexts({ kinds: "", districts: "", labels: "" });
    onChange(event.target.value === "rest" ? { rest: true } : {});
  };
  const toggle = (/** @type {string} */ id) => onChange({ ...selection, systems: systems.includes(id) ? systems.filter((one) => one !== id) : [...systems, id] });
  /** @param {"kinds" | "districts" | "labels"} key @param {(text: string) => unknown} parse */
  const field = (key, parse) => ({
    autocomplete: "off",
    value: texts[key],
    onInput: (/** @type {any} */ event) => {
      setTexts({ ...texts, [key]: event.target.value });
      onChange({ ...selection, [key]: parse(event.target.value) });
    },
  });
  const isEmpty = systems.length + kinds.length + districts.length + Object.keys(labels).length === 0;
  return html`<label class="field">${t("selection-mode")}
      <select value=${mode} onChange=${choose}>${MODES.map((one) => html`<option value=${one}>${t(`selection-mode-${one}`)}</option>`)}</select>
    </label>
    ${mode === "some" && html`<fieldset class="stacked">
        <legend>${t("selection-systems")}</legend>
        ${SYSTEM_IDS.map((id) => html`<label><input type="checkbox" checked=${systems.includes(id)} onChange=${() => toggle(id)} /> ${systemTitle(id)}</label>`)}
      </fieldset>
      <label class="field">${t("selection-districts")} <input ...${field("districts", entriesOf)} /></label>
      <label class="field">${t("selection-kinds")} <input ...${field("kinds", entriesOf)} /></label>
      <label class="field">${t("selection-labels")} <input pattern="[^=,]+=[^,]*(,[^=,]+=[^,]*)*" ...${field("labels", labelsOf)} /></label>
      <p class="hint">${isEmpty ? t("selection-empty") : t("selection-hint")}</p>`}`;
}
