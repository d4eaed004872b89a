// The form of a new order. It is sent only after a review, which names its devices and its hold time.
import { change, read } from "../../api.js";
import { present } from "../../city.js";
import { ValueInput } from "../../fields.js";
import { typedArguments, typedValue } from "../../parse.js";
import { Act, Badge, kinds, useWork } from "../../parts.js";
import { DurationField, HOLD_DEFAULT_MS, parseDuration } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { Card } from "../../parts/layout.js";
import { place, refine } from "../../place.js";
import { html, useEffect, useRef, useState } from "../../vendor/preact.js";
import { short, t, titleOf, twinTitle, unitOf } from "../../words.js";
import { SelectionFields, readSelection, useSelection } from "./selection.js";
import { commandText, holdText, selectionText } from "./wording.js";

/**
 * @typedef {import("./wording.js").Plan} Plan
 * @typedef {{plan: Plan, deviceCount?: number, devices?: Device[], undoable?: boolean, skippedCount?: number, skipped?: string[]}} Preview
 * @typedef {{draft: string, request: {plan: object, requestId: string}, preview: Preview}} Review `draft` says what it was made from.
 */

const NAMED_MAX = 60;

// No argument of a command has a hyphen in its name.
const WAVE_SIZE = { name: "wave-size", type: "VALUE_TYPE_INTEGER", minimum: 1, maximum: 200 };
const FAILURES_MAX = { name: "failures-max", type: "VALUE_TYPE_INTEGER", minimum: 0 };
const HOLD_TIME = "hold-time";
const TITLE = "order-title";

/** @param {FormData} form @param {CommandKind} command */
function typedPlan(form, command) {
  const hold = String(form.get(HOLD_TIME) ?? "").trim();
  return {
    title: String(form.get(TITLE)).trim(),
    action: command.name,
    arguments: typedArguments(form, command),
    holdTime: hold ? `${parseDuration(hold, t("orders-hold-for")) / 1000}s` : undefined,
    waveSize: typedValue(form, WAVE_SIZE, t("orders-wave")).integer,
    failuresMax: typedValue(form, FAILURES_MAX, t("orders-failures-max")).integer,
    priority: "PRIORITY_OPERATOR",
  };
}

/** @param {{commands: CommandKind[], command: CommandKind}} props */
function CommandFields({ commands, command }) {
  return html`<div class="order-fields">
      <label class="field">${t("orders-command")} <select value=${command.name} onInput=${(/** @type {any} */ event) => refine({ command: event.target.value })}>
        ${commands.map((one) => html`<option value=${one.name}>${titleOf(one)}</option>`)}
      </select></label>
      ${(command.arguments ?? []).map((one) => html`<label class="field" key=${`${command.name} ${one.name}`}>
        ${titleOf(one)}${unitOf(one) && `, ${unitOf(one)}`} <${ValueInput} attribute=${one} /></label>`)}
    </div>
    ${command.sets && html`<${DurationField} key=${command.name} name=${HOLD_TIME} label=${t("orders-hold-for")} emptyTitle=${t("orders-no-end")}
      initialMs=${command.holdS ? command.holdS * 1000 : HOLD_DEFAULT_MS} />`}
    <label class="field">${t("orders-title")} <input name=${TITLE} autocomplete="off" placeholder=${t("orders-title-hint")} /></label>
    <details><summary>${t("orders-waves")}</summary><p class="small quiet">${t("orders-waves-hint")}</p><div class="order-fields">
      <label class="field">${t("orders-wave")} <${ValueInput} attribute=${WAVE_SIZE} initial=${{ integer: "50" }} isOptional /></label>
      <label class="field">${t("orders-failures-max")} <${ValueInput} attribute=${FAILURES_MAX} initial=${{ integer: "0" }} isOptional /></label>
    </div></details>`;
}

/** @param {Device} device */
function lacksContact({ name }) {
  return present().isSilent(present().numberOf(short(name)));
}

