// Roles: who has which one where. Admins grant and revoke them, and make links with which people log in.
import { caller, mayEverywhere, maySome } from "../access.js";
import { CallError, change } from "../api.js";
import { limitText, roleTitle, scopeText } from "../frame/account.js";
import { Act, Heading, ReadStatus, useRead } from "../parts.js";
import { Confirmed, Question } from "../parts/confirm.js";
import { Card, Row } from "../parts/layout.js";
import { html, useState } from "../vendor/preact.js";
import { locale, moment, t } from "../words.js";
import { maySeePersonalData } from "./person.js";
import { GrantForm, OMITTING_PEOPLE } from "./roles/grant.js";

/** @typedef {{subject: string, role: string, scope?: import("../access.js").Scope, untilTime?: string, holdMax?: string, subjectName?: string, configured?: boolean, aboutPeople?: boolean}} Binding */

const LINK_VALID = "86400s";
const ICONS = { person: "user", group: "users", client: "key-round" };

export function maySeeRoles() {
  return maySome("grant") || mayEverywhere("audit");
}

/** @param {Binding} binding @returns {{sort?: keyof typeof ICONS, name: string}} */
function holderOf({ subject, subjectName }) {
  const [, sort, name] = /^(person|group|client):(.*)$/s.exec(subject) ?? [];
  return sort ? { sort: /** @type {keyof typeof ICONS} */ (sort), name: subjectName ?? name } : { name: t("roles-certificates") };
}

/** @param {{binding: Binding, again: () => void}} props */
function Granted({ binding, again }) {
  const { subject, role, scope, untilTime, holdMax, configured } = binding;
  const { name } = holderOf(binding);
  // The holds that the cluster has listed in its refusal, one on each line.
  const [holds, setHolds] = useState("");
  /** @param {string} [choice] */
  const revokeWith = async (choice) => {
    // Without a scope, the role would end in all scopes.
    await change("AccessService/RevokeRole", { subject, role, scope: scope ?? {}, holds: choice });
    again();
  };
  const revoke = () => revokeWith().catch((error) => {
    if (!(error instanceof CallError && error.metadata.holds)) throw error;
    setHolds(error.metadata.holds);
  });
  const listHolds = async () => html`<ul>${holds.split("\n").map((hold) => html`<li><code>${hold.trim()}</code></li>`)}</ul>`;
  const people = binding.aboutPeople && OMITTING_PEOPLE.includes(role) && t("roles-about-people");
  const facts = [scopeText(scope), people, limitText(holdMax), untilTime && t("until", { time: moment(Date.parse(untilTime)) }), configured && t("roles-configured")];
  return html`<li class="binding">
    <span>${roleTitle(role)} <span class="quiet">· ${facts.filter(Boolean).join(" · ")}</span></span>
    ${!configured && maySome("grant") && html`<${Confirmed} action=${t("roles-revoke")} label=${`${t("roles-revoke")}: ${name}, ${roleTitle(role)}, ${scopeText(scope)}`}
      question=${t("roles-revoke-question", { role: roleTitle(role), who: name })} consequence=${t("roles-revoke-consequence", { scope: scopeText(scope) })} work=${revoke} />`}
    ${holds && html`<${Question} question=${t("roles-holds-question", { who: name })} consequence=${t("roles-holds-consequence")} readDetails=${listHolds}
      action=${t("roles-holds-end")} work=${() => revokeWith("REVOCATION_CHOICE_END")} close=${() => setHolds("")}
      other=${{ action: t("roles-holds-take-over"), work: () => revokeWith("REVOCATION_CHOICE_TAKE_OVER") }} />`}
  </li>`;
}

/** @param {{bindings: Binding[], again: () => void}} props All have the same subject. */
function Holder({ bindings, again }) {
  const [link, setLink] = useState("");
  const [{ subject }] = bindings;
  const { sort, name } = holderOf(bindings[0]);
  const isCaller = subject === caller.value?.subject;
  const makeLink = async () => setLink((await change("PageService/CreatePersonalLink", { person: subject, validTime: LINK_VALID })).address);
  const mayLink = sort === "person" && !isCaller && mayEverywhere("manage-clients");
  const subtitle = [sort && t(`roles-for-${sort}`), isCaller && t("roles-you")].filter(Boolean).join(" · ");
  return html`<${Row} icon=${sort ? ICONS[sort] : "shield-alert"} tone=${sort ? "quiet" : "warning"} title=${name} subtitle=${subtitle}>
    <ul>${bindings.map((binding) => html`<${Granted} key=${JSON.stringify([binding.role, binding.scope])} binding=${binding} again=${again} />`)}</ul>
    ${mayLink && html`<${Act} class="plain flush-left" work=${makeLink} label=${`${t("roles-make-link")}: ${name}`}>${t("roles-make-link")}<//>`}
    ${link && html`<div class="stacked" role="status">
      <label class="field">${t("roles-link")} <input readonly value=${link} onFocus=${(/** @type {any} */ event) => event.target.select()} /></label>
      <p class="hint">${t("roles-link-hint")}</p>
    </div>`}
  <//>`;
}

export function RolesView() {
  const { data, error, again } = useRead("AccessService/ListBindings", {}, 5000);
  /** @type {Map<string, Binding[]>} */
  const bySubject = new Map();
  for (const binding of data?.bindings ?? []) bySubject.set(binding.subject, [...(bySubject.get(binding.subject) ?? []), binding]);
  const holders = [...bySubject.values()].sort(([one], [other]) => holderOf(one).name.localeCompare(holderOf(other).name, locale()));
  return html`<section class="page">
    <${Heading}>${t("view-roles")}<//>
    ${maySeePersonalData() && html`<p><a href="/person">${t("person-title")}</a></p>`}
    <${ReadStatus} error=${error} />
    <div class="with-aside">
      <${Card} isFlush title=${t("roles-granted")}>
        <ul class="holders">${holders.map((bindings) => html`<${Holder} key=${bindings[0].subject} bindings=${bindings} again=${again} />`)}</ul>
      <//>
      ${maySome("grant") && html`<${Card} title=${t("roles-grant-title")} icon="user-plus"><${GrantForm} onGranted=${again} /><//>`}
    </div>
  </section>`;
}
