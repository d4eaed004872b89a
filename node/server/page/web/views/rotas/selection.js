// What a rota or a receiver selects: in words, and as the fields of a form.
import { may } from "../../access.js";
import { isInDrillDistrict } from "../../city.js";
import { Detail, isRecord, kindName, kinds as knownKinds, useRead } from "../../parts.js";
import { SYSTEM_IDS, systemIdOf } from "../../systems.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, full, locale, short, t } from "../../words.js";

/**
 * @typedef {{systems?: string[], kinds?: string[], districts?: string[], labels?: Record<string, string>, rest?: boolean}} AlarmSelection
 * @typedef {{name: string, error?: string, severity?: string, workOrders?: boolean, served?: boolean, selection?: AlarmSelection, selectionProblem?: string}} Receiver
 */

const MODES = /** @type {const} */ (["everything", "some", "rest"]);
export const SEVERITIES = /** @type {const} */ (["informational", "low", "medium", "high", "critical"]);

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

/**
 * Warns if a receiver with a selection accepts a lower severity than every receiver of the rest, as `kvarter rota list` does.
 * @param {{rotas: {receivers: string[], selection?: AlarmSelection}[], receivers: Receiver[]}} props
 */
export function RestWarning({ rotas, receivers }) {
  const rank = (/** @type {Receiver} */ receiver) => SEVERITIES.findIndex((one) => one === receiver.severity);
  // An alarm reaches a receiver through one of its rotas, or directly if it is in none.
  const paths = receivers.filter((one) => one.severity && !one.workOrders).flatMap((receiver) => {
    const ofRotas = rotas.filter((rota) => rota.receivers.includes(receiver.name)).map((rota) => rota.selection);
    return (ofRotas.length > 0 ? ofRotas : [undefined]).map((ofRota) => ({ receiver, takesRest: receiver.selection?.rest || ofRota?.rest, selects: receiver.selection ?? ofRota }));
  });
  paths.sort((one, other) => rank(one.receiver) - rank(other.receiver));
  const rest = paths.find((path) => path.takesRest)?.receiver;
  const owner = paths.find((path) => path.selects && !path.takesRest)?.receiver;
  return rest && owner && rank(rest) > rank(owner) && html`<p data-tone="warning">${t("selection-rest-too-severe", { rest: rest.name, owner: owner.name })}</p>`;
}

/** @param {string} text */
const entriesOf = (text) => text.split(",").map((entry) => entry.trim()).filter(Boolean);

/** @param {string} text */
const labelsOf = (text) => Object.fromEntries(entriesOf(text).map((entry) => [entry.split("=")[0].trim(), entry.slice(entry.indexOf("=") + 1).trim()]));

/**
 * A checkbox for each name. One that is chosen stays in the list, even if it is no longer offered.
 * @param {{legend: string, offered: readonly string[], chosen: string[], title: (name: string) => string, isRefused: boolean, onChange: (names: string[]) => void}} props
 */
function Choices({ legend, offered, chosen, title, isRefused, onChange }) {
  const names = [...new Set([...offered, ...chosen])].sort((one, other) => title(one).localeCompare(title(other), locale()));
  const toggle = (/** @type {string} */ name) => onChange(chosen.includes(name) ? chosen.filter((one) => one !== name) : [...chosen, name]);
  return html`<fieldset class="stacked">
    <legend>${legend}</legend>
    <div class="selection-choices">
      ${names.map((name) => html`<label key=${name}><input type="checkbox" checked=${chosen.includes(name)} aria-invalid=${isRefused && chosen.includes(name)} onChange=${() => toggle(name)} /> ${title(name)}</label>`)}
    </div>
  </fieldset>`;
}

/** The kinds of the chosen systems, or of all if none is chosen. @param {string[]} systems */
function offeredKinds(systems) {
  const relevant = [...knownKinds.value.keys()].filter((kind) => !isRecord(kind) || systemIdOf(kind) !== "other");
  return relevant.filter((kind) => systems.length === 0 || systems.includes(systemIdOf(kind)));
}

/** `refused` is the field of the request that the cluster has refused. @param {{selection?: AlarmSelection, refused: string, onChange: (selection: AlarmSelection) => void}} props */
export function SelectionFields({ selection, refused, onChange }) {
  const [mode, setMode] = useState(selection?.rest ? "rest" : selection ? "some" : "everything");
  const { systems = [], kinds = [], districts = [], labels = {} } = selection ?? {};
  // The text stays as it is typed, also while it ends with a comma.
  const [labelText, setLabelText] = useState(labelTexts(labels).join(", "));
  const { data } = useRead("ClusterAdmin/GetClusterStatus", {}, 30_000);
  const allDistricts = /** @type {ClusterStatus} */ (data ?? {}).districts?.map(({ name }) => name.split("/")[1]) ?? [];
  const offeredDistricts = allDistricts.filter((district) => district !== "city" && !isInDrillDistrict(district));
  const choose = (/** @type {any} */ event) => {
    setMode(event.target.value);
    setLabelText("");
    onChange(event.target.value === "rest" ? { rest: true } : {});
  };
  /** @param {"systems" | "kinds" | "districts"} key */
  const list = (key) => ({
    legend: t(`selection-${key}`),
    chosen: selection?.[key] ?? [],
    isRefused: refused === `selection.${key}`,
    onChange: (/** @type {string[]} */ names) => onChange({ ...selection, [key]: names }),
  });
  const typeLabels = (/** @type {any} */ event) => {
    setLabelText(event.target.value);
    onChange({ ...selection, labels: labelsOf(event.target.value) });
  };
  const isEmpty = systems.length + kinds.length + districts.length + Object.keys(labels).length === 0;
  return html`<label class="field">${t("selection-mode")}
      <select value=${mode} onChange=${choose}>${MODES.map((one) => html`<option value=${one}>${t(`selection-mode-${one}`)}</option>`)}</select>
    </label>
    ${mode === "some" && html`<${Choices} ...${list("systems")} offered=${SYSTEM_IDS} title=${systemTitle} />
      <${Choices} ...${list("districts")} offered=${offeredDistricts} title=${districtTitle} />
      <${Choices} ...${list("kinds")} offered=${offeredKinds(systems)} title=${kindName} />
      <label class="field">${t("selection-labels")}
        <input pattern="[^=,]+=[^,]*(,[^=,]+=[^,]*)*" autocomplete="off" aria-invalid=${refused === "selection.labels"} value=${labelText} onInput=${typeLabels} />
      </label>
      <p class="hint">${isEmpty ? t("selection-empty") : t("selection-hint")}</p>`}`;
}
