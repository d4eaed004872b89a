// Pictures of each view: `node screenshots.js "$(kvarter page open --control)" DIR [PATTERN] [NAME=PATH...]`, with a city that runs.
// Both themes, for a desk and a telephone. PATTERN selects files such as `today-dark-wide`; paths replace the list of views.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { launchBrowser } from "./tests/browser.js";
import { show } from "./tests/page.js";

const [link, folder = "screenshots", only = "", ...paths] = process.argv.slice(2);
const SIZES = { wide: { width: 1440, height: 900 }, narrow: { width: 390, height: 844 } };
/** In this order, only one thing changes from picture to picture. */
const VARIANTS = /** @type {const} */ ([["dark", "wide"], ["light", "wide"], ["light", "narrow"], ["dark", "narrow"]]);
const PLAIN_VIEWS = ["alarms", "work", "schedules", "devices", "services", "import", "cluster", "connectors", "roles", "wall"];
/** The first twin of each is shown in its view and in a side panel. */
const KINDS = ["luminaire", "battery", "work_order"];
/** A view is complete when it has asked for nothing new for so long. */
const QUIET_MS = 500;
const COMPLETE_WITHIN_MS = 30_000;

mkdirSync(folder, { recursive: true });
const browser = await launchBrowser();
const page = await browser.newPage({ locale: "en-GB", viewport: SIZES.wide });
page.setDefaultTimeout(3 * COMPLETE_WITHIN_MS);
page.on("console", (message) => message.type() === "error" && console.error(message.text(), message.location().url));
page.on("pageerror", (error) => console.error(error));

/** The addresses that the view has asked for. Polling repeats them. */
const asked = new Set();
const pending = new Set();
page.on("request", (request) => {
  if (!asked.has(request.url()) && !request.url().includes("/Watch")) pending.add(request);
  asked.add(request.url());
});
page.on("requestfinished", (request) => pending.delete(request));
page.on("requestfailed", (request) => pending.delete(request));

/** Names and paths. */
async function allViews() {
  const { systems, twins } = await page.evaluate(async (kinds) => {
    const [{ systems }, { namesOf }] = await Promise.all([import("/systems.js"), import("/town.js")]);
    return { systems: systems.value, twins: kinds.flatMap((kind) => namesOf((one) => one === kind).slice(0, 1).map((name) => ({ kind, name }))) };
  }, KINDS);
  const tabsOf = (/** @type {string[]} */ services) => (services.length > 0 ? ["now", "results", "inputs", "settings"] : ["now"]);
  return [
    ["today", "/"],
    ["search", "/"],
    ...PLAIN_VIEWS.map((view) => [view, `/${view}`]),
    ...["devices", "orders", "add"].map((view) => [`${view}-lamps`, `/${view}?kind=luminaire`]),
    ["new-schedule", "/schedules/new"],
    ...twins.slice(0, 1).map(({ name }) => ["edit", `/edit/${name}`]),
    ...twins.flatMap(({ kind, name }) => [[`device-${kind}`, `/device/${name}`], [`panel-${kind}`, `/?device=${name}`]]),
    ...systems.flatMap(({ id, services }) => tabsOf(services).map((tab) => [`${id}-${tab}`, `/systems/${id}/${tab}`])),
  ];
}

/** @param {string} view */
async function waitForContent(view) {
  const endMs = Date.now() + COMPLETE_WITHIN_MS;
  while (Date.now() < endMs) {
    const countBefore = asked.size - pending.size;
    await page.waitForTimeout(QUIET_MS);
    const isLoading = await page.evaluate(() => document.querySelector("[aria-busy=true]") !== null || document.body.innerText.includes("Loading…"));
    if (!isLoading && asked.size === countBefore) return;
  }
  console.error(`${view} is still loading`);
}

await page.goto(link);
await page.waitForSelector("#systems");
for (const [view, path] of paths.length > 0 ? paths.map((one) => one.split(/=(.*)/)) : await allViews()) {
  const variants = VARIANTS.filter((variant) => new RegExp(only).test([view, ...variant].join("-")));
  for (const [index, [colorScheme, size]] of variants.entries()) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    if (index === 0) {
      asked.clear();
      pending.clear();
      await show(page, path, "main > *");
      if (view === "search") await page.fill("#search", "vej");
      await waitForContent(view);
    }
    // Canvases follow a new size or theme in the next frames.
    for (let frame = 0; frame < 3; frame += 1) await page.evaluate(() => new Promise(requestAnimationFrame));
    await page.screenshot({ path: join(folder, `${view}-${colorScheme}-${size}.png`) });
  }
  if (view === "search") {
    await page.keyboard.press("Escape");
    await page.locator("#search").blur();
  }
}
await browser.close();
