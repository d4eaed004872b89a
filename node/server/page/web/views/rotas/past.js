// Who was on duty, by the rota as it was at each time.
import { Detail, ReadStatus, useRead } from "../../parts.js";
import { Card, Row } from "../../parts/layout.js";
import { html, useState } from "../../vendor/preact.js";
import { day, t, timeOfDay } from "../../words.js";

/** The nodes read the past from history, which takes longer than reading a rota. */
const EVERY_MS = 60_000;
const DAYS = 56;
const DAYS_MAX = 366;

/** @param {string} time */
function momentOf(time) {
  const ms = Date.parse(time);
  return { day: day(ms), time: timeOfDay(ms) };
}

/** @param {{shift: import("./rota.js").Shift, isRunning: boolean}} props */
function PastRow({ shift, isRunning }) {
  const begin = momentOf(shift.beginTime);
  const end = momentOf(shift.endTime);
  const period = isRunning ? t("rotas-since", { day: begin.day, time: begin.time }) : t("rotas-between", { day: begin.day, time: begin.time, lastDay: end.day, lastTime: end.time });
  const gap = isRunning ? t("rotas-gap") : t("rotas-past-gap");
  const about = [period, shift.swapped && t("rotas-swapped")];
  return html`<${Row} icon="history" title=${shift.callOrder?.[0] ?? gap} subtitle=${about.filter(Boolean).join(" · ")} />`;
}

/** The newest first, which is still running. @param {{name: string}} props */
export function Past({ name }) {
  const [pastDays, setPastDays] = useState(DAYS);
  const { data, error } = useRead("RotaService/ListRotas", { days: 1, pastDays }, EVERY_MS);
  const { rotas = [] } = /** @type {import("./rota.js").Listed} */ (data ?? {});
  const { shifts = [], knownSinceTime, warnings = [] } = rotas.find(({ rota }) => rota.name === name)?.past ?? {};
  const known = knownSinceTime && momentOf(knownSinceTime);
  return html`<${Card} title=${t("rotas-past")} isFlush>
    <${ReadStatus} error=${error} isLoading=${!data} isPadded />
    ${warnings.length > 0 && html`<p class="padded" data-tone="warning">${t("rotas-past-incomplete")} <${Detail} text=${warnings.join("; ")} /></p>`}
    <ol>${shifts.toReversed().map((shift, index) => html`<${PastRow} key=${shift.beginTime} shift=${shift} isRunning=${index === 0} />`)}</ol>
    ${known && html`<p class="padded quiet">${t("rotas-past-known", { day: known.day, time: known.time })}</p>`}
    ${data && !known && pastDays < DAYS_MAX && html`<p class="padded"><button type="button" onClick=${() => setPastDays(DAYS_MAX)}>${t("rotas-past-year")}</button></p>`}
  <//>`;
}
