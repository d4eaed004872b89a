// Adds a device, or edits and moves one: a form built from its kind, beside a map with its pin.
import { may, maySome } from "../access.js";
import { change } from "../api.js";
import { present } from "../city.js";
import { isFieldbus, isModbus, isPlant } from "../fieldbus.js";
import { CityMap } from "../map.js";
import { InputError, editable, parseValue } from "../parse.js";
import { KindChoice, errorText, getTwins, isDeviceKind, kinds, useRead, useWork } from "../parts.js";
import { Confirmed } from "../parts/confirm.js";
import { DistrictField } from "../parts/district.js";
import { Panel } from "../parts/layout.js";
import { go, place } from "../place.js";
import { streets } from "../streets.js";
import { isTwinName, readRegistration, register } from "../twins.js";
import { html, useEffect, useMemo, useRef, useState } from "../vendor/preact.js";
import { full, short, t, twinTitle } from "../words.js";
import { isDamagedEui } from "../sensors.js";
import { OptionalConnector, bindAdded, checkSensorIsFree } from "./add/connection.js";
import { mayRegister, neighbourhoodOf, nextId, useOnlyKind } from "./add/place.js";
import { PropertyField, typedProperties } from "./add/properties.js";
import { readDependents } from "./device/effects.js";

/** @typedef {{kind: string, district: string, id: string, title: string, street: string, position: string, sensor?: string, connector?: string}} Fields */

/** About 10 cm. */
const DEGREE_DECIMALS = 6;

/** @param {string} position @throws {InputError} */
export function pointOf(position) {
  if (!position.trim()) return undefined;
  const { point } = parseValue({ name: "position", type: "VALUE_TYPE_POINT" }, position, t("add-position"));
  const { latitude = 0, longitude = 0 } = point ?? {};
  if (Math.abs(latitude) > 90 || Math.abs(longitude) > 180) throw new InputError(t("forms-not-point", { label: t("add-position"), typed: position }));
  return { latitude, longitude };
}

/** There is none while the position is being typed. @param {string} position */
function pinOf(position) {
  try {
    return pointOf(position);
  } catch {
    return undefined;
  }
}

/** @param {Device} device @returns {Fields} */
function fieldsOf({ name, kind, title = "", labels, location }) {
  const [district, id] = short(name).split("/");
  return { kind, district, id, title, street: labels?.street ?? "", position: location ? editable({ point: location }) : "" };
}

/** A new device with the typed name and sensor. @param {Fields} fields @returns {Promise<Device>} */
async function unregistered({ kind, district, id, sensor = "" }) {
  if (!kind) throw new InputError(t("add-choose-kind"));
  if (!district) throw new InputError(t("add-choose-district"));
  if (!isTwinName(`${district}/${id}`)) throw new InputError(t("add-bad-id"));
  const name = full(`${district}/${id}`);
  // A registration would change the device that has this name.
  if ((await getTwins([name])).length > 0) throw new InputError(t("add-id-taken", { id }));
  await checkSensorIsFree(sensor);
  return { name, kind, labels: sensor.trim() ? { dev_eui: sensor.trim() } : {} };
}

/** @param {Device} device @param {Partial<Fields>} changed @param {Device["properties"]} properties */
async function save(device, { title, street, position }, properties) {
  const labels = { ...device.labels };
  if (street !== undefined) labels.street = street.trim();
  if (labels.street === "") delete labels.street;
  const location = position === undefined ? device.location : pointOf(position);
  await register({ ...device, title: title?.trim(), labels, location, properties });
}

/** @param {{device: Device}} props */
function Retire({ device }) {
  const retire = async () => {
    await change("TwinService/RetireDevice", { name: device.name, withHolds: true });
    go("/devices");
  };
  return html`<${Confirmed} action=${t("add-retire")} question=${t("add-retire-question", { title: twinTitle(device) })} consequence=${t("add-retire-consequence")}
    readDetails=${() => readDependents(device)} work=${retire} />`;
}

