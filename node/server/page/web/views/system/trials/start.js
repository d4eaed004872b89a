// The form that starts a trial. Its dialog says how small a gain the trial could show, before the user confirms.
import { may } from "../../../access.js";
import { readSlowly } from "../../../api.js";
import { kindName } from "../../../parts.js";
import { Question } from "../../../parts/confirm.js";
import { modeOf } from "../../../services.js";
import { districtOf, namesOf, readCurrency } from "../../../town.js";
import { useDevices } from "../../../twins.js";
import { html, useState } from "../../../vendor/preact.js";
import { districtTitle, number, short, t, titleOfName, translated } from "../../../words.js";
import { writerOf } from "./trial.js";

const WEEKS = [2, 4, 6, 8, 12, 16, 26, 36, 52];
const WEEKS_USUAL = 8;
const SETTLING_DAYS = [1, 2, 3, 4, 5, 6, 7];
/** Of more meters, the page offers only all together. */
const CHOICES_MAX = 50;

/** Each call reads the meters' history, and is safe to repeat. @param {object} request */
const startTrial = (request) => readSlowly("TrialService/StartTrial", request);

/** @param {object} request */
async function announce(request) {
  /** @type {{trial: import("./trial.js").Trial, warnings?: string[]}} */
  const { trial: { plan }, warnings = [] } = await startTrial({ ...request, validateOnly: true });
  const { gainPerDay = 0, gainPercent = 0, measure = "", historyDays = 0 } = plan.announcement ?? {};
  const amount = writerOf(measure, await readCurrency()).text(gainPerDay);
  return html`<p>${t("trials-plan", { count: 2 * plan.pairs, baseline: translated(plan.baselineSentences) ?? "" })}</p>
    <p><strong>${plan.announcement ? t("trials-announcement", { amount }) : t("trials-no-announcement")}</strong>
      ${" "}${gainPercent > 0 && t("trials-announced-share", { percent: number(gainPercent, 1) })}</p>
    ${historyDays > 0 && html`<p class="small">${t("trials-announced-caution", { days: historyDays })}</p>`}
    ${warnings.map((warning) => html`<p class="small" lang="en">${warning}</p>`)}`;
}

/** @param {{names: string[]}} props */
function Meters({ names }) {
  const devices = useDevices(names);
  return html`<fieldset><legend>${t("trials-meters")}</legend>
    ${names.map((name) => html`<label key=${name}><input type="checkbox" name="meter" value=${name} defaultChecked /> ${titleOfName(name, devices.get(name))}</label>`)}
  </fieldset>`;
}

/** @param {{twins: Twin[], meterKinds: string[], onStart: () => void}} props `twins` are the services that have no open trial. */
function Form({ twins, meterKinds, onStart }) {
  const [chosen, choose] = useState({ service: "", kind: "" });
  const [request, setRequest] = useState(/** @type {object | null} */ (null));
  const { device } = twins.find((twin) => twin.device.name === chosen.service) ?? twins[0];
  const metersOf = (/** @type {string} */ kind) => namesOf((one) => one === kind).filter((name) => name.startsWith(`${districtOf(device)}/`));
  const kinds = meterKinds.filter((kind) => metersOf(kind).length > 0);
  const kind = kinds.find((one) => one === chosen.kind) ?? kinds.at(0);
  const names = kind ? metersOf(kind).sort((one, other) => one.localeCompare(other, "en", { numeric: true })) : [];
  const hasChoice = names.length > 1 && names.length <= CHOICES_MAX;
  const submit = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
    const settling = form.get("settling") ? { settlingDays: Number(form.get("settling")) } : {};
    setRequest({ service: short(device.name), meters: hasChoice ? form.getAll("meter") : [kind], weeks: Number(form.get("weeks")), ...settling });
  };
  const start = async () => {
    await startTrial({ ...request });
    onStart();
  };
  return html`<form class="inline" onSubmit=${submit}>
      <label class="field">${t("trials-district")}<select value=${device.name} onInput=${(/** @type {any} */ event) => choose({ ...chosen, service: event.target.value })}>
        ${twins.map((twin) => html`<option key=${twin.device.name} value=${twin.device.name}>${districtTitle(districtOf(twin.device))}</option>`)}
      </select></label>
      ${kind ? html`<label class="field">${t("trials-meter-kind")}<select value=${kind} onInput=${(/** @type {any} */ event) => choose({ ...chosen, kind: event.target.value })}>
        ${kinds.map((one) => html`<option key=${one} value=${one}>${kindName(one)} (${number(metersOf(one).length)})</option>`)}
      </select></label>` : html`<p>${t("trials-no-meters", { kinds: meterKinds.map(kindName).join(", ") })}</p>`}
      <label class="field">${t("trials-weeks")}<select name="weeks">${WEEKS.map((weeks) => html`<option value=${weeks} selected=${weeks === WEEKS_USUAL}>${number(weeks)}</option>`)}</select></label>
      ${device.kind === "buildings" && html`<label class="field">${t("trials-settling")}<select name="settling">
        <option value="">${t("trials-settling-as-needed")}</option>${SETTLING_DAYS.map((days) => html`<option value=${days}>${number(days)}</option>`)}
      </select></label>`}
      ${hasChoice && html`<${Meters} names=${names} />`}
      <button class="main" aria-haspopup="dialog" disabled=${!kind}>${t("trials-check")}</button>
    </form>
    ${request && html`<${Question} question=${t("trials-start-question", { district: districtTitle(districtOf(device)) })} consequence=${t("trials-start-consequence")}
      action=${t("trials-start")} readDetails=${() => announce(request)} work=${start} close=${() => setRequest(null)} />`}`;
}

/** @param {Parameters<typeof Form>[0]} props */
export function Start({ twins, ...props }) {
  const allowed = twins.filter(({ device }) => may("configure", device));
  const automatic = allowed.filter((twin) => modeOf(twin) === "automatic");
  if (automatic.length === 0) return allowed.length > 0 && html`<p class="small quiet">${t("trials-needs-automatic")}</p>`;
  return html`<details class="trial-start"><summary>${t("trials-new")}</summary><${Form} key=${automatic.length} twins=${automatic} ...${props} /></details>`;
}
