// The files that a connector has stored or refused, and their undo.
import { maySome } from "../../access.js";
import { changeSlowly } from "../../api.js";
import { KIND as CONNECTOR, connectorOf } from "../../connectors.js";
import { Content, labelOf } from "../../content.js";
import { holderTitle } from "../../holders.js";
import { ReadStatus, listTwins, usePolled, useRead, withCode } from "../../parts.js";
import { Confirmed } from "../../parts/confirm.js";
import { Card, Row } from "../../parts/layout.js";
import { Sentences } from "../../sentences.js";
import { html, useState } from "../../vendor/preact.js";
import { datedMoment, districtTitle, number, short, shortMoment, t } from "../../words.js";

/** @typedef {import("../import/lists.js").Import} Import */

const KIND = "file_delivery";
const COUNTS = /** @type {const} */ (["devices", "newValues", "correctedValues", "knownValues", "stayedValues", "repeats"]);
const EVERY_MS = 5000;
const ROWS = 7;
/** Begins the remarks that only say how a file was read, as in `node/shared/import/src/readings/delivery.rs`. */
const NOTE_PREFIX = "note: ";

/** The reader of the files writes English, which stays as it is. @param {{title: string, lines: string[], isOpen?: boolean}} props */
function Lines({ title, lines, isOpen = false }) {
  if (lines.length === 0) return null;
  return html`<details open=${isOpen}><summary>${title}</summary><ul class="small" lang="en">${lines.map((line) => html`<li>${withCode(line)}</li>`)}</ul></details>`;
}

/** @param {Import[]} parts */
function districtsOf(parts) {
  return parts.map((part) => districtTitle(part.parent)).join(", ");
}

/** What has been undone of a delivery; empty if nothing. @param {Import[]} parts */
function undoneText(parts) {
  const undone = parts.filter((part) => part.undoTime);
  if (undone.length === 0) return "";
  if (undone.length < parts.length) return t("import-undone-in", { districts: districtsOf(undone) });
  const [{ undoTime = "", undoCaller }] = undone;
  return t("import-undone", { time: shortMoment(Date.parse(undoTime)), who: holderTitle(undoCaller) });
}

/** @param {{isRefused: boolean, isUndone: boolean, hasWarnings: boolean}} state */
function markOf({ isRefused, isUndone, hasWarnings }) {
  if (isRefused) return { icon: "circle-x", tone: "warning" };
  if (isUndone) return { icon: "undo-2", tone: "quiet" };
  return hasWarnings ? { icon: "triangle-alert", tone: "warning" } : { icon: "file-text", tone: "quiet" };
}

/** @param {{record: Content<"file_delivery">, parts: Import[], onUndone: () => void}} props `parts` has its import in each district. */
function Delivery({ record, parts, onUndone }) {
  const title = record.text("fileName");
  const isRefused = record.status() === "refused";
  const counts = COUNTS.filter((name) => record.number(name) > 0 || (name === "newValues" && !isRefused));
  const isUndone = parts.length > 0 && parts.every((part) => part.undoTime);
  const facts = [
    undoneText(parts),
    `${record.title("status")} ${shortMoment(record.ms("receivedAt"))}`,
    ...counts.map((name) => `${labelOf(KIND, name)}: ${number(record.number(name))}`),
    record.ms("firstValueAt") > 0 && t("deliveries-span", { first: datedMoment(record.ms("firstValueAt")), last: datedMoment(record.ms("lastValueAt")) }),
  ];
  const open = parts.filter((part) => !part.undoTime && maySome("configure", { district: part.parent.split("/")[1] }));
  const undo = async () => {
    for (const { parent, id } of open) await changeSlowly("ImportService/UndoImport", { parent, id });
    onUndone();
  };
  const action = open.length > 0 && html`<${Confirmed} label=${t("deliveries-undo-file", { title })} action=${t("deliveries-undo")} work=${undo}
    question=${t("import-undo-question", { title, districts: districtsOf(open) })} consequence=${t("deliveries-undo-consequence")} />`;
  const attribute = isRefused ? "refusal" : "remarks";
  const lines = record.text(attribute).split("\n").filter(Boolean);
  const warnings = lines.filter((line) => !line.startsWith(NOTE_PREFIX));
  const notes = lines.filter((line) => line.startsWith(NOTE_PREFIX)).map((line) => line.slice(NOTE_PREFIX.length));
  const details = lines.length > 0 && html`<${Lines} title=${labelOf(KIND, attribute)} lines=${warnings} isOpen=${isRefused} />
    <${Lines} title=${t("deliveries-notes")} lines=${notes} />`;
  return html`<${Row} ...${markOf({ isRefused, isUndone, hasWarnings: warnings.length > 0 })} title=${isUndone ? html`<s>${title}</s>` : title}
    subtitle=${facts.filter(Boolean).join(" · ")} action=${action}>${details}<//>`;
}