/** @param {{device?: Device}} props Absent: a new one. */
export function DeviceForm({ device }) {
  const [typed, setTyped] = useState(/** @type {Partial<Fields>} */ ({}));
  const [near, setNear] = useState({ district: "", street: "" });
  // The name of a device that was added but could not be bound. Submitting again would add a second one.
  const [added, setAdded] = useState("");
  const edited = useRef(new Set()).current;
  const { isBusy, error, submitting } = useWork();
  const { query } = place.value;
  const suggested = { kind: query.get("kind") ?? "", district: near.district || (query.get("district") ?? ""), street: near.street, title: "", position: "" };
  const chosen = { ...(device ? fieldsOf(device) : suggested), ...typed };
  const { kind, district } = chosen;
  const freeId = useMemo(() => (kind && !device ? nextId(kind, district) : ""), [kind, district, present().count]);
  const fields = { id: freeId, ...chosen };
  const system = useOnlyKind(kind);
  const pin = pinOf(fields.position);
  useEffect(() => {
    if (device || !pin) return undefined;
    let isLatest = true;
    neighbourhoodOf(pin).then((found) => isLatest && setNear(found));
    return () => {
      isLatest = false;
    };
  }, [fields.position, present().isComplete, streets.value]);

  const mayConfigure = device ? may("configure", device) : maySome("configure", { district, kind });
  const attributes = mayConfigure ? (kinds.value.get(kind)?.attributes ?? []).filter((attribute) => attribute.property) : [];
  const write = (/** @type {Partial<Fields>} */ changed) => setTyped((old) => ({ ...old, ...changed }));
  const input = (/** @type {keyof Fields} */ name) => ({
    value: fields[name] ?? "",
    autocomplete: "off",
    onInput: (/** @type {any} */ event) => write({ [name]: event.target.value }),
  });
  const onPlace = (/** @type {{latitude: number, longitude: number}} */ { latitude, longitude }) =>
    write({ position: `${latitude.toFixed(DEGREE_DECIMALS)}, ${longitude.toFixed(DEGREE_DECIMALS)}` });
  const submit = submitting(async (form) => {
    if (added) return go(`/device/${short(added)}`);
    const properties = typedProperties(form, attributes.filter(({ name }) => edited.has(name)));
    const current = await (device ? readRegistration(device.name) : unregistered(fields));
    await save(current, device ? typed : fields, properties);
    if (fields.connector && mayConfigure) {
      setAdded(current.name);
      await bindAdded({ device: current.name, connector: fields.connector, address: String(form.get("tag") ?? current.labels?.dev_eui ?? "") });
    }
    go(`/device/${short(current.name)}`);
  });
  const propertyFields = (/** @type {Attribute[]} */ some) => html`<div class="pair" key=${kind}>${some.map((attribute) => html`
    <${PropertyField} key=${attribute.name} attribute=${attribute} district=${district} initial=${device?.properties?.[attribute.name]} onEdit=${() => edited.add(attribute.name)} />`)}
  </div>`;
  const addAction = added && !isBusy ? t("add-open") : t("add-add-it");
  const at = device?.location ? `${device.location.latitude ?? 0},${device.location.longitude ?? 0},17` : (query.get("at") ?? "");
  return html`<div class="split device-editor">
    <${CityMap} system=${system} at=${at} pin=${pin} onPlace=${onPlace} />
    <${Panel} isMain title=${device ? t("add-edit-title", { title: twinTitle(device) }) : t("add-add-device")} subtitle=${t("add-pin-hint")}>
      <form class="device-form" onSubmit=${submit}>
        <div class="padded stacked">
          ${!device && html`<div class="pair">
            <label class="field">${t("kind")} <${KindChoice} value=${kind} filter=${mayRegister} any=${t("add-choose")} onChange=${(/** @type {string} */ one) => write({ kind: one })} /></label>
            <${DistrictField} value=${district} permission="register" none=${t("add-choose")} mayBeNew onChange=${(/** @type {string} */ one) => write({ district: one })} />
          </div>`}
          <label class="field">${t("title")} <input ...${input("title")} /></label>
          <label class="field">${t("add-street")} <input ...${input("street")} /></label>
          <label class="field">${t("add-position")} <input ...${input("position")} placeholder=${t("add-position-hint")} /></label>
          ${!device && kind && html`<label class="field">${t("add-id")} <input ...${input("id")} autocapitalize="off" aria-describedby="id-hint" /></label>
            <p id="id-hint" class="hint">${t("add-id-hint")}</p>
            <label class="field">${t("add-sensor")} <input ...${input("sensor")} autocapitalize="off" spellcheck=${false} aria-describedby="sensor-hint" /></label>
            ${isDamagedEui(fields.sensor ?? "") && html`<p id="sensor-hint" class="hint" role="status">${t("add-sensor-damaged")}</p>`}
            ${mayConfigure && html`<${OptionalConnector} value=${fields.connector ?? ""} onChange=${(/** @type {string} */ one) => write({ connector: one })} />`}`}
          ${attributes.length > 0 && html`<h2>${t("add-properties")}</h2>
            ${propertyFields(attributes.filter((one) => !isFieldbus(one)))}`}
          ${attributes.some(isModbus) && html`<details><summary>${t("device-modbus")}</summary>${propertyFields(attributes.filter(isModbus))}</details>`}
          ${attributes.some(isPlant) && html`<details><summary>${t("device-plant")}</summary>${propertyFields(attributes.filter(isPlant))}</details>`}
        </div>
        <div class="form-foot">
          ${error && html`<p class="error" role="alert">${error}</p>`}
          <button class="main" disabled=${isBusy}>${device ? t("add-save") : addAction}</button>
          <a class="button" href=${device ? `/device/${short(device.name)}` : "/devices"}>${t("cancel")}</a>
          ${device && mayConfigure && html`<${Retire} device=${device} />`}
        </div>
      </form>
    <//>
  </div>`;
}

/** @param {Device} device */
export function mayEdit(device) {
  return isDeviceKind(device.kind) && may("register", device);
}

/** @param {{district: string, device: string}} parameters */
export function EditView({ district, device: id }) {
  const { data, error } = useRead("TwinService/BatchGetTwins", { names: [full(`${district}/${id}`)] }, 60_000);
  const device = /** @type {Device | undefined} */ (data?.twins?.[0].device);
  if (device && mayEdit(device)) return html`<${DeviceForm} device=${device} />`;
  return html`<section class="page"><p class="empty">${(error && errorText(error)) ?? (data ? t("add-not-editable") : t("loading"))}</p></section>`;
}
