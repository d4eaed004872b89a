// What surrounds every view: the menu, the search, and whether what is shown is the present.
import { caller, hasRole, maySome } from "./access.js";
import { alarms, isOpen, shownAlarms } from "./alarms.js";
import { contact, isSignedOut, read, session } from "./api.js";
import { streamFailure, tick } from "./city.js";
import { timeZone } from "./clock.js";
import { Account } from "./frame/account.js";
import { closeOrGoBack } from "./frame/escape.js";
import { Menu } from "./frame/menu.js";
import { Attention, Clock, Health } from "./frame/status.js";
import { soughtKinds, usePolled } from "./parts.js";
import { Segmented } from "./parts/choices.js";
import { go, place } from "./place.js";
import { Search } from "./search.js";
import { choose, theme } from "./theme.js";
import { html, useEffect, useRef, useState } from "./vendor/preact.js";
import { addressOf, offeredViews } from "./views.js";
import { LimitNotice } from "./views/alarms/limit.js";
import { LANGUAGES, duration, language, moment, speak, t, titled } from "./words.js";

/** How long it is said that the page has found another node. */
const FOUND_MS = 15_000;
const SHORTCUTS = "kvarter-shortcuts";

/** Speech input can set off the shortcuts that are characters, so they can be turned off (WCAG 2.1.4). */
const hasShortcuts = () => window.localStorage.getItem(SHORTCUTS) !== "off";

/** @param {{target: HTMLInputElement}} event */
const storeShortcuts = ({ target }) => window.localStorage.setItem(SHORTCUTS, target.checked ? "on" : "off");

/** Says when the page knows nothing new, when what it shows is no present, and when it hides alarms. */
function Notices() {
  void tick.value;
  const { since, gap, node } = contact.value;
  const failure = streamFailure.value;
  const isFresh = gap && (gap.ms > 1500 || gap.wasTold) && Date.now() - gap.end < FOUND_MS;
  return html`<div class="notices" role="status">
    ${isSignedOut.value && html`<p class="notice alarm">${t("frame-signed-out")}</p>`}
    ${!isSignedOut.value && since !== null && html`<p class="notice alarm">${t("frame-lost", { time: moment(since) })}</p>`}
    ${!isSignedOut.value && since === null && failure && html`<p class="notice alarm">${t("frame-stream-fails", { time: moment(failure.since), cause: failure.cause })}</p>`}
    ${since === null && !failure && isFresh && html`<p class="notice">${t("frame-found", { node: String(node), time: duration(gap.ms) })}</p>`}
    <${LimitNotice} hasAction=${place.value.path !== "/wall"} />
  </div>`;
}

/** Tells those who do not see the screen about new alarms, many at once in one sentence. */
function Announcer() {
  const known = useRef(/** @type {Set<string> | null} */ (null));
  const [text, setText] = useState("");
  useEffect(() => {
    if (!alarms.value) return;
    const idsOf = (/** @type {import("./alarms.js").Alarm[]} */ some) => some.filter(isOpen).map((alarm) => `${alarm.name} ${alarm.raisedMs}`);
    const before = known.current;
    const fresh = before ? idsOf(shownAlarms.value ?? []).filter((one) => !before.has(one)).length : 0;
    // A hidden alarm counts as known, since it is not new when the limit ends.
    known.current = new Set([...(before ?? []), ...idsOf(alarms.value)]);
    if (fresh > 0) setText(`${t("frame-announced", { count: fresh })} (${moment(Date.now())})`);
  }, [alarms.value]);
  return html`<div class="unseen" aria-live="polite">${text}</div>`;
}

