// Who is on call: each rota with its next shifts. Its forms, swaps and past are in `rotas/`.
import { change } from "../api.js";
import { Detail, Heading, ReadStatus, useRead } from "../parts.js";
import { Confirmed } from "../parts/confirm.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { html, useState } from "../vendor/preact.js";
import { day, exactDuration, t, timeOfDay, titleOf } from "../words.js";
import { RotaForm } from "./rotas/form.js";
import { Past } from "./rotas/past.js";
import { mayChangeRotas } from "./rotas/rota.js";
import { NotifiedLink, RestWarning, Selected } from "./rotas/selection.js";
import { SwapForm, Swaps } from "./rotas/swaps.js";

/**
 * @typedef {import("./rotas/rota.js").Receiver} Receiver
 * @typedef {import("./rotas/rota.js").Shift} Shift
 * @typedef {import("./rotas/rota.js").SwapState} SwapState
 */

const EVERY_MS = 3000;
const DAYS = 56;

/** @param {{shift: Shift, isNow: boolean}} props */
function ShiftRow({ shift, isNow }) {
  const [onDuty, ...others] = shift.callOrder ?? [];
  const beginMs = Date.parse(shift.beginTime);
  const about = [
    isNow ? t("rotas-now") : t("rotas-from", { day: day(beginMs), time: timeOfDay(beginMs) }),
    shift.swapped && t("rotas-swapped"),
    others.length > 0 && t("rotas-then", { names: others.join(", ") }),
  ];
  return html`<${Row} icon=${isNow ? "bell" : "user"} title=${onDuty ?? t("rotas-gap")} subtitle=${about.filter(Boolean).join(" · ")} />`;
}

/** Says why a receiver is skipped, if it is. @param {{name: string, receivers: Receiver[]}} props */
function Skipped({ name, receivers }) {
  const receiver = receivers.find((one) => one.name === name);
  if (!receiver) return html`<p data-tone="warning">${t("rotas-missing", { name })}</p>`;
  return receiver.error && html`<p data-tone="warning">${t("rotas-failing", { name })} <${Detail} text=${receiver.error} /></p>`;
}

/** @param {{rota: import("./rotas/rota.js").Rota, shifts?: Shift[], swapStates?: SwapState[], receivers: Receiver[], onChange: () => void}} props */
function RotaSection({ rota, shifts = [], swapStates = [], receivers, onChange }) {
  const [form, setForm] = useState(/** @type {"" | "swap" | "weeks"} */ (""));
  const close = () => {
    setForm("");
    onChange();
  };
  const [showsPast, setShowsPast] = useState(false);
  const [added, setAdded] = useState(/** @type {SwapState} */ ({}));
  const toggleSwap = () => {
    setAdded({});
    setForm(form === "swap" ? "" : "swap");
  };
  const undone = () => {
    setAdded({});
    onChange();
  };
  const title = titleOf(rota);
  const remove = () => change("RotaService/RemoveRota", { name: rota.name }).then(onChange);
  return html`<h2>${title}</h2>
    <div class="actions">
      ${mayChangeRotas() && html`<button type="button" class="main" aria-expanded=${form === "swap"} onClick=${toggleSwap}>${t("rotas-swap")}</button>
        <button type="button" aria-expanded=${form === "weeks"} onClick=${() => setForm(form === "weeks" ? "" : "weeks")}>${t("add-edit")}</button>
        <${Confirmed} action=${t("remove")} question=${t("rotas-remove-question", { title })} consequence=${t("rotas-remove-consequence")} work=${remove} />`}
      <button type="button" aria-expanded=${showsPast} onClick=${() => setShowsPast(!showsPast)}>${t("rotas-past")}</button>
      <a class="button" href=${`/device/city/rota-${rota.name}`}>${t("device-technical")}</a>
    </div>
    ${rota.receivers.map((name) => html`<${Skipped} name=${name} receivers=${receivers} />`)}
    ${!rota.receivers.some((name) => receivers.some((one) => one.name === name && !one.error)) && html`<p data-tone="warning">${t("rotas-none-works")}</p>`}
    ${form === "swap" && html`<${Card}><${SwapForm} rota=${rota} backup=${shifts[0]?.callOrder?.[1]} onAdd=${setAdded} close=${close} /><//>`}
    ${added.passed && html`<p role="alert" data-tone="warning">${t("rotas-swap-in-past")}</p>`}
    ${added.partlyPassed && html`<p role="alert" data-tone="warning">${t("rotas-swap-partly-in-past")}</p>`}
    ${form === "weeks" && html`<${Card}><${RotaForm} stored=${rota} receivers=${receivers} close=${close} /><//>`}
    ${showsPast && html`<${Past} name=${rota.name} />`}
    <${Card} isFlush><ol>${shifts.map((shift, index) => html`<${ShiftRow} shift=${shift} isNow=${index === 0} />`)}</ol><//>
    <${Swaps} rota=${rota} states=${swapStates} onChange=${undone} />`;
}

export function RotasView() {
  const { data, error, again } = useRead("RotaService/ListRotas", { days: DAYS }, EVERY_MS);
  const [isAdding, setAdding] = useState(false);
  const { rotas = [], receivers = [], escalateAfter } = /** @type {import("./rotas/rota.js").Listed} */ (data ?? {});
  const outsiders = receivers.filter((receiver) => !("selection" in receiver)).map(({ name }) => name).filter((name) => !rotas.some(({ rota }) => rota.receivers.includes(name)));
  const close = () => {
    setAdding(false);
    again();
  };
  return html`<section class="page rotas">
    <div class="title-bar">
      <${Heading}>${t("rotas-title")}<//>
      <${NotifiedLink} name="" />
      ${mayChangeRotas() && receivers.length > 0 && html`<button type="button" aria-expanded=${isAdding} onClick=${() => setAdding(!isAdding)}>${t("rotas-new")}</button>`}
    </div>
    <${ReadStatus} error=${error} isLoading=${!data} />
    ${escalateAfter && html`<p class="quiet">${t("rotas-rule", { time: exactDuration(parseFloat(escalateAfter) * 1000) })}</p>`}
    ${outsiders.length > 0 && html`<p class="quiet">${t("rotas-outsiders", { names: outsiders.join(", ") })}</p>`}
    ${[...rotas.map(({ rota }) => rota), ...receivers].map((one) => html`<${Selected} ...${one} />`)}
    <${RestWarning} rotas=${rotas.map(({ rota }) => rota)} receivers=${receivers} />
    ${isAdding && html`<${Card} title=${t("rotas-new")}><${RotaForm} receivers=${receivers} close=${close} /><//>`}
    ${data && rotas.length === 0 && !isAdding && html`<${Card}><${Empty} icon="bell" title=${t("rotas-none")}>${t("rotas-none-hint")}<//><//>`}
    ${rotas.map((stored) => html`<${RotaSection} key=${stored.rota.name} ...${stored} receivers=${receivers} onChange=${again} />`)}
  </section>`;
}
