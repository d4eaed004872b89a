// Makes or changes a formula. The cluster checks the draft while it is typed.
import { maySome } from "../../access.js";
import { SEVERITIES } from "../../alarms.js";
import { changeSlowly } from "../../api.js";
import { present, twinCounts } from "../../city.js";
import { InputError } from "../../parse.js";
import { Heading, KindChoice, ReadStatus, attributeOf, isDeviceKind, loadKinds, useWork } from "../../parts.js";
import { Chips, Segmented } from "../../parts/choices.js";
import { DistrictField } from "../../parts/district.js";
import { Card } from "../../parts/layout.js";
import { go } from "../../place.js";
import { isTwinName } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { full, short, t, titled, valueTitle } from "../../words.js";
import { LabelFields, labelEntries, labelsOf } from "../schedules/devices.js";
import { guardKeys } from "../schedules/form.js";
import { formulaTitle, mayChangeFormula, useFormulas } from "./formula.js";
import { EXAMPLES, Help } from "./language.js";
import { Mistake, Results, usePreview } from "./preview.js";

/**
 * @typedef {import("./formula.js").Formula} Formula @typedef {ReturnType<typeof draftOf>} Draft
 * @typedef {{draft: Draft, write: (changed: Partial<Draft>) => void}} SectionProps
 */

/** A preview has this name until a valid one is typed. */
const UNNAMED = "unnamedFormula";
const NAME = /^[A-Za-z][A-Za-z0-9_]*$/;

/** The content of the fields. @param {Formula} formula */
function draftOf({ name, text, title = "", kind = "", parent = "", labels, device = "", unit = "", severity = "" }) {
  const choice = device ? "device" : "kind";
  return { name, text, title, choice, kind, district: parent.replace("districts/", ""), labels: labelEntries(labels), device: short(device), unit, severity };
}

/** The fields of a formula that choose its devices; `null` while they are incomplete or wrong. @param {Draft} draft */
function subjectsOf({ choice, kind, district, labels, device }) {
  if (choice === "device") return isTwinName(device.trim()) ? { device: full(device.trim()) } : null;
  if (!kind || labels.some(({ mistake }) => mistake)) return null;
  return { kind, parent: district && `districts/${district}`, labels: labelsOf(labels) };
}

/** The properties of a field. @param {SectionProps} props @param {Exclude<keyof Draft, "labels">} name */
function field({ draft, write }, name) {
  return { value: draft[name], autocomplete: "off", onInput: (/** @type {any} */ event) => write({ [name]: event.target.value }) };
}

/** @param {SectionProps} props */
function SubjectFields(props) {
  const { draft, write } = props;
  const isOffered = (/** @type {Kind} */ { name }) => name === draft.kind || (isDeviceKind(name) && twinCounts.value.has(name) && maySome("configure", { kind: name }));
  const errorsAt = (/** @type {string} */ place) => {
    const mistake = draft.labels.find((_, index) => place === `labels[${index}]`)?.mistake;
    return mistake && html`<p class="error field-error" role="alert">${mistake}</p>`;
  };
  return html`
    <${Segmented} label=${t("schedules-which")} choices=${titled("formulas-for", ["kind", "device"])} chosen=${draft.choice}
      onChoose=${(/** @type {string} */ choice) => write({ choice })} />
    ${draft.choice === "device"
      ? html`<label class="field">${t("add-device")} <input required autocapitalize="off" aria-describedby="device-hint" ...${field(props, "device")} /></label>
        <p id="device-hint" class="hint">${t("formulas-device-hint")}</p>`
      : html`<div class="pair">
          <label class="field">${t("kind")}
            <${KindChoice} value=${draft.kind} filter=${isOffered} any=${t("add-choose")} onChange=${(/** @type {string} */ kind) => write({ kind })} />
          </label>
          <${DistrictField} value=${draft.district} permission="configure" none=${t("all-districts")} onChange=${(/** @type {string} */ district) => write({ district })} />
        </div>
        <${LabelFields} kind=${draft.kind} entries=${draft.labels} errorsAt=${errorsAt} onChange=${(/** @type {Draft["labels"]} */ labels) => write({ labels })} />`}`;
}

