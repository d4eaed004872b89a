// The state of each system in a sentence. A service without a sentence of its own shows its main metric.
import { isSerious, openAlarmsOf } from "../../alarms.js";
import { tallies } from "../../city.js";
import { inLine } from "../../gains.js";
import { Badge, attributeOf, isDeviceKind } from "../../parts.js";
import { Card } from "../../parts/layout.js";
import { hasProblem, hasStopped, headlineOf, metricsOf, modeOf, sumOf, textOf, withLeftOut } from "../../services.js";
import { systemAddress, systems } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { optionalText, quantity, t, titleOf } from "../../words.js";
import { modesText } from "../system/mode.js";

/** @typedef {import("../../services.js").Service} Service @typedef {import("../../systems.js").System} System */

const ROAD = "road_segment";

/**
 * Services count only what devices report, so a total of 0 is unknown while some have no contact.
 * @param {Service} service @param {string} metric @param {number} silent
 */
function knownTotal(service, metric, silent) {
  const total = sumOf(service, metric);
  return total === 0 && silent > 0 ? null : total;
}

/** @param {Service} service @param {number} silent */
function phrasesOf(service, silent) {
  const { name } = service.kind;
  const amount = (/** @type {string} */ metric, /** @type {number} */ total) => inLine(quantity(total, attributeOf(name, metric)?.unit));
  const phrases = metricsOf(service.kind).flatMap(({ name: metric }) => {
    const total = knownTotal(service, metric, silent);
    if (total === null) return [];
    const key = `${name}-${metric}`;
    const none = total === 0 ? optionalText(`today-none-${key}`) : undefined;
    const phrase = none ?? optionalText(`today-count-${key}`, { count: total }) ?? optionalText(`today-amount-${key}`, { amount: amount(metric, total) });
    return phrase ? withLeftOut(phrase, service, metric) : [];
  });
  const lamps = tallies.value.get("luminaire");
  if (name !== "lighting" || !lamps?.levels) return phrases;
  if (lamps.levelSum === 0) return phrases.map((phrase) => t("today-lamps-off", { lamps: phrase }));
  return phrases.map((phrase) => t("today-lamps-level", { lamps: phrase, level: inLine(quantity(Math.round(lamps.levelSum / lamps.levels), "P1")) }));
}

/** @param {Service} service @param {number} silent */
function headlineText(service, silent) {
  const metric = headlineOf(service.kind);
  const total = metric ? knownTotal(service, metric.name, silent) : null;
  return metric && total !== null ? withLeftOut(`${titleOf(metric)}: ${inLine(quantity(total, metric.unit))}`, service, metric.name) : [];
}

/** @param {System} system @param {Service[]} services */
function sentenceOf(system, services) {
  const deviceKinds = system.kinds.filter((kind) => isDeviceKind(kind) && kind !== ROAD);
  const count = (/** @type {"twins" | "silent"} */ what) => deviceKinds.reduce((sum, kind) => sum + (tallies.value.get(kind)?.[what] ?? 0), 0);
  const silent = count("silent");
  const hasOnlyRoads = system.kinds.includes(ROAD) && count("twins") === 0;
  const choices = [
    services.flatMap((service) => phrasesOf(service, silent)),
    services.flatMap((service) => headlineText(service, silent)),
    hasOnlyRoads ? [t("today-road-segments", { count: tallies.value.get(ROAD)?.twins ?? 0 })] : [],
    [system.id === "citizens" ? t("today-report-channels", { count: count("twins") }) : t("devices-count", { count: count("twins") })],
  ];
  const phrases = choices.find((some) => some.length > 0)?.slice(0, system.id === "citizens" ? 4 : 2) ?? [];
  const sentence = [...phrases, ...(silent > 0 ? [t("today-without-contact", { count: silent })] : [])].join("; ");
  return sentence.charAt(0).toUpperCase() + sentence.slice(1);
}

/** @param {{twins: Twin[]}} props */
export function ServiceState({ twins }) {
  if (twins.length === 0) return null;
  if (twins.some(hasProblem)) return html`<span data-tone="warning"><${Badge} state="warning">${twins.every(hasStopped) ? t("services-stopped") : t("today-problem")}<//></span>`;
  if (twins.every((twin) => modeOf(twin) === "automatic" && textOf(twin, "learning"))) return html`${t("today-learning")}`;
  return html`<span data-tone=${twins.some((twin) => modeOf(twin) === "advise") ? "accent" : undefined}>${modesText(twins)}</span>`;
}

/** @param {{services: Service[] | null}} props */
export function SystemStates({ services }) {
  return html`<div class="system-states">${systems.value.map((system) => {
    const own = services?.filter(({ kind }) => system.services.includes(kind.name)) ?? [];
    const twins = own.flatMap((service) => service.twins);
    const seriousCount = openAlarmsOf(system.kinds).filter(isSerious).length;
    const alarmed = seriousCount > 0 && html`<strong data-tone="alarm">${t("frame-serious-alarms", { count: seriousCount })}</strong> · `;
    return html`<${Card} key=${system.id} title=${system.title} icon=${system.icon} href=${systemAddress(system)}
      aside=${html`<${ServiceState} twins=${twins} />`}>
      <p class="small quiet">${alarmed}<span>${services ? sentenceOf(system, own) : t("loading")}</span></p>
    <//>`;
  })}</div>`;
}
