// The warning of a step: a person reads and releases it, and may update or cancel it. The records are those of `kvarter incident warning`.
import { InputError } from "../../parse.js";
import { InlineForm, attributeOf } from "../../parts.js";
import { Confirmed } from "../../parts/confirm.js";
import { da, en } from "../../text.js";
import { register } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, shortMoment, t, titleOf, translated } from "../../words.js";
import { mayLead, readService, textValues } from "./record.js";

/**
 * @typedef {import("./record.js").Content} Content @typedef {import("../../types.js").Title} Title
 * @typedef {{category: string, urgency: string, severity: string, certainty: string, headline: Title, instruction: Title, hours: number}} Draft
 * @typedef {import("./steps.js").Context & {step: Content, draft: Draft}} Props
 */

/** So many fit into their attributes. */
const REFERENCES = 10;
const NAMED_DISTRICTS = 15;

/** What CAP allows. */
const SENDER = /^[^\s,<&]+$/;

/** @param {string} name */
const label = (name) => titleOf(attributeOf("warning", name) ?? { name });

/** The step's messages, and the one in force. @param {Pick<Props, "step" | "warnings">} props */
export function messagesOf({ step, warnings }) {
  const all = warnings.filter(({ name }) => name.startsWith(`${step.name}-`));
  const last = all.at(-1);
  return { all, current: last && last.text("messageType") !== "Cancel" && last.number("expiresAt") * 1000 > Date.now() ? last : undefined };
}

/** Those of the message in force, or else of the draft. @param {Props} props */
function wordsOf(props) {
  const { headline, instruction } = props.draft;
  const drafted = { headlineDa: headline.da, instructionDa: instruction.da, headline: headline.en, instruction: instruction.en };
  return Object.fromEntries(Object.entries(drafted).map(([name, text]) => [name, messagesOf(props).current?.text(name) ?? text]));
}

/** @param {Content} incident */
function areaOf(incident) {
  const titles = incident.cells("districts").map(districtTitle);
  return titles.slice(0, NAMED_DISTRICTS).join(", ") + (titles.length > NAMED_DISTRICTS ? ", …" : "") || districtTitle("city");
}

/** @param {Content} replaced */
function referencesTo(replaced) {
  const sentS = replaced.number("sentAt");
  const own = `${replaced.text("sender")},${replaced.name.split("/")[1]}.${sentS},${new Date(sentS * 1000).toISOString().slice(0, 19)}-00:00`;
  return [...replaced.text("references").split(" ").filter(Boolean), own].slice(-REFERENCES).join(" ");
}

/** @param {Props} props @param {Record<string, string>} texts They replace the prepared ones. @param {number} hours */
async function send(props, texts, hours) {
  const { incident, step, draft: { category, urgency, severity, certainty } } = props;
  const { all, current } = messagesOf(props);
  const origin = current ?? (await readService());
  if (!origin) throw new InputError(t().incidents.notRunning);
  if (!SENDER.test(texts.sender ?? origin.text("sender"))) throw new InputError(`${label("sender")}: ${t().incidents.senderHint}`);
  const sentS = Math.floor(Date.now() / 1000);
  const leastEndS = texts.messageType === "Cancel" ? origin.number("expiresAt") : 0;
  const properties = {
    ...textValues({
      category, urgency, severity, certainty,
      incident: incident.name,
      sender: origin.text("sender"),
      event: incident.text("cause"),
      eventDa: incident.text("causeDa"),
      area: areaOf(incident),
      ...(current ? { messageType: "Update", references: referencesTo(current) } : { messageType: "Alert" }),
      ...wordsOf(props),
      ...texts,
    }),
    ...Object.fromEntries(["districts", "centre", "radius"].map((name) => [name, incident.value(name) ?? {}])),
    exercise: { boolean: origin.value("exercise")?.boolean ?? false },
    sentAt: { number: sentS },
    expiresAt: { number: Math.max(sentS + hours * 3600, leastEndS) },
  };
  await register({ name: `${step.twin.device.name}-warning${all.length > 0 ? `-${all.length + 1}` : ""}`, kind: "warning", properties });
  props.again();
}

/** @param {Props & {close: () => void}} latest */
function WarningForm(latest) {
  // If a colleague sends a message meanwhile, this one has the same name and is refused.
  const [warnings] = useState(latest.warnings);
  const props = { ...latest, warnings };
  const words = wordsOf(props);
  const needsSender = !messagesOf(props).current && !SENDER.test(props.service?.text("sender") ?? "");
  const names = [...Object.keys(words), ...(needsSender ? ["sender"] : [])];
  const submit = (/** @type {FormData} */ form) => send(props, Object.fromEntries(names.map((name) => [name, String(form.get(name)).trim()])), Number(form.get("hours")));
  const field = (/** @type {string[]} */ [name, text]) => html`<label class="field">${label(name)}
    <${name.startsWith("headline") ? "input" : "textarea"} name=${name} lang=${name.endsWith("Da") ? "da" : "en"} required defaultValue=${text} />
  </label>`;
  return html`<${InlineForm} submit=${submit} close=${props.close} action=${t().incidents.release}>
    ${Object.entries(words).map(field)}
    ${needsSender && html`<label class="field">${label("sender")}<input name="sender" required /><span>${t().incidents.senderHint}</span></label>`}
    <label class="field">${t().incidents.hours}<input type="number" name="hours" min="1" max="720" required defaultValue=${props.draft.hours} /></label>
    <p>${label("area")}: ${areaOf(props.incident)}</p>
  <//>`;
}

/** @param {Props} props */
export function Warning(props) {
  const [isEditing, setEditing] = useState(false);
  const { all, current } = messagesOf(props);
  const words = t().incidents;
  const cancellation = { messageType: "Cancel", urgency: "Past", instruction: en.incidents.cancellation, instructionDa: da.incidents.cancellation };
  const facts = [
    all.at(-1)?.words("headline") ?? translated(props.draft.headline),
    (current ?? props.service)?.value("exercise")?.boolean && label("exercise"),
    all.length > 0 && (current ? words.inForce(shortMoment(current.number("expiresAt") * 1000)) : words.notInForce),
  ];
  return html`<p>${facts.filter(Boolean).join(" · ")}</p>
    ${mayLead() && (current || props.incident.text("status") !== "closed") && html`<div class="actions">
      <button type="button" class=${all.length > 0 || isEditing ? "" : "main"} aria-expanded=${isEditing} onClick=${() => setEditing(!isEditing)}>${current ? words.update : words.review}</button>
      ${current && html`<${Confirmed} action=${words.cancel} question=${words.cancelQuestion} consequence=${words.cancelConsequence} work=${() => send(props, cancellation, props.draft.hours)} />`}
    </div>`}
    ${isEditing && html`<${WarningForm} ...${props} close=${() => setEditing(false)} />`}`;
}
