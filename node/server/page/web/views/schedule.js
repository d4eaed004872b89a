// One schedule: its state, its week, what it says in words, and the buttons that change it.
import { change } from "../api.js";
import { Act, Heading, ReadStatus, kindName, useRead } from "../parts.js";
import { Confirmed } from "../parts/confirm.js";
import { Icon } from "../parts/icon.js";
import { Card } from "../parts/layout.js";
import { go, place, refine } from "../place.js";
import { contentOf, districtOfSchedule, mayChange, scheduleTitle } from "../schedules.js";
import { html, useEffect } from "../vendor/preact.js";
import { districtTitle, short, t } from "../words.js";
import { Findings } from "./schedules/findings.js";
import { Week, usePreview, validDate } from "./schedules/week.js";
import { Outranked } from "./schedules/outranked.js";
import { Conditions, Problem, Selected, State, daysText, hoursText, nextText, valueTexts, weekdaysText } from "./schedules/wording.js";

/** @typedef {import("../schedules.js").Schedule} Schedule */

const EVERY_MS = 1000;

/** @param {{schedule: Schedule, onChange: () => void}} props */
function Actions({ schedule, onChange }) {
  const { name, paused } = schedule;
  const toggle = () => change("ScheduleService/PauseSchedule", { name, paused: !paused }).then(onChange);
  const remove = () => change("ScheduleService/RemoveSchedule", { name }).then(() => go("/schedules"));
  return html`<div class="actions">
    <a class="button" href=${`/schedules/${name}/edit`}><${Icon} name="pencil" />${t("add-edit")}</a>
    <${Act} class=${paused ? "main" : ""} work=${toggle}>${paused ? t("schedules-resume") : t("schedules-pause")}<//>
    <${Confirmed} action=${t("remove")} question=${t("schedules-remove-question", { title: scheduleTitle(schedule) })}
      consequence=${t("schedules-remove-consequence")} work=${remove} />
  </div>`;
}

/** @param {{schedule: Schedule, preview: import("../schedules.js").Preview}} props */
function Summary({ schedule, preview }) {
  const { kind = "", labels = {}, days, weekdays, except, hours, when } = schedule;
  const lines = (/** @type {string[]} */ texts) => texts.map((text) => html`<div>${text}</div>`);
  const selection = html`<div>${kindName(kind)}${Object.entries(labels).map(([key, value]) => html`, <code>${key}=${value}</code>`)}</div>
    <${Selected} preview=${preview} />`;
  const rows = [
    [t("view-devices"), selection],
    [t("schedules-while-on"), lines(valueTexts(schedule, "set"))],
    [t("schedules-otherwise"), lines(valueTexts(schedule, "otherwise"))],
    [t("schedules-hours"), hours ? lines(hours.map(hoursText)) : t("schedules-all-day")],
    [t("schedules-weekdays"), weekdays && weekdaysText(weekdays)],
    [t("schedules-season"), days && lines(days.map(daysText))],
    [t("schedules-except"), except && lines(except.map(daysText))],
    [t("schedules-conditions"), when && html`<${Conditions} preview=${preview} />`],
  ];
  return html`<dl class="schedule-summary">${rows.map(([term, content]) => content && html`<dt>${term}</dt><dd>${content}</dd>`)}</dl>`;
}

/** @param {{stored: import("../schedules.js").Stored, onChange: () => void}} props */
function Details({ stored, onChange }) {
  const { schedule, problem, record } = stored;
  const firstDay = validDate(place.value.query.get("from"));
  const { preview, error } = usePreview({ name: schedule.name, firstDay });
  const title = scheduleTitle(schedule);
  useEffect(() => {
    document.title = `${title} · Kvarter`;
  });
  return html`<div class="twin-head">
      <span class="twin-icon"><${Icon} name="calendar-clock" size=${24} /></span>
      <div class="twin-title">
        <${Heading}>${title}<//>
        <p class="twin-place">
          <a href="/schedules">${t("view-schedules")}</a>
          <a href=${`/device/${short(record)}`}>${t("device-history")}</a>
        </p>
        <p class="facts">
          <span role="status"><${State} stored=${stored} /></span>
          <span class="quiet">${[districtTitle(districtOfSchedule(schedule)), nextText(stored)].filter(Boolean).join(" · ")}</span>
        </p>
      </div>
      ${mayChange(schedule) && html`<${Actions} schedule=${schedule} onChange=${onChange} />`}
    </div>
    ${problem && html`<div class="twin-alarm"><${Problem} stored=${stored} /></div>`}
    <${Outranked} stored=${stored} />
    <${ReadStatus} error=${error} />
    ${preview && html`<div class="twin-columns">
      <${Card}>
        <${Week} preview=${preview} firstDay=${firstDay} onMove=${(/** @type {string} */ from) => refine({ from })} />
        <${Findings} findings=${preview.errors ?? preview.warnings ?? []} preview=${preview} />
      <//>
      <${Card}><${Summary} schedule=${schedule} preview=${preview} /><//>
    </div>`}`;
}

/** @param {{district: string, name: string}} parameters */
export function ScheduleView({ district, name }) {
  const { data, error, again } = useRead("ScheduleService/GetSchedule", { name: `${district}/${name}` }, EVERY_MS);
  return html`<section class="page schedule">
    ${!data && html`<h1 class="unseen">${t("view-schedules")}</h1>`}
    <${ReadStatus} error=${error} isLoading=${!data} />
    ${data && html`<${Details} key=${contentOf(data.schedule)} stored=${data} onChange=${again} />`}
  </section>`;
}
