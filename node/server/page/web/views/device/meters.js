// The meters that name a building, each with its newest count, and the way to the building's use.
import { present } from "../../city.js";
import { ReadStatus, kinds, useList } from "../../parts.js";
import { MINUTE_MS } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { Card, Row } from "../../parts/layout.js";
import { iconOf } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { ageMs, duration, short, shown as written, t, titled, twinTitle } from "../../words.js";
import { USES } from "../buildings.js";
import { valuesOf } from "./twin.js";

const METERS_MAX = 100;

/** @param {{building: string, use: {id: string, title: string}}} props `building` is a name in full. */
function MetersOfUse({ building, use }) {
  const [kind, counter] = (USES.get(use.id) ?? "").split(".");
  const { data, error } = useList({ parent: "districts/-", kind, pageSize: METERS_MAX + 1, filter: { refersTo: building } }, METERS_MAX + 1, MINUTE_MS);
  const meters = data?.twins ?? [];
  if (meters.length === 0 && !error) return null;
  const attribute = kinds.value.get(kind)?.attributes?.find(({ name }) => name === counter);
  const newest = (/** @type {Twin} */ meter) => {
    const { reported } = valuesOf(meter, { name: counter });
    const ms = ageMs(reported?.observeTime, present().numberOf(short(meter.device.name)));
    return ms !== Infinity && `${written(reported?.value, attribute)} · ${t("time-ago", { time: duration(ms) })}`;
  };
  const table = `/buildings?${new URLSearchParams({ use: use.id, device: short(building) })}`;
  return html`<${Card} title=${use.title} isFlush>
    <${ReadStatus} error=${error} isPadded />
    <ul class="meters">${meters.slice(0, METERS_MAX).map((meter) => html`
      <${Row} key=${meter.device.name} icon=${iconOf(kind)} title=${twinTitle(meter.device)} subtitle=${newest(meter)} href=${`/device/${short(meter.device.name)}`} />`)}
    </ul>
    ${meters.length > METERS_MAX && html`<p class="quiet padded">${t("only-first", { count: METERS_MAX })}</p>`}
    <p class="padded"><a class="button" href=${table}><${Icon} name="chart-column" />${t("compare-title")}</a></p>
  <//>`;
}

/** A card for each of heat, electricity and water that the building has meters for. @param {{building: string}} props A name in full. */
export function Meters({ building }) {
  return titled("buildings-use", ["heat", "electricity", "water"]).map((use) => html`<${MetersOfUse} key=${use.id} building=${building} use=${use} />`);
}