/** @param {{stored?: Formula, formulas: Formula[]}} props Without `stored`, it makes a new formula, which must not replace one of `formulas`. */
function Form({ stored, formulas }) {
  const [draft, setDraft] = useState(() => draftOf(stored ?? { name: "", text: "" }));
  /** @type {SectionProps} */
  const section = { draft, write: (changed) => setDraft((old) => ({ ...old, ...changed })) };
  const { name, text, severity } = draft;
  const subjects = subjectsOf(draft);
  const formula = { name, text, severity, unit: draft.unit.trim(), ...subjects };
  const previewed = usePreview(subjects && text.trim() ? { ...formula, name: NAME.test(name) ? name : UNNAMED } : null);
  const { isBusy, error, submitting } = useWork();
  // While it is being saved, the list may have the formula itself.
  const isTaken = !stored && !isBusy && formulas.some((one) => one.name === name);
  const submit = submitting(async () => {
    if (isTaken) throw new InputError(t("formulas-name-taken"));
    if (!NAME.test(name)) throw new InputError(t("formulas-name-hint"));
    if (!subjects && draft.choice === "device") throw new InputError(t("formulas-not-device"));
    if (!subjects) throw new InputError(draft.labels.find(({ mistake }) => mistake)?.mistake ?? t("add-choose-kind"));
    await changeSlowly("FormulaService/PutFormula", { formula: { ...formula, title: draft.title.trim() } });
    await loadKinds();
    go("/formulas");
  });
  const examples = titled("formulas-example", EXAMPLES.map((example) => example.name));
  const startFrom = (/** @type {string} */ id) => {
    const index = examples.findIndex((example) => example.id === id);
    setDraft(draftOf({ ...EXAMPLES[index], title: examples[index].title }));
  };
  return html`<section class="page">
    <${Heading}>${stored ? t("add-edit-title", { title: formulaTitle(stored) }) : t("formulas-new")}<//>
    ${stored?.released && html`<p class="notice warning">${t("formulas-edit-ends-release")}</p>`}
    ${!stored && html`<div class="facts"><span class="quiet">${t("formulas-examples")}</span><${Chips} label=${t("formulas-examples")} choices=${examples} onChoose=${startFrom} /></div>`}
    <form class="previewed-form formula-form" onSubmit=${submit} onKeyDown=${guardKeys}>
      <div class="card stacked">
        <div class="pair">
          <label class="field">${t("title")} <input ...${field(section, "title")} /></label>
          <label class="field">${t("name")} <input required autocapitalize="off" readonly=${Boolean(stored)} aria-describedby="name-hint" ...${field(section, "name")} /></label>
        </div>
        <p id="name-hint" class="hint">${t("formulas-name-hint")}</p>
        ${isTaken && html`<p class="error" role="alert">${t("formulas-name-taken")}</p>`}
        <${SubjectFields} ...${section} />
        <label class="field">${t("formulas-text")}
          <textarea required rows="3" autocapitalize="off" spellcheck=${false} aria-describedby="mistake" aria-invalid=${Boolean(previewed.preview?.mistake)} ...${field(section, "text")} />
        </label>
        <div id="mistake" role="status"><${Mistake} preview=${previewed.preview} /></div>
        <div class="pair">
          <label class="field">${t("formulas-unit")} <input autocapitalize="off" placeholder=${t("formulas-unit-hint")} ...${field(section, "unit")} /></label>
          <label class="field">${t("formulas-alarm")} <select ...${field(section, "severity")}>
            <option value="">${t("formulas-no-alarm")}</option>
            ${SEVERITIES.map((one) => html`<option value=${one}>${valueTitle(attributeOf("alarm", "severity"), one)}</option>`)}
          </select></label>
        </div>
        <${Help} kind=${draft.choice === "device" ? present().kindOf(draft.device.trim()) : draft.kind} />
      </div>
      <${Card} title=${t("formulas-preview")}><${Results} ...${previewed} /><//>
      <div class="form-foot">
        ${error && html`<p class="error" role="alert">${error}</p>`}
        <button class="main" disabled=${isBusy}>${t("add-save")}</button>
        <a class="button" href="/formulas">${t("cancel")}</a>
      </div>
    </form>
  </section>`;
}

/** @param {{name?: string}} parameters Without a `name`, it makes a new formula. */
export function FormulaFormView({ name }) {
  const { formulas, error } = useFormulas();
  if (!formulas) return html`<section class="page"><${ReadStatus} error=${error} isLoading /></section>`;
  const stored = formulas.find((one) => one.name === name);
  const refusal = stored ? !mayChangeFormula(stored) && t("refusal-code-permission_denied") : name && t("formulas-not-found");
  return refusal ? html`<section class="page"><p class="empty">${refusal}</p></section>` : html`<${Form} stored=${stored} formulas=${formulas} />`;
}
