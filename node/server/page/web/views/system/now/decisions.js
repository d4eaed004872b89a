// What services have decided and planned for a sample of a kind's devices. The map and the list of devices lead to the others.
import { twinCounts } from "../../../city.js";
import { isInContact, useTwins } from "../../../map/details.js";
import { Quality, attributeOf, kindName, kinds } from "../../../parts.js";
import { Row } from "../../../parts/layout.js";
import { refine } from "../../../place.js";
import { Reason, WithTitles } from "../../../reason.js";
import { reasonOf } from "../../../sentences.js";
import { chosenDistrict } from "../../../services.js";
import { iconOf } from "../../../systems.js";
import { namesOf } from "../../../town.js";
import { html, useMemo, useState } from "../../../vendor/preact.js";
import { isShare, number, short, shortMoment, shownBriefly, t, titleOf, twinTitle } from "../../../words.js";
import { PlanChart, planOf } from "../../device/plan.js";
import { mainValue } from "../../devices.js";

const DECISIONS_MAX = 5;
/** Many devices have no plan at a time, such as chargers without a car. */
const PLANNERS_MAX = 20;
const DECISIONS_EVERY_MS = 5000;
const PLANS_EVERY_MS = 15_000;

/** At most `max` twins of a kind in the chosen district, evenly spread over all. @param {string} kind @param {number} max @param {string[]} [omitted] */
export function useSample(kind, max, omitted = []) {
  const district = chosenDistrict();
  return useMemo(() => {
    const all = namesOf((one) => one === kind).filter((name) => (!district || name.startsWith(`${district}/`)) && !omitted.includes(name));
    const count = Math.min(max, all.length);
    return { names: Array.from({ length: count }, (_, index) => all[Math.floor((index * all.length) / count)]), total: all.length };
  }, [kind, max, district, String(omitted), twinCounts.value.get(kind)]);
}

/** @param {{kind: string, shownCount: number, total: number}} props */
export function AllOf({ kind, shownCount, total }) {
  const query = new URLSearchParams({ kind, ...(chosenDistrict() && { district: chosenDistrict() }) });
  return total > shownCount && html`<a href=${`/devices?${query}`}>${t("system-some-of", { count: shownCount, total })}</a>`;
}

/** A title that selects its twin on the map. @param {{device: Device}} props */
export function OnMap({ device }) {
  return html`<button type="button" class="on-map" onClick=${() => refine({ device: short(device.name) })}>${twinTitle(device)}</button>`;
}

/** A `Row` with a button that shows the reason. @param {Parameters<typeof Row>[0] & {twin?: Twin, isOpenAtFirst: boolean}} props */
export function WhyRow({ twin, isOpenAtFirst, action, ...row }) {
  const [choice, setOpen] = useState(/** @type {boolean | null} */ (null));
  const isOpen = choice ?? isOpenAtFirst;
  const reason = reasonOf(twin);
  const button = twin && reason && html`<button type="button" class="plain small" aria-expanded=${isOpen} aria-label=${`${t("why")} ${twinTitle(twin.device)}`}
    onClick=${() => setOpen(!isOpen)}>${t("why")}</button>`;
  return html`<${Row} ...${row} action=${html`${action}${button}`} children=${reason && isOpen && html`<${Reason} twin=${twin} isAsked />`} />`;
}

/** The values in force that are no properties, such as "Light level: 40 %". @param {Twin} twin */
function decisionText({ device, desired = [] }) {
  return desired.flatMap(({ attribute: name, value, priority }) => {
    const attribute = attributeOf(device.kind, name);
    if (!attribute || attribute.property || attribute.type === "VALUE_TYPE_LIST") return [];
    return [`${titleOf(attribute)}: ${shownBriefly(value, attribute)}${priority === "PRIORITY_OPERATOR" ? ` (${t("system-by-person")})` : ""}`];
  }).join(" · ");
}

/** The main value of a twin, with its time unless the twin keeps reporting it. @param {Twin} twin */
function readingText(twin) {
  const main = mainValue(kinds.value.get(twin.device.kind), twin);
  if (!main) return t("system-nothing-reported");
  const text = isShare(main.attribute) ? `${number(100 * Number(main.value?.number), 0)} %` : shownBriefly(main.value, main.attribute);
  const age = main.observeTime && !(main.attribute.intervalS && isInContact(twin)) && ` · ${shortMoment(Date.parse(main.observeTime))}`;
  return html`${titleOf(main.attribute)}: ${text}<${Quality} quality=${main.quality} />${age}`;
}

/** @param {{kind: string, omitted: string[], isFirst: boolean}} props The first list shows its first reason at once. */
export function Decisions({ kind, omitted, isFirst }) {
  const { names, total } = useSample(kind, DECISIONS_MAX, omitted);
  const read = useTwins(names, DECISIONS_EVERY_MS);
  const twins = names.flatMap((name) => read.get(name) ?? []);
  return twins.length > 0 && html`<section>
    <h2 class="now-head">${kindName(kind)}<${AllOf} kind=${kind} shownCount=${twins.length} total=${total} /></h2>
    <ul class="decisions">${twins.map((twin, index) => {
      const row = { key: twin.device.name, icon: iconOf(kind), title: html`<${OnMap} device=${twin.device} />` };
      const decision = html`<${WithTitles} text=${decisionText(twin)} ids=${twin.desired?.flatMap(({ value }) => value?.text ?? []) ?? []} twin=${twin} />`;
      return html`<${WhyRow} ...${row} twin=${twin} isOpenAtFirst=${isFirst && index === 0} subtitle=${decisionText(twin) ? decision : readingText(twin)} />`;
    })}</ul>
  </section>`;
}

/** @param {{kind: string}} props */
export function Plan({ kind }) {
  const [chosen, choose] = useState("");
  const { names } = useSample(kind, PLANNERS_MAX);
  const read = useTwins(names, PLANS_EVERY_MS);
  const twins = names.flatMap((name) => read.get(name) ?? []).filter(planOf);
  const twin = twins.find(({ device }) => device.name === chosen) ?? twins[0];
  if (!twin) return null;
  const title = t("system-plan-for", { kind: kindName(kind) });
  return html`<section class="plan">
    <div class="now-head">
      <h2>${title}</h2>
      <select aria-label=${title} value=${twin.device.name} onInput=${(/** @type {any} */ event) => choose(event.target.value)}>
        ${twins.map(({ device }) => html`<option key=${device.name} value=${device.name}>${twinTitle(device)}</option>`)}
      </select>
    </div>
    <div class="padded">
      <${PlanChart} twin=${twin} height=${150} />
      ${reasonOf(twin) && html`<${Reason} twin=${twin} />`}
    </div>
  </section>`;
}