/** @param {{twin: Twin}} props `twin` is that of a connector which watches a folder. */
function DeliveryList({ twin }) {
  const connector = short(connectorOf(twin));
  const filter = { where: [{ attribute: "connector", comparison: "COMPARISON_EQUAL", value: { text: connector } }] };
  const listed = usePolled((request, signal) => listTwins(request, { signal }), { parent: "districts/-", kind: KIND, filter }, EVERY_MS);
  const imports = useRead("ImportService/ListImports", { parent: "districts/-" }, EVERY_MS);
  const [shownCount, setShownCount] = useState(ROWS);
  const records = /** @type {Twin[]} */ (listed.data?.twins ?? []).map((one) => new Content(KIND, one));
  records.sort((one, other) => other.ms("receivedAt") - one.ms("receivedAt") || other.registeredMs - one.registeredMs);
  const partsOf = (/** @type {string} */ id) => /** @type {Import[]} */ (imports.data?.imports ?? []).filter((part) => part.id === id);
  const own = new Content("connector", twin);
  return html`${own.text("deliveryProblem") && html`<p class="padded error"><${Sentences} text=${own.text("deliveryProblem")} kind="connector" /></p>`}
    <${ReadStatus} error=${listed.error ?? imports.error} isPadded />
    ${listed.data && records.length === 0 && html`<p class="padded quiet">${t("deliveries-none")}</p>`}
    <ul class="deliveries">${records.slice(0, shownCount).map((record) => html`
      <${Delivery} key=${record.name} record=${record} parts=${partsOf(record.text("importId"))} onUndone=${imports.again} />`)}
    </ul>
    ${records.length > shownCount && html`<p class="padded"><button type="button" onClick=${() => setShownCount(2 * shownCount)}>${t("deliveries-older")}</button></p>`}`;
}

/** Whether `twin` is that of a connector which watches a folder. Its meters have the same protocol. @param {Twin} twin */
export function watchesFolder({ device, binding }) {
  return device.kind === CONNECTOR && binding?.protocol === "files";
}

/** @param {Twin} twin */
function hasList(twin) {
  return watchesFolder(twin) && maySome("read", { kind: KIND });
}

/**
 * The attributes that the page of such a connector leaves out. Its list of files already states the problem with a delivery. During that
 * problem, the status "OK" would contradict the alarm, although it only says that the folder can be read.
 * @param {Twin} twin
 */
export function supersededAttributes(twin) {
  if (!watchesFolder(twin)) return [];
  const own = new Content("connector", twin);
  const names = hasList(twin) ? ["deliveryFailed", "deliveryProblem"] : ["deliveryFailed"];
  return own.text("deliveryProblem") && own.text("status") === "ok" ? [...names, "status"] : names;
}

/** The list on the page of a twin. It is absent for all but such connectors. @param {{twin: Twin}} props */
export function DeliveriesCard({ twin }) {
  return hasList(twin) && html`<${Card} title=${t("deliveries-title")} isFlush><${DeliveryList} twin=${twin} /><//>`;
}

/** It is absent for other sources than a folder. @param {{twin: Twin}} props */
export function Deliveries({ twin }) {
  return hasList(twin) && html`<h3 class="list-head">${t("deliveries-title")}</h3><${DeliveryList} twin=${twin} />`;
}
