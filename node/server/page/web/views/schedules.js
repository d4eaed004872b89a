// The list of schedules. `schedule.js` shows one, and `schedules/form.js` makes and changes one.
import { Heading, ReadStatus, kindName, readPages, usePolled } from "../parts.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { districtOfSchedule, mayMakeSchedules, scheduleTitle } from "../schedules.js";
import { iconOf } from "../systems.js";
import { html, useState } from "../vendor/preact.js";
import { districtTitle, locale, t } from "../words.js";
import { Outranked } from "./schedules/outranked.js";
import { Problem, State, nextText } from "./schedules/wording.js";

/** @typedef {import("../schedules.js").Stored} Stored */

const PAGE_SIZE = 200;
const EVERY_MS = 3000;

/** @param {{count: number}} request @param {AbortSignal} signal */
function readSchedules({ count }, signal) {
  return readPages("ScheduleService/ListSchedules", "schedules", { parent: "districts/-", pageSize: PAGE_SIZE }, { max: count, signal });
}

/** Those with a problem come first. @param {Stored} one @param {Stored} other */
function compare(one, other) {
  return Number(!one.problem) - Number(!other.problem) || scheduleTitle(one.schedule).localeCompare(scheduleTitle(other.schedule), locale());
}

/** @param {{stored: Stored}} props */
function ScheduleRow({ stored }) {
  const { schedule, deviceCount = 0, problem } = stored;
  const kind = schedule.kind ?? "";
  const about = [kindName(kind), districtTitle(districtOfSchedule(schedule)), t("devices-count", { count: deviceCount }), nextText(stored)];
  return html`<${Row} icon=${iconOf(kind)} title=${scheduleTitle(schedule)} href=${`/schedules/${schedule.name}`} subtitle=${about.filter(Boolean).join(" · ")}
    action=${html`<${State} stored=${stored} />`}>${problem && html`<${Problem} stored=${stored} />`}<${Outranked} stored=${stored} /><//>`;
}

export function SchedulesView() {
  const [count, setCount] = useState(PAGE_SIZE);
  const { data, error } = usePolled(readSchedules, { count }, EVERY_MS);
  const all = /** @type {Stored[]} */ (data?.items ?? []).toSorted(compare);
  return html`<section class="page schedules">
    <div class="title-bar">
      <${Heading}>${t("view-schedules")}<//>
      <a class="button" href="/holidays">${t("holidays-title")}</a>
      ${mayMakeSchedules() && html`<a class="button main" href="/schedules/new"><${Icon} name="plus" />${t("schedules-new")}</a>`}
    </div>
    ${data && !mayMakeSchedules() && html`<p class="quiet">${t("schedules-who-may")}</p>`}
    <${ReadStatus} error=${error} isLoading=${!data} />
    ${data && html`<${Card} isFlush>
      ${all.length === 0 && html`<${Empty} icon="calendar-clock" title=${t("schedules-none")}>${t("schedules-none-hint")}<//>`}
      <ul>${all.map((stored) => html`<${ScheduleRow} key=${stored.schedule.name} stored=${stored} />`)}</ul>
      ${data.isMore && html`<p class="padded"><button type="button" onClick=${() => setCount(all.length + PAGE_SIZE)}>${t("schedules-more")}</button></p>`}
    <//>`}
  </section>`;
}
