// What a service plans for a device, as a chart of steps. Each row of a plan holds until the next.
import { StepChart } from "../../chart.js";
import { deviceNow, present } from "../../city.js";
import { tableOf } from "../../list.js";
import { attributeOf } from "../../parts.js";
import { html, useMemo } from "../../vendor/preact.js";
import { ageMs, plainValue, short, titleOf } from "../../words.js";
import { valuesOf } from "./twin.js";

/** Plans reach a day ahead, so an older one is over. */
const AGE_MAX_MS = 86_400_000;
/** How long the last row is drawn. */
const LAST_STEP_S = 3600;
/** The mark of the present moves in steps, so that the chart is seldom drawn again. */
const NOW_STEP_S = 60;

/** A twin's present plan, if it has one with a time and a number in each row. @param {Twin} twin */
export function planOf(twin) {
  const attribute = attributeOf(twin.device.kind, "plan");
  const [time, column] = attribute?.columns ?? [];
  const { reported } = valuesOf(twin, { name: "plan" });
  if (!attribute || !reported || !time?.time || !["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER"].includes(column?.type)) return null;
  const device = present().numberOf(short(twin.device.name));
  const rows = tableOf(attribute, reported.value)?.rows ?? [];
  if (rows.length === 0 || ageMs(reported.observeTime, device) > AGE_MAX_MS) return null;
  return { attribute, column, value: reported.value, rows, nowMs: deviceNow(device) };
}

/** Nothing for a twin without a plan. @param {{twin: Twin, height?: number}} props */
export function PlanChart({ twin, height = 160 }) {
  const plan = planOf(twin);
  const steps = useMemo(() => plan?.rows.map((row) => row.map((cell) => Number(plainValue(cell)))) ?? [], [plan?.value?.text]);
  if (!plan) return null;
  const now = Math.floor(plan.nowMs / 1000 / NOW_STEP_S) * NOW_STEP_S;
  const to = Math.max(steps[steps.length - 1][0], now) + LAST_STEP_S;
  const label = `${titleOf(plan.attribute)}: ${titleOf(plan.column)}`;
  return html`<${StepChart} steps=${steps} attribute=${plan.column} from=${Math.min(steps[0][0], now)} to=${to} now=${now} height=${height} label=${label} />`;
}
