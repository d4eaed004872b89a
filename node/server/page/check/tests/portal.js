// Finds texts of the portal that are in no catalogue. Clusters and portals that start after this import have the pseudo-language.
import assert from "node:assert/strict";
import { pseudoLanguages, watchUntranslated } from "./pseudo.js";

process.env.KVARTER_LANGUAGES = pseudoLanguages();

/** @type {Promise<import("playwright-core").Page> | undefined} */
let opened;

/**
 * Opens a page as a browser that asks for the pseudo-language.
 * @param {import("playwright-core").Browser} browser the same in all calls
 * @param {string} url
 * @param {string} [data] what people and devices have entered, which stays in plain letters
 * @param {Record<string, string>} [form] is posted
 */
export async function assertTranslated(browser, url, data = "", form) {
  const page = await (opened ??= browser.newPage({ locale: "en-XA", serviceWorkers: "block" }));
  const headers = { "accept-language": "en-XA", "content-type": "application/x-www-form-urlencoded" };
  if (form) await page.route(url, (route) => route.continue({ method: "POST", headers, postData: String(new URLSearchParams(form)) }), { times: 1 });
  const response = await page.goto(url);
  assert.ok(![429, 503].includes(response?.status() ?? 503), url);
  assert.equal(await page.locator("html").getAttribute("lang"), "en-XA");
  const entered = new Set(data.match(/\p{L}+/gu));
  const untranslated = await watchUntranslated(page);
  assert.deepEqual((await untranslated()).filter(([word]) => !entered.has(word)), [], url);
  await page.goto("about:blank");
}
