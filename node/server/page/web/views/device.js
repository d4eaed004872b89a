// One twin: its title, state and alarms, what it does and why, its plan, history, values and commands, and the twins that refer to it.
import { may } from "../access.js";
import { isFieldbus, isModbus, isPlant, usesModbus, usesPlant } from "../fieldbus.js";
import { Heading, InlineForm, ReadStatus, isDeviceKind, isRecord, isService, kindName, useList } from "../parts.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { isSchedule, newScheduleAddress, scheduleOf } from "../schedules.js";
import { iconOf, systemAddress, systemOf } from "../systems.js";
import { districtOf } from "../town.js";
import { readRegistration, register } from "../twins.js";
import { ListTable } from "../values.js";
import { html, useEffect, useState } from "../vendor/preact.js";
import { PENDING, districtTitle, full, short, t, titleOf, twinTitle } from "../words.js";
import { mayEdit } from "./add.js";
import { DeliveriesCard, supersededAttributes } from "./connectors/deliveries.js";
import { Advice } from "./device/advice.js";
import { Values, hasRow, isFact } from "./device/attributes.js";
import { BindingCard } from "./device/binding.js";
import { Commands } from "./device/commands.js";
import { Exemptions } from "./device/exemptions.js";
import { History } from "./device/history.js";
import { Interval } from "./device/interval.js";
import { Meters } from "./device/meters.js";
import { FormerNames, MoveButton } from "./device/move.js";
import { Now, hasNow } from "./device/now.js";
import { isPart, isPublisher, partRows } from "./device/part.js";
import { PlanChart, planOf } from "./device/plan.js";
import { RepairButton } from "./device/repair.js";
import { useResults } from "./device/results.js";
import { SensorCard } from "./device/sensor.js";
import { Problems, Status } from "./device/status.js";
import { headingOf, isComparable, useTwin, valuesOf } from "./device/twin.js";
import { NotifiedLink } from "./rotas/selection.js";
import { Departures } from "./system/now/departures.js";
import { WARNINGS } from "./system/remarks.js";
import { KIND as WORK_ORDER } from "./work/order.js";
import { WorkCard } from "./work/row.js";

/** @typedef {import("./device/twin.js").Shown} Shown */

const REFERRERS_MAX = 100;

