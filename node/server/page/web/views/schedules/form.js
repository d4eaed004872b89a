// Makes or changes a schedule. The cluster checks the draft while it is typed, and the week beside the form shows its times.
import { CallError, change, read } from "../../api.js";
import { isCityAwaited } from "../../city.js";
import { ScheduleLink } from "../../holders.js";
import { Heading, ReadStatus, kindName, useRead, useWork } from "../../parts.js";
import { Question } from "../../parts/confirm.js";
import { Card } from "../../parts/layout.js";
import { go, place } from "../../place.js";
import { CITY, contentOf, districtOfSchedule, mayChange, maySchedule, scheduleTitle } from "../../schedules.js";
import { useDevices, useSettled } from "../../twins.js";
import { html, useEffect, useRef, useState } from "../../vendor/preact.js";
import { ELEMENT, districtTitle, t, withElement } from "../../words.js";
import { ConditionFields } from "./condition.js";
import { DeviceFields } from "./devices.js";
import { draftOf, mistakesOf, newDraft, typedSchedule } from "./draft.js";
import { FindingText, Findings, codeOf, listOf } from "./findings.js";
import { TimeFields } from "./times.js";
import { ValueFields } from "./values.js";
import { Week, usePreview } from "./week.js";
import { Conditions, Selected, valueTexts } from "./wording.js";

/** @typedef {import("./draft.js").Draft} Draft @typedef {import("../../schedules.js").Preview} Preview */

const STORED_EVERY_MS = 5000;

/** Where the form shows the cluster's error about a field. @param {string} field @param {Draft} draft */
function placeOf(field, { kind }) {
  const list = listOf(field);
  if (["hours", "days", "except", "when"].includes(list) || (kind && ["set", "otherwise"].includes(list) && field !== list)) return field;
  if (["title", "kind", "weekdays", "country", "at"].includes(list)) return list;
  if (["set", "otherwise"].includes(list)) return "set";
  return kind ? "devices" : "kind";
}

/** What is merely missing is an error only after the first attempt to save. @param {Draft} draft @param {Preview | null} preview @param {boolean} isTried */
function errorsOf(draft, preview, isTried) {
  const mistakes = mistakesOf(draft);
  /** @type {{field: string, text: unknown}[]} */
  const errors = mistakes.filter(({ isMissing }) => isTried || !isMissing);
  if (!preview) return errors;
  if (preview.exists && !draft.name) {
    errors.push({ field: "title", text: withElement(t("schedules-exists", { schedule: ELEMENT }), html`<${ScheduleLink} name=${preview.schedule.name} />`) });
  }
  for (const finding of preview.errors ?? []) {
    const field = placeOf(finding.field ?? "", draft);
    const isRepeated = mistakes.some((mistake) => mistake.field === field || listOf(mistake.field) === field);
    // The form finds these itself, and their preview may arrive after the field is filled in.
    const isOfEmptyField = ["NO_KIND", "NO_VALUE"].includes(codeOf(finding)) || (codeOf(finding) === "MALFORMED" && field.includes("[") && !finding.subject);
    if (!isRepeated && !isOfEmptyField) errors.push({ field, text: html`<${FindingText} finding=${finding} preview=${preview} />` });
  }
  return errors;
}

/** Enter in a field would put a half-made draft into force, and Escape would leave the form. @param {KeyboardEvent} event */
export function guardKeys(event) {
  if (event.key === "Enter" && event.target instanceof HTMLInputElement) event.preventDefault();
  if (event.key === "Escape") event.stopPropagation();
}

/** A link to a device or another schedule opens a new tab, so that the draft stays. @param {any} event */
function openApart(event) {
  event.target.closest("a:not(.button)")?.setAttribute("target", "_blank");
}

/** What a schedule for all devices of a kind does to them. @param {Preview} preview */
function questionOf({ schedule, deviceCount: count = 0, warnings = [] }) {
  const district = districtOfSchedule(schedule);
  const kind = kindName(schedule.kind ?? "");
  const isMore = warnings.some((warning) => codeOf(warning) === "MANY_DEVICES");
  return {
    question: district === CITY ? t("schedules-all-in-town", { kind }) : t("schedules-all-in-district", { kind, district: districtTitle(district) }),
    consequence: isMore ? t("schedules-all-more", { count }) : t("schedules-all-count", { count }),
    readDetails: () => Promise.resolve(valueTexts(schedule, "otherwise").map((text) => html`<p><strong>${text}</strong></p>`)),
  };
}

