// The page of a driver or a crew: shows the portal's list with the queued taps on top, and keeps a copy for dead spots.
import { TIMEOUT_MS, addTap, forgetRefused, forgetSettled, hasEnded, nextUnsent, sendTaps, taps } from "./taps.js";

const SYNC_MS = 10_000;
/** A tap this soon after the next stop has changed was meant for the previous one. */
const BOUNCE_MS = 600;
const ASSETS = ["portal.css", "portal.js", "drivers.css", "drivers.js", "taps.js", "inter.woff2", "icon.svg"].map((name) => `/assets/${name}`);
const { lang } = document.documentElement;

/** The id of the task that the driver has picked from the list, of the one that is shown, and of the one that "Undo" opens again. */
const ids = { picked: "", shown: "", marked: taps().at(-1)?.task ?? "" };
/** The version of the page that was fetched last. */
let known = "";
let updatedAt = new Date();
let isSyncing = false;

/** @param {string} selector @param {ParentNode} [parent] */
const find = (selector, parent = document) => /** @type {HTMLElement} */ (parent.querySelector(selector));
const rows = () => ["#ahead", "#behind"].flatMap((list) => [...find(list).querySelectorAll("li")]).sort((one, other) => Number(one.dataset.number) - Number(other.dataset.number));
/** @param {string} id */
const rowOf = (id) => rows().find(({ dataset }) => dataset.id === id);
/** @param {HTMLElement} row */
const titleOf = (row) => find(".title", row).textContent ?? "";
/** Browsers have a cache only for HTTPS, and may refuse it. */
const openCache = () => window.caches?.open("drivers").catch(() => undefined);

/** Screen readers would announce an equal text again. @param {HTMLElement} element */
function write(element, text = "") {
  if (element.textContent !== text) element.textContent = text;
}

function drawRows() {
  const queued = new Map(taps().filter(({ refusal }) => !refusal).map((tap) => [tap.task, tap]));
  const marks = new Map([...document.querySelectorAll(".mark")].map((mark) => [mark.textContent, mark]));
  for (const row of rows()) {
    const { id = "", stored = "", number = "", verb } = row.dataset;
    const tap = queued.get(id);
    const state = tap?.state ?? stored;
    const outcome = { done: verb, inaccessible: find("#inaccessible").textContent }[state];
    row.dataset.state = state;
    write(find(".outcome", row), [outcome, tap && !tap.sentAt && find("#actions").dataset.unsent].filter(Boolean).join(" · "));
    marks.get(number)?.setAttribute("class", `mark tone-${{ open: "accent", done: "quiet" }[state] ?? "warning"}`);
    const list = find(state === "open" ? "#ahead" : "#behind");
    if (row.parentElement !== list) list.insertBefore(row, [...list.querySelectorAll("li")].find((other) => Number(other.dataset.number) > Number(number)) ?? null);
  }
}

/** @param {HTMLElement} row */
function drawNext(row) {
  const { progress, lead, detail, place, verb } = row.dataset;
  write(find("header p"), progress);
  write(find("#lead"), lead && !ids.picked ? lead : find("#round").dataset.next);
  write(find("#next h2"), titleOf(row));
  write(find("#detail"), detail);
  write(find("#done span"), verb);
  find("#next a").hidden = !place;
  // Both open an app of the phone. Apple's devices do not know `geo:`.
  find("#next a").setAttribute("href", /iPhone|iPad|Macintosh/.test(navigator.userAgent) ? `maps://?daddr=${place}` : `geo:${place}?q=${place}`);
}

function draw() {
  drawRows();
  const open = rows().filter(({ dataset }) => dataset.state === "open");
  const next = open.find(({ dataset }) => dataset.id === ids.picked) ?? open.at(0);
  if (ids.shown && ids.shown !== next?.dataset.id) pauseButtons();
  ids.shown = next?.dataset.id ?? "";
  for (const row of rows()) row.classList.toggle("shown", row === next);
  for (const part of ["#next", "#done", "#inaccessible"]) find(part).hidden = !next;
  find("#finished").hidden = Boolean(next);
  if (next) drawNext(next);
  else write(find("header p"), find("#round").dataset.day);

  const marked = rowOf(ids.marked);
  find("#last").hidden = !marked || open.includes(marked);
  write(find("#last p"), marked && `${titleOf(marked)}: ${find(".outcome", marked).textContent}`);
  const refusals = taps().flatMap(({ title, refusal }) => (refusal ? `${title}: ${refusal}` : []));
  find("#refused").hidden = refusals.length === 0;
  write(find("#refused p"), refusals.join("\n"));
  find("#actions").hidden = !find("#actions > :not([hidden])");
}

