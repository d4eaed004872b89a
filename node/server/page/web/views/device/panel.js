// A twin beside a map: how it is, what it does and why, and its plan.
import { isFieldbus } from "../../fieldbus.js";
import { ReadStatus, kindName } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { Panel } from "../../parts/layout.js";
import { newScheduleAddress } from "../../schedules.js";
import { districtOf } from "../../town.js";
import { html } from "../../vendor/preact.js";
import { districtTitle, short, t, titleOf } from "../../words.js";
import { isMissingCount } from "../formulas/formula.js";
import { Departures } from "../system/now/departures.js";
import { KIND as WORK_ORDER } from "../work/order.js";
import { WorkCard } from "../work/row.js";
import { Values } from "./attributes.js";
import { Now, hasNow } from "./now.js";
import { PlanChart, planOf } from "./plan.js";
import { Problems, Status } from "./status.js";
import { headingOf, useTwin, valuesOf } from "./twin.js";

/** @param {{shown: import("./twin.js").Shown}} props */
function Summary({ shown }) {
  const { twin, kind } = shown;
  const plan = planOf(twin);
  const toSchedule = newScheduleAddress(twin.device);
  const stated = (kind.attributes ?? []).filter((one) => {
    const { property, reported, desired } = valuesOf(twin, one);
    return !isFieldbus(one) && !isMissingCount(one) && (property ?? reported ?? desired);
  });
  const values = kind.name === WORK_ORDER
    ? html`<${WorkCard} twin=${twin} again=${shown.again} />`
    : html`<${Values} shown=${shown} attributes=${stated} label=${t("details")} />`;
  return html`<div class="twin-panel">
    <${Status} shown=${shown} />
    <${Problems} shown=${shown} />
    ${kind.name === "bus_stop" && html`<${Departures} twin=${twin} />`}
    ${hasNow(shown) ? html`<${Now} shown=${shown} />` : values}
    ${plan && html`<h3>${titleOf(plan.attribute)}</h3><${PlanChart} twin=${twin} />`}
    <a class="button" href=${`/device/${short(twin.device.name)}`}><${Icon} name="chart-line" />${t("device-open")}</a>
    ${toSchedule && html`<a class="button" href=${toSchedule}><${Icon} name="calendar-clock" />${t("schedules-new")}</a>`}
  </div>`;
}

/** @param {{name: string, onClose: () => void}} props `name` is `{district}/{device}`, or in full. */
export function TwinPanel({ name, onClose }) {
  const { shown, isMissing, error } = useTwin(short(name));
  const title = shown ? headingOf(shown) : isMissing || error ? t("details") : t("loading");
  const subtitle = shown && `${kindName(shown.kind.name)} · ${districtTitle(districtOf(shown.twin.device))}`;
  return html`<${Panel} title=${title} subtitle=${subtitle} onClose=${onClose}>
    <${ReadStatus} error=${error} isPadded />
    ${isMissing && html`<p class="quiet padded">${t("device-not-found")}</p>`}
    ${shown && html`<${Summary} key=${name} shown=${shown} />`}
  <//>`;
}
