// What a service that only advises would do.
import { present } from "../../city.js";
import { attributeOf, kinds } from "../../parts.js";
import { Row } from "../../parts/layout.js";
import { nameOf } from "../../sentences.js";
import { iconOf } from "../../systems.js";
import { districtOf } from "../../town.js";
import { useDevices } from "../../twins.js";
import { html, useMemo } from "../../vendor/preact.js";
import { shown, t, titleOf, titleOfName } from "../../words.js";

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

/** A row for each change that the advice names. @param {{service: Twin}} props */
export function Advice({ service }) {
  const { changes: advised = [], omittedCount = 0 } = service.advice ?? {};
  const district = districtOf(service.device);
  const changes = useMemo(
    () => advised.map(({ device, name, value }) => ({ twin: nameOf(device, district, (kind) => Boolean(attributeOf(kind, name)?.writable)), name, value })),
    [JSON.stringify(advised), district, present().count, kinds.value],
  );
  const devices = useDevices(changes.map(({ twin }) => twin));
  return html`<ul class="advice">
    ${changes.filter(({ twin }) => devices.has(twin)).map(({ twin, name, value }) => {
      const device = devices.get(twin);
      // A record that the service would make does not exist.
      return html`<${Row} icon=${iconOf(device?.kind ?? "")} title=${titleOfName(twin, device)} href=${device ? `/device/${twin}` : undefined} subtitle=${sentence(device?.kind ?? "", name, value)} />`;
    })}
    ${omittedCount > 0 && html`<li class="padded quiet">${t("more", { count: omittedCount })}</li>`}
  </ul>`;
}
