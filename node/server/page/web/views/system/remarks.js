// What a service says about its problems.
import { Badge, Detail, attributeOf, getTwins, kindName, kinds, usePolled } from "../../parts.js";
import { present } from "../../city.js";
import { Sentences } from "../../sentences.js";
import { allIn, namesOfTwins, partsOf } from "../../sentences/templates.js";
import { hasStopped, textOf } from "../../services.js";
import { districtOf, namesOf, resolved } from "../../town.js";
import { html, useMemo } from "../../vendor/preact.js";
import { ELEMENT, full, short, t, titleOf, withElement } from "../../words.js";

/** Texts that a service reports only while something is wrong. */
export const WARNINGS = ["problem", "fallback", "refused"];

/** The warnings of a service. `fallback` is left out if `problem` says the same. @param {Twin} service */
export function warningsOf(service) {
  const isRepeated = textOf(service, "fallback").split(", ").every((part) => textOf(service, "problem").includes(part));
  return WARNINGS.filter((name) => textOf(service, name) && !(name === "fallback" && isRepeated));
}

/** A text of a service in people's words. @param {{service: Twin, name: string}} props */
export function Said({ service, name }) {
  const text = textOf(service, name);
  if (name === "refused") return html`${t("services-refused")} <${Detail} text=${text} />`;
  return html`<${Sentences} text=${text} kind=${service.device.kind} district=${districtOf(service.device)} />`;
}

/** @param {{service: Twin, name: string}} props */
export function Remark({ service, name }) {
  const title = titleOf(attributeOf(service.device.kind, name) ?? { name });
  return html`<strong>${WARNINGS.includes(name) ? html`<${Badge} state="warning">${title}<//>` : title}:</strong> <${Said} service=${service} name=${name} />`;
}

/** The warnings of one service. @param {{service: Twin}} props */
export function Warnings({ service }) {
  return html`${hasStopped(service) && html`<p class="notice warning"><${Badge} state="warning">${t("services-stopped")}<//></p>`}
    ${warningsOf(service).map((name) => html`<p key=${name} class="notice warning"><${Remark} service=${service} name=${name} /></p>`)}`;
}

/** The services that can release devices of a kind in a district, by their full names. @param {string} district @param {string} deviceKind */
function servicesFor(district, deviceKind) {
  const reaches = (/** @type {Input} */ input) => input.kind === deviceKind || input.releases?.some((released) => released.split(".")[0] === deviceKind);
  const names = namesOf((kind) => kinds.value.get(kind)?.inputs?.some(reaches) ?? false);
  return names.filter((name) => [district, "city"].includes(name.split("/")[0])).map(full);
}

/** Whether a service's `problem` names a device, or a twin with which the device is released. @param {Twin} service @param {Twin} twin */
function concerns(service, twin) {
  const { name, kind, properties = {}, labels = {} } = twin.device;
  const faults = allIn(partsOf(textOf(service, "problem")) ?? []).filter(({ template }) => template.code.startsWith("input_") || template.code === "not_following");
  const named = namesOfTwins(faults).map((id) => resolved(id, service));
  const isReleasedBy = (/** @type {Input} */ input, /** @type {string} */ released) => {
    const [releasedKind, reference] = released.split(".");
    if (releasedKind !== kind) return false;
    if (!reference) return faults.some(({ template, values }) => template.code !== "not_following" && (values.attribute === input.attribute || values.kind === input.kind));
    return named.includes(resolved(properties[reference]?.text ?? labels[reference] ?? "", twin));
  };
  const inputs = kinds.value.get(service.device.kind)?.inputs ?? [];
  return named.includes(short(name)) || inputs.some((input) => input.releases?.some((released) => isReleasedBy(input, released)));
}

/** Says on the view of a device why a service does not use or control it. @param {{twin: Twin}} props */
export function ServiceProblems({ twin }) {
  const { name, kind } = twin.device;
  const names = useMemo(() => servicesFor(districtOf(twin.device), kind), [name, kind, present().count, kinds.value]);
  const { data } = usePolled(getTwins, names.length > 0 ? names : null, 3000);
  const services = /** @type {Twin[]} */ (data ?? []).filter((service) => concerns(service, twin));
  const link = (/** @type {Twin} */ service) => html`<a href=${`/device/${short(service.device.name)}`}>${kindName(service.device.kind)}</a>`;
  return services.map((service) => html`<p key=${service.device.name} class="notice warning">
    ${withElement(t("services-leaves-alone", { service: ELEMENT }), link(service))}<br /><${Remark} service=${service} name="problem" />
  </p>`);
}
