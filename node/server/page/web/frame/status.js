// How the city and the cluster are, in a few words each, and what time it is.
import { maySeeCluster } from "../access.js";
import { areAlarmsOld, isOpen, isSerious, shownAlarms } from "../alarms.js";
import { deviceNow, present } from "../city.js";
import { formatTime, offsetMs } from "../clock.js";
import { MINUTE_MS } from "../parts/duration.js";
import { Icon } from "../parts/icon.js";
import { html } from "../vendor/preact.js";
import { healthOf } from "../views/cluster.js";
import { locale, t } from "../words.js";

/** @param {{name: string, href?: string, icon: string, tone: Tone, children: any}} props */
function Status({ name, href, icon, tone, children }) {
  return html`<a class=${`status ${name}`} href=${href} data-tone=${tone}><${Icon} name=${icon} /><span>${children}</span></a>`;
}

/** The most urgent thing that needs a person. */
export function Attention() {
  if (areAlarmsOld.value) return html`<${Status} name="attention" href="/alarms" icon="triangle-alert" tone="warning">${t("frame-alarms-old")}<//>`;
  if (!shownAlarms.value) return null;
  const open = shownAlarms.value.filter(isOpen);
  const serious = open.filter(isSerious).length;
  const shelved = shownAlarms.value.filter((alarm) => alarm.state === "shelved").length;
  if (serious > 0) return html`<${Status} name="attention" href="/alarms" icon="siren" tone="alarm">${t("frame-serious-alarms", { count: serious })}<//>`;
  if (open.length > 0) return html`<${Status} name="attention" href="/alarms" icon="triangle-alert" tone="warning">${t("frame-open-alarms", { count: open.length })}<//>`;
  if (shelved > 0) return html`<${Status} name="attention" href="/alarms?show=shelved" icon="bell-off" tone="quiet">${t("frame-shelved-alarms", { count: shelved })}<//>`;
  return html`<${Status} name="attention" href="/alarms" icon="circle-check" tone="quiet">${t("frame-no-open-alarms")}<//>`;
}

/** @param {{status: ClusterStatus | null, isOld?: boolean}} props `isOld`: the last attempt to read it failed. */
export function Health({ status, isOld = false }) {
  if (!status) return null;
  const { state, text } = isOld ? { state: "warning", text: t("frame-health-unknown") } : healthOf(status);
  const isWell = state === "normal";
  // Nodes do not tell this user of all problems.
  if (isWell && !maySeeCluster()) return null;
  const href = maySeeCluster() ? "/cluster" : undefined;
  return html`<${Status} name="health" href=${href} icon=${isWell ? "server" : "server-crash"} tone=${isWell ? "quiet" : state}>${text}<//>`;
}

/** The time of the city: that of most devices, if their data is simulated or recorded. The zone is named if the browser's clock differs. */
export function Clock() {
  const isSimulated = present().behindMs > 0;
  const now = deviceNow();
  const isElsewhere = offsetMs(now) !== -new Date(now).getTimezoneOffset() * MINUTE_MS;
  const time = formatTime(now, locale(), { weekday: "short", hour: "2-digit", minute: "2-digit", timeZoneName: isElsewhere ? "short" : undefined });
  return html`<time class="now" title=${isSimulated ? t("simulated-hint") : undefined}>
    ${time}${isSimulated && html` <span class="tag">${t("frame-simulated-short")}</span>`}
  </time>`;
}
