// The state of each system in a sentence. A service without a sentence of its own shows its main metric.
import { isSerious, openAlarmsOf } from "../../alarms.js";
import { GONE, NEVER_REPORTED, NO_CONTACT, present } from "../../city.js";
import { inLine } from "../../gains.js";
import { Badge, attributeOf, isDeviceKind } from "../../parts.js";
import { Card } from "../../parts/layout.js";
import { hasProblem, hasStopped, headlineOf, metricsOf, modeOf, sumOf, textOf } from "../../services.js";
import { systemAddress, systems } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { quantity, t, titleOf } from "../../words.js";
import { modesText } from "../system/mode.js";

/**
 * @typedef {import("../../services.js").Service} Service @typedef {import("../../systems.js").System} System
 * @typedef {{twins: number, silent: number, levelSum: number, levels: number}} Tally Only devices in contact have a level.
 */

const UNKNOWN_LEVEL = 255;
const ROAD = "road_segment";

/** By kind. @returns {Map<string, Tally>} */
function tallies() {
  const { count, kind, kinds, level, state } = present();
  const all = kinds.map(() => ({ twins: 0, silent: 0, levelSum: 0, levels: 0 }));
  for (let device = 0; device < count; device += 1) {
    if (state[device] === GONE) continue;
    const tally = all[kind[device]];
    tally.twins += 1;
    if (state[device] === NO_CONTACT || state[device] === NEVER_REPORTED) {
      tally.silent += 1;
    } else if (level[device] !== UNKNOWN_LEVEL) {
      tally.levelSum += level[device];
      tally.levels += 1;
    }
  }
  return new Map(kinds.map((name, index) => [name, all[index]]));
}

/**
 * Services count only what devices report, so a total of 0 is unknown while some have no contact.
 * @param {Service} service @param {string} metric @param {number} silent
 */
function knownTotal(service, metric, silent) {
  const total = sumOf(service, metric);
  return total === 0 && silent > 0 ? null : total;
}

/** @param {Service} service @param {Map<string, Tally>} byKind @param {number} silent */
function phrasesOf(service, byKind, silent) {
  const { name } = service.kind;
  const amount = (/** @type {string} */ metric, /** @type {number} */ total) => inLine(quantity(total, attributeOf(name, metric)?.unit));
  const counts = new Map(Object.entries(t().today.counts));
  const amounts = new Map(Object.entries(t().today.amounts));
  const nothing = new Map(Object.entries(t().today.nothing));
  const phrases = metricsOf(service.kind).flatMap(({ name: metric }) => {
    const total = knownTotal(service, metric, silent);
    if (total === null) return [];
    const key = `${name}.${metric}`;
    return (total === 0 ? nothing.get(key) : null) ?? counts.get(key)?.(total) ?? amounts.get(key)?.(amount(metric, total)) ?? [];
  });
  const lamps = byKind.get("luminaire");
  if (name !== "lighting" || !lamps?.levels) return phrases;
  if (lamps.levelSum === 0) return phrases.map((phrase) => `${phrase} ${t().today.allOff}`);
  return phrases.map((phrase) => `${phrase} ${t().today.meanLevel(inLine(quantity(Math.round(lamps.levelSum / lamps.levels), "P1")))}`);
}

/** @param {Service} service @param {number} silent */
function headlineText(service, silent) {
  const metric = headlineOf(service.kind);
  const total = metric ? knownTotal(service, metric.name, silent) : null;
  return metric && total !== null ? `${titleOf(metric)}: ${inLine(quantity(total, metric.unit))}` : [];
}

/** @param {System} system @param {Service[]} services @param {Map<string, Tally>} byKind */
function sentenceOf(system, services, byKind) {
  const deviceKinds = system.kinds.filter((kind) => isDeviceKind(kind) && kind !== ROAD);
  const count = (/** @type {keyof Tally} */ what) => deviceKinds.reduce((sum, kind) => sum + (byKind.get(kind)?.[what] ?? 0), 0);
  const silent = count("silent");
  const hasOnlyRoads = system.kinds.includes(ROAD) && count("twins") === 0;
  const choices = [
    services.flatMap((service) => phrasesOf(service, byKind, silent)),
    services.flatMap((service) => headlineText(service, silent)),
    hasOnlyRoads ? [t().today.roadSegments(byKind.get(ROAD)?.twins ?? 0)] : [],
    [(system.id === "citizens" ? t().today.reportChannels : t().devicesCount)(count("twins"))],
  ];
  const phrases = choices.find((some) => some.length > 0)?.slice(0, system.id === "citizens" ? 4 : 2) ?? [];
  const sentence = [...phrases, ...(silent > 0 ? [t().today.withoutContact(silent)] : [])].join("; ");
  return sentence.charAt(0).toUpperCase() + sentence.slice(1);
}

/** @param {{twins: import("../../types.js").Twin[]}} props */
export function ServiceState({ twins }) {
  if (twins.length === 0) return null;
  if (twins.some(hasProblem)) return html`<span data-tone="warning"><${Badge} state="warning">${twins.every(hasStopped) ? t().services.stopped : t().today.problem}<//></span>`;
  if (twins.every((twin) => modeOf(twin) === "automatic" && textOf(twin, "learning"))) return html`${t().today.learning}`;
  return html`<span data-tone=${twins.some((twin) => modeOf(twin) === "advise") ? "accent" : undefined}>${modesText(twins)}</span>`;
}

/** @param {{services: Service[] | null}} props */
export function SystemStates({ services }) {
  const byKind = tallies();
  return html`<div class="system-states">${systems.value.map((system) => {
    const own = services?.filter(({ kind }) => system.services.includes(kind.name)) ?? [];
    const twins = own.flatMap((service) => service.twins);
    const seriousCount = openAlarmsOf(system.kinds).filter(isSerious).length;
    const alarmed = seriousCount > 0 && html`<strong data-tone="alarm">${t().frame.seriousAlarms(seriousCount)}</strong> · `;
    return html`<${Card} key=${system.id} title=${system.title} icon=${system.icon} href=${systemAddress(system)}
      aside=${html`<${ServiceState} twins=${twins} />`}>
      <p class="small quiet">${alarmed}<span>${services ? sentenceOf(system, own, byKind) : `${t().loading}…`}</span></p>
    <//>`;
  })}</div>`;
}
