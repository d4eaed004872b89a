// The warning of a step: a person reads and releases it, and may update or cancel it. The cluster prepares each message.
import { mayLeadIncidents } from "../../access.js";
import { read } from "../../api.js";
import { Content, labelOf } from "../../content.js";
import { InputError } from "../../parse.js";
import { InlineForm, useWork } from "../../parts.js";
import { Confirmed } from "../../parts/confirm.js";
import { ofPair } from "../../sentences/templates.js";
import { register } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { LOCAL_TAG, shortMoment, t } from "../../words.js";

/**
 * @typedef {{headline: Title, hours: number}} Draft
 * @typedef {import("./steps.js").Context & {step: import("./record.js").Step, draft: Draft}} Props
 * @typedef {{step: string, messageType: string, texts?: Record<string, string>, validTime?: string}} Request
 * @typedef {{request: Request, record: Device, needsSender: boolean}} Prepared
 */

const WORDS = /** @type {const} */ (["headlineDa", "instructionDa", "headline", "instruction"]);

/** The step's messages, and the one in force. @param {Pick<Props, "step" | "warnings">} props */
export function messagesOf({ step, warnings }) {
  const isOwn = (/** @type {{name: string}} */ { name }) => name.startsWith(`${step.name}-`);
  return { all: warnings.all.filter(isOwn), current: warnings.inForce.findLast(isOwn) };
}

/** @param {Request} request @returns {Promise<Prepared>} */
async function prepare(request) {
  const { record, obstacle } = await read("WarningService/PrepareWarning", request);
  // The page offers only what was possible at its last look.
  if (!record) throw new InputError(t("refusal-reason-VERSION_CONFLICT"));
  return { request, record, needsSender: obstacle === "WARNING_OBSTACLE_NO_SENDER" };
}

/** @param {{prepared: Prepared, hours: number, again: () => void, close: () => void}} props */
function WarningForm({ prepared, hours, again, close }) {
  const message = new Content("warning", { device: prepared.record });
  const names = [...WORDS, ...(prepared.needsSender ? ["sender"] : [])];
  const submit = async (/** @type {FormData} */ form) => {
    const texts = Object.fromEntries(names.map((name) => [name, String(form.get(name)).trim()]));
    const { record, needsSender } = await prepare({ ...prepared.request, texts, validTime: `${Number(form.get("hours")) * 3600}s` });
    if (needsSender) throw new InputError(`${labelOf("warning", "sender")}: ${t("incidents-sender-hint")}`);
    // If a colleague has sent a message meanwhile, this one has the same name and is refused.
    await register({ ...record, name: prepared.record.name });
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close} action=${t("incidents-release")}>
    ${WORDS.map((name) => html`<label class="field">${labelOf("warning", name)}
      <${name.startsWith("headline") ? "input" : "textarea"} name=${name} lang=${name.endsWith("Da") ? LOCAL_TAG : "en"} required defaultValue=${message.text(name)} />
    </label>`)}
    ${prepared.needsSender && html`<label class="field">${labelOf("warning", "sender")}<input name="sender" required /><span>${t("incidents-sender-hint")}</span></label>`}
    <label class="field">${t("incidents-hours")}<input type="number" name="hours" min="1" max="720" required defaultValue=${hours} /></label>
    <p>${labelOf("warning", "area")}: ${message.text("area")}</p>
  <//>`;
}

/** @param {Props} props */
export function Warning(props) {
  const [prepared, setPrepared] = useState(/** @type {Prepared | null} */ (null));
  const { error, run } = useWork();
  const { all, current } = messagesOf(props);
  const step = props.step.twin.device.name;
  const toggle = () => run(async () => setPrepared(prepared ? null : await prepare({ step, messageType: current ? "Update" : "Alert" })));
  const cancel = () => prepare({ step, messageType: "Cancel" }).then(({ record }) => register(record)).then(props.again);
  const facts = [
    all.at(-1)?.words("headline") ?? ofPair("playbook", props.draft.headline),
    (current ? current.value("exercise") : props.service?.value("exercise"))?.boolean && labelOf("warning", "exercise"),
    all.length > 0 && (current ? t("incidents-in-force", { time: shortMoment(current.ms("expiresAt")) }) : t("incidents-not-in-force")),
  ];
  return html`<p>${facts.filter(Boolean).join(" · ")}</p>
    ${mayLeadIncidents() && (current || !props.incident.isClosed()) && html`<div class="actions">
      <button type="button" class=${all.length > 0 || prepared ? "" : "main"} aria-expanded=${prepared !== null} onClick=${toggle}>${current ? t("incidents-update") : t("incidents-review")}</button>
      ${current && html`<${Confirmed} action=${t("incidents-cancel")} question=${t("incidents-cancel-question")} consequence=${t("incidents-cancel-consequence")} work=${cancel} />`}
    </div>`}
    ${error && html`<p class="error" role="alert">${error}</p>`}
    ${prepared && html`<${WarningForm} prepared=${prepared} hours=${props.draft.hours} again=${props.again} close=${() => setPrepared(null)} />`}`;
}
