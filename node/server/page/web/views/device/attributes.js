// The values of a twin as a table: readings with their desired values, properties, and the content of a record.
import { isFieldbus } from "../../fieldbus.js";
import { Act, Badge, Quality, isRecord, isService, patch } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { isSchedule } from "../../schedules.js";
import { RecordText, Sentences, reasonText } from "../../sentences.js";
import { districtOf } from "../../town.js";
import { ListTable, ValueLine } from "../../values.js";
import { html, useState } from "../../vendor/preact.js";
import { duration, shortMoment, shown as written, t, titleOf } from "../../words.js";
import { LeftOut } from "../formulas/formula.js";
import { isPart, selectedDistricts } from "./part.js";
import { Derivation, missingCountOf } from "./results.js";
import { SetForm, heldText } from "./set.js";
import { OPERATOR, ageOf, allowedPriorities, isControl, valuesOf } from "./twin.js";

/** @typedef {import("./twin.js").Shown} Shown @typedef {{shown: Shown, attribute: Attribute}} RowProps */

/** From this age on, a reading says how old it is, also if no newer one is due. */
const AGE_SHOWN_MS = 3_600_000;

/** Whether an attribute has one value without an age. @param {Shown} shown @param {Attribute} attribute */
export const isFact = ({ twin, kind }, attribute) => (isRecord(kind.name) && !(isSchedule(twin.device) && attribute.derived)) || Boolean(attribute.property);

/** @param {RowProps} props */
function Outranked({ shown, attribute }) {
  return valuesOf(shown.twin, attribute).outranked.map((one) => html`<div class="small quiet">${t("device-afterwards", { value: written(one.value, attribute) })} · ${heldText(one)}</div>`);
}

/** The priorities whose values end when the user removes a value or gives it back. @param {RowProps} props */
function clearedPriorities({ shown, attribute }) {
  const { property, desired, outranked } = valuesOf(shown.twin, attribute);
  const isOverridden = [desired, ...outranked].some((one) => one?.priority === OPERATOR);
  // Ending a temporary override keeps the value from the registration. Every personal value has an end.
  const isTemporary = desired?.untilTime && !attribute.personalDays;
  const ends = (/** @type {string} */ priority) => (priority === OPERATOR ? isOverridden || (property && !attribute.writable) : (property || isOverridden) && !isTemporary);
  return allowedPriorities(shown, attribute).filter(ends);
}

/**
 * An attribute's title, the cell `children` and its buttons. Below them come its form, the tables of a list, or its formula.
 * @param {RowProps & {values: {value?: Value, caption?: string}[], isOld?: boolean, children: any}} props
 *   `values`: those that the cell shows. The form begins with the first.
 */
