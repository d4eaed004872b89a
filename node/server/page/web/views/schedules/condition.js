// The fields of a condition. People type where it starts and where it stops; the hysteresis is the difference.
import { isCharted } from "../../chart.js";
import { present, twinCounts } from "../../city.js";
import { InputError, editable, parseValue } from "../../parse.js";
import { KindChoice, attributeOf, isDeviceKind, kinds } from "../../parts.js";
import { parseDuration } from "../../parts/duration.js";
import { useDevices } from "../../twins.js";
import { html, useEffect, useRef } from "../../vendor/preact.js";
import { exactDuration, short, t, titleOf, titleOfName, unitOf, valueTitle } from "../../words.js";
import { Entries, TextEditor, entryOf, useTyped } from "./entries.js";
import { Picker } from "./picker.js";
import { delayMs, difference, stopLimit } from "./syntax.js";

/**
 * @typedef {import("../../schedules.js").Condition} Condition
 * @typedef {{kind: string, sensor: string, reading: string, sign: string, start: string, stop: string, startDelay: string, stopDelay: string}} Typed
 */

const CONDITIONS_MAX = 4;
/** @type {Typed} */
const EMPTY = { kind: "", sensor: "", reading: "", sign: ">", start: "", stop: "", startDelay: "", stopDelay: "" };

/** @param {string} kind */
const readingsOf = (kind) => (kinds.value.get(kind)?.attributes ?? []).filter((one) => isCharted(one) && !one.property);

/** The values and titles of an enum or a boolean; absent for a number. @param {Attribute} attribute */
function choicesOf(attribute) {
  if (attribute.type === "VALUE_TYPE_BOOLEAN") return [["true", t("yes")], ["false", t("no")]];
  return attribute.values?.map((value) => [value, valueTitle(attribute, value)]);
}

/** @param {string} sign */
function labelsOf(sign) {
  if (sign === ">") return { start: t("schedules-start-above"), stop: t("schedules-stop-below"), order: t("schedules-stop-not-below") };
  return { start: t("schedules-start-below"), stop: t("schedules-stop-above"), order: t("schedules-stop-not-above") };
}

/** Such as `> 1.8 hysteresis 1.2`. @param {Typed} typed @param {Attribute} attribute @throws {InputError} */
function typedLimits({ sign, start, stop }, attribute) {
  const labels = labelsOf(sign);
  const amount = (/** @type {string} */ text, /** @type {string} */ label) => Number(parseValue({ ...attribute, type: "VALUE_TYPE_NUMBER" }, text, label).number);
  const limit = amount(start, labels.start);
  const stopAt = stop.trim() ? amount(stop, labels.stop) : limit;
  const hysteresis = sign === ">" ? difference(limit, stopAt) : difference(stopAt, limit);
  if (hysteresis < 0) throw new InputError(labels.order);
  return hysteresis > 0 ? `${sign} ${limit} hysteresis ${hysteresis}` : `${sign} ${limit}`;
}

/** Such as `for 60s`; empty without a delay. @param {string} option @param {string} typed @param {string} label @throws {InputError} */
function typedDelay(option, typed, label) {
  if (["", "0"].includes(typed.trim())) return "";
  const seconds = Math.ceil(parseDuration(typed, label) / 1000);
  return seconds % 60 === 0 ? `${option} ${seconds / 60}m` : `${option} ${seconds}s`;
}

/** @param {Typed} typed @throws {InputError} */
function typedCondition(typed) {
  const attribute = attributeOf(typed.kind, typed.reading);
  if (!typed.sensor || !attribute || !typed.start.trim()) return undefined;
  return [
    `${typed.sensor}.${typed.reading}`,
    choicesOf(attribute) ? `= ${typed.start}` : typedLimits(typed, attribute),
    typedDelay("for", typed.startDelay, t("schedules-start-delay")),
    typedDelay("clear_after", typed.stopDelay, t("schedules-stop-delay")),
  ].filter(Boolean).join(" ");
}

/** @param {Condition} condition @returns {Typed} */
function fieldsOf(condition) {
  const { sensor, attribute, comparison, limit, hysteresis, startDelay, stopDelay } = condition;
  const delayText = (/** @type {string | undefined} */ delay) => (delayMs(delay) > 0 ? exactDuration(delayMs(delay)) : "");
  return {
    kind: present().kindOf(sensor),
    sensor,
    reading: attribute,
    sign: comparison === "COMPARISON_LESS" ? "<" : ">",
    start: editable(limit),
    stop: hysteresis ? editable({ number: stopLimit(condition) }) : "",
    startDelay: delayText(startDelay),
    stopDelay: delayText(stopDelay),
  };
}