/** @param {{close: () => void}} props */
function Help({ close }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useEffect(() => dialog.current?.showModal(), []);
  const themes = titled("theme", ["auto", "dark", "light"]);
  return html`<dialog ref=${dialog} onClose=${close} aria-label=${t("frame-help")}>
    <h2>${t("frame-keyboard")}</h2>
    <p class="shortcuts"><label><input type="checkbox" defaultChecked=${hasShortcuts()} onChange=${storeShortcuts} />${t("frame-use-shortcuts")}</label></p>
    <dl>
      <dt><kbd>/</kbd></dt><dd>${t("frame-keys-search")}</dd>
      <dt><kbd>g</kbd></dt><dd>${t("frame-keys-view")}<br />${offeredViews().map(({ id, key }) => key && html`<kbd>${key}</kbd> ${t(`view-${id}`)} `)}</dd>
      <dt><kbd>←</kbd><kbd>→</kbd><kbd>↑</kbd><kbd>↓</kbd></dt><dd>${t("frame-keys-map")}</dd>
      <dt><kbd>Esc</kbd></dt><dd>${t("frame-keys-back")}</dd>
      <dt><kbd>?</kbd></dt><dd>${t("frame-keys-help")}</dd>
    </dl>
    <h2>${t("frame-appearance")}</h2>
    <div class="fields"><${Segmented} label=${t("frame-appearance")} choices=${themes} chosen=${theme.value} onChoose=${choose} /></div>
    <button class="main" onClick=${() => dialog.current?.close()}>${t("close")}</button>
  </dialog>`;
}

/** Also sets the town's time zone. @param {object} request @param {AbortSignal} signal */
async function readStatus(request, signal) {
  const status = await read("ClusterAdmin/GetClusterStatus", request, signal);
  timeZone.value = status.timeZone ?? "UTC";
  return status;
}

/** @param {{children: any}} props */
export function Frame({ children }) {
  const { path } = place.value;
  const [hasHelp, setHelp] = useState(false);
  const { data, error } = usePolled(readStatus, hasRole() ? {} : null, 5000);
  // Without the town's time zone and the kinds, a view would show wrong times, and names in place of titles.
  const isAwaiting = hasRole() && (!(data || error) || !soughtKinds.value);
  const content = isAwaiting ? null : children;
  useEffect(() => {
    let isGoing = false;
    const press = (/** @type {KeyboardEvent} */ event) => {
      const isTyping = event.target instanceof Element && event.target.closest("input, select, textarea, dialog");
      if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key !== "Escape" && !hasShortcuts()) return;
      const view = isGoing && offeredViews().find(({ key }) => key === event.key);
      isGoing = event.key === "g";
      if (view) go(addressOf(view));
      else if (event.key === "/") document.getElementById("search")?.focus();
      else if (event.key === "?") setHelp(true);
      else if (event.key === "Escape") closeOrGoBack();
      else return;
      event.preventDefault();
    };
    document.addEventListener("keydown", press);
    return () => document.removeEventListener("keydown", press);
  }, []);
  const isLost = contact.value.since !== null || isSignedOut.value || streamFailure.value !== null;
  if (path === "/wall" && (!caller.value || maySome("read"))) return html`<${Notices} /><main class=${isLost ? "lost" : ""}>${content}</main>`;
  return html`
    <a class="skip" href="#main" onClick=${(/** @type {Event} */ event) => { event.preventDefault(); document.querySelector("main")?.focus(); }}>${t("frame-skip")}</a>
    <header class="top">
      ${maySome("read") && html`<${Search} />`}
      <div class="statuses">
        ${!isLost && html`<${Attention} />`}
        <${Health} status=${data} isOld=${error !== null || contact.value.since !== null} />
        ${data && html`<${Clock} />`}
        ${session.value && !session.value.control && html`<span class="tag" title=${t("frame-read-only-hint")}>${t("frame-read-only")}</span>`}
      </div>
      <select class="language" aria-label=${t("frame-language")} value=${language.value} onInput=${(/** @type {any} */ event) => speak(event.target.value)}>
        ${LANGUAGES.map(({ tag, name }) => html`<option value=${tag} lang=${tag} translate=${false}>${name}</option>`)}
      </select>
      <${Account} showHelp=${() => setHelp(true)} />
    </header>
    <${Menu} isOpenToAll=${Boolean(data?.openToCertificates)} />
    <${Notices} />
    <main id="main" tabindex="-1" class=${isLost ? "lost" : ""}>${content}</main>
    <${Announcer} />
    ${hasHelp && html`<${Help} close=${() => setHelp(false)} />`}`;
}