/** @param {{initial: Draft, heading: string, notice?: string | false}} props */
function Form({ initial, heading, notice }) {
  const [draft, setDraft] = useState(initial);
  const [spareId] = useState(() => crypto.randomUUID().slice(0, 8));
  const [firstDay, setFirstDay] = useState("");
  const [refusals, setRefusals] = useState(0);
  const [asked, setAsked] = useState(/** @type {Preview | null} */ (null));
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const schedule = typedSchedule(draft, spareId);
  const { preview, error: previewError, again } = usePreview({ schedule: JSON.parse(useSettled(JSON.stringify(schedule))), firstDay });
  const { isBusy, error, submitting } = useWork();
  const isComplete = mistakesOf(draft).every(({ field }) => field === "title");
  const errors = errorsOf(draft, preview, refusals > 0);
  useEffect(() => {
    const field = element.current?.querySelector(".field-error")?.parentElement?.querySelector("input, select, button");
    if (refusals > 0 && field instanceof HTMLElement) field.focus();
  }, [refusals]);

  const refuse = () => {
    setRefusals(refusals + 1);
    again();
  };
  const put = async () => {
    try {
      await change("ScheduleService/PutSchedule", { schedule, createOnly: !draft.name });
    } catch (failure) {
      // A new preview shows these at their fields.
      if (failure instanceof CallError && ["INVALID", "VERSION_CONFLICT"].includes(failure.reason)) return refuse();
      throw failure;
    }
    go(`/schedules/${schedule.name}`);
  };
  const submit = submitting(async () => {
    if (mistakesOf(draft).length > 0) return refuse();
    if (draft.choice === "named" || draft.labels.length > 0) return put();
    // The preview beside the form may be of an earlier draft.
    const checked = await read("ScheduleService/PreviewSchedule", { schedule });
    if (checked.errors || (checked.exists && !draft.name)) return refuse();
    setAsked(checked);
  });
  const action = draft.name ? t("add-save") : t("schedules-start");
  /** @type {import("./draft.js").SectionProps} */
  const section = {
    draft,
    preview,
    write: (changed) => setDraft((old) => ({ ...old, ...(typeof changed === "function" ? changed(old) : changed) })),
    errorsAt: (field) => errors.filter((one) => one.field === field).map(({ text }) => html`<p class="error field-error" role="alert">${text}</p>`),
  };
  return html`<section class="page">
    <${Heading}>${heading}<//>
    ${notice && html`<p class="notice warning" role="alert">${notice}</p>`}
    <form class="previewed-form schedule-form" ref=${element} novalidate onSubmit=${submit} onKeyDown=${guardKeys} onClick=${openApart}>
      <div class="card stacked">
        <div>
          <label class="field">${t("name")} <input autocomplete="off" placeholder=${t("schedules-title-hint")} value=${draft.title}
            onInput=${(/** @type {any} */ event) => section.write({ title: event.target.value })} /></label>
          ${section.errorsAt("title")}
        </div>
        <h2>${t("schedules-which")}</h2>
        <${DeviceFields} ...${section} />
        <h2>${t("schedules-what")}</h2>
        <${ValueFields} ...${section} />
        <h2>${t("schedules-when")}</h2>
        <${TimeFields} ...${section} />
        <${ConditionFields} ...${section} />
      </div>
      <${Card} title=${t("schedules-preview")}>
        <${ReadStatus} error=${previewError} isLoading=${!preview} />
        ${preview && html`<${Week} preview=${preview} firstDay=${firstDay} onMove=${setFirstDay} />`}
        ${preview && isComplete && !preview.errors && html`
          <h3>${t("devices-count", { count: preview.deviceCount ?? 0 })}</h3>
          <${Selected} preview=${preview} />
          ${preview.conditions && html`<h3>${t("schedules-conditions")}</h3><${Conditions} preview=${preview} />`}`}
        ${preview && html`<${Findings} findings=${isComplete ? (preview.warnings ?? []) : []} preview=${preview} />`}
      <//>
      <div class="form-foot">
        ${refusals > 0 && errors.length > 0 && html`<p class="error" role="alert">${t("schedules-not-saved")}</p>`}
        ${error && html`<p class="error" role="alert">${error}</p>`}
        <button class="main" disabled=${isBusy}>${action}</button>
        <a class="button" href=${draft.name ? `/schedules/${draft.name}` : "/schedules"}>${t("cancel")}</a>
      </div>
      ${asked && html`<${Question} ...${questionOf(asked)} action=${action} work=${put} close=${() => setAsked(null)} />`}
    </form>
  </section>`;
}

/** The address may name a first device. */
export function NewScheduleView() {
  const name = place.value.query.get("device");
  const devices = useDevices(name ? [name] : []);
  const device = name ? devices.get(name) : null;
  if (device === undefined) return html`<section class="page"><${ReadStatus} isLoading /></section>`;
  return html`<${Form} key=${name} heading=${t("schedules-new")} initial=${newDraft(device && maySchedule(device) ? device : undefined)} />`;
}

/** @param {{district: string, name: string}} parameters */
export function EditScheduleView({ district, name }) {
  const request = { name: `${district}/${name}` };
  const opened = useRef(/** @type {Preview | null} */ (null));
  const { data, error } = useRead("ScheduleService/PreviewSchedule", opened.current ? null : request, STORED_EVERY_MS);
  const { data: stored } = useRead("ScheduleService/GetSchedule", request, STORED_EVERY_MS);
  // The fields of a condition need the kind of its sensor.
  if (!isCityAwaited.value) opened.current ??= data;
  if (!opened.current) return html`<section class="page"><${ReadStatus} error=${error} isLoading /></section>`;
  const { schedule, conditions } = opened.current;
  if (!mayChange(schedule)) return html`<section class="page"><p class="empty">${t("refusal-code-permission_denied")}</p></section>`;
  return html`<${Form} heading=${t("add-edit-title", { title: scheduleTitle(schedule) })} initial=${draftOf(schedule, conditions)}
    notice=${stored && contentOf(stored.schedule) !== contentOf(schedule) && t("schedules-changed-meanwhile")} />`;
}
