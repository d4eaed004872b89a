// One round of voting: its ballot, the voters' codes, its opening and closing, and the result.
import { may } from "../../access.js";
import { session } from "../../api.js";
import { dayOf, localTime } from "../../clock.js";
import { factsOf, labelOf, newRecord } from "../../content.js";
import { InputError } from "../../parse.js";
import { Act, Badge } from "../../parts.js";
import { Confirmed } from "../../parts/confirm.js";
import { refine } from "../../place.js";
import { fits } from "../../rules.js";
import { register } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { full, locale, number, optionalText, shortMoment, t } from "../../words.js";
import { Codes } from "./codes.js";
import { Forms } from "./forms.js";
import { ROUND, amount, setUnlessChanged, statusTitle } from "./records.js";

/**
 * @typedef {import("./records.js").Town} Town @typedef {import("./records.js").Values} Values
 * @typedef {{round: import("./records.js").Round, town: Town}} Props
 */

/** @param {number | string} [closesAt] seconds @throws {InputError} */
function checkEnd(closesAt) {
  if (Number(closesAt) * 1000 <= Date.now()) throw new InputError(t("ideas-end-has-passed"));
}

/** @param {{town: Town}} props */
export function NewRound({ town }) {
  // Short, since voters type its address. A second attempt has the same name.
  const [name] = useState(() => `city/round-${dayOf(Date.now()).slice(0, 4)}-${Math.random().toFixed(5).slice(2)}`);
  const save = async (/** @type {Values} */ { closesAt, ...values }) => {
    checkEnd(closesAt.number);
    await register(newRecord(ROUND, full(name), closesAt.number ? { ...values, closesAt } : values));
    refine({ chosen: name });
  };
  /** @type {import("./forms.js").Form} */
  const form = { title: t("ideas-create-round"), hint: t("ideas-end-hint"), fields: { title: "", budget: "", currency: town.currency, closesAt: "" }, save };
  return html`<div class="report padded"><${Forms} kind=${ROUND} forms=${[form]} /></div>`;
}

/** The ideas that have a cost, and are not meant for another round. @param {Props} props */
function candidatesOf({ round, town }) {
  const others = town.rounds.filter((other) => other !== round && ["planned", "open"].includes(other.status) && other.ballot.length === 0);
  const free = town.ideas.filter((idea) => ["ready", "unfunded"].includes(idea.status) && others.every(({ name }) => name !== idea.round));
  return free.sort((one, other) => one.title.localeCompare(other.title, locale()));
}

/** @param {Props} props */
function Draft({ round, town }) {
  const candidates = candidatesOf({ round, town });
  if (candidates.length === 0) return html`<p class="quiet">${t("ideas-no-candidates")}</p>`;
  return html`<ul>${candidates.map((idea) => {
    const isOn = idea.round === round.name;
    const action = isOn ? t("ideas-remove") : t("ideas-add");
    const toggle = () => idea.content.set({ round: isOn ? {} : { text: round.name } }).then(town.again);
    return html`<li key=${idea.name} class="idea-line">
      <div>${idea.title}<div class="small quiet dotted">
        <span>${amount(idea.texts.cost ?? 0, idea)}</span>
        ${isOn && html`<span><${Badge} state="normal">${t("ideas-is-on")}<//></span>`}
        ${!fits(idea, round) && html`<span><${Badge} state="warning">${t("ideas-does-not-fit")}<//></span>`}
      </div></div>
      ${may("edit-records", idea.record) && (isOn || fits(idea, round)) && html`<${Act} label=${`${action}: ${idea.title}`} work=${toggle}>${action}<//>`}
    </li>`;
  })}</ul>`;
}

/** @param {Pick<Props, "round">} props */
function Ballot({ round }) {
  const winners = round.texts.winners?.split(" ") ?? [];
  return html`<ul>${round.ballot.map(({ id, title, cost }) => html`<li class="idea-line">
    <div><a href=${`/ideas?show=rounds&chosen=city/idea-${id}`}>${title}</a><div class="small quiet">${amount(cost, round)}</div></div>
    ${winners.includes(id) && html`<${Badge} state="normal">${t("ideas-won")}<//>`}
  </li>`)}</ul>`;
}

