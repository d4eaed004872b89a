// An alarm in people's words.
import { ruleTitle } from "../../alarms.js";
import { present } from "../../city.js";
import { KIND as CONNECTOR } from "../../connectors.js";
import { holderTitle } from "../../holders.js";
import { Badge, Detail, attributeOf, kindName } from "../../parts.js";
import { Sentences } from "../../sentences.js";
import { allIn, partsOf } from "../../sentences/templates.js";
import { TwinLink, isTwinName } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { ELEMENT, PENDING, districtTitle, shortMoment, t, titleOf, valueTitle, withElement } from "../../words.js";

/**
 * @typedef {import("../../alarms.js").Alarm} Alarm
 * @typedef {{alarm: Alarm, device?: Device | null}} Props `device`: its `subjectOf`, as `useDevices` has it.
 */

const GATEWAY_RULES = ["gateway_gone", "gateway_silent"];
/** The codes of texts that add nothing to the title of their rule, and of those that add only an attribute. */
const SAID_BY_RULE = ["silent", ...GATEWAY_RULES, "has_value"];
const ABOUT_ATTRIBUTE = ["uncertain", "out_of_range", "ignored"];

/** The code and values of a text that is one sentence of the kind `alarm`. `null` until a node has answered. @param {string} text */
function meaningOf(text) {
  const parts = partsOf(text);
  if (!parts) return null;
  const [sentence] = allIn(parts);
  // A rule's own sentence is in the kind of its device, and takes the place of `has_value`. One with a count adds to the title.
  const isOfRule = sentence?.template.code.startsWith("rule_") && sentence.template.slots.length === 0;
  if (parts.length === 1 && isOfRule) return { code: "has_value", values: sentence.values };
  return parts.length === 1 && sentence?.template.kind === "alarm" ? { code: sentence.template.code, values: sentence.values } : { code: "", values: {} };
}

/** @param {{severity: Alarm["severity"]}} props */
export function Severity({ severity }) {
  const state = { critical: "alarm", high: "alarm", medium: "warning", low: "warning", informational: "normal" }[severity];
  return html`<${Badge} state=${state}>${valueTitle(attributeOf("alarm", "severity"), severity)}<//>`;
}

/** What the description adds to the rule's title. @param {Alarm} alarm @param {string} kind */
function detailOf({ rule, source, description }, kind) {
  const meaning = meaningOf(description);
  if (!description || !meaning || SAID_BY_RULE.includes(meaning.code)) return "";
  const { code, values } = meaning;
  if (ABOUT_ATTRIBUTE.includes(code)) return titleOf(attributeOf(kind, values.attribute) ?? { name: values.attribute });
  if (rule === "service_refused") return html`<${Detail} text=${description} />`;
  return html`<${Sentences} text=${description} kind=${kind} district=${isTwinName(source) ? source.split("/")[0] : ""} />`;
}

/** The kind of an alarm's cause. @param {Props} props */
export function kindOf({ alarm, device }) {
  return device?.kind ?? alarm.labels?.about_kind ?? "";
}

/** What is wrong: the title of the rule, and what the description adds. @param {Props} props */
export function Problem({ alarm, device }) {
  const kind = kindOf({ alarm, device });
  const detail = detailOf(alarm, kind);
  return html`<span class="rule">${ruleTitle(alarm, kind)}</span>${detail && html`<span class="detail">: ${detail}</span>`}`;
}

/**
 * The devices behind a lost gateway. A connector's own twin is a member of the alarm too, because notifications are routed and grouped by it.
 * It is counted here only if it is the only member.
 * @param {Alarm} alarm
 */
function devicesBehind({ members, memberCount }) {
  const names = members.filter((name) => present().kindOf(name) !== CONNECTOR);
  const count = memberCount - (members.length - names.length);
  return count > 0 ? { names, count } : { names: members, count: memberCount };
}

/** The twin that an alarm is shown with: its cause, or the only device of a lost gateway. Empty if there is none. @param {Alarm} alarm */
export function subjectOf(alarm) {
  if (isTwinName(alarm.source)) return alarm.source;
  if (!GATEWAY_RULES.includes(alarm.rule)) return "";
  const { names, count } = devicesBehind(alarm);
  return count === 1 ? (names[0] ?? "") : "";
}

/** The source of a gateway's alarm is its client and stream, such as `client:harbour 3d7543a1`, or `connector harbour/lamps`. @param {Props} props */
function GatewaySource({ alarm, device }) {
  const only = subjectOf(alarm);
  const devices = only ? html`<${TwinLink} name=${only} device=${device} />,` : t("devices-count", { count: devicesBehind(alarm).count });
  const client = alarm.source.replace(/ [\da-f]+$/, "");
  const name = client.startsWith("person:") ? holderTitle(client) : client.replace(/^(client:|connector )/, "");
  return html`${devices} <span title=${alarm.source}>${t("alarms-behind-gateway", { name })}</span>`;
}

/** The cause, with a link if it is a device. @param {Props} props */
export function Source({ alarm, device }) {
  const isDevice = isTwinName(alarm.source);
  if (!isDevice && GATEWAY_RULES.includes(alarm.rule)) return html`<${GatewaySource} alarm=${alarm} device=${device} />`;
  // The source of these repeats their description, or is the name of another rule.
  if (alarm.rule === "cluster") return t("view-cluster");
  if (alarm.rule === "overflow") return `${t("view-alarms")}: ${alarm.memberCount}`;
  const meaning = meaningOf(isDevice ? "" : alarm.source);
  if (!meaning) return PENDING;
  const { code, values } = meaning;
  if (code === "group") return html`${kindName(values.kind)}, ${districtTitle(values.district)}: ${t("devices-count", { count: alarm.memberCount })}`;
  const cause = isDevice ? html`<${TwinLink} name=${alarm.source} device=${device} />` : alarm.source;
  return alarm.memberCount > 0 ? withElement(t("alarms-members", { cause: ELEMENT, count: alarm.memberCount }), cause) : cause;
}

/** Who has dealt with an alarm, and until when. @param {Props} props */
export function Handling({ alarm }) {
  if (alarm.state === "cleared") return t("alarms-cleared-at", { time: shortMoment(alarm.clearedMs) });
  if (alarm.state === "shelved" && alarm.isOutOfService) return t("repair-out");
  if (alarm.state === "shelved") return t("alarms-shelved-by", { who: holderTitle(alarm.shelvedBy), time: shortMoment(alarm.shelvedUntilMs) });
  if (alarm.state === "acknowledged") return t("alarms-acknowledged-by", { who: holderTitle(alarm.acknowledgedBy), time: shortMoment(alarm.acknowledgedMs) });
  return t(`alarm-state-${alarm.state}`);
}
