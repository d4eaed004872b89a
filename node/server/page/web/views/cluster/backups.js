// The age of the latest backup, and what is wrong with the backups: damage, an overdue verification, and old ones that are not deleted.
import { Content } from "../../content.js";
import { Tile } from "../../parts/figures.js";
import { Icon } from "../../parts/icon.js";
import { html } from "../../vendor/preact.js";
import { duration, moment, relative, t } from "../../words.js";

/** @param {Content<"part">} part */
const isDamaged = (part) => part.number("damagedObjects") > 0;

/** @param {Content<"part">} part */
const isOverdue = (part) => part.ms("verificationDeadline") > 0 && part.ms("verificationDeadline") < Date.now();

/** A mark for the worst finding of the verification, or `null` if there is none. @param {Twin[]} twins */
function findingOf(twins) {
  const parts = twins.map((twin) => new Content("part", twin));
  const mark = (/** @type {Tone} */ tone, /** @type {string} */ title) => html`<span class="standing" data-tone=${tone}><${Icon} name="triangle-alert" />${title}</span>`;
  if (parts.some(isDamaged)) return mark("alarm", t("cluster-backup-mark-damaged"));
  return parts.some(isOverdue) ? mark("warning", t("cluster-backup-mark-unverified")) : null;
}

/** @param {{status: ClusterStatus, parts: Twin[]}} props */
export function LatestBackup({ status: { latestBackup }, parts }) {
  const backupMs = Date.parse(latestBackup ?? "");
  return html`<${Tile} title=${t("cluster-latest-backup")} value=${latestBackup ? duration(Date.now() - backupMs) : t("none")}
    note=${latestBackup ? t("cluster-backup-age", { time: moment(backupMs) }) : t("cluster-no-backup")}>${findingOf(parts)}<//>`;
}

/** @param {{status: ClusterStatus}} props */
export function UndeletedBackups({ status }) {
  const since = status.backupsUndeletedSince;
  return since ? html`<p class="notice warning">${t("cluster-backups-undeleted", { time: moment(Date.parse(since)) })}</p>` : null;
}

/** Shows nothing for a part that verifies no backups. @param {{part: import("../../content.js").Content<"part">}} props */
export function Verification({ part }) {
  if (!part.ms("verificationDeadline")) return null;
  const verifiedMs = Math.min(part.ms("verifiedAt"), Date.now());
  return html`<p class="small quiet">${verifiedMs ? t("cluster-backup-verified", { when: relative(verifiedMs) }) : t("cluster-backup-never-verified")}</p>
    ${isDamaged(part) && html`<p class="notice alarm">${t("cluster-backup-damaged")}</p>`}
    ${isOverdue(part) && html`<p class="notice warning">${t("cluster-backup-unverified")}</p>`}`;
}
