// The form that grants a role.
import { maySome } from "../../access.js";
import { change } from "../../api.js";
import { roleTitle } from "../../frame/account.js";
import { KindChoice, useWork } from "../../parts.js";
import { Segmented } from "../../parts/choices.js";
import { DistrictField } from "../../parts/district.js";
import { DAY_MS, DurationField, parseDuration } from "../../parts/duration.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @param {{onGranted: () => void}} props */
export function GrantForm({ onGranted }) {
  const words = t().roles;
  const [sort, setSort] = useState(/** @type {keyof typeof words.sorts} */ ("person"));
  const [name, setName] = useState("");
  const [role, setRole] = useState(/** @type {keyof typeof words.purposes} */ ("reader"));
  const [district, setDistrict] = useState("");
  const [kind, setKind] = useState("");
  const { isBusy, error, run } = useWork();
  const submit = (/** @type {any} */ event) => {
    event.preventDefault();
    const form = new FormData(event.target);
    const length = String(form.get("length")).trim();
    run(async () => {
      const scope = { districts: district ? [`districts/${district}`] : [], kinds: kind ? [kind] : [] };
      const untilTime = length ? new Date(Date.now() + parseDuration(length, words.length)).toISOString() : undefined;
      const holdMax = role === "vendor" ? `${parseDuration(String(form.get("hold-max")), words.holdMax) / 1000}s` : undefined;
      await change("AccessService/GrantRole", { binding: { subject: `${sort}:${name}`, role, scope, untilTime, holdMax } });
      setName("");
      onGranted();
    });
  };
  const isOffered = (/** @type {import("../../types.js").Kind} */ one) => maySome("grant", { kind: one.name });
  return html`<form class="stacked" onSubmit=${submit}>
    <${Segmented} label=${words.sort} choices=${Object.entries(words.sorts).map(([id, title]) => ({ id, title }))} chosen=${sort} onChoose=${setSort} />
    <label class="field">${words.names[sort]}
      <input required autocomplete="off" value=${name} onInput=${(/** @type {any} */ event) => setName(event.target.value)} />
    </label>
    <label class="field">${words.role} <select value=${role} aria-describedby="purpose" onInput=${(/** @type {any} */ event) => setRole(event.target.value)}>
      ${Object.keys(words.purposes).map((one) => html`<option value=${one}>${roleTitle(one)}</option>`)}
    </select></label>
    <p id="purpose" class="hint">${words.purposes[role]}</p>
    <div class="pair">
      <${DistrictField} value=${district} onChange=${setDistrict} permission="grant" none=${t().allDistricts} />
      <label class="field">${t().kind} <${KindChoice} value=${kind} onChange=${setKind} filter=${isOffered} any=${words.everyKind} /></label>
    </div>
    ${role === "vendor" && html`<${DurationField} name="hold-max" label=${words.holdMax} initialMs=${DAY_MS} />`}
    <${DurationField} name="length" label=${words.length} commonMs=${[DAY_MS, 30 * DAY_MS]} emptyTitle=${words.noEnd} />
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions"><button class="main" disabled=${isBusy}>${words.grant}</button></div>
  </form>`;
}