/** @param {Props} props */
function Actions({ round, town }) {
  const { title, budget, currency, closesAt } = round.texts;
  const isFixed = round.ballot.length > 0;
  const save = (/** @type {import("../../content.js").Values<"idea_round">} */ values) => {
    checkEnd(values.closesAt?.number);
    return setUnlessChanged(round.content, "status", values).finally(town.again);
  };
  const become = (/** @type {string} */ text) => () => save({ status: { text } });
  const open = () => {
    const chosen = candidatesOf({ round, town }).filter((idea) => idea.round === round.name);
    if (chosen.length === 0 || !chosen.every((idea) => fits(idea, round))) throw new InputError(t("ideas-cannot-open"));
    checkEnd(closesAt);
    return save({ status: { text: "open" } });
  };
  /** @type {import("./forms.js").Form["fields"]} */
  const fields = { title, ...(!isFixed && { budget, currency }), closesAt: closesAt && localTime(Number(closesAt) * 1000) };
  return html`<${Forms} kind=${ROUND} forms=${[{ title: t("ideas-change"), hint: t("ideas-end-hint"), fields, save }]}>
    ${round.status === "planned" && html`<${Confirmed} action=${t("ideas-open-action")} question=${t("ideas-open-question")} consequence=${t("ideas-open-consequence")} work=${open} />`}
    ${isFixed && html`<${Confirmed} action=${t("ideas-close-action")} question=${t("ideas-close-question")} consequence=${t("ideas-close-consequence")} work=${become("closed")} />`}
    <${Confirmed} action=${t("ideas-cancel-action")} question=${t("ideas-cancel-question")} consequence=${t("ideas-cancel-consequence")} work=${become("cancelled")} />
  <//>`;
}

/** @param {Props} props */
export function RoundDetails({ round, town }) {
  const { status, texts } = round;
  const isFixed = round.ballot.length > 0;
  const isActive = ["planned", "open"].includes(status);
  const mayRun = may("edit-records", round.record) && may("read-personal", round.record);
  const isEditable = isActive && mayRun;
  const countableUntil = round.content.twin.recordState?.countableUntilTime;
  const count = () => round.content.set({ status: { text: "closed" } }).then(town.again);
  const portal = session.value?.portal;
  const keyWarning = ["open", "closed"].includes(status) && optionalText(`ideas-key-${texts.keyState}`);
  const facts = factsOf(ROUND, {
    budget: amount(round.budget, round),
    closesAt: isActive && texts.closesAt && shortMoment(Number(texts.closesAt) * 1000),
    voters: texts.voters && number(Number(texts.voters)),
    satisfiedVoters: texts.satisfiedVoters && number(Number(texts.satisfiedVoters)),
  });
  return html`<div class="report padded">
    <p role="status">${status === "open" && !isFixed ? t("ideas-is-opening") : statusTitle(round)}</p>
    ${keyWarning && html`<p class="notice warning">${keyWarning}</p>`}
    <dl>${facts.map(({ title, value }) => html`<dt class="quiet">${title}</dt><dd>${value}</dd>`)}</dl>
    ${portal && isFixed && status !== "cancelled" && html`<a href=${`${portal}/vote/${round.id}`} target="_blank" rel="noreferrer">${t("ideas-on-portal")}</a>`}
    ${isEditable && html`<${Actions} round=${round} town=${town} />`}
    ${countableUntil && html`<p class="quiet">${t("ideas-countable-until", { time: shortMoment(Date.parse(countableUntil)) })}</p>`}
    ${countableUntil && mayRun && html`<div class="report-actions"><${Confirmed} action=${t("ideas-count-cancelled-action")} question=${t("ideas-count-cancelled-question")} consequence=${t("ideas-count-cancelled-consequence")} work=${count} /></div>`}
    <h2>${labelOf(ROUND, "ballot")}</h2>
    ${isActive && !isFixed ? html`<${Draft} round=${round} town=${town} />` : html`<${Ballot} round=${round} />`}
    ${isEditable && html`<${Codes} name=${round.name} />`}
  </div>`;
}
