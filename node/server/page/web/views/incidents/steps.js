// The steps of an incident: what each one does, and the buttons that decide it.
import { mayLeadIncidents } from "../../access.js";
import { Act, attributeOf, kindName } from "../../parts.js";
import { Card, Row } from "../../parts/layout.js";
import { ofPair } from "../../sentences/templates.js";
import { html } from "../../vendor/preact.js";
import { number, shown, t, titleOf, valueTitle } from "../../words.js";
import { readCurrentParts } from "./record.js";
import { Warning, messagesOf } from "./warning.js";

/**
 * @typedef {import("./record.js").Incident} Incident @typedef {import("./record.js").Step} Step
 * @typedef {{kind: string, labels: Record<string, string>, within_m?: number, values: Record<string, number | boolean | string>}} Setting
 * @typedef {{title?: Title, stage: number, set?: Setting, work?: Title, notify?: {to?: string, text: string}, warn?: import("./warning.js").Draft}} Action
 * @typedef {{incident: Incident, warnings: import("./record.js").Warnings, service?: import("../../content.js").Content<"operations">, again: () => void}} Context
 */

/** @type {Record<string, string>} */
const ICONS = { planned: "clock", waiting: "hand", running: "clock", failed: "triangle-alert", done: "circle-check", skipped: "circle-x", lapsed: "circle-x" };

/** @param {Step} step @returns {Action} */
export function actionOf(step) {
  try {
    return { ...JSON.parse(step.text("action")) };
  } catch {
    // A person has overwritten it. The service ignores that.
    return { stage: 0 };
  }
}

/** A decision shows at once, although the service acts on it some seconds later. @param {Step} step */
function statusOf(step) {
  const status = step.text("status");
  const decision = step.text("decision");
  if (decision === "skip" && (status !== "done" || actionOf(step).set)) return "skipped";
  return decision === "approve" && ["planned", "waiting", "skipped"].includes(status) && !actionOf(step).warn ? "running" : status;
}

/** @param {Step} step */
const needsPerson = (step) => ["waiting", "failed"].includes(statusOf(step));

/** @param {Setting} setting */
function settingText({ kind, labels, within_m: withinM, values }) {
  const parts = Object.entries(values).map(([name, value]) => {
    const attribute = attributeOf(kind, name);
    return t("incidents-effects-value", { name: titleOf(attribute ?? { name }), value: shown({ [typeof value === "string" ? "text" : typeof value]: value }, attribute) });
  });
  const where = withinM ? t("incidents-within", { metres: number(withinM) }) : t("incidents-in-districts");
  return t("incidents-effects-set", { values: parts.join(", "), devices: [kindName(kind), ...Object.values(labels), where].join(", ") });
}

/** @param {Context & {step: Step}} props */
function StepRow({ step, ...context }) {
  const { title, stage, set, work, notify, warn } = actionOf(step);
  const status = statusOf(step);
  const decide = (/** @type {string} */ text) => () => step.set({ decision: { text } }).then(context.again);
  const action = mayLeadIncidents() && !context.incident.isClosed() && html`
    ${!warn && ["planned", "waiting", "skipped"].includes(status) && html`<${Act} class=${status === "waiting" ? "main" : ""} work=${decide("approve")}>${set || work || notify ? t("incidents-approve") : t("incidents-tick-off")}<//>`}
    ${["planned", "waiting", "failed"].includes(status) && html`<${Act} work=${decide("skip")}>${t("incidents-skip")}<//>`}
    ${set && status === "done" && html`<${Act} work=${decide("skip")}>${t("incidents-stop")}<//>`}`;
  const facts = [
    valueTitle(attributeOf(step.kind, "status"), status),
    status === "planned" && t("incidents-from-stage", { stage }),
    status === "failed" && valueTitle(attributeOf("incident_entry", "event"), set ? "no_devices" : "no_receiver"),
    status === "done" && set && t("incidents-devices", { count: step.number("devices") }),
  ];
  const calmTone = status === "done" ? "good" : "quiet";
  const text = ofPair("playbook", { en: notify?.text ?? "" });
  const detail = (set && settingText(set))
    || (work && (status === "done" ? html`<a href=${`/device/${step.name}-work`}>${ofPair("playbook", work)}</a>` : `${t("incidents-effects-work")}: ${ofPair("playbook", work)}`))
    || (notify && (notify.to ? t("incidents-effects-notify", { to: notify.to, text }) : t("incidents-effects-notify-all", { text })))
    || (warn && html`<${Warning} step=${step} draft=${warn} ...${context} />`)
    || t("incidents-effects-task");
  return html`<${Row} icon=${ICONS[status]} tone=${needsPerson(step) ? "warning" : calmTone} title=${ofPair("playbook", title)}
    subtitle=${facts.filter(Boolean).join(" · ")} action=${action} children=${detail} />`;
}

/** What closing the incident does to its steps. @param {Incident} incident */
export async function readClosingEffects(incident) {
  const { steps, warnings } = await readCurrentParts(incident);
  const titles = (/** @type {Step[]} */ some) => some.map((step) => ofPair("playbook", actionOf(step).title));
  const unreleased = steps.filter((step) => messagesOf({ step, warnings }).all.length === 0);
  const groups = {
    [t("incidents-on-close-warning")]: steps.flatMap((step) => messagesOf({ step, warnings }).current?.words("headline") ?? []),
    [t("incidents-on-close-held")]: titles(steps.filter((step) => actionOf(step).set && ["running", "done"].includes(statusOf(step)))),
    [t("incidents-on-close-waiting")]: titles(unreleased.filter((step) => needsPerson(step) || statusOf(step) === "planned")),
  };
  return Object.entries(groups).map(([effect, items]) => items.length > 0 && html`<p><strong>${effect}:</strong> ${items.join(" · ")}</p>`);
}

/** Rows keep their places, so that no button moves under the pointer. @param {Context & {steps: Step[]}} props */
export function Steps({ steps, ...context }) {
  const waiting = steps.filter(needsPerson).length;
  return html`<${Card} isFlush title=${t("incidents-steps")} aside=${waiting > 0 ? t("incidents-need-person", { count: waiting }) : undefined}>
    ${steps.length === 0 && html`<p class="padded quiet">${t("none")}</p>`}
    <ol>${steps.map((step) => html`<${StepRow} key=${step.name} step=${step} ...${context} />`)}</ol>
  <//>`;
}
