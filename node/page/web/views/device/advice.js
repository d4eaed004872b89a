// What a service that only advises would do. It reports a text such as "battery-0 powerSetpoint=8.111, pump-1 start, and 3 more".
import { present } from "../../city.js";
import { attributeOf, kinds } from "../../parts.js";
import { Row } from "../../parts/layout.js";
import { nameOf } from "../../sentences.js";
import { iconOf } from "../../systems.js";
import { districtOf } from "../../town.js";
import { useDevices } from "../../twins.js";
import { html, useMemo } from "../../vendor/preact.js";
import { shown, t, titleOf, titleOfName } from "../../words.js";
import { valuesOf } from "./twin.js";

const MORE = /,? and (\d+) more$/;
const NEXT_CHANGE = /, (?=[a-z0-9/-]+ \w+(?:=|, |$))/;
const CHANGE = /^([a-z0-9/-]+) (\w+)(?:=(.*))?$/s;

/** @param {Twin} service */
export function adviceOf(service) {
  return valuesOf(service, { name: "advice" }).reported?.value?.text ?? "";
}

/** @param {string} text @param {Attribute | undefined} attribute */
function valueText(text, attribute) {
  if (attribute?.type === "VALUE_TYPE_BOOLEAN") return shown({ boolean: text === "true" });
  if (["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER"].includes(attribute?.type ?? "") && Number.isFinite(Number(text))) return shown({ number: Number(text) }, attribute);
  return shown({ text }, attribute);
}

/** @param {string} kind of the device @param {string} name of an attribute or a command @param {string | undefined} value */
function sentence(kind, name, value) {
  if (value === undefined) return t("device-would-send", { command: titleOf(kinds.value.get(kind)?.commands?.find((one) => one.name === name) ?? { name }) });
  const attribute = attributeOf(kind, name);
  const title = titleOf(attribute ?? { name });
  // A list or a geometry may be cut off.
  return /^[[{]/.test(value) ? t("device-would-update", { name: title }) : t("device-would-set", { name: title, value: valueText(value, attribute) });
}

/** @param {string} advice @param {string} district of the service */
function changesIn(advice, district) {
  return advice.replace(MORE, "").split(NEXT_CHANGE).flatMap((part) => {
    const [, id, name, value] = CHANGE.exec(part) ?? [];
    const fits = (/** @type {string} */ kind) => Boolean(attributeOf(kind, name)?.writable);
    return id ? [{ twin: nameOf(id, district, fits), name, value }] : [];
  });
}

/** A row for each change that the advice names. @param {{service: Twin}} props */
export function Advice({ service }) {
  const text = adviceOf(service);
  const moreCount = Number(MORE.exec(text)?.[1] ?? 0);
  const district = districtOf(service.device);
  const changes = useMemo(() => changesIn(text, district), [text, district, present().count, kinds.value]);
  const devices = useDevices(changes.map(({ twin }) => twin));
  return html`<ul class="advice">
    ${changes.filter(({ twin }) => devices.has(twin)).map(({ twin, name, value }) => {
      const device = devices.get(twin);
      // A record that the service would make does not exist.
      return html`<${Row} icon=${iconOf(device?.kind ?? "")} title=${titleOfName(twin, device)} href=${device ? `/device/${twin}` : undefined} subtitle=${sentence(device?.kind ?? "", name, value)} />`;
    })}
    ${moreCount > 0 && html`<li class="padded quiet">${t("more", { count: moreCount })}</li>`}
  </ul>`;
}
