// The fields that choose a schedule's devices: a kind, and then some by name, or all with certain labels.
import { twinCounts } from "../../city.js";
import { parseLabel } from "../../filter.js";
import { KindChoice, usePolled } from "../../parts.js";
import { Segmented } from "../../parts/choices.js";
import { DistrictField } from "../../parts/district.js";
import { CITY, isSchedulable, maySchedule } from "../../schedules.js";
import { searchDevices } from "../../twins.js";
import { html, useId } from "../../vendor/preact.js";
import { short, t, titled } from "../../words.js";
import { Entries, entryOf, useTyped } from "./entries.js";
import { Picker } from "./picker.js";
import { initialValues } from "./values.js";

/** The labels of so many devices are suggested. */
const DEVICES_READ = 200;
const EVERY_MS = 60_000;

/** @param {Record<string, string>} [labels] */
const textsOf = (labels = {}) => Object.entries(labels).map(([key, value]) => `${key}=${value}`);

/** @param {import("./entries.js").EditorProps<Record<string, string>, string> & {kind: string}} props */
function LabelEditor({ initial = "", onEdit, kind }) {
  const { field } = useTyped({ text: initial }, ({ text }) => (text.trim() ? parseLabel(text.trim()) : undefined), onEdit);
  const { data } = usePolled(searchDevices, { search: "", max: DEVICES_READ, kinds: [kind] }, EVERY_MS);
  const suggested = new Set(/** @type {Device[]} */ (data ?? []).flatMap(({ labels }) => textsOf(labels)));
  const listId = useId();
  return html`<label class="wide">${t("label")} <input list=${listId} autocapitalize="off" placeholder=${t("forms-label-hint")} ...${field("text")} /></label>
    <datalist id=${listId}>${[...suggested].sort().map((text) => html`<option key=${text} value=${text} />`)}</datalist>`;
}

/** @param {Record<string, string>} [labels] */
export function labelEntries(labels = {}) {
  return Object.entries(labels).map(([key, value]) => entryOf(LabelEditor, { [key]: value }, `${key}=${value}`));
}

/** The inverse of `labelEntries`. @param {import("./draft.js").Draft["labels"]} entries @returns {Record<string, string>} */
export function labelsOf(entries) {
  return Object.fromEntries(entries.flatMap(({ value = {} }) => Object.entries(value)));
}

/** The labels of the devices of `kind` are suggested. @param {{kind: string}} props The others are `entries`, `errorsAt` and `onChange` of `Entries`. */
export function LabelFields({ kind, ...props }) {
  const additions = [{ title: t("schedules-add-label"), make: () => entryOf(LabelEditor) }];
  return html`<${Entries} field="labels" label=${t("schedules-labels")} shared=${{ kind }} additions=${additions} ...${props} />`;
}

/** @param {import("./draft.js").SectionProps} props */
export function DeviceFields({ draft, write, errorsAt }) {
  const { kind, district, choice, devices, labels } = draft;
  const isOffered = (/** @type {Kind} */ one) => one.name === kind || (isSchedulable(one) && twinCounts.value.has(one.name));
  const chooseKind = (/** @type {string} */ chosen) => write({ kind: chosen, devices: [], values: initialValues(chosen) });
  const isAllowed = (/** @type {Device} */ device) => maySchedule(device, labelsOf(labels));
  const picker = html`<${Picker} key=${kind} label=${t("schedules-search-devices")} kind=${kind} district=${draft.name && district !== CITY ? district : undefined}
    chosen=${devices} isAllowed=${isAllowed} onPick=${(/** @type {Device} */ device) => write({ devices: [...devices, short(device.name)] })}
    onDrop=${(/** @type {string} */ name) => write({ devices: devices.filter((one) => one !== name) })} />`;
  const districtField = !draft.name && html`<${DistrictField} value=${district === CITY ? "" : district} permission="steer" none=${t("all-districts")}
    onChange=${(/** @type {string} */ chosen) => write({ district: chosen || CITY })} />`;
  return html`
    <div>
      <label class="field">${t("kind")} <${KindChoice} value=${kind} filter=${isOffered} any=${t("add-choose")} onChange=${chooseKind} /></label>
      ${errorsAt("kind")}
    </div>
    ${kind && html`
      <${Segmented} label=${t("view-devices")} choices=${titled("schedules-choice", ["named", "all"])} chosen=${choice} onChoose=${(/** @type {any} */ id) => write({ choice: id })} />
      <div>${choice === "named" ? picker : districtField}${errorsAt("devices")}</div>
      ${(choice === "all" || labels.length > 0) && html`<${LabelFields} kind=${kind} entries=${labels} errorsAt=${errorsAt}
        onChange=${(/** @type {typeof labels} */ changed) => write({ labels: changed })} />`}
      ${choice === "all" && html`<p class="small quiet">${t("schedules-all-hint")}</p>`}`}`;
}
