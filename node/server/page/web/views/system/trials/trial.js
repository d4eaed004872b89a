// One trial: its progress and blocks, and once it has finished, its result. Before that, nothing here may look like a gain.
import { may } from "../../../access.js";
import { change } from "../../../api.js";
import { gainFigure, inLine, moneyFigure, withDecimals } from "../../../gains.js";
import { ReadStatus, attributeOf, useRead } from "../../../parts.js";
import { Confirmed } from "../../../parts/confirm.js";
import { Bar, Figure } from "../../../parts/figures.js";
import { html, useState } from "../../../vendor/preact.js";
import { day, districtTitle, full, locale, optionalText, shownBriefly, t, titleOf, translated } from "../../../words.js";
import { BlockBars, Interval } from "./plots.js";

/**
 * As in `trial.proto`.
 * @typedef {{beginTime: string, control?: string, energyKwh?: number, moneyEur?: number, marks?: string[], leftOut?: boolean}} Block
 * @typedef {{measure: string, perDay?: number, lowPerDay?: number, highPerDay?: number, baselinePerDay?: number}} Gain
 * @typedef {{
 *   verdict: string, pairsUsed?: number, gains?: Gain[], adjustedFor?: string[], estimatePerDay?: number, faultyMeters?: string[], faultyMeterCount?: number,
 *   sideEffects?: {attribute: string, withService?: number, withBaseline?: number}[],
 * }} Result
 * @typedef {{
 *   service: string, kind: string, pairs: number, measuredDays: number, mainMeasure: string, baselineSentences?: Title,
 *   announcement?: {gainPerDay?: number, gainPercent?: number, measure?: string, historyDays?: number},
 * }} Plan
 * @typedef {{name: string, plan: Plan, state: string, beginTime?: string, endTime?: string, blockCount?: number, blocks?: Block[], result?: Result, control?: string}} Trial
 * @typedef {{code: string, perEuro: number}} Currency
 */

const MONEY = "TRIAL_MEASURE_MONEY";
/** The list is read more often, and shows when a block has ended. */
const BLOCKS_EVERY_MS = 600_000;

/** `TRIAL_MARK_NO_DATA` as `no-data`. @param {string} value */
const codeOf = (value) => value.split("_").slice(2).join("-").toLowerCase();

/** A pair with one of these stays in the result. */
const KEPT_MARKS = ["TRIAL_MARK_OPERATOR", "TRIAL_MARK_INCIDENT", "TRIAL_MARK_RELEASED", "TRIAL_MARK_FEWER_METERS"];

/** Whether its interval excludes zero. @param {Gain} gain */
const showsDifference = ({ lowPerDay = 0, highPerDay = 0 }) => lowPerDay > 0 || highPerDay < 0;

/** @param {string} mark */
const markTitle = (mark) => optionalText(`trials-mark-${codeOf(mark)}`) ?? mark;

/** @param {string | undefined} control */
const controlTitle = (control) => (control === "TRIAL_CONTROL_SERVICE" ? t("trials-service") : t("trials-previous"));

/** @param {Trial} trial */
export function isOpen({ state }) {
  return state === "TRIAL_STATE_WAITING" || state === "TRIAL_STATE_RUNNING";
}

/** Writes amounts of a measure, and money in the town's currency. @param {string} measure @param {Currency} currency */
export function writerOf(measure, { code, perEuro }) {
  const figure = (/** @type {number} */ amount) => (measure === MONEY ? moneyFigure(amount * perEuro, code) : gainFigure(amount, measure === "TRIAL_MEASURE_CO2" ? "KGM" : "KWH"));
  return { figure, text: (/** @type {number} */ amount) => inLine(figure(amount)) };
}

/** @param {{kind: string, effects: NonNullable<Result["sideEffects"]>}} props */
function SideEffects({ kind, effects }) {
  return effects.length > 0 && html`<table class="gain-table small">
    <thead><tr><th>${t("trials-on-average")}</th><th class="number">${t("trials-previous")}</th><th class="number">${t("trials-service")}</th></tr></thead>
    <tbody>${effects.map(({ attribute: name, withBaseline, withService }) => {
      const attribute = attributeOf(kind, name) ?? { name, type: "VALUE_TYPE_NUMBER" };
      return html`<tr><th scope="row">${titleOf(attribute)}</th>
        ${[withBaseline, withService].map((mean) => html`<td class="number">${mean === undefined ? "–" : shownBriefly({ number: mean }, attribute)}</td>`)}</tr>`;
    })}</tbody>
  </table>`;
}

