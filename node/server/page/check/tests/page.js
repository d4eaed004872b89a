// The page in a browser that has a session.
import axe from "axe-core";
import { PATIENCE_MS } from "./cluster.js";

/** The rules of axe-core for WCAG 2.2 AA. */
export const WCAG_AA = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];

/** An empty window without cookies. @param {import("playwright-core").Browser} browser @param {import("playwright-core").BrowserContextOptions} [options] */
export async function newWindow(browser, options) {
  const context = await browser.newContext({ locale: "en-GB", ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  return context.newPage();
}

/**
 * Opens the page in a browser window of its own.
 * @param {import("playwright-core").Browser} browser
 * @param {import("./cluster.js").Cluster} cluster
 * @param {string} path
 * @param {import("playwright-core").BrowserContextOptions & {node?: number, problems?: string[], cookie?: string}} [options]
 *   `node`: whose page. `problems` gets errors, and requests that are not to a node. `cookie`: of another user than the admin.
 */
export async function openPage(browser, cluster, path, { node, problems = [], cookie = cluster.cookie, ...options } = {}) {
  const page = await newWindow(browser, { viewport: { width: 1280, height: 800 }, colorScheme: "dark", ...options });
  const nodes = [...cluster.pages.values()];
  const url = cluster.pages.get(node ?? 0) ?? nodes[0];
  const [name, value] = cookie.split("=");
  await page.context().addCookies([{ name, value, url }]);

  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("console", (message) => {
    if (message.type() === "error") problems.push(`${message.text()} ${message.location().url}`);
  });
  page.on("request", (request) => {
    const { origin, protocol } = new URL(request.url());
    if (protocol.startsWith("http") && !nodes.includes(origin)) problems.push(`asked for ${request.url()}`);
  });
  await page.goto(url + path);
  return page;
}

/**
 * Shows another view, as a link does, and waits for its content.
 * @param {import("playwright-core").Page} page
 * @param {string} path
 * @param {string} content
 */
export async function show(page, path, content) {
  await page.evaluate((path) => {
    window.history.pushState(null, "", path);
    window.dispatchEvent(new PopStateEvent("popstate"));
  }, path);
  await page.waitForSelector(content);
}

/**
 * Replaces the content of a field as a person does: key by key, with a redraw of the page after each key.
 * @param {import("playwright-core").Locator} field
 * @param {string} text
 */
export async function type(field, text) {
  const page = field.page();
  await field.selectText();
  await page.keyboard.press("Delete");
  for (const key of text) {
    await page.keyboard.type(key, { delay: 100 });
    await redraw(page);
  }
}

/** Draws the views again, as the clock, the map and the catalog do from time to time. @param {import("playwright-core").Page} page */
export function redraw(page) {
  return page.evaluate(async () => {
    const [{ tick, version }, { kinds }] = await Promise.all([import("/city.js"), import("/parts.js")]);
    tick.value += 1;
    version.value += 1;
    kinds.value = structuredClone(kinds.value);
    await new Promise(requestAnimationFrame);
  });
}

/**
 * Hides what lies above and below the map of *Today*. Gains and notices come at any time, and move the map under a click that is on its way.
 * @param {import("playwright-core").Page} page
 */
export function keepMapInPlace(page) {
  return page.evaluate(() => {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(".notices, .today > :not(.today-middle) { display: none !important; }");
    document.adoptedStyleSheets = [sheet];
  });
}

/** The colour in the middle of the map. @param {import("playwright-core").Page} page */
export function colourOf(page) {
  return page.evaluate(() => {
    const canvas = /** @type {HTMLCanvasElement | null} */ (document.querySelector("canvas.city"));
    const pixel = canvas?.getContext("2d")?.getImageData(canvas.width / 2, canvas.height / 2, 1, 1).data;
    return pixel?.slice(0, 3).join();
  });
}

/** The names in the table of devices, sorted. @param {import("playwright-core").Page} page */
export function listedDevices(page) {
  return page.locator(".device-list a").evaluateAll((links) => links.map((link) => link.getAttribute("href")?.replace("/device/", "") ?? "").sort());
}

/**
 * How many pixels of the map have a colour.
 * @param {import("playwright-core").Page} page @param {string} colour red, green and blue @param {number} [radius] around the middle
 */
export function pixelsOf(page, colour, radius = 2000) {
  return page.evaluate(({ colour, radius }) => {
    const canvas = /** @type {HTMLCanvasElement | null} */ (document.querySelector("canvas.city"));
    if (!canvas) return 0;
    const [width, height] = [canvas.width, canvas.height].map((side) => Math.min(side, 2 * radius));
    const data = canvas.getContext("2d")?.getImageData((canvas.width - width) / 2, (canvas.height - height) / 2, width, height).data ?? [];
    const [red, green, blue] = colour.split(",").map(Number);
    let count = 0;
    for (let place = 0; place < data.length; place += 4) {
      if (data[place] === red && data[place + 1] === green && data[place + 2] === blue) count += 1;
    }
    return count;
  }, { colour, radius });
}

/**
 * What axe-core finds.
 * @param {import("playwright-core").Page} page @param {axe.RunOptions} [options] @param {string} [within] a selector
 */
export async function violations(page, options = {}, within) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const results = await page.evaluate(({ options, within }) => {
    const checker = /** @type {typeof axe} */ (/** @type {any} */ (window).axe);
    return checker.run(within ?? document, { resultTypes: ["violations"], preload: false, ...options });
  }, { options, within });
  return results.violations.map(({ id, nodes }) => `${id} at ${nodes.map((node) => node.target.join(" ")).join(", ")}`);
}
