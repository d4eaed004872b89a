// The form that grants a role.
import { maySome } from "../../access.js";
import { change } from "../../api.js";
import { roleTitle } from "../../frame/account.js";
import { KindChoice, useWork } from "../../parts.js";
import { Segmented } from "../../parts/choices.js";
import { DistrictField } from "../../parts/district.js";
import { DAY_MS, DurationField, parseDuration } from "../../parts/duration.js";
import { html, useState } from "../../vendor/preact.js";
import { t, titled } from "../../words.js";

const ROLES = /** @type {const} */ (["reader", "operator", "vendor", "crew", "engineer", "auditor", "admin", "gateway", "service", "notifier", "backup", "portal", "maintainer"]);

/** The roles that cover devices about people only if their grant says so. */
export const OMITTING_PEOPLE = ["reader", "gateway", "crew", "engineer", "service", "vendor"];

/** @param {{onGranted: () => void}} props */
export function GrantForm({ onGranted }) {
  const [sort, setSort] = useState(/** @type {import("../../language.js").Member<"roles-for">} */ ("person"));
  const [name, setName] = useState("");
  const [role, setRole] = useState(/** @type {typeof ROLES[number]} */ ("reader"));
  const [district, setDistrict] = useState("");
  const [kind, setKind] = useState("");
  const { isBusy, error, submitting } = useWork();
  const submit = submitting(async (form) => {
    const length = String(form.get("length")).trim();
    const scope = { districts: district ? [`districts/${district}`] : [], kinds: kind ? [kind] : [] };
    const untilTime = length ? new Date(Date.now() + parseDuration(length, t("roles-length"))).toISOString() : undefined;
    const holdMax = role === "vendor" ? `${parseDuration(String(form.get("hold-max")), t("roles-hold-max")) / 1000}s` : undefined;
    const aboutPeople = form.has("about-people");
    await change("AccessService/GrantRole", { binding: { subject: `${sort}:${name}`, role, scope, untilTime, holdMax, aboutPeople } });
    setName("");
    onGranted();
  });
  const isOffered = (/** @type {Kind} */ one) => maySome("grant", { kind: one.name });
  return html`<form class="stacked" onSubmit=${submit}>
    <${Segmented} label=${t("roles-sort")} choices=${titled("roles-for", ["person", "group", "client"])} chosen=${sort} onChoose=${setSort} />
    <label class="field">${t(`roles-name-${sort}`)}
      <input required autocomplete="off" value=${name} onInput=${(/** @type {any} */ event) => setName(event.target.value)} />
    </label>
    <label class="field">${t("roles-role")} <select value=${role} aria-describedby="purpose" onInput=${(/** @type {any} */ event) => setRole(event.target.value)}>
      ${ROLES.map((one) => html`<option value=${one}>${roleTitle(one)}</option>`)}
    </select></label>
    <p id="purpose" class="hint">${t(`roles-purpose-${role}`)}</p>
    <div class="pair">
      <${DistrictField} value=${district} onChange=${setDistrict} permission="grant" none=${t("all-districts")} />
      <label class="field">${t("kind")} <${KindChoice} value=${kind} onChange=${setKind} filter=${isOffered} any=${t("roles-every-kind")} /></label>
    </div>
    ${OMITTING_PEOPLE.includes(role) && html`<label><input type="checkbox" name="about-people" /> ${t("roles-about-people")}</label>`}
    ${role === "vendor" && html`<${DurationField} name="hold-max" label=${t("roles-hold-max")} initialMs=${DAY_MS} />`}
    <${DurationField} name="length" label=${t("roles-length")} commonMs=${[DAY_MS, 30 * DAY_MS]} emptyTitle=${t("roles-no-end")} />
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions"><button class="main" disabled=${isBusy}>${t("roles-grant")}</button></div>
  </form>`;
}
