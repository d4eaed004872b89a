// What a twin does now: its main values, why, who controls it, and the buttons that take it over and give it back.
import { isCharted } from "../../chart.js";
import { NO_CONTACT, present } from "../../city.js";
import { isAttributeOverridden, isFieldbus, plantFault } from "../../fieldbus.js";
import { Act, Badge, Quality, isDeviceKind, isService, patch } from "../../parts.js";
import { Figure } from "../../parts/figures.js";
import { Icon } from "../../parts/icon.js";
import { Reason } from "../../reason.js";
import { reasonOf } from "../../sentences.js";
import { OWN_FROM } from "../../services.js";
import { html, useState } from "../../vendor/preact.js";
import { duration, isCapped, isShare, plainValue, quantity, shown as written, t, titleOf } from "../../words.js";
import { supersededAttributes } from "../connectors/deliveries.js";
import { LeftOut, isMissingCount } from "../formulas/formula.js";
import { missingCountOf } from "./results.js";
import { SetForm, heldText } from "./set.js";
import { OPERATOR, ageOf, allowedPriorities, isControl, valuesOf } from "./twin.js";

/** @typedef {import("./twin.js").Shown} Shown @typedef {{shown: Shown, attribute: Attribute}} Props */

const FIGURES_MAX = 3;

/** The first readings of a kind say most about its twins. @param {Shown} shown */
function mainAttributes({ twin, kind }) {
  const isFigure = (/** @type {Attribute} */ one) => isCharted(one) && !isFieldbus(one) && !isMissingCount(one) && !one.property && one.summary !== "direction";
  const readings = (kind.attributes ?? []).filter((one) => isFigure(one) && valuesOf(twin, one).reported);
  const own = isService(kind.name) ? readings.filter((one) => (one.number ?? 0) >= OWN_FROM && !one.writable) : readings;
  const superseded = supersededAttributes(twin);
  return own.filter((one) => !superseded.includes(one.name)).slice(0, FIGURES_MAX);
}

/** @param {Props} props */
function MainValue({ shown, attribute }) {
  const { reported } = valuesOf(shown.twin, attribute);
  const age = ageOf(shown, attribute);
  const amount = plainValue(reported?.value);
  const isPercent = isShare(attribute);
  const isQuantity = typeof amount === "number" && (isPercent || (attribute.unit && attribute.unit !== "SEC")) && !isCapped(amount, attribute);
  const figure = isQuantity ? quantity(isPercent ? amount * 100 : amount, isPercent ? "P1" : attribute.unit, Boolean(attribute.formula)) : { value: written(reported?.value, attribute) };
  const note = html`${titleOf(attribute)}<${Quality} quality=${reported?.quality} /><${LeftOut} count=${missingCountOf(shown.twin, attribute)} />
    ${age.isOld && html` <${Badge} state="noContact">${t("time-ago", { time: duration(age.ms) })}<//>`}`;
  return html`<div class=${[age.isOld && "old", typeof amount !== "number" && "word"].filter(Boolean).join(" ")}>
    <${Figure} ...${figure} note=${note} />
  </div>`;
}

/** @param {Props} props */
function Control({ shown, attribute }) {
  const [isOpen, setOpen] = useState(false);
  const { reported, desired, outranked } = valuesOf(shown.twin, attribute);
  const maySet = allowedPriorities(shown, attribute).length > 0;
  const isTaken = [desired, ...outranked].some((one) => one?.priority === OPERATOR);
  const release = shown.twin.releases?.find((one) => one.attribute === attribute.name);
  const unheld = release ? t("device-not-told", { value: written(release.value, attribute) }) : t("device-own-control");
  const cause = desired && (isAttributeOverridden(shown.twin, attribute) ? t("device-overridden") : plantFault(shown.twin));
  const title = titleOf(attribute);
  const action = isTaken ? t("device-change") : t("device-take-over");
  const giveBack = async () => {
    await patch({ name: shown.twin.device.name, clear: [attribute.name] });
    shown.again();
  };
  return html`<li class=${isTaken ? "control taken" : "control"}>
    <${Icon} name=${isTaken ? "hand" : "workflow"} tone=${isTaken ? "accent" : "quiet"} />
    <div class="control-text">
      <strong>${title}${desired && `: ${written(desired.value, attribute)}`}</strong>
      <div class="small quiet">${desired ? heldText(desired, desired.priority === OPERATOR) : unheld}</div>
      ${cause && html`<div class="small error">${t("device-may-not-follow", { cause })}</div>`}
      ${outranked.map((one) => html`<div class="small quiet">${t("device-afterwards", { value: written(one.value, attribute) })} · ${heldText(one)}</div>`)}
    </div>
    ${maySet && html`<div class="actions">
      <button type="button" aria-expanded=${isOpen} aria-label=${`${action}: ${title}`} onClick=${() => setOpen(!isOpen)}>${action}</button>
      ${isTaken && html`<${Act} class="main" work=${giveBack} label=${`${t("device-give-back")}: ${title}`}><${Icon} name="undo-2" />${t("device-give-back")}<//>`}
    </div>`}
    ${maySet && isOpen && html`<${SetForm} shown=${shown} attribute=${attribute} initial=${desired?.value ?? reported?.value} close=${() => setOpen(false)} />`}
  </li>`;
}

/** @param {Shown} shown */
const controlsOf = (shown) => (shown.kind.attributes ?? []).filter((one) => isControl(shown, one));

/** Whether a device has a hold and no contact. Its watchdog may then have ended the hold. @param {Shown} shown */
function isHoldInDoubt({ twin, kind, device }) {
  const hasHold = kind.attributes?.some((one) => one.writable && !one.property && valuesOf(twin, one).desired);
  return isDeviceKind(kind.name) && hasHold && present().state[device] === NO_CONTACT;
}

/** Whether `Now` has anything to show. @param {Shown} shown */
export function hasNow(shown) {
  return mainAttributes(shown).length > 0 || controlsOf(shown).length > 0 || Boolean(reasonOf(shown.twin));
}

/** @param {{shown: Shown}} props */
export function Now({ shown }) {
  const main = mainAttributes(shown);
  const controls = controlsOf(shown);
  const reason = reasonOf(shown.twin);
  return html`<div class="twin-now">
    ${isHoldInDoubt(shown) && html`<div class="small error">${t("device-last-known")}</div>`}
    ${main.length > 0 && html`<div class="figures">${main.map((one) => html`<${MainValue} key=${one.name} shown=${shown} attribute=${one} />`)}</div>`}
    ${reason && html`<${Reason} twin=${shown.twin} />`}
    ${controls.length > 0 && html`<ul>${controls.map((one) => html`<${Control} key=${one.name} shown=${shown} attribute=${one} />`)}</ul>`}
  </div>`;
}
