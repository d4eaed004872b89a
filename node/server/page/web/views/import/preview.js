// The rows of a list, as the cluster would take them.
import { CityMap } from "../../map.js";
import { attributeOf, kindName } from "../../parts.js";
import { Tabs } from "../../parts/choices.js";
import { Icon } from "../../parts/icon.js";
import { Row } from "../../parts/layout.js";
import { iconOf } from "../../systems.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, short, shown, t, titleOf, titled, twinTitle } from "../../words.js";
import { useOnlyKind } from "../add/place.js";
import { inPageWords } from "./remarks.js";

/**
 * @typedef {import("./remarks.js").ListRemark} ListRemark
 * @typedef {{number: string, outcome: "NEW" | "CHANGED" | "UNCHANGED" | "REFUSED", device?: Device, refusal?: string, refusalRemark?: ListRemark}} ListRow
 * @typedef {{heading: string, field?: string, property?: string, label?: string}} ListColumn
 * @typedef {{problem?: string, columns?: ListColumn[], rows?: ListRow[], warnings?: string[], problemRemark?: ListRemark, warningRemarks?: ListRemark[]}} Preview
 */

const ROWS = 50;

/** @param {{row: ListRow}} props */
export function PreviewRow({ row: { number, device, refusal, refusalRemark } }) {
  if (refusal || !device) return html`<${Row} icon="circle-x" tone="alarm" title=${t("import-row", { row: number })} subtitle=${inPageWords(refusalRemark, refusal ?? "")} />`;
  const [district, id] = short(device.name).split("/");
  const properties = Object.entries(device.properties ?? {}).map(([name, value]) => {
    const attribute = attributeOf(device.kind, name);
    return `${titleOf(attribute ?? { name })} ${Object.keys(value).length > 0 ? shown(value, attribute) : t("import-removed")}`;
  });
  const facts = [kindName(device.kind), districtTitle(district), ...properties, !device.location && t("import-no-position")];
  return html`<${Row} icon=${iconOf(device.kind)} title=${twinTitle(device)} subtitle=${facts.filter(Boolean).join(" · ")} action=${html`<span class="small quiet">${id}</span>`} />`;
}

/** A wrong coordinate system gives valid places, which only a map shows to be wrong. @param {{rows: ListRow[]}} props */
function Places({ rows }) {
  const spots = rows.flatMap((row) => row.device?.location ?? []);
  const system = useOnlyKind(rows[0]?.device?.kind ?? "");
  if (spots.length === 0) return null;
  return html`<div class="places"><${CityMap} system=${system} spots=${spots} onPlace=${() => {}} /></div>`;
}

/** @param {{preview: Preview}} props */
export function Warnings({ preview: { warnings = [], warningRemarks = [] } }) {
  return warnings.map((warning, index) => html`<p class="padded complaint"><${Icon} name="triangle-alert" tone="warning" /> ${inPageWords(warningRemarks[index], warning)}</p>`);
}

/** @param {{preview: Preview}} props */
export function PreviewRows({ preview: { rows = [] } }) {
  const [wanted, setWanted] = useState("");
  const [limit, setLimit] = useState(ROWS);
  const choices = titled("import-outcome", ["NEW", "CHANGED", "UNCHANGED", "REFUSED"])
    .map(({ id, title }) => ({ id, title, count: rows.filter((row) => row.outcome === id).length, tone: id === "REFUSED" ? "alarm" : undefined }))
    .filter(({ count }) => count > 0);
  const chosen = (choices.find(({ id }) => id === wanted) ?? choices[0])?.id;
  const listed = rows.filter((row) => row.outcome === chosen);
  return html`<${Tabs} label=${t("import-preview")} choices=${choices} chosen=${chosen} onChoose=${setWanted} />
    <${Places} rows=${listed} />
    <ul>${listed.slice(0, limit).map((row) => html`<${PreviewRow} key=${row.number} row=${row} />`)}</ul>
    ${listed.length > limit && html`<p class="padded"><button type="button" onClick=${() => setLimit(limit + ROWS)}>${t("more", { count: listed.length - limit })}</button></p>`}`;
}
