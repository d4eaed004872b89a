// A service's reason as a sentence, with titles for the twins that it names.
import { city } from "./city.js";
import { isCommanded, kinds } from "./parts.js";
import { nameOf, reasonOf, reasonText } from "./sentences.js";
import { districtOf } from "./town.js";
import { useDevices } from "./twins.js";
import { html, useMemo } from "./vendor/preact.js";
import { PENDING, t, twinTitle } from "./words.js";

/** The values of a reason such as `waste.on_tour truck=truck-1` that may be the names of twins. */
const NAMED = /(?<==)[a-z][a-z0-9/-]*(?= |$)/g;
const OVERRIDING = ["PRIORITY_OPERATOR", "PRIORITY_EMERGENCY"];

/** A text about a twin, in which those `ids` that name twins become their titles. @param {{text: string, ids: string[], twin: Twin}} props */
export function WithTitles({ text, ids, twin }) {
  const names = useMemo(() => new Map(ids.map((id) => [id, nameOf(id, districtOf(twin.device))])), [String(ids), twin.device.name, city.value.isComplete]);
  const devices = useDevices([...names.values()].filter(Boolean));
  return text.replace(/[\p{L}\d/-]+/gu, (word) => {
    const name = names.get(word) ?? "";
    const device = devices.get(name);
    if (device) return twinTitle(device);
    return device === undefined && city.value.kindOf(name) ? PENDING : word;
  });
}

/** Whether a person or an order holds a value in place of the service. A service may also have decided to set nothing. @param {Twin} twin */
function isOverridden({ device, desired = [], outranked = [] }) {
  const isOfService = (/** @type {{priority?: string}} */ one) => one.priority === "PRIORITY_SERVICE";
  const held = desired.filter((one) => OVERRIDING.includes(one.priority ?? "")).map((one) => one.attribute);
  if (outranked.some((one) => isOfService(one) && held.includes(one.attribute))) return true;
  return !desired.some(isOfService) && held.some((name) => isCommanded(kinds.value.get(device.kind), name));
}

/** The paragraph with a twin's reason. @param {{twin: Twin, isAsked?: boolean}} props `isAsked`: a button has the question already. */
export function Reason({ twin, isAsked }) {
  const { value, replacedSentences } = twin.reported?.find((one) => one.sentences) ?? {};
  const would = isOverridden(twin) && reasonText(twin.device.kind, { value, sentences: replacedSentences });
  const lead = would ? t("device-service-would") : !isAsked && t("why");
  const ids = value?.text?.match(NAMED) ?? [];
  return html`<p class="why">${lead && html`<strong>${lead}</strong> `}<${WithTitles} text=${would || (reasonOf(twin) ?? "")} ids=${ids} twin=${twin} /></p>`;
}