/** A repeated click has the same `requestId`, and so starts no second order. @param {Review & {onSent: () => void}} props */
function Summary({ request, preview: { plan, deviceCount = 0, devices = [], undoable, skippedCount = 0, skipped = [] }, onSent }) {
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => element.current?.scrollIntoView({ block: "nearest" }), []);
  const named = devices.slice(0, NAMED_MAX);
  const isSkipped = (/** @type {Device} */ device) => skipped.includes(device.name);
  const send = () => change("OrderService/StartOrder", request).then(onSent);
  if (deviceCount === 0) return html`<p class="order-review" ref=${element}>${t("no-devices")}</p>`;
  return html`<div class="order-review" ref=${element}>
    <p><strong>${commandText(plan)}</strong> · ${selectionText(plan)}</p>
    <p>${undoable ? `${holdText(plan, Date.now())} ${t("orders-overrides-services")}` : t("orders-not-undoable")}</p>
    <ul class="order-devices small">
      ${named.map((device) => html`<li key=${device.name}><a href=${`/device/${short(device.name)}`}>${twinTitle(device)}</a>
        ${isSkipped(device) ? html` <${Badge} state="outOfService" />` : lacksContact(device) && html` <${Badge} state="noContact" />`}</li>`)}
      ${deviceCount > named.length && html`<li>${t("more", { count: deviceCount - named.length })}</li>`}
    </ul>
    ${skippedCount > 0 && html`<p class="small">${t("orders-will-skip", { count: skippedCount })}</p>`}
    ${devices.some((device) => !isSkipped(device) && lacksContact(device)) && html`<p class="small">${t("orders-unreachable")}</p>`}
    <${Act} class="main" work=${send}>${t("orders-send", { count: deviceCount - skippedCount })}<//>
  </div>`;
}

/** @param {{onClose: () => void}} props */
export function Draft({ onClose }) {
  const { query } = place.value;
  const selected = useSelection();
  const { selection } = selected;
  const kind = kinds.value.get(query.get("kind") ?? "");
  const commands = kind?.commands ?? [];
  const command = commands.find(({ name }) => name === query.get("command")) ?? commands[0];
  const { isBusy, error, submitting } = useWork();
  const [edits, setEdits] = useState(0);
  const [review, setReview] = useState(/** @type {Review | null} */ (null));
  const draft = JSON.stringify([String(query), command?.name, edits]);
  const edit = () => setEdits((count) => count + 1);
  // The common durations fill their field without an input event.
  const click = (/** @type {any} */ event) => event.target.closest(".chips button") && edit();
  const submit = submitting(async (form) => {
    if (!selection || !command) return;
    const plan = { ...(await readSelection(query)), ...typedPlan(form, command) };
    const preview = await read("OrderService/PreviewOrder", { plan });
    setReview({ draft, preview, request: { plan, requestId: crypto.randomUUID() } });
  });
  const isReviewed = review?.draft === draft;
  const close = html`<button type="button" class="bare" aria-label=${t("close")} onClick=${onClose}><${Icon} name="x" /></button>`;
  return html`<${Card} title=${t("orders-new")} aside=${close}>
    <form class="order" onSubmit=${submit} onInput=${edit} onClick=${click}>
      <${SelectionFields} ...${selected} />
      ${selected.error && html`<p class="error" role="status">${selected.error}</p>`}
      ${command && html`<${CommandFields} key=${kind?.name} commands=${commands} command=${command} />`}
      <div><button class=${isReviewed ? "" : "main"} disabled=${isBusy || !selection || !command}>${t("orders-review")}</button></div>
      ${error && html`<p class="error" role="alert">${error}</p>`}
    </form>
    <div aria-live="polite">${review && isReviewed && html`<${Summary} key=${review.request.requestId} ...${review} onSent=${onClose} />`}</div>
  <//>`;
}
