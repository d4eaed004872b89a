// One idea: what the citizen has sent, what is public, and what staff can do in its stage.
import { may } from "../../access.js";
import { dayOf } from "../../clock.js";
import { factsOf, labelOf } from "../../content.js";
import { listOfNamed } from "../../list.js";
import { Act, Badge, attributeOf } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { day, t } from "../../words.js";
import { Forms } from "./forms.js";
import { IDEA, amount, setUnlessChanged, statusTitle } from "./records.js";

/** @typedef {import("./records.js").Idea} Idea @typedef {import("../../content.js").Values<"idea">} Values @typedef {{idea: Idea, town: import("./records.js").Town}} Props */

const BEFORE_VOTE = ["support", "review", "ready", "expired", "unfunded"];
const DECIDED_BY_STAFF = ["rejected", "declined", "done"];

/** @param {{idea: Idea}} props */
export function Stage({ idea }) {
  const { status, texts } = idea;
  const dueMs = status === "review" && Number(texts.answerBy ?? 0) * 1000;
  return html`<span class="dotted">
    <span>${statusTitle(idea)}</span>
    ${status === "support" && html`<span>${texts.supporters ?? 0} / ${texts.supportNeeded}</span>`}
    ${dueMs ? html`<span>${labelOf(IDEA, "answerBy")} ${day(dueMs)} ${dueMs < Date.now() && html`<${Badge} state="warning">${t("reports-overdue")}<//>`}</span>` : null}
    ${texts.cost && html`<span>${amount(texts.cost, idea)}</span>`}
  </span>`;
}

/** @param {Props} props @param {Idea["steps"]} steps */
function setSteps({ idea, town }, steps) {
  return setUnlessChanged(idea.content, "steps", { steps: listOfNamed(attributeOf(IDEA, "steps"), steps) }).finally(town.again);
}

/** An idea on a ballot has none. @param {Props} props */
function Actions({ idea, town }) {
  const { status, texts } = idea;
  const { title, description, answer, cost, currency = town.currency } = texts;
  const save = (/** @type {Values} */ values) => idea.content.set(values).then(town.again);
  const closeAs = (/** @type {string} */ text) => (/** @type {Values} */ values) => save({ ...values, status: { text }, cost: {}, round: {} });
  const addStep = (/** @type {import("./records.js").Values} */ { time, text }) =>
    setSteps({ idea, town }, [...idea.steps, { time: time.number ?? 0, text: text.text ?? "" }].sort((one, other) => one.time - other.time));
  /** @type {(import("./forms.js").Form & {stages: string[]})[]} */
  const forms = [
    { stages: ["new"], title: t("ideas-publish"), hint: t("ideas-publish-hint"), fields: { title: title ?? texts.proposedTitle, description: description ?? texts.proposal }, save },
    { stages: BEFORE_VOTE, title: t("ideas-answer"), hint: t("ideas-answer-hint"), fields: { answer, cost, currency }, save },
    { stages: ["funded", "done"], title: t("ideas-add-step"), hint: t("ideas-step-hint"), fields: { text: "", time: dayOf(Date.now()) }, save: addStep },
    { stages: [...BEFORE_VOTE, "funded"], title: t("ideas-decline"), hint: t("ideas-answer-hint"), fields: { answer: "" }, save: closeAs("declined") },
    { stages: [...BEFORE_VOTE, "funded", "done", "declined"], title: t("ideas-edit"), fields: { title, description }, save },
    { stages: ["new", ...BEFORE_VOTE], title: t("ideas-reject"), hint: t("ideas-reject-hint"), fields: { answer: "" }, save: closeAs("rejected") },
  ];
  // The reason for a rejection must not become public.
  const undo = () => save(status === "done" ? { status: {} } : { status: {}, answer: {} });
  return html`<${Forms} kind=${IDEA} forms=${forms.filter(({ stages }) => stages.includes(status))}>
    ${status === "funded" && html`<${Act} work=${() => save({ status: { text: "done" } })}>${t("ideas-finish")}<//>`}
    ${DECIDED_BY_STAFF.includes(status) && html`<${Act} work=${undo}>${t("work-reopen")}<//>`}
  <//>`;
}

/** @param {Props} props */
export function IdeaDetails({ idea, town }) {
  const { texts, record, steps } = idea;
  const round = town.rounds.find(({ name }) => name === idea.round);
  const mayEdit = may("edit-records", record);
  const text = texts.description ?? texts.proposal;
  const facts = factsOf(IDEA, {
    contact: texts.contact,
    supporters: texts.supporters,
    answer: texts.answer,
    round: round && html`<a href=${`/ideas?show=rounds&chosen=${round.name}`}>${round.title}</a>`,
  });
  return html`<div class="report padded">
    <p role="status"><${Stage} idea=${idea} /></p>
    ${idea.status === "new" && !may("read-personal", record) && html`<p class="quiet">${t("reports-text-hidden")}</p>`}
    ${text && html`<blockquote class="written">${text}</blockquote>`}
    <dl>${facts.map(({ title, value }) => html`<dt class="quiet">${title}</dt><dd class="written">${value}</dd>`)}</dl>
    ${mayEdit && html`<${Actions} idea=${idea} town=${town} />`}
    ${steps.length > 0 && html`<h2>${labelOf(IDEA, "steps")}</h2>
      <ol>${steps.map(({ time, text: step }, index) => html`<li class="idea-line">
        <div>${step}<div class="small quiet">${day(time * 1000)}</div></div>
        ${mayEdit && html`<${Act} class="plain" label=${`${t("ideas-remove")}: ${step}`} work=${() => setSteps({ idea, town }, steps.toSpliced(index, 1))}>${t("ideas-remove")}<//>`}
      </li>`)}</ol>`}
  </div>`;
}