function Row({ shown, attribute, values, isOld = false, children }) {
  const [isOpen, setOpen] = useState(false);
  const title = titleOf(attribute);
  // A control has its buttons in `Now`.
  const canSet = allowedPriorities(shown, attribute).length > 0 && !isControl(shown, attribute);
  const cleared = canSet ? clearedPriorities({ shown, attribute }) : [];
  const clear = async () => {
    for (const priority of cleared) await patch({ name: shown.twin.device.name, clear: [attribute.name], priority });
    shown.again();
    setOpen(false);
  };
  const canRemove = cleared.length > 0 && isFact(shown, attribute);
  const canGiveBack = cleared.length > 0 && !canRemove;
  const giveBack = isService(shown.kind.name) ? t("device-reset") : t("device-give-back");
  const hasTable = attribute.type === "VALUE_TYPE_LIST" && values.some(({ value }) => value && value.text !== "[]");
  return html`<tr class=${isOld ? "old" : ""}>
      <th scope="row">${title}</th>
      <td>${children}${canGiveBack && html`<div><${Act} work=${clear} label=${`${giveBack}: ${title}`}>${giveBack}<//></div>`}</td>
      <td class="edit">${canSet && html`<button type="button" class="bare" aria-expanded=${isOpen} aria-label=${t("device-set", { name: title })} onClick=${() => setOpen(!isOpen)}>
        <${Icon} name="pencil" />
      </button>`}</td>
    </tr>
    ${isOpen && canSet && html`<tr><td colspan="3" class="below">
      <${SetForm} shown=${shown} attribute=${attribute} initial=${values[0]?.value} close=${() => setOpen(false)} />
      ${canRemove && html`<${Act} class="plain" work=${clear} label=${t("remove-named", { title })}><${Icon} name="trash-2" />${t("remove")}<//>`}
    </td></tr>`}
    ${!isOpen && hasTable && html`<tr><td colspan="3" class="below">
      ${values.map((list) => html`<${ListTable} attribute=${attribute} district=${districtOf(shown.twin.device)} ...${list} />`)}
    </td></tr>`}
    ${attribute.formula && html`<tr><td colspan="3" class="below"><${Derivation} shown=${shown} attribute=${attribute} /></td></tr>`}`;
}

/** @param {RowProps} props */
function ReadingRow({ shown, attribute }) {
  const { reported, desired } = valuesOf(shown.twin, attribute);
  const age = ageOf(shown, attribute);
  const hasAge = age.isOld || (age.ms > AGE_SHOWN_MS && age.ms !== Infinity && (!attribute.derived || attribute.formula) && !isService(shown.kind.name));
  const preset = isService(shown.kind.name) ? shown.kind.safeState?.[attribute.name] : undefined;
  const absence = attribute.formula ? t("formulas-no-value") : t("device-not-reported");
  const isDesiredApart = desired && JSON.stringify(reported?.value) !== JSON.stringify(desired.value);
  const values = [];
  if (isDesiredApart) values.push({ value: desired.value, caption: t("device-desired") });
  if (reported) values.push({ value: reported.value, caption: isDesiredApart ? t("device-reported") : undefined });
  const hasSentences = isService(shown.kind.name) || isSchedule(shown.twin.device) || attribute.name === "deliveryProblem";
  const isSaid = hasSentences && attribute.type === "VALUE_TYPE_TEXT" && !attribute.refersTo && reported?.value?.text;
  const line = (/** @type {Value | undefined} */ value) => html`<${ValueLine} attribute=${attribute} value=${value} district=${districtOf(shown.twin.device)} />`;
  return html`<${Row} shown=${shown} attribute=${attribute} values=${values} isOld=${age.isOld}>
    ${isSaid ? html`<${Sentences} text=${reported?.value?.text} kind=${shown.kind.name} district=${districtOf(shown.twin.device)} />` : reported && line(reported.value)}
    ${!reported && !desired && html`<span class="quiet">${preset ? t("device-by-default", { value: written(preset, attribute) }) : absence}</span>`}
    <${Quality} quality=${reported?.quality} /><${LeftOut} count=${missingCountOf(shown.twin, attribute)} />
    ${attribute.summary === "amount" && reported?.observeTime && html`<div class="small quiet">${t("formulas-in-hour", { time: shortMoment(Date.parse(reported.observeTime)) })}</div>`}
    ${reported?.quality === "QUALITY_UNCERTAIN" && html`<div class="small quiet">${reasonText(shown.kind.name, { sentences: reported.doubtSentences }) || t("uncertain-hint")}</div>`}
    ${hasAge && html`<div class="age small quiet">${t("time-ago", { time: duration(age.ms) })}${age.isOld && html` <${Badge} state="noContact">${t("device-old")}<//>`}</div>`}
    ${desired && !isControl(shown, attribute) && html`
      ${isDesiredApart && html`<div>${reported && `${t("device-desired")}: `}${line(desired.value)}</div>`}
      <div class="small quiet">${heldText(desired)}</div>
      <${Outranked} shown=${shown} attribute=${attribute} />`}
  <//>`;
}

/** @param {RowProps & {value: Value | undefined}} props */
function FactValue({ shown: { twin }, attribute, value }) {
  if (attribute.name === "description" && value?.text) return html`<${RecordText} twin=${twin} text=${value.text} />`;
  if (attribute.name === "districts" && value?.text && isPart(twin)) return html`${selectedDistricts(twin)}`;
  return html`<${ValueLine} attribute=${attribute} value=${value} district=${districtOf(twin.device)} />`;
}

/** A label can stand in for a reference. @param {RowProps} props */
function FactRow({ shown, attribute }) {
  const { property, reported, desired } = valuesOf(shown.twin, attribute);
  const label = attribute.refersTo && shown.twin.device.labels?.[attribute.name];
  const value = desired?.value ?? property ?? reported?.value ?? (label ? { text: label } : undefined);
  const isReportedOtherwise = reported && JSON.stringify(reported.value) !== JSON.stringify(value);
  // Every personal value has an end, which nobody has chosen.
  const held = desired?.holder && (isRecord(shown.kind.name) ? desired.priority === OPERATOR && heldText({ ...desired, untilTime: undefined }) : heldText(desired));
  return html`<${Row} shown=${shown} attribute=${attribute} values=${[{ value }]}>
    <${FactValue} shown=${shown} attribute=${attribute} value=${value} />
    ${held && html`<div class="small quiet">${held}</div>`}
    ${reported && html`<div class="small quiet">${isReportedOtherwise ? t("device-device-reports", { value: written(reported.value, attribute) }) : t("device-reported-by-device")}</div>`}
    ${!isRecord(shown.kind.name) && html`<${Outranked} shown=${shown} attribute=${attribute} />`}
  <//>`;
}

/** Whether an attribute has a row. A reading that has no value and is neither set nor computed has none. @param {Shown} shown @param {Attribute} attribute */
export function hasRow(shown, attribute) {
  const { reported, desired } = valuesOf(shown.twin, attribute);
  const isBlank = isFieldbus(attribute) && reported?.value?.text === "";
  return isFact(shown, attribute) || Boolean(attribute.writable || attribute.formula || (reported && !isBlank) || desired);
}

/** @param {{shown: Shown, attributes: Attribute[], label: string}} props */
export function Values({ shown, attributes, label }) {
  return html`<table class="attributes" aria-label=${label}><tbody>
    ${attributes.map((attribute) => html`<${isFact(shown, attribute) ? FactRow : ReadingRow} key=${attribute.name} shown=${shown} attribute=${attribute} />`)}
  </tbody></table>`;
}
