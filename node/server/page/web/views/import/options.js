// How a list is read: what its rows leave open, and what its columns mean.
import { KindChoice, kinds } from "../../parts.js";
import { DistrictField } from "../../parts/district.js";
import { html, useState } from "../../vendor/preact.js";
import { t, titleOf, titled } from "../../words.js";
import { mayRegister } from "../add/place.js";
import { deviceSettings, settingTitle } from "../device/settings.js";

/**
 * @typedef {{kind: string, district: string, crs: string, decimal: string, encoding: string, sheet: string, uses: Record<string, string>}} Options
 *   `uses`: by heading, a field, a property, `LABEL` or `SKIP`. Other columns are recognised by their headings.
 * @typedef {{options: Options, onChange: (changed: Partial<Options>) => void}} Props
 */

/** @type {Options} */
export const NO_OPTIONS = { kind: "", district: "", crs: "", decimal: "", encoding: "", sheet: "", uses: {} };

const SKIP = "-";
const LABEL = "label:";
const OTHER = "other";
const SYSTEMS = { "EPSG:25832": "UTM 32 (EPSG:25832)", "EPSG:25833": "UTM 33 (EPSG:25833)" };

/** As `PreviewList` has them. @param {Options} options */
export function requestOf({ kind, district, crs, decimal, encoding, sheet, uses }) {
  const chosen = Object.entries(uses).filter(([, use]) => use);
  return {
    kind,
    district: district && `districts/${district}`,
    crs,
    encoding: encoding || undefined,
    sheet,
    decimalComma: decimal ? decimal === "comma" : undefined,
    mappings: chosen.filter(([, use]) => use !== SKIP && use !== LABEL).map(([heading, use]) => `${use}=${heading}`),
    labels: chosen.filter(([, use]) => use === LABEL).map(([heading]) => heading),
    skipped: chosen.filter(([, use]) => use === SKIP).map(([heading]) => heading),
  };
}

/** @param {Props & {isWorkbook: boolean}} props */
export function Defaults({ options, onChange, isWorkbook }) {
  const [isOtherSystem, setOtherSystem] = useState(false);
  const keep = (/** @type {keyof Options} */ name) => (/** @type {any} */ event) => onChange({ [name]: event.target.value });
  const chooseSystem = (/** @type {any} */ { target: { value } }) => {
    setOtherSystem(value === OTHER);
    onChange({ crs: value === OTHER ? "" : value });
  };
  return html`<div class="pair">
    <label class="field">${t("kind")}
      <${KindChoice} value=${options.kind} filter=${mayRegister} any=${t("import-as-in-file")} onChange=${(/** @type {string} */ kind) => onChange({ kind })} />
    </label>
    <${DistrictField} value=${options.district} permission="register" none=${t("import-as-in-file")} mayBeNew onChange=${(/** @type {string} */ district) => onChange({ district })} />
    <label class="field">${t("import-coordinates")} <select value=${isOtherSystem ? OTHER : options.crs} onInput=${chooseSystem}>
      <option value="">${t("import-degrees")}</option>
      ${Object.entries(SYSTEMS).map(([code, title]) => html`<option value=${code}>${title}</option>`)}
      <option value=${OTHER}>${t("import-other-system")}</option>
    </select></label>
    ${isOtherSystem && html`<label class="field">${t("import-epsg")} <input autocomplete="off" placeholder="EPSG:3006" value=${options.crs} onInput=${keep("crs")} /></label>`}
    <label class="field">${t("import-numbers")} <select value=${options.decimal} onInput=${keep("decimal")}>
      <option value="">${t("import-as-in-file")}</option>
      <option value="comma">${t("import-decimal-comma")}</option>
      <option value="point">${t("import-decimal-point")}</option>
    </select></label>
    ${isWorkbook && html`<label class="field">${t("import-sheet")} <input autocomplete="off" placeholder=${t("import-first-sheet")} value=${options.sheet} onInput=${keep("sheet")} /></label>`}
  </div>`;
}

/** @param {Props & {preview: import("./preview.js").Preview}} props */
export function Columns({ options, onChange, preview: { columns = [], rows = [] } }) {
  const kindNames = new Set([options.kind, ...rows.map((row) => row.device?.kind ?? "")]);
  const properties = [...kindNames].flatMap((name) => kinds.value.get(name)?.attributes ?? []).filter((attribute) => attribute.property);
  const fields = titled("import-field", ["id", "kind", "district", "title", "latitude", "longitude", "place", "geometry"]).map(({ id, title }) => [id, title]);
  fields.push(...deviceSettings().map((setting) => [setting.name, settingTitle(setting)]));
  /** @type {Record<string, string>} */
  const titles = { ...Object.fromEntries(fields), "label:street": t("add-street"), ...Object.fromEntries(properties.map((one) => [one.name, titleOf(one)])), [LABEL]: t("label"), [SKIP]: t("import-left-out") };
  const recognised = (/** @type {import("./preview.js").ListColumn} */ { heading, field, property, label }) => {
    const use = field ?? property;
    if (options.uses[heading]) return t("import-automatic");
    if (use === "if_empty") return t("import-if-empty");
    if (use) return titles[use] ?? titleOf({ name: use });
    if (label) return titles[`label:${label}`] ?? t("label");
    return rows.length > 0 ? t("import-left-out") : t("import-automatic");
  };
  return html`<div class="column-uses">${columns.map((column) => html`<label key=${column.heading}><span>${column.heading}</span>
    <select value=${options.uses[column.heading] ?? ""} onInput=${(/** @type {any} */ event) => onChange({ uses: { ...options.uses, [column.heading]: event.target.value } })}>
      <option value="">${recognised(column)}</option>
      <optgroup label=${t("add-choose")}>${Object.entries(titles).map(([use, title]) => html`<option key=${use} value=${use}>${title}</option>`)}</optgroup>
    </select>
  </label>`)}</div>`;
}