/** @param {{shown: Shown, close: () => void}} props */
function TitleForm({ shown: { twin, again }, close }) {
  const { name, title } = twin.device;
  const [initial] = useState(title);
  const submit = async (/** @type {FormData} */ form) => {
    await register({ ...(await readRegistration(name)), title: String(form.get("title")).trim() });
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${t("title")} <input name="title" size="40" autocomplete="off" defaultValue=${initial} /></label>
  <//>`;
}

/** Where the map shows a twin: a vehicle where it is, not at its depot. @param {Twin} twin */
function mapAddress({ device, reported }) {
  const at = reported?.find((one) => one.attribute === "location")?.value?.point ?? device.location;
  const system = systemOf(device.kind);
  return at && `${system ? systemAddress(system) : "/"}?at=${at.latitude ?? 0},${at.longitude ?? 0},18&device=${short(device.name)}`;
}

/** @param {{shown: Shown}} props */
function Head({ shown }) {
  const { twin, kind } = shown;
  const [isRenaming, setRenaming] = useState(false);
  const title = headingOf(shown);
  const street = twin.device.labels?.street;
  const onMap = mapAddress(twin);
  const toSchedule = newScheduleAddress(twin.device);
  const canRename = !isService(kind.name) && !isSchedule(twin.device) && may(isRecord(kind.name) ? "edit-records" : "register", twin.device);
  useEffect(() => {
    document.title = `${title} · Kvarter`;
  });
  return html`<div class="twin-head">
      <span class="twin-icon"><${Icon} name=${iconOf(kind.name)} size=${24} /></span>
      <div class="twin-title">
        <div class="twin-name">
          <${Heading}>${title}<//>
          ${canRename && html`<button type="button" class="bare" aria-label=${t("device-set-title")} title=${t("device-set-title")} aria-expanded=${isRenaming}
            onClick=${() => setRenaming(!isRenaming)}><${Icon} name="pencil" /></button>`}
        </div>
        <p class="twin-place">
          <a href=${`/devices?kind=${kind.name}`}>${kindName(kind.name)}</a>
          ${isPublisher(twin) && html`<a href="/cluster">${t("device-publisher")}</a>`}
          ${street && html`<a href=${`/devices?${new URLSearchParams({ label: `street=${street}` })}`}>${street}</a>`}
          <a href=${`/devices?district=${districtOf(twin.device)}`}>${districtTitle(districtOf(twin.device))}</a>
        </p>
        <${FormerNames} twin=${twin} />
        ${twin.deviceId && html`<p class="small quiet">${t("device-id")} <code>${twin.deviceId}</code></p>`}
        <${Status} shown=${shown} />
      </div>
      <div class="actions">
        ${onMap && html`<a class="button" href=${onMap}><${Icon} name="map-pin" />${t("device-on-map")}</a>`}
        ${toSchedule && html`<a class="button" href=${toSchedule}><${Icon} name="calendar-clock" />${t("schedules-new")}</a>`}
        ${!twin.outOfService && html`<${RepairButton} shown=${shown} action=${t("repair-take-out")} />`}
        <${MoveButton} action=${t("move-one")} isOffered=${mayEdit(twin.device) && may("configure", twin.device)} names=${() => [short(twin.device.name)]} />
        ${(!isRecord(kind.name) || ["alarm", "incident", "work_order"].includes(kind.name)) && html`<${NotifiedLink} name=${twin.device.name} />`}
        ${mayEdit(twin.device) && html`<a class="button" href=${`/edit/${short(twin.device.name)}`}><${Icon} name="sliders-horizontal" />${t("add-edit")}</a>`}
      </div>
    </div>
    ${canRename && isRenaming && html`<${TitleForm} shown=${shown} close=${() => setRenaming(false)} />`}`;
}

/** The twins that refer to one. @param {{name: string}} props */
function Referrers({ name }) {
  const { data, error } = useList({ parent: "districts/-", pageSize: REFERRERS_MAX + 1, filter: { refersTo: name } }, REFERRERS_MAX + 1, 60_000);
  const devices = data?.twins.map((twin) => twin.device) ?? [];
  if (devices.length === 0 && !error) return null;
  return html`<${Card} title=${t("device-referrers")} isFlush>
    <${ReadStatus} error=${error} isPadded />
    <ul class="referrers">${devices.slice(0, REFERRERS_MAX).map((one) => html`
      <${Row} key=${one.name} icon=${iconOf(one.kind)} title=${twinTitle(one)} subtitle=${one.title && kindName(one.kind)} href=${`/device/${short(one.name)}`} />`)}
    </ul>
    ${devices.length > REFERRERS_MAX && html`<p class="quiet padded">${t("only-first", { count: REFERRERS_MAX })}</p>`}
  <//>`;
}

/** The names that the command line and the API use. @param {{shown: Shown}} props */
function Technical({ shown: { twin, kind } }) {
  const labels = Object.entries(twin.device.labels ?? {}).sort().map(([label, value]) => [t("label"), `${label}=${value}`]);
  const attributes = (kind.attributes ?? []).map((one) => [titleOf(one), one.name]);
  const rows = [[t("name"), short(twin.device.name)], [t("kind"), kind.name], ...labels, ...attributes];
  const [isOpen, setOpen] = useState(false);
  return html`<details class="card technical" onToggle=${(/** @type {any} */ event) => setOpen(event.target.open)}>
    <summary>${t("device-technical")}</summary>
    ${isOpen && html`<dl>${rows.map(([term, code]) => html`<dt>${term}</dt><dd><code>${code}</code></dd>`)}</dl>`}
  </details>`;
}

/** @param {{shown: Shown}} props */
function Cards(props) {
  const { shown, error } = useResults(props.shown);
  const { twin, kind } = shown;
  const all = (kind.attributes ?? []).filter((one) => !isFieldbus(one));
  const modbus = usesModbus(twin) ? (kind.attributes ?? []).filter(isModbus) : [];
  const plant = usesPlant(twin) ? (kind.attributes ?? []).filter(isPlant) : [];
  const plan = planOf(twin);
  const shownElsewhere = ["reason", "plan"].filter((name) => all.find((one) => one.name === name)?.derived);
  if (isService(kind.name)) shownElsewhere.push("advice", "baseline", ...WARNINGS);
  if (isSchedule(twin.device)) shownElsewhere.push("document");
  shownElsewhere.push(...supersededAttributes(twin));
  const tabled = all.filter((one) => !shownElsewhere.includes(one.name) && hasRow(shown, one));
  const lists = tabled.filter((one) => one.type === "VALUE_TYPE_LIST");
  const facts = tabled.filter((one) => !lists.includes(one) && isFact(shown, one));
  const readings = tabled.filter((one) => !lists.includes(one) && !facts.includes(one));
  const recorded = [...all, ...modbus, ...plant].filter((one) => !isFact(shown, one) && one.name !== "advice");
  const hasReported = recorded.some((one) => valuesOf(twin, one).reported);
  // Imported readings, and the results that follow from them, are in history, but not in the twin.
  const mayHaveImports = isDeviceKind(kind.name) && recorded.some((one) => isComparable(one) || one.formula);
  const table = (/** @type {string} */ title, /** @type {typeof all} */ attributes) =>
    attributes.length > 0 && html`<${Card} key=${title} title=${title}><${Values} shown=${shown} attributes=${attributes} label=${title} /><//>`;
  const isBuilding = kind.name === "building";
  // A building that is registered only for its meters may still have imported readings, or get equipment.
  const isFolded = isBuilding && !twin.reporting && !recorded.some((one) => !one.formula && valuesOf(twin, one).reported);
  // The results of formulas do not depend on the building's own equipment, so they stay outside of the fold.
  const results = isFolded ? readings.filter((one) => one.formula) : [];
  const isHistoryFolded = isFolded && results.length === 0;
  const now = hasNow(shown) && html`<${Card} key="now" title=${t("device-now")}><${Now} shown=${shown} /><//>`;
  const history = (hasReported || mayHaveImports) && html`<${History} key="history" shown=${shown} attributes=${[...new Set([...results, ...recorded])]} />`;
  const values = table(isService(kind.name) ? t("device-figures-and-settings") : t("device-readings"), readings.filter((one) => !results.includes(one)));
  const commands = may("steer", twin.device) && !twin.outOfService && html`<${Commands} key="commands" device=${twin.device} kind=${kind} />`;
  return html`<div class="twin-columns">
    <div>
      <${DeliveriesCard} key="deliveries" twin=${twin} />
      ${kind.name === "bus_stop" && html`<${Card} key="departures" title=${t("system-departures")} isFlush><${Departures} twin=${twin} /><//>`}
      ${!isFolded && now}
      ${isBuilding && html`<${Meters} key="meters" building=${twin.device.name} />`}
      ${twin.advice && html`<${Card} key="advice" title=${t("device-advice")} isFlush><${Advice} service=${twin} /><//>`}
      ${plan && html`<${Card} key="plan" title=${titleOf(plan.attribute)} aside=${titleOf(plan.column)}>
        <${PlanChart} twin=${twin} height=${180} />
        <details><summary>${t("device-as-table")}</summary><${ListTable} attribute=${plan.attribute} value=${plan.value} district=${districtOf(twin.device)} /></details>
      <//>`}
      ${kind.name === "report" && html`<p key="report"><a class="button" href=${`/reports?report=${short(twin.device.name)}`}>${t("reports-show-report")}</a></p>`}
      ${isSchedule(twin.device) && html`<p key="schedule"><a class="button" href=${`/schedules/${scheduleOf(twin.device.name)}`}>${t("schedules-show")}</a></p>`}
      ${kind.name === WORK_ORDER && html`<${WorkCard} key="work" twin=${twin} again=${shown.again} />`}
      ${isRecord(kind.name) && table(t("details"), isPart(twin) ? partRows(twin, facts) : facts)}
      ${!isHistoryFolded && history}
      ${isFolded && html`<details key="equipment" class="own-equipment">
        <summary>${t("buildings-own-equipment")}</summary><div>${now}${isHistoryFolded && history}${values}${commands}</div>
      </details>`}
      ${table(t("device-lists"), lists)}
    </div>
    <div>
      <${ReadStatus} key="inputs" error=${error} />
      ${table(t("view-formulas"), results)}
      ${!isFolded && values}
      ${!isFolded && commands}
      ${!isRecord(kind.name) && table(t("device-properties"), facts)}
      ${table(t("device-modbus"), modbus.filter((one) => hasRow(shown, one)))}
      ${table(t("device-plant"), plant.filter((one) => hasRow(shown, one)))}
      ${isDeviceKind(kind.name) && kind.name !== "total" && html`<${BindingCard} key="binding" shown=${shown} />`}
      ${isDeviceKind(kind.name) && html`<${SensorCard} key="sensor" shown=${shown} />`}
      ${!isRecord(kind.name) && !isService(kind.name) && html`<${Interval} key="interval" shown=${shown} />`}
      ${isDeviceKind(kind.name) && html`<${Exemptions} key="exemptions" shown=${shown} />`}
      <${Referrers} key="referrers" name=${twin.device.name} />
      <${Technical} key="technical" shown=${shown} />
    </div>
  </div>`;
}

/** @param {{district: string, device: string}} parameters */
export function DeviceView({ district, device }) {
  const name = `${district}/${device}`;
  const { shown, isMissing, movedTo, error } = useTwin(name);
  const wouldBeVisible = may("read", { name: full(name), kind: "" });
  return html`<section class="page twin" data-name=${shown && name}>
    ${shown ? html`<${Head} shown=${shown} />` : html`<h1 class=${isMissing ? "" : "unseen"} translate="no">${isMissing || error ? name : PENDING}</h1>`}
    <${ReadStatus} error=${error} isLoading=${!shown && !isMissing} />
    ${movedTo && html`<${Empty} icon="arrow-right" title=${t("move-moved")}><a translate="no" href=${`/device/${short(movedTo)}`}>${short(movedTo)}</a><//>`}
    ${isMissing && !movedTo && html`<${Empty} icon="search" title=${wouldBeVisible ? t("device-not-found") : t("device-not-found-or-foreign")} /><${Referrers} name=${full(name)} />`}
    ${shown && html`<${Problems} shown=${shown} /><${Cards} shown=${shown} />`}
  </section>`;
}