function pauseButtons() {
  for (const button of [find("#done"), find("#inaccessible")]) {
    button.setAttribute("aria-disabled", "true");
    setTimeout(() => button.removeAttribute("aria-disabled"), BOUNCE_MS);
  }
}

/** @param {string} task @param {string} state */
function tap(task, state) {
  const row = rowOf(task);
  if (!row) return;
  addTap({ task, state, title: titleOf(row), at: Date.now() });
  ids.marked = task;
  ids.picked = state === "open" ? task : "";
  draw();
  // The button may have gone.
  if (state === "open" || !ids.shown) find(ids.shown ? "#done" : "#undo").focus();
  window.scrollTo(0, 0);
  sync();
}

async function refresh() {
  const response = await fetch(`?lang=${lang}&known=${known}`, { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (hasEnded(response)) {
    await (await openCache())?.delete(location.pathname);
    return location.reload();
  }
  if (!response.ok) throw new Error(`status ${response.status}`);
  if (response.status === 204) return;
  const page = new DOMParser().parseFromString(await response.clone().text(), "text/html");
  known = find("#round", page).dataset.version ?? "";
  if (known !== find("#round").dataset.version) {
    const focused = document.activeElement?.closest("li")?.dataset.id ?? "";
    const warnings = find("#warnings", page);
    if (!warnings.isEqualNode(find("#warnings"))) find("#warnings").replaceChildren(...warnings.children);
    if (find("#next-tour[open]")) page.querySelector("#next-tour")?.setAttribute("open", "");
    for (const part of ["#route", "#round"]) find(part).replaceWith(find(part, page));
    draw();
    rowOf(focused)?.querySelector("button")?.focus({ preventScroll: true });
  }
  await (await openCache())?.put(location.pathname, response);
}

async function sync() {
  if (isSyncing || (document.hidden && !nextUnsent())) return;
  isSyncing = true;
  const latest = taps().at(-1)?.at;
  const isOnline = await sendTaps().then(refresh).then(() => true, () => false);
  if (isOnline) {
    updatedAt = new Date();
    forgetSettled();
  } else if (!known) {
    const stored = await (await openCache())?.match(location.pathname, { ignoreVary: true });
    updatedAt = new Date(stored?.headers.get("date") ?? updatedAt);
  }
  write(find("#offline time"), updatedAt.toLocaleString(lang, { timeZone: find("#offline time").dataset.zone, weekday: "long", hour: "2-digit", minute: "2-digit", hourCycle: "h23" }));
  find("#offline").hidden = isOnline;
  isSyncing = false;
  draw();
  if (nextUnsent() && taps().at(-1)?.at !== latest) sync();
}

/** An open task becomes the next one, and a marked one can be undone. @param {Event} event */
function pick({ target }) {
  const row = target instanceof Element && target.closest("li");
  if (!row || !row.dataset.id) return;
  const isOpen = row.dataset.state === "open";
  ids[isOpen ? "picked" : "marked"] = row.dataset.id ?? "";
  draw();
  find(isOpen ? "#next" : "#undo").focus();
}

for (const state of ["done", "inaccessible"]) {
  const button = find(`#${state}`);
  button.addEventListener("click", () => button.hasAttribute("aria-disabled") || tap(ids.shown, state));
}
find("#undo").addEventListener("click", () => tap(ids.marked, "open"));
find("#print").addEventListener("click", () => window.print());
find("#refused button").addEventListener("click", () => {
  forgetRefused();
  draw();
});
find("main").addEventListener("click", pick);
window.addEventListener("online", sync);
document.addEventListener("visibilitychange", sync);
setInterval(sync, SYNC_MS);
draw();
sync();
// Both fail in a dead spot, where an earlier visit has done them.
Promise.allSettled([navigator.serviceWorker?.register("/assets/offline.js", { scope: "/go/" }), openCache()?.then((cache) => cache?.addAll(ASSETS))]);