/** @param {{plan: Plan}} props */
function Baseline({ plan }) {
  return html`<p>${t("trials-against", { baseline: translated(plan.baselineSentences) ?? "" })}</p>`;
}

/** @param {{plan: Plan, result: Result, currency: Currency}} props */
function Outcome({ plan, result: { verdict, gains = [], pairsUsed = 0, adjustedFor = [], sideEffects = [], estimatePerDay, faultyMeters = [], faultyMeterCount = 0 }, currency }) {
  const figure = (/** @type {Gain} */ gain) => {
    const { measure, perDay = 0, lowPerDay = 0, highPerDay = 0 } = gain;
    const { figure: figureOf, text } = writerOf(measure, currency);
    const note = html`${optionalText(`trials-measure-${codeOf(measure)}`)}<br />${t("trials-interval", { low: figureOf(lowPerDay).value, high: text(highPerDay) })}`;
    if (!showsDifference(gain)) return html`<div class="figure"><p>${t("trials-not-shown")}</p><p class="small quiet">${note}</p></div>`;
    return html`<${Figure} ...${figureOf(perDay)} note=${note} />`;
  };
  const lacks = (/** @type {string} */ wanted) => !gains.some(({ measure }) => measure === wanted);
  const main = gains.find(({ measure }) => measure === plan.mainMeasure);
  const { text } = writerOf(plan.mainMeasure, currency);
  const { perDay = 0, baselinePerDay = 0 } = main ?? {};
  const isDecided = main !== undefined && showsDifference(main);
  const doubted = isDecided ? gains.filter((gain) => !showsDifference(gain)) : [];
  const covariates = adjustedFor.flatMap((one) => optionalText(`trials-covariate-${codeOf(one)}`) ?? []);
  return html`<p><strong>${optionalText(`trials-verdict-${codeOf(verdict)}`)}</strong></p>
    ${gains.length > 0 && html`<div class="figures results">${gains.map(figure)}</div>`}
    <${Baseline} plan=${plan} />
    ${main && html`<${Interval} gain=${main} title=${optionalText(`trials-measure-${codeOf(main.measure)}`)} text=${text} />`}
    ${faultyMeterCount > 0 && html`<p>${t("trials-faulty-meters", { meters: faultyMeters.join(", "), count: faultyMeterCount })}</p>`}
    ${doubted.map(({ measure }) => html`<p class="small quiet">${optionalText(`trials-doubt-${codeOf(measure)}`)}</p>`)}
    ${gains.length > 0 && lacks(MONEY) && html`<p class="small quiet">${t("trials-without-money")}</p>`}
    ${gains.length > 0 && lacks("TRIAL_MEASURE_CO2") && html`<p class="small quiet">${t("trials-without-co2")}</p>`}
    <p class="small quiet">
      ${isDecided && baselinePerDay > 0 && t("trials-share", { percent: withDecimals((100 * Math.abs(perDay)) / baselinePerDay, 1) })}
      ${" "}${t("trials-pairs", { used: pairsUsed, all: plan.pairs })}
      ${" "}${covariates.length > 0 && t("trials-adjusted", { covariates: new Intl.ListFormat(locale()).format(covariates) })}
      ${" "}${estimatePerDay !== undefined && t("trials-own-estimate", { amount: text(estimatePerDay) })}
    </p>
    <${SideEffects} kind=${plan.kind} effects=${sideEffects} />`;
}

/** How many blocks have each mark, and how many pairs that leaves out in all. @param {{blocks: Block[]}} props */
function Marks({ blocks }) {
  const leavesOut = (/** @type {string} */ mark) => !KEPT_MARKS.includes(mark);
  const line = (/** @type {string} */ mark) => {
    const count = blocks.filter(({ marks = [] }) => marks.includes(mark)).length;
    return html`<p class="small quiet">${t("trials-marked", { mark: markTitle(mark), count })}</p>`;
  };
  const all = [...new Set(blocks.flatMap(({ marks = [] }) => marks))];
  const pairs = new Set(blocks.flatMap(({ marks = [] }, index) => (marks.some(leavesOut) ? [Math.floor(index / 2)] : [])));
  return html`${all.filter((mark) => !leavesOut(mark)).map(line)}${all.filter(leavesOut).map(line)}
    ${pairs.size > 0 && html`<p class="small quiet">${t("trials-pairs-left-out", { count: pairs.size })}</p>`}`;
}

