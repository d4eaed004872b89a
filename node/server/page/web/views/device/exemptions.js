// The services that can steer a device, and the buttons that exempt it from them.
import { change } from "../../api.js";
import { holderTitle } from "../../holders.js";
import { Act, kinds } from "../../parts.js";
import { Card, Row } from "../../parts/layout.js";
import { districtOf } from "../../town.js";
import { html } from "../../vendor/preact.js";
import { t } from "../../words.js";
import { mayChangeAvailability } from "./repair.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** Those that are made to steer it, hold a value of it, or must not. The names have no district. @param {Twin} twin */
function steeringServices({ device, desired = [], outranked = [], exemptFrom = [] }) {
  const declared = [...kinds.value.values()].filter(({ inputs }) => inputs?.some((input) => input.kind === device.kind && input.followsWithinS));
  const holders = [...desired, ...outranked].filter(({ priority }) => priority === "PRIORITY_SERVICE").flatMap(({ holder }) => holder?.split("/")[1] ?? []);
  // Playbooks reach every device that is in service.
  const holding = holders.filter((service) => service !== "operations");
  return [...new Set([...declared.map(({ name }) => name.replaceAll("_", "-")), ...holding, ...exemptFrom])].sort();
}

/** @param {{shown: Shown, service: string}} props */
function Exemption({ shown: { twin, again }, service }) {
  const isExempt = Boolean(twin.exemptFrom?.includes(service));
  const title = holderTitle(`${districtOf(twin.device)}/${service}`);
  const action = isExempt ? t("exemption-end") : t("exemption-begin");
  const toggle = () => change("AvailabilityService/SetExemption", { name: twin.device.name, service, exempt: !isExempt }).then(again);
  return html`<${Row} icon=${isExempt ? "hand" : "workflow"} title=${title} subtitle=${isExempt ? t("exemption-is") : t("exemption-is-not")}
    action=${mayChangeAvailability(twin.device) && html`<${Act} work=${toggle} label=${`${action}: ${title}`}>${action}<//>`} />`;
}

/** @param {{shown: Shown}} props */
export function Exemptions({ shown }) {
  const services = steeringServices(shown.twin);
  if (services.length === 0) return null;
  return html`<${Card} title=${t("exemption-services")} isFlush>
    <ul>${services.map((service) => html`<${Exemption} key=${service} shown=${shown} service=${service} />`)}</ul>
  <//>`;
}
