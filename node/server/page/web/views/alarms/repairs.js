// The devices that raise no alarms, since they are out of service.
import { ReadStatus, useList } from "../../parts.js";
import { Card, Row } from "../../parts/layout.js";
import { html } from "../../vendor/preact.js";
import { short, t, twinTitle } from "../../words.js";
import { repairText } from "../device/repair.js";

const SHOWN_MAX = 100;
const EVERY_MS = 30_000;

export function Repairs() {
  const { data, error } = useList({ parent: "districts/-", pageSize: SHOWN_MAX + 1, filter: { outOfService: true } }, SHOWN_MAX + 1, EVERY_MS);
  const twins = data?.twins.filter((twin) => twin.outOfService) ?? [];
  if (twins.length === 0) return null;
  return html`<${Card} title=${t("repair-out")} isFlush>
    <${ReadStatus} error=${error} isPadded />
    <ul>${twins.slice(0, SHOWN_MAX).map((twin) => html`
      <${Row} key=${twin.device.name} icon="wrench" title=${twinTitle(twin.device)} subtitle=${repairText(twin)} href=${`/device/${short(twin.device.name)}`} />`)}
    </ul>
    ${twins.length > SHOWN_MAX && html`<p class="quiet padded">${t("only-first", { count: SHOWN_MAX })}</p>`}
  <//>`;
}
