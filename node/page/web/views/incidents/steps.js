// The steps of an incident: what each one does, and the buttons that decide it.
import { Act, attributeOf, kindName } from "../../parts.js";
import { Card, Row } from "../../parts/layout.js";
import { html } from "../../vendor/preact.js";
import { number, shown, t, titleOf, translated, valueTitle } from "../../words.js";
import { mayLead, readCurrentParts } from "./record.js";
import { Warning, messagesOf } from "./warning.js";

/**
 * @typedef {import("./record.js").Content} Content @typedef {import("../../types.js").Title} Title
 * @typedef {{kind: string, labels: Record<string, string>, within_m?: number, values: Record<string, number | boolean | string>}} Setting
 * @typedef {{title?: Title, stage: number, set?: Setting, work?: Title, notify?: {to?: string, text: string}, warn?: import("./warning.js").Draft}} Action
 * @typedef {{incident: Content, warnings: Content[], service?: Content, again: () => void}} Context
 */

/** @type {Record<string, string>} */
const ICONS = { planned: "clock", waiting: "hand", running: "clock", failed: "triangle-alert", done: "circle-check", skipped: "circle-x", lapsed: "circle-x" };

/** @param {Content} step @returns {Action} */
export function actionOf(step) {
  try {
    return { ...JSON.parse(step.text("action")) };
  } catch {
    // A person has overwritten it. The service ignores that.
    return { stage: 0 };
  }
}

/** A decision shows at once, although the service acts on it some seconds later. @param {Content} step */
function statusOf(step) {
  const status = step.text("status");
  const decision = step.text("decision");
  if (decision === "skip" && (status !== "done" || actionOf(step).set)) return "skipped";
  return decision === "approve" && ["planned", "waiting", "skipped"].includes(status) && !actionOf(step).warn ? "running" : status;
}

/** @param {Content} step */
const needsPerson = (step) => ["waiting", "failed"].includes(statusOf(step));

/** @param {Setting} setting */
function settingText({ kind, labels, within_m: withinM, values }) {
  const parts = Object.entries(values).map(([name, value]) => {
    const attribute = attributeOf(kind, name);
    return t().incidents.effects.value(titleOf(attribute ?? { name }), shown({ [typeof value === "string" ? "text" : typeof value]: value }, attribute));
  });
  const where = withinM ? t().incidents.within(number(withinM)) : t().incidents.inDistricts;
  return t().incidents.effects.set(parts.join(", "), [kindName(kind), ...Object.values(labels), where].join(", "));
}

/** @param {Context & {step: Content}} props */
function StepRow({ step, ...context }) {
  const { title, stage, set, work, notify, warn } = actionOf(step);
  const words = t().incidents;
  const status = statusOf(step);
  const decide = (/** @type {string} */ text) => () => step.set("decision", { text }).then(context.again);
  const action = mayLead() && context.incident.text("status") !== "closed" && html`
    ${!warn && ["planned", "waiting", "skipped"].includes(status) && html`<${Act} class=${status === "waiting" ? "main" : ""} work=${decide("approve")}>${set || work || notify ? words.approve : words.tickOff}<//>`}
    ${["planned", "waiting", "failed"].includes(status) && html`<${Act} work=${decide("skip")}>${words.skip}<//>`}
    ${set && status === "done" && html`<${Act} work=${decide("skip")}>${words.stop}<//>`}`;
  const facts = [
    valueTitle(attributeOf(step.kind, "status"), status),
    status === "planned" && words.fromStage(stage),
    status === "failed" && valueTitle(attributeOf("incident_entry", "event"), set ? "no_devices" : "no_receiver"),
    status === "done" && set && words.devices(step.number("devices")),
  ];
  const calmTone = status === "done" ? "good" : "quiet";
  const detail = (set && settingText(set))
    || (work && (status === "done" ? html`<a href=${`/device/${step.name}-work`}>${translated(work)}</a>` : `${words.effects.work}: ${translated(work)}`))
    || (notify && `${words.effects.notify(notify.to ?? "")}: ${notify.text}`)
    || (warn && html`<${Warning} step=${step} draft=${warn} ...${context} />`)
    || words.effects.task;
  return html`<${Row} icon=${ICONS[status]} tone=${needsPerson(step) ? "warning" : calmTone} title=${translated(title)}
    subtitle=${facts.filter(Boolean).join(" · ")} action=${action} children=${detail} />`;
}

/** What closing the incident does to its steps. @param {Content} incident */
export async function readClosingEffects(incident) {
  const [steps, warnings] = await Promise.all(["incident_step", "warning"].map((kind) => readCurrentParts(incident, kind)));
  const words = t().incidents.onClose;
  const titles = (/** @type {Content[]} */ some) => some.map((step) => translated(actionOf(step).title));
  const unreleased = steps.filter((step) => messagesOf({ step, warnings }).all.length === 0);
  const groups = {
    [words.warning]: steps.flatMap((step) => messagesOf({ step, warnings }).current?.words("headline") ?? []),
    [words.held]: titles(steps.filter((step) => actionOf(step).set && ["running", "done"].includes(statusOf(step)))),
    [words.waiting]: titles(unreleased.filter((step) => needsPerson(step) || statusOf(step) === "planned")),
  };
  return Object.entries(groups).map(([effect, items]) => items.length > 0 && html`<p><strong>${effect}:</strong> ${items.join(" · ")}</p>`);
}

/** Rows keep their places, so that no button moves under the pointer. @param {Context & {steps: Content[]}} props */
export function Steps({ steps, ...context }) {
  const waiting = steps.filter(needsPerson).length;
  return html`<${Card} isFlush title=${t().incidents.steps} aside=${waiting > 0 ? t().incidents.needPerson(waiting) : undefined}>
    ${steps.length === 0 && html`<p class="padded quiet">${t().none}</p>`}
    <ol>${steps.map((step) => html`<${StepRow} key=${step.name} step=${step} ...${context} />`)}</ol>
  <//>`;
}