/** @param {{attribute: Attribute, typed: Typed, field: (name: keyof Typed) => object}} props */
function LimitFields({ attribute, typed, field }) {
  const choices = choicesOf(attribute);
  if (choices) {
    return html`<label>${t("schedules-on-while")} <select ...${field("start")}>
      <option value="">${t("add-choose")}</option>${choices.map(([value, title]) => html`<option value=${value}>${title}</option>`)}
    </select></label>`;
  }
  const labels = labelsOf(typed.sign);
  const withUnit = (/** @type {string} */ label) => [label, unitOf(attribute)].filter(Boolean).join(", ");
  return html`<label>${t("schedules-on-while")} <select ...${field("sign")}>
      <option value=">">${t("schedules-high")}</option><option value="<">${t("schedules-low")}</option>
    </select></label>
    <label>${withUnit(labels.start)} <input ...${field("start")} /></label>
    <label>${withUnit(labels.stop)} <input placeholder=${typed.start} ...${field("stop")} /></label>`;
}

/** @param {import("./entries.js").EditorProps<string, Typed>} props */
function ConditionEditor({ initial = EMPTY, onEdit }) {
  const { typed, write, field } = useTyped(initial, typedCondition, onEdit);
  const { kind, sensor, reading } = typed;
  const devices = useDevices(sensor ? [sensor] : []);
  const attribute = attributeOf(kind, reading);
  const readingField = useRef(/** @type {HTMLElement | null} */ (null));
  // The picker had the focus.
  useEffect(() => {
    if (typed !== initial) readingField.current?.focus();
  }, [sensor]);
  if (!sensor) {
    const hasReadings = (/** @type {Kind} */ { name }) => isDeviceKind(name) && twinCounts.value.has(name) && readingsOf(name).length > 0;
    const pick = (/** @type {Device} */ device) => write({ kind: device.kind, sensor: short(device.name), reading: readingsOf(device.kind)[0]?.name ?? "" });
    return html`<label class="wide">${t("schedules-sensor-kind")} <${KindChoice} value=${kind} filter=${hasReadings} onChange=${(/** @type {string} */ one) => write({ kind: one })} /></label>
      <${Picker} label=${t("schedules-search-sensor")} kind=${kind} chosen=${[]} onPick=${pick} />`;
  }
  const chooseReading = (/** @type {any} */ event) => write({ reading: event.target.value, start: "", stop: "" });
  return html`<p class="facts wide"><strong>${titleOfName(sensor, devices.get(sensor))}</strong>
      <button type="button" class="plain" onClick=${() => write({ sensor: "" })}>${t("schedules-other-sensor")}</button></p>
    <div class="pair wide">
      <label>${t("schedules-reading")} <select ref=${readingField} value=${reading} onInput=${chooseReading}>
        ${readingsOf(kind).map((one) => html`<option value=${one.name}>${titleOf(one)}</option>`)}
      </select></label>
      ${attribute && html`<${LimitFields} attribute=${attribute} typed=${typed} field=${field} />`}
      <label>${t("schedules-start-delay")} <input placeholder=${t("schedules-delay-hint")} ...${field("startDelay")} /></label>
      <label>${t("schedules-stop-delay")} <input placeholder=${t("schedules-delay-hint")} ...${field("stopDelay")} /></label>
    </div>`;
}

/** A condition for which the form has no fields is edited as text. @param {string} text @param {Condition} [condition] what it means */
export function conditionEntry(text, condition) {
  const fields = condition?.limit && fieldsOf(condition);
  const hasFields = fields && readingsOf(fields.kind).some(({ name }) => name === fields.reading);
  return hasFields ? entryOf(ConditionEditor, text, fields) : entryOf(TextEditor, text);
}

/** @param {import("./draft.js").SectionProps} props */
export function ConditionFields({ draft: { when }, write, errorsAt }) {
  const additions = when.length < CONDITIONS_MAX ? [{ title: t("schedules-add-condition"), make: () => entryOf(ConditionEditor) }] : [];
  return html`<${Entries} field="when" label=${t("schedules-conditions")} entries=${when} errorsAt=${errorsAt} additions=${additions}
      onChange=${(/** @type {typeof when} */ changed) => write({ when: changed })} />
    ${when.length > 0 && html`<p class="small quiet">${t("schedules-conditions-hint")}</p>`}`;
}