/** @param {{trial: Trial, currency: Currency}} props */
function Blocks({ trial: { name, plan }, currency }) {
  const { data, error } = useRead("TrialService/GetTrial", { name }, BLOCKS_EVERY_MS);
  /** @type {Block[]} */
  const blocks = data?.blocks ?? [];
  /** @type {string[]} */
  const stopped = data?.stoppedBefore ?? [];
  const earlier = stopped.length > 0 && html`<p class="small">${t("trials-stopped-before", { trials: stopped.join(", ") })}</p>`;
  if (blocks.length === 0) return html`${earlier}<${ReadStatus} error=${error} />`;
  const { text } = writerOf(plan.mainMeasure, currency);
  const rows = blocks.map(({ beginTime, control, energyKwh, moneyEur, marks = [], leftOut = false }) => {
    const counted = plan.mainMeasure === MONEY ? moneyEur : energyKwh;
    const amount = counted === undefined ? null : counted / plan.measuredDays;
    const remarks = [...marks.map(markTitle), ...(leftOut ? [t("trials-left-out")] : [])].join(", ");
    // Services release devices in their ordinary work.
    const isDisturbed = marks.some((mark) => mark !== "TRIAL_MARK_RELEASED");
    return { title: `${day(Date.parse(beginTime))}: ${controlTitle(control)}`, amount, isService: control === "TRIAL_CONTROL_SERVICE", isLeftOut: leftOut, isDisturbed, remarks };
  });
  const hasData = rows.some(({ amount }) => amount !== null);
  const isMetered = blocks.some(({ energyKwh }) => energyKwh !== undefined);
  const absence = isMetered ? t("trials-blocks-without-prices") : t("trials-blocks-without-data");
  return html`${earlier}${hasData ? html`<${BlockBars} rows=${rows} count=${2 * plan.pairs} text=${text} />` : html`<p>${absence}</p>`}
    <${Marks} blocks=${blocks} />
    <details><summary>${t("trials-blocks-as-table")}</summary><table class="gain-table small">
      <thead><tr><th>${t("trials-block")}</th><th class="number">${t("trials-use")}</th></tr></thead>
      <tbody>${rows.map(({ title, amount, remarks }) => html`<tr>
        <th scope="row">${title}${remarks && html`<div class="quiet">${remarks}</div>`}</th><td class="number">${amount === null ? "–" : text(amount)}</td>
      </tr>`)}</tbody>
    </table></details>`;
}

/** @param {{trial: Trial}} props */
function Progress({ trial: { plan, state, blockCount = 0, control } }) {
  return html`<p><strong>${state === "TRIAL_STATE_STOPPED" ? t("trials-no-result") : t("trials-no-result-yet")}</strong></p>
    <${Baseline} plan=${plan} />
    <${Bar} share=${blockCount / (2 * plan.pairs)} />
    <p class="small quiet">${t("trials-progress", { done: blockCount, all: 2 * plan.pairs })} ${control && t("trials-steers", { control: controlTitle(control) })}</p>`;
}

/** @param {{listed: Trial, currency: Currency, isUnfolded: boolean, onStop: () => void}} props `listed` has no blocks. */
export function TrialCard({ listed: trial, currency, isUnfolded, onStop }) {
  const { name, plan, state, beginTime, endTime, result } = trial;
  const [isShown, setShown] = useState(isUnfolded);
  const stop = () => change("TrialService/StopTrial", { name }).then(onStop);
  const mayStop = isOpen(trial) && may("configure", { name: full(plan.service), kind: plan.kind });
  return html`<details class="trial" open=${isShown} onToggle=${(/** @type {any} */ event) => setShown(event.target.open)}>
    <summary>${districtTitle(name.split("/")[0])} · ${optionalText(`trials-state-${codeOf(state)}`)}</summary>
    ${isShown && html`<div>
      ${result && state === "TRIAL_STATE_FINISHED" ? html`<${Outcome} plan=${plan} result=${result} currency=${currency} />` : html`<${Progress} trial=${trial} />`}
      ${beginTime && endTime && html`<p class="small quiet">${t("trials-span", { first: day(Date.parse(beginTime)), last: day(Date.parse(endTime)) })}</p>`}
      <${Blocks} key=${trial.blockCount} trial=${trial} currency=${currency} />
      ${mayStop && html`<div><${Confirmed} question=${t("trials-stop-question")} consequence=${t("trials-stop-consequence")} action=${t("trials-stop")} work=${stop} /></div>`}
    </div>`}
  </details>`;
}
