// What the page of a part of `kvarter edge` shows differently from that of other records.
import { tick } from "../../city.js";
import { Content } from "../../content.js";
import { Badge, attributeOf } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { districtTitle, locale, t } from "../../words.js";
import { KIND, standingOf } from "../cluster/edge.js";

/** @typedef {import("../../content.js").Name<"part">} Name */

/** @type {Name[]} */
const PUBLISHER_FIRST = ["status", "publishedReadings", "publishedAt"];
/** The processes of a part keep these for each other. @type {Name[]} */
const LAST = ["leaseHolder", "renewedAt", "renewals", "settingsDigest", "positions", "currentValuesDigest", "restores", "districts"];

/** False for a twin of a kind `part` that a town has defined itself. @param {Twin} twin */
export function isPart({ device }) {
  return device.kind === KIND && Boolean(device.labels?.part);
}

/** @param {Twin} twin */
export function isPublisher(twin) {
  return isPart(twin) && new Content(KIND, twin).text("sort") === "publish";
}

/**
 * The titles of a publisher's districts. The stored text is such as `25=1f;17:north,quay 25:hill`, as `districts_text` in
 * `node/edge/publish/src/bookmark.rs` writes it. A publisher without districts covers all of them.
 * @param {Twin} twin
 */
export function selectedDistricts(twin) {
  const [, groups = ""] = new Content(KIND, twin).text("districts").split(";");
  const names = groups.split(" ").flatMap((group) => group.split(":")[1]?.split(",") ?? []);
  if (names.length === 0) return t("all-districts");
  return new Intl.ListFormat(locale()).format(names.map(districtTitle).sort(new Intl.Collator(locale()).compare));
}

/** The stored status is out of date once the part's processes are gone. This state is not. @param {{twin: Twin}} props */
export function PartState({ twin }) {
  void tick.value;
  const part = new Content(KIND, twin);
  const { tone, title } = standingOf(part, false);
  const badge = part.isClosed() ? { state: "gone", children: t("devices-closed") } : { state: tone === "good" ? "normal" : "alarm", children: title };
  return html`<span class="state"><${Badge} ...${badge} /></span>`;
}

/** The rows of a part, most important first. All sorts share one kind, so the rows without a value are left out. @param {Twin} twin @param {Attribute[]} attributes */
export function partRows(twin, attributes) {
  const part = new Content(KIND, twin);
  const first = isPublisher(twin) ? PUBLISHER_FIRST : [];
  const names = attributes.map(({ name }) => /** @type {Name} */ (name));
  const others = [...names.filter((name) => !first.includes(name) && !LAST.includes(name)), ...LAST];
  const hasValue = (/** @type {Name} */ name) => (attributeOf(KIND, name)?.time ? part.ms(name) > 0 : part.text(name) !== "");
  const ordered = [...first, ...others.filter(hasValue)];
  return ordered.flatMap((name) => attributes.filter((one) => one.name === name));
}
