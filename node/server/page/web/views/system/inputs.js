// The tab Inputs: what each service of a system needs, how many devices supply it, and what follows where it is lacking.
import { Badge, attributeOf, kindName, usePolled, withCode } from "../../parts.js";
import { Bar } from "../../parts/figures.js";
import { Row } from "../../parts/layout.js";
import { Prose } from "../../sentences.js";
import { chosenDistrict, hasProblem, hasStopped, textOf, useServices } from "../../services.js";
import { districtOf } from "../../town.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { districtTitle, duration, t, titleOf } from "../../words.js";
import { checkInputs } from "./check.js";
import { Remark, warningsOf } from "./remarks.js";
import { ServiceSections } from "./tab.js";

/** @typedef {import("./check.js").InputState} InputState @typedef {import("../../services.js").Service} Service */

const CHECK_EVERY_MS = 15_000;
const REMARKS_MAX = 8;

/** @param {{lack: import("./check.js").Lack, input: Input}} props */
function Lack({ lack: { fault, count, first }, input: { ageMaxS = 0 } }) {
  const devices = useDevices(first);
  return html`<p>${t(`services-fault-${fault}`, { age: duration(ageMaxS * 1000) })}${" "}
    ${first.map((name, index) => html`${index > 0 && "; "}<${TwinLink} name=${name} device=${devices.get(name)} />`)}
    ${count > first.length && ` ${t("services-and-more", { count: count - first.length })}`}</p>`;
}

/** @param {{state: InputState, service: string}} props */
function InputRow({ state: { input, twins, trusted, isNeeded, isLacking, lacks }, service }) {
  const isWhole = twins > 0 && !isLacking;
  const isUrgent = isNeeded && isLacking;
  const count = twins === 0 ? html`<span class="small quiet">${t("services-none-registered")}</span>`
    : html`<${Bar} share=${trusted / twins} tone=${isUrgent ? "warning" : "accent"} /><span class="input-count">${t("services-trusted", { count: trusted, all: twins })}</span>`;
  const details = !isWhole && html`<div class="said small">
    ${lacks.map((lack) => html`<${Lack} key=${lack.fault} lack=${lack} input=${input} />`)}
    <p class="quiet">${t("services-without")} <${Prose} english=${input.without} others=${input.withoutIn} kinds=${[input.kind, service]} /></p>
  </div>`;
  return html`<${Row} icon=${isUrgent ? "triangle-alert" : isWhole ? "check" : "minus"} tone=${isUrgent ? "warning" : isWhole ? "good" : "quiet"}
    title=${titleOf(attributeOf(input.kind, input.attribute) ?? { name: input.attribute })}
    subtitle=${`${kindName(input.kind)} · ${isNeeded ? t("services-required") : t("services-optional")}`} action=${count} children=${details} />`;
}

/** What the service itself said at its last decision, problems first. @param {{service: Service}} props */
function Remarks({ service: { twins } }) {
  const said = [
    ...twins.filter(hasStopped).map((twin) => ({ twin, name: "" })),
    ...twins.flatMap((twin) => warningsOf(twin).map((name) => ({ twin, name }))),
    ...twins.filter((twin) => textOf(twin, "learning")).map((twin) => ({ twin, name: "learning" })),
  ];
  if (said.length === 0) return null;
  return html`<ul class="remarks small">
    ${said.slice(0, REMARKS_MAX).map(({ twin, name }) => html`<li key=${`${twin.device.name} ${name}`} class="said">
      ${name ? html`<${Remark} service=${twin} name=${name} />` : html`<${Badge} state="warning">${t("services-stopped")}<//>`}
      ${twins.length > 1 && html` <span class="quiet">· ${districtTitle(districtOf(twin.device))}</span>`}
    </li>`)}
    ${said.length > REMARKS_MAX && html`<li class="quiet">${t("more", { count: said.length - REMARKS_MAX })}</li>`}
  </ul>`;
}

/** @param {{states: InputState[], isPartial: boolean, service: string}} props */
function InputList({ states, isPartial, service }) {
  if (states.length === 0) return html`<p class="quiet">${t("services-no-inputs")}</p>`;
  const isMinor = (/** @type {InputState} */ state) => !state.isNeeded && state.trusted === 0 && state.lacks.every(({ fault }) => fault === "missing");
  const rank = (/** @type {InputState} */ state) => Number(state.isNeeded) + 2 * Number(state.isLacking);
  const rows = (/** @type {InputState[]} */ some) => html`<ul class="inputs">${some.map((state) => html`<${InputRow} key=${`${state.input.kind}.${state.input.attribute}`} state=${state} service=${service} />`)}</ul>`;
  const minor = states.filter(isMinor);
  return html`${isPartial && html`<p class="small quiet">${withCode(t("services-checked-only"))}</p>`}
    ${rows(states.filter((state) => !isMinor(state)).sort((one, other) => rank(other) - rank(one)))}
    ${minor.length > 0 && html`<details><summary class="quiet">${t("services-other-inputs", { count: minor.length })}</summary>${rows(minor)}</details>`}`;
}

/** @param {{system: import("../../systems.js").System}} props */
export function Inputs({ system }) {
  const { services, error } = useServices(system.services, chosenDistrict());
  const request = services && services.map(({ kind, twins }) => ({ kind: kind.name, names: twins.map(({ device }) => device.name) }));
  const check = usePolled(checkInputs, request, CHECK_EVERY_MS);
  const checked = /** @type {Awaited<ReturnType<typeof checkInputs>> | null} */ (check.error ? null : check.data);
  const readiness = (/** @type {Service} */ { kind }) => {
    const { states = [], isPartial = false } = checked?.[kind.name] ?? {};
    const lacking = states.filter((state) => state.isNeeded && state.isLacking).length;
    if (lacking > 0) return html`<span class="small"><${Badge} state="warning">${t("services-not-ready", { count: lacking })}<//></span>`;
    return states.length > 0 && !isPartial && html`<span class="small quiet">${t("services-ready")}</span>`;
  };
  const content = (/** @type {Service} */ service) => html`<${Remarks} service=${service} />
    ${checked ? html`<${InputList} service=${service.kind.name} ...${checked[service.kind.name]} />` : !check.error && html`<p class="quiet">${t("loading")}</p>`}`;
  const troubledFirst = services && services.toSorted((one, other) => Number(other.twins.some(hasProblem)) - Number(one.twins.some(hasProblem)));
  return html`<${ServiceSections} services=${troubledFirst} error=${error ?? check.error} aside=${readiness} content=${content} />`;
}
