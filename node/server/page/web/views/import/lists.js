// The lists that were imported, here or on the command line, and their undo.
import { maySome } from "../../access.js";
import { changeSlowly } from "../../api.js";
import { holderTitle } from "../../holders.js";
import { Act, Detail, ReadStatus, useRead } from "../../parts.js";
import { Confirmed } from "../../parts/confirm.js";
import { Card, Row } from "../../parts/layout.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, optionalText, short, shortMoment, t } from "../../words.js";
import { propertyTitle } from "./remarks.js";

/**
 * @typedef {{
 *   parent: string, id: string, title?: string, caller?: string, createTime: string, deviceCount?: number, undoTime?: string, undoCaller?: string,
 *   list?: {addedCount?: number, unrecordedCount?: number, keptCount?: number},
 * }} Import The part of an import in one district.
 * @typedef {{name: string, reason: string, fields?: string[], refusal?: string}} KeptTwin
 */

const EVERY_MS = 10_000;
const ROWS = 10;

/** @param {string} field See `KeptTwin.fields`. */
function fieldTitle(field) {
  const [role, name] = field.split(":");
  if (role === "property") return propertyTitle(name);
  return role === "label" ? `${t("label")} ${name}` : (optionalText(`import-field-${role}`) ?? role);
}

/** @param {{twin: KeptTwin}} props */
function Kept({ twin: { name, reason, fields = [], refusal } }) {
  const why = optionalText(`import-kept-${reason}`, { fields: fields.map(fieldTitle).join(", ") });
  return html`<li><strong>${short(name)}</strong>: ${why} ${refusal && html`<${Detail} text=${refusal} />`}</li>`;
}

/** @param {{parts: Import[], onUndone: () => void}} props */
function ImportedList({ parts, onUndone }) {
  const [kept, setKept] = useState(/** @type {KeptTwin[]} */ ([]));
  const [{ id, title = id, caller, createTime, undoTime = "", undoCaller }] = parts;
  const sum = (/** @type {(part: Import) => number | undefined} */ count) => parts.reduce((total, part) => total + (count(part) ?? 0), 0);
  const added = sum((part) => part.list?.addedCount);
  const unrecorded = sum((part) => part.list?.unrecordedCount);
  const keptCount = sum((part) => part.list?.keptCount);
  const isUndone = parts.every((part) => part.undoTime);
  const permitted = parts.filter((part) => maySome("configure", { district: part.parent.split("/")[1] }));
  // A repeat changes nothing, and names the same twins.
  const undo = async () => {
    /** @type {KeptTwin[][]} */
    const named = [];
    for (const { parent } of permitted) named.push((await changeSlowly("ImportService/UndoImport", { parent, id })).kept ?? []);
    setKept(named.flat());
    onUndone();
  };
  const districtsOf = (/** @type {Import[]} */ some) => some.map((part) => districtTitle(part.parent)).join(", ");
  const open = permitted.filter((part) => !part.undoTime);
  const undone = parts.filter((part) => part.undoTime);
  const facts = [
    t("import-list-by", { time: shortMoment(Date.parse(createTime)), who: holderTitle(caller) }),
    districtsOf(parts),
    t("import-list-counts", { added, changed: sum((part) => part.deviceCount) - added }),
    unrecorded > 0 && t("import-list-unrecorded", { count: unrecorded }),
    isUndone && t("import-undone", { time: shortMoment(Date.parse(undoTime)), who: holderTitle(undoCaller) }),
    !isUndone && undone.length > 0 && t("import-undone-in", { districts: districtsOf(undone) }),
  ];
  const question = t("import-undo-question", { title, districts: districtsOf(open) });
  const action = open.length > 0
    ? html`<${Confirmed} question=${question} consequence=${t("import-undo-consequence")} action=${t("import-undo")} work=${undo} />`
    : permitted.length > 0 && keptCount > 0 && kept.length === 0 && html`<${Act} work=${undo}>${t("import-show-kept", { count: keptCount })}<//>`;
  return html`<${Row} icon="file-text" title=${title} subtitle=${facts.filter(Boolean).join(" · ")} action=${action}>
    ${kept.length > 0 && html`<ul class="small">${kept.map((twin) => html`<${Kept} twin=${twin} />`)}</ul>`}
  <//>`;
}

export function ImportedLists() {
  const { data, error, again } = useRead("ImportService/ListImports", { parent: "districts/-" }, EVERY_MS);
  const [shownCount, setShownCount] = useState(ROWS);
  const parts = /** @type {Import[]} */ (data?.imports ?? []).filter((part) => part.list);
  const ids = [...new Set(parts.map((part) => part.id))];
  if (ids.length === 0 && !error) return null;
  return html`<${Card} isFlush title=${t("import-lists")}>
    <${ReadStatus} error=${error} isPadded />
    <ul>${ids.slice(0, shownCount).map((id) => html`<${ImportedList} key=${id} parts=${parts.filter((part) => part.id === id)} onUndone=${again} />`)}</ul>
    ${ids.length > shownCount && html`<p class="padded"><button type="button" onClick=${() => setShownCount(2 * shownCount)}>${t("import-older")}</button></p>`}
  <//>`;
}
