// The list of formulas. `formulas/form.js` makes and changes one, and `device/results.js` shows the results of a device.
import { change } from "../api.js";
import { Act, Detail, Heading, ReadStatus, kindName, loadKinds } from "../parts.js";
import { Confirmed } from "../parts/confirm.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { iconOf } from "../systems.js";
import { TwinLink, useDevices } from "../twins.js";
import { html } from "../vendor/preact.js";
import { districtTitle, short, t } from "../words.js";
import { Severity } from "./alarms/wording.js";
import { formulaTitle, mayChangeFormula, mayMakeFormulas, mayRelease, resultText, useFormulas } from "./formulas/formula.js";

/** @typedef {import("./formulas/formula.js").Formula} Formula */

/** A link to the devices that get results. @param {{formula: Formula}} props */
function Subjects({ formula: { device = "", kind = "", parent = "", labels = {} } }) {
  const known = useDevices(device ? [short(device)] : []);
  if (device) return html`<${TwinLink} name=${short(device)} device=${known.get(short(device))} />`;
  const pairs = Object.entries(labels).map((pair) => pair.join("="));
  // The list of devices takes one label.
  const query = Object.entries({ kind, district: parent.replace("districts/", ""), label: pairs[0] }).filter(([, value]) => value);
  return html`<a href=${`/devices?${new URLSearchParams(query)}`}>${[kindName(kind), parent && districtTitle(parent), ...pairs].filter(Boolean).join(", ")}</a>`;
}

/** @param {{formula: Formula, again: () => void}} props */
function Actions({ formula, again }) {
  const { name, released = false } = formula;
  const title = formulaTitle(formula);
  const labelled = (/** @type {string} */ action) => `${action}: ${title}`;
  const toggleRelease = () => change("FormulaService/ReleaseFormula", { name, released: !released }).then(again);
  const remove = () => change("FormulaService/RemoveFormula", { name }).then(loadKinds).then(again);
  return html`<div class="actions">
    ${mayChangeFormula(formula) && html`
      <a class="button" href=${`/formula/${name}`} aria-label=${labelled(t("add-edit"))}><${Icon} name="pencil" />${t("add-edit")}</a>
      <${Confirmed} question=${t("formulas-remove-question", { title })} consequence=${t("formulas-remove-consequence")} action=${t("remove")}
        label=${labelled(t("remove"))} work=${remove} />`}
    ${mayRelease() && released && html`<${Act} work=${toggleRelease} label=${labelled(t("formulas-end-release"))}>${t("formulas-end-release")}<//>`}
    ${mayRelease() && !released && html`<${Confirmed} question=${t("formulas-release-question", { title })} consequence=${t("formulas-release-consequence")}
      action=${t("formulas-release")} label=${labelled(t("formulas-release"))} work=${toggleRelease} />`}
  </div>`;
}

/** @param {{formula: Formula, again: () => void}} props */
function FormulaRow({ formula, again }) {
  const { name, text, kind, attribute, severity, released, problem } = formula;
  const about = html`<p class="facts"><${Subjects} formula=${formula} />${attribute && html`<span>${resultText(attribute)}</span>`}</p>`;
  const marks = html`${severity && html`<${Severity} severity=${severity} />`}${released && html`<span class="tag">${t("formulas-released")}</span>`}`;
  return html`<${Row} icon=${iconOf(kind ?? "total")} title=${formulaTitle(formula)} subtitle=${about} action=${marks}>
    <code class="formula-text">${name} = ${text}</code>
    ${problem && html`<p class="error">${t("formulas-problem")} <${Detail} text=${problem} /></p>`}
    <${Actions} formula=${formula} again=${again} />
  <//>`;
}

export function FormulasView() {
  const { formulas, error, again } = useFormulas();
  return html`<section class="page formulas">
    <div class="title-bar">
      <${Heading}>${t("view-formulas")}<//>
      ${mayMakeFormulas() && html`<a class="button main" href="/formulas/new"><${Icon} name="plus" />${t("formulas-new")}</a>`}
    </div>
    <${ReadStatus} error=${error} isLoading=${!formulas} />
    ${formulas && html`<${Card} isFlush>
      ${formulas.length === 0 && html`<${Empty} icon="sigma" title=${t("formulas-none")}>${t("formulas-none-hint")}<//>`}
      <ul>${formulas.map((formula) => html`<${FormulaRow} key=${formula.name} formula=${formula} again=${again} />`)}</ul>
    <//>`}
  </section>`;
}
