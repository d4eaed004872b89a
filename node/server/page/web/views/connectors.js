// Connectors: whether each runs, what it has brought in, which files it has got, and which messages it has refused.
import { tick } from "../city.js";
import { CONNECTORS_MAX, KIND, useConnectors } from "../connectors.js";
import { labelOf, rowsOf } from "../content.js";
import { Detail, Heading, ReadStatus, attributeOf, isDeviceKind, kinds, withCode } from "../parts.js";
import { Figure } from "../parts/figures.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { Sentences } from "../sentences.js";
import { partsOf } from "../sentences/templates.js";
import { reportedOf } from "../services.js";
import { html } from "../vendor/preact.js";
import { language, number, plainValue, relative, short, t, valueTitle } from "../words.js";
import { Deliveries, watchesFolder } from "./connectors/deliveries.js";
import { Offers, useStatedSensors } from "./connectors/offers.js";

const COUNTS = /** @type {const} */ (["devices", "messagesAccepted", "messagesRefused", "messagesSent"]);
/** What a connector that watches a folder calls its counts. */
const FILE_COUNTS = {
  devices: () => labelOf(KIND, "devices"),
  messagesAccepted: () => t("deliveries-stored"),
  messagesRefused: () => t("deliveries-refused"),
};
/** A connector reports every 30 s. */
const SILENT_AFTER_MS = 90_000;

/** @param {Twin} twin @returns {{icon: string, tone: Tone, title: string, reportedMs: number, isRunning: boolean}} */
function stateOf(twin) {
  const { value, observeTime = "" } = reportedOf(twin, "status") ?? {};
  const reportedMs = Date.parse(observeTime);
  const title = valueTitle(attributeOf(KIND, "status"), value?.text ?? "");
  const isHeard = Boolean(twin.connectivity?.connected) && Date.now() - reportedMs < SILENT_AFTER_MS;
  if (value?.text === "stopped") return { icon: "circle-stop", tone: "warning", title, reportedMs, isRunning: false };
  if (!isHeard) return { icon: "unplug", tone: "alarm", title: t("state-noContact"), reportedMs, isRunning: false };
  if (value?.text === "failing") return { icon: "triangle-alert", tone: "alarm", title, reportedMs, isRunning: true };
  if (plainValue(reportedOf(twin, "deliveryFailed")?.value)) {
    const problem = valueTitle(attributeOf(KIND, "delivery"), reportedOf(twin, "delivery")?.value?.text ?? "");
    return { icon: "triangle-alert", tone: "alarm", title: problem, reportedMs, isRunning: true };
  }
  return { icon: "circle-check", tone: "good", title, reportedMs, isRunning: true };
}

/** A reason that has no translation is shown at once in English, and on request in other languages. @param {{text: string}} props */
function Reason({ text }) {
  const first = partsOf(text)?.[0];
  if (typeof first !== "object") {
    return language.value === "en" ? html`<span class="refusal">${withCode(text)}</span>` : html`<${Detail} text=${text} />`;
  }
  // A refusal names its attribute without the kind.
  const kind = [...kinds.value.keys()].find((name) => isDeviceKind(name) && attributeOf(name, first.values.attribute));
  return html`<span class="refusal"><${Sentences} text=${text} kind=${kind} /></span>`;
}

/** @param {{twin: Twin}} props */
function UnknownSenders({ twin }) {
  const rows = rowsOf(KIND, "unknownSenders", twin);
  if (rows.length === 0) return null;
  return html`<details class="padded">
    <summary>${labelOf(KIND, "unknownSenders")}</summary>
    <p class="small quiet">${t("connectors-unknown-hint")}</p>
    <ul>${rows.map(({ time, sender }) => html`<li key=${sender}><code>${sender}</code> · ${relative(time * 1000)}</li>`)}</ul>
  </details>`;
}

/** The list also has notices, which are not counted as refused messages. @param {{twin: Twin}} props */
function Refusals({ twin }) {
  const rows = rowsOf(KIND, "refusals", twin);
  if (rows.length === 0) return null;
  return html`<h3 class="list-head">${t("connectors-problems")}</h3>
    <ul>${rows.map(({ time, origin, reason }) => html`<${Row} key=${origin} icon="circle-x" tone="warning" title=${html`${watchesFolder(twin) ? t("deliveries-not-read") : t("connectors-problem")} <${Reason} text=${reason} />`}
      subtitle=${`${origin} · ${relative(time * 1000)}`} />`)}</ul>`;
}

/** @param {{twin: Twin, offers: unknown}} props */
function Connector({ twin, offers }) {
  void tick.value;
  const valueOf = (/** @type {string} */ attribute) => plainValue(reportedOf(twin, attribute)?.value);
  const { icon, tone, title, reportedMs, isRunning } = stateOf(twin);
  const name = short(twin.device.name);
  const acceptedMs = Number(valueOf("lastAcceptedAt")) * 1000;
  const error = isRunning && valueOf("error");
  const hasFiles = watchesFolder(twin);
  const counts = hasFiles ? Object.entries(FILE_COUNTS).map(([count, label]) => [count, label()]) : COUNTS.map((count) => [count, labelOf(KIND, count)]);
  const lastAccepted = acceptedMs > 0 ? t("connectors-last-accepted", { when: relative(acceptedMs) }) : t("connectors-none-accepted");
  const sinceStart = hasFiles ? t("deliveries-since-start") : t("connectors-since-start");
  const heading = html`<a href=${`/device/${name}`}>${twin.device.title || name.split("/")[1]}</a>`;
  return html`<${Card} isFlush icon="database" title=${heading} aside=${html`<span class="standing" data-tone=${tone}><${Icon} name=${icon} />${title}</span>`}>
    <div class=${isRunning ? "padded connector" : "padded connector old"}>
      <p class="quiet">${valueOf("source")}</p>
      ${error && html`<p class="error">${t("connectors-error")} <${Detail} text=${String(error)} /></p>`}
      <div class="figures">${counts.map(([count, label]) => html`
        <${Figure} key=${count} value=${valueOf(count) === null ? "–" : number(Number(valueOf(count)))} note=${label} />`)}
      </div>
      <p class="small quiet">
        ${!hasFiles && `${lastAccepted} `}
        ${isRunning || Number.isNaN(reportedMs) ? sinceStart : t("connectors-last-report", { when: relative(reportedMs) })}
      </p>
    </div>
    <${Deliveries} twin=${twin} />
    ${offers}
    <${UnknownSenders} twin=${twin} />
    <${Refusals} twin=${twin} />
  <//>`;
}

export function ConnectorsView() {
  const { data, error } = useConnectors();
  const twins = data?.twins ?? [];
  const sensors = useStatedSensors(twins);
  return html`<section class="page">
    <div><${Heading}>${t("view-connectors")}<//><p class="quiet">${t("connectors-hint")}</p></div>
    <${ReadStatus} error=${error ?? sensors.error} />
    ${data && twins.length === 0 && html`<${Card}><${Empty} icon="database" title=${t("connectors-none")}>${withCode(t("connectors-how-to-start"))}<//><//>`}
    <div class="cards top-aligned">${twins.slice(0, CONNECTORS_MAX).map((twin) => html`
      <${Connector} key=${twin.device.name} twin=${twin} offers=${html`<${Offers} twin=${twin} stated=${sensors.data} />`} />`)}
    </div>
    ${twins.length > CONNECTORS_MAX && html`<p class="quiet">${t("only-first", { count: CONNECTORS_MAX })}</p>`}
  </section>`;
}
