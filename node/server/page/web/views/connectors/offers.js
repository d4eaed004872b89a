// The listed devices whose messages reach a connector to which they are not bound, each with an offer to bind it.
import { present } from "../../city.js";
import { KIND, connectorOf, mayBind } from "../../connectors.js";
import { rowsOf } from "../../content.js";
import { ReadStatus, getTwins, isDeviceKind, usePolled, withCode } from "../../parts.js";
import { Row } from "../../parts/layout.js";
import { namesWithSensors, readStatedSensors, sensorKey, sensorKeyOf } from "../../sensors.js";
import { allIn, partsOf } from "../../sentences/templates.js";
import { TwinLink, isTwinName } from "../../twins.js";
import { html, useMemo, useState } from "../../vendor/preact.js";
import { full, short, t, twinTitle } from "../../words.js";
import { BindingDialog } from "../device/binding.js";

/** @typedef {{twin: Twin, sender: string}} Offer `sender` is empty if the connector has only named the device. */

const SENSORS_EVERY_MS = 120_000;
const BINDINGS_EVERY_MS = 5000;

/** @param {Twin} twin of a connector */
function sendersOf(twin) {
  return rowsOf(KIND, "unknownSenders", twin).map(({ sender }) => sender);
}

/** The full names of the devices that a connector has found itself, and has refused because they are bound to another one. @param {Twin} twin */
function boundElsewhere(twin) {
  const sentences = rowsOf(KIND, "refusals", twin).flatMap(({ reason }) => allIn(partsOf(reason) ?? []));
  return sentences.filter(({ template }) => template.code === "bound_to_other").map(({ values }) => values.device).filter(isTwinName).map(full);
}

/** @param {Twin} twin of a connector @param {Twin[]} devices those that may belong to its senders @returns {Offer[]} */
function offersOf(twin, devices) {
  const isOwn = (/** @type {Twin} */ { binding }) => binding?.connector === connectorOf(twin);
  // If one of the connector's own devices has the sensor, no other device gets an offer for it.
  const served = new Set(devices.filter(isOwn).map(sensorKeyOf));
  const senders = new Map(sendersOf(twin).map((sender) => [sensorKey(sender), sender]));
  const refused = boundElsewhere(twin);
  return devices
    .filter((one) => isDeviceKind(one.device.kind) && one.device.kind !== KIND && !served.has(sensorKeyOf(one)))
    .map((one) => ({ twin: one, sender: senders.get(sensorKeyOf(one)) ?? "" }))
    .filter((offer) => offer.sender || refused.includes(offer.twin.device.name));
}

/**
 * Reads the sensors of the city once for all connectors, and only while one of them has an unknown sender.
 * @param {Twin[]} connectors @returns {{data: Record<string, string> | null, error: Error | null}}
 */
export function useStatedSensors(connectors) {
  const isNeeded = connectors.some((twin) => sendersOf(twin).length > 0);
  return usePolled((_, signal) => readStatedSensors(signal), isNeeded ? {} : null, SENSORS_EVERY_MS);
}

/** @param {{offer: Offer, choose: () => void}} props */
function OfferRow({ offer: { twin, sender }, choose }) {
  const { device } = twin;
  const action = mayBind(twin) && html`<button type="button" aria-haspopup="dialog" aria-label=${t("binding-question", { title: twinTitle(device) })}
    onClick=${choose}>${t("binding-bind")}</button>`;
  return html`<${Row} icon="unplug" tone="warning" title=${html`<${TwinLink} name=${short(device.name)} device=${device} />`} action=${action}>
    <p class="small quiet">${sender ? withCode(t("connectors-offer-sensor", { sender })) : t("connectors-offer-refused")}</p>
  <//>`;
}

/** @param {{twin: Twin, stated: Record<string, string> | null}} props `twin` is the connector's, and `stated` is from `useStatedSensors`. */
export function Offers({ twin, stated }) {
  // The dialog keeps its offer, which leaves the list as soon as the device is bound.
  const [chosen, setChosen] = useState(/** @type {Offer | null} */ (null));
  const senders = sendersOf(twin).sort();
  const withSensors = useMemo(() => (stated ? namesWithSensors(senders, stated) : []), [String(senders), stated, present().count]);
  const names = [...withSensors, ...boundElsewhere(twin).sort()];
  const { data, error, again } = usePolled(getTwins, names.length > 0 ? names : null, BINDINGS_EVERY_MS);
  const offers = offersOf(twin, data ?? []);
  const close = () => {
    setChosen(null);
    again();
  };
  return html`<${ReadStatus} error=${error} isPadded />
    ${offers.length > 0 && html`<h3 class="list-head">${t("connectors-offers")}</h3>
      <ul>${offers.map((offer) => html`<${OfferRow} key=${offer.twin.device.name} offer=${offer} choose=${() => setChosen(offer)} />`)}</ul>`}
    ${chosen && html`<${BindingDialog} twin=${chosen.twin} suggested=${{ connector: connectorOf(twin), address: chosen.sender }} close=${close} />`}`;
}
