// The errors and warnings of a schedule, in the page's language. Each code of `ScheduleFindingCode` has a text.
import { present } from "../../city.js";
import { ScheduleLink, serviceOf } from "../../holders.js";
import { Badge, Detail, attributeOf, kindName } from "../../parts.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { ELEMENT, optionalText, shown, t, titleOf, withElement } from "../../words.js";

/** @typedef {import("../../schedules.js").Finding} Finding @typedef {import("../../schedules.js").Preview} Preview */

const ABOUT_DEVICES = ["MIXED_KINDS", "DEVICE_EXCLUDED", "OPERATOR_HOLDS", "CANNOT_HAND_BACK", "SENSOR_UNTRUSTED"];
const ABOUT_SERVICES = ["SERVICE_OUTRANKS", "SERVICE_WOULD_OUTRANK"];
const ABOUT_SCHEDULES = ["SCHEDULE_OUTRANKS", "OUTRANKS_SCHEDULE"];

/** Without its prefix. @param {Finding} finding */
export function codeOf({ code }) {
  return code.replace("SCHEDULE_FINDING_CODE_", "");
}

/** `hours` of `hours[1]`. @param {string} field */
export function listOf(field) {
  return field.split("[")[0];
}

/** The subject of a finding with its district. @param {Finding} finding @param {Preview} preview */
function nameOf({ subject = "" }, { schedule }) {
  return subject.includes("/") ? subject : `${schedule.name.split("/")[0]}/${subject}`;
}

/** @param {{finding: Finding, preview: Preview}} props */
function Subject({ finding, preview }) {
  const { subject = "" } = finding;
  const code = codeOf(finding);
  const name = nameOf(finding, preview);
  const devices = useDevices(ABOUT_DEVICES.includes(code) ? [name] : []);
  if (ABOUT_DEVICES.includes(code)) return html`<${TwinLink} name=${name} device=${devices.get(name)} />`;
  if (ABOUT_SERVICES.includes(code)) return kindName(serviceOf(name) || subject);
  if (code === "ALL_OF_KIND") return kindName(subject);
  if (ABOUT_SCHEDULES.includes(code)) return html`<${ScheduleLink} name=${name} />`;
  return html`<code>${subject}</code>`;
}

/** The kind that has the attribute of a finding. @param {Finding} finding @param {Preview} preview */
function kindOf(finding, preview) {
  if (listOf(finding.field ?? "") !== "when") return preview.schedule.kind ?? "";
  return codeOf(finding) === "UNKNOWN_ATTRIBUTE" ? finding.subject ?? "" : present().kindOf(nameOf(finding, preview));
}

/** @param {{finding: Finding, preview: Preview}} props */
export function FindingText({ finding, preview }) {
  const { field = "", message = "", attribute: name = "", deviceCount = 0, value } = finding;
  const attribute = attributeOf(kindOf(finding, preview), name);
  const variables = { subject: ELEMENT, attribute: titleOf(attribute ?? { name }), count: deviceCount, value: shown(value, attribute) };
  const general = optionalText(`schedules-finding-${codeOf(finding)}`, variables);
  const text = optionalText(`schedules-finding-${codeOf(finding)}-${listOf(field)}`, variables) ?? general;
  const hasDetail = !text || ["MALFORMED", "TOO_LONG"].includes(codeOf(finding));
  return html`${withElement(text ?? t("refusal-other"), html`<${Subject} finding=${finding} preview=${preview} />`)}${hasDetail && html` <${Detail} text=${message} />`}`;
}

/** @param {{findings: Finding[], preview: Preview}} props */
export function Findings({ findings, preview }) {
  return html`<div class="findings" role="status">${findings.map((finding) => html`<p key=${JSON.stringify(finding)}>
    <${Badge} state="warning"><${FindingText} finding=${finding} preview=${preview} /><//>
  </p>`)}</div>`;
}
