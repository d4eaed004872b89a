// A field that chooses a district, or names a new one.
import { maySome } from "../access.js";
import { isInDrillDistrict } from "../city.js";
import { useRead } from "../parts.js";
import { html, useState } from "../vendor/preact.js";
import { districtTitle, locale, t } from "../words.js";

const NEW = "+";
const ID_LENGTH_MAX = 63;

/** What people call something as a part of a name: `Nørre Allé` becomes `noerre-alle`. @param {string} text */
export function asId(text, lengthMax = ID_LENGTH_MAX) {
  const latin = text.toLowerCase().replaceAll("æ", "ae").replaceAll("ø", "oe").replaceAll("å", "aa").normalize("NFD").replace(/\p{M}/gu, "");
  return latin.replace(/[^a-z0-9]+/g, "-").slice(0, lengthMax).replace(/^-|-$/g, "");
}

/**
 * @param {{value: string, onChange: (district: string) => void, permission: import("../access.js").Permission, none: string, mayBeNew?: boolean}} props
 *   It offers the districts in which `permission` can hold. `none` is the title of the empty choice.
 */
export function DistrictField({ value, onChange, permission, none, mayBeNew = false }) {
  const { data } = useRead("ClusterAdmin/GetClusterStatus", {}, 30_000);
  const [isNew, setNew] = useState(false);
  const known = /** @type {ClusterStatus} */ (data ?? {}).districts?.map(({ name }) => name.split("/")[1]) ?? [];
  const offered = known.filter((district) => district !== "city" && !isInDrillDistrict(district) && maySome(permission, { district }));
  const districts = [...new Set(value && !isNew ? [...offered, value] : offered)];
  districts.sort((one, other) => districtTitle(one).localeCompare(districtTitle(other), locale()));
  const choose = (/** @type {any} */ event) => {
    setNew(event.target.value === NEW);
    onChange(event.target.value === NEW ? "" : event.target.value);
  };
  return html`<label class="field">${t("district")} <select value=${isNew ? NEW : value} onInput=${choose}>
      <option value="">${none}</option>
      ${districts.map((district) => html`<option key=${district} value=${district}>${districtTitle(district)}</option>`)}
      ${mayBeNew && html`<option value=${NEW}>${t("add-new-district")}</option>`}
    </select></label>
    ${isNew && html`<label class="field">${t("add-district-name")}
      <input required autocomplete="off" onInput=${(/** @type {any} */ event) => onChange(asId(event.target.value))} />
    </label>`}`;
}
