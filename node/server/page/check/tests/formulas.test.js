// Formulas on the page: the editor with its preview, the list, and the results of a device. With SCREENSHOT=FILE, the first test renews the picture in the manual.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, cookieFor, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { openPage, show, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

const MARKUP = "<img src=x onerror=alert(1)>";
const HOUR_MS = 3_600_000;
const HOURS = 8 * 24;
const PHONE = { width: 390, height: 844 };
/** The name, the title, the floor area, and the kWh that each of its two meters counts in the last hour. @type {[string, string, number, number][]} */
const SCHOOLS = [["north/beech", "Beech School", 6200, 62], ["north/brook", "Brook School", 4000, 50], ["south/mill", "Mill School", 4600, 34]];

/** The use of a meter in each hour, which is higher by day. @param {string} meter @param {number} lastUse */
function readingsOf(meter, lastUse) {
  const endMs = Math.floor(Date.now() / HOUR_MS) * HOUR_MS;
  return Array.from({ length: HOURS }, (_, hoursBefore) => {
    const factor = 1 + 0.4 * Math.sin((2 * Math.PI * hoursBefore) / 24) + 0.2 * Math.sin(hoursBefore / 30);
    return `${meter},${new Date(endMs - (hoursBefore + 1) * HOUR_MS).toISOString()},${Math.round(lastUse * factor)}`;
  }).reverse();
}

before(async () => {
  await start(1);
  const meters = SCHOOLS.flatMap(([building, , , use]) => [1, 2].map((number) => ({ name: `${building}-${number}`, building, use })));
  await cluster.register(SCHOOLS.map(([name, title, floorArea]) => twin(name, "building", { floorArea }, { title })));
  await cluster.register(meters.map(({ name, building }) => twin(name, "heat_meter", { building })));
  await cluster.register([twin("north/pump-1", "pump"), twin("north/pump-2", "pump"), twin("south/pump-3", "pump")]);
  const file = join(cluster.directory, "readings.csv");
  await writeFile(file, ["device,time,energy (kWh)", ...meters.flatMap(({ name, use }) => readingsOf(name, use))].join("\n"));
  await cluster.run("import", "readings", file, "--per-interval");
  await until("the readings in history", async () => {
    const formula = { name: "used", kind: "heat_meter", parent: "districts/south", text: "use(energy)" };
    const { devices } = await cluster.call("FormulaService/PreviewFormula", { formula });
    return devices.every((/** @type {any} */ device) => device.result);
  });
}, { timeout: 3 * PATIENCE_MS });

after(stop);
afterEach(closeWindows);

afterEach(async () => {
  await Promise.all(browser.contexts().map((context) => context.close()));
  assertNoProblems();
});

/** @param {Page} page */
async function assertAccessible(page) {
  assert.deepEqual(await violations(page), []);
  assert.ok(await page.locator("html, main").evaluateAll((all) => all.every((one) => one.scrollWidth <= one.clientWidth)), "too wide");
}

/** Waits for the preview of what is typed. @param {Page} page @param {string} text */
const previews = (page, text) => page.locator(".formula-preview[aria-busy=false]", { hasText: text }).waitFor();

test("an example is previewed and saved, and its amounts are drawn and compared as use", async () => {
  const page = await openPage(browser, cluster, "/formulas/new", { problems, colorScheme: "light", viewport: { width: 1380, height: 900 } });
  await page.getByRole("button", { name: "Heat use", exact: true }).click();
  await previews(page, "kWh for each hour · 3 devices");
  await page.getByRole("row", { name: /Beech School 124 kWh/ }).waitFor();
  await page.locator(".formula-preview canvas").waitFor();
  await assertAccessible(page);
  if (process.env.SCREENSHOT) await page.locator("main .page").screenshot({ path: process.env.SCREENSHOT });
  await page.getByRole("button", { name: "Save" }).click();
  await page.locator(".formulas .row", { hasText: "heatUse = sum(use(energy)" }).waitFor();

  await show(page, "/device/north/beech?attribute=heatUse&span=week", ".history canvas");
  await show(page, "/compare/north/beech?attribute=heatUse&span=this-year", ".tile:has-text('Total')");
  await show(page, "/formulas/new", ".formula-form");
  await page.getByLabel("Name", { exact: true }).fill("heatUse");
  await page.getByText("Another formula has this name.").waitFor();
});

test("on a phone in Danish, a mistake is marked at its place, and an alarm is counted", async () => {
  (await cluster.device("south/pump-3")).types("speed=50 flow=0");
  await until("the pump's readings", async () => (await cluster.call("TwinService/GetTwinHistory", { name: fullName("south/pump-3"), attribute: "flow" })).points);
  const page = await openPage(browser, cluster, "/formulas/new", { problems, viewport: PHONE, locale: "da-DK" });
  await page.getByRole("button", { name: "Pumpe uden flow" }).click();
  await page.getByLabel("Titel").fill(MARKUP);
  const text = page.getByRole("textbox", { name: "Formel" });
  await text.fill("speed > 0 and flov < 1");
  await page.locator("mark", { hasText: /^flov$/ }).waitFor();
  await assertAccessible(page);
  await text.fill("speed > 0 and flow < 1");
  await previews(page, "ville alarmen være udløst én gang");
  assert.equal(await page.locator("mark").count(), 0);
  await assertAccessible(page);
  await page.getByRole("button", { name: "Gem" }).click();
  await page.locator(".row-title").getByText(MARKUP).waitFor();
  await assertAccessible(page);
  await page.getByRole("button", { name: `Fjern: ${MARKUP}` }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Fjern" }).click();
  await page.getByText(MARKUP).first().waitFor({ state: "detached" });
});

test("a total shows its inputs and what it leaves out, and a reader gets no controls", async () => {
  await cluster.run("formula", "put", "pumped", "--device", "north/all", "sum(flow of pump in north, at least 50%)");
  await cluster.run("formula", "put", "southern", "--kind", "pump", "--district", "south", "2 * flow");
  await cluster.run("formula", "put", "northern", "--kind", "pump", "--district", "north", "3 * flow");
  (await cluster.device("north/pump-2")).types("speed=50");
  (await cluster.device("north/pump-1")).types("flow=7");
  const page = await openPage(browser, cluster, "/device/north/all", { problems, viewport: PHONE });
  await page.getByRole("row", { name: /^Pumped 7 .* 1 left out/ }).waitFor();
  assert.deepEqual(await page.locator(".attributes th").allInnerTexts(), ["Pumped"]);
  await page.locator(".attributes summary").click();
  await page.locator(".formula-inputs li", { hasText: /pump 2.*No value/s }).waitFor();
  await assertAccessible(page);
  await show(page, "/device/north/pump-2", ".attributes tr:has-text('Northern'):has-text('No value')");
  assert.doesNotMatch(await page.locator(".twin").innerText(), /Southern/);

  await show(page, "/formulas", ".formulas .row");
  await page.getByRole("button", { name: "Release: Pumped" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Release" }).click();
  await page.getByRole("link", { name: "Edit: Pumped" }).and(page.locator(".row:has(.tag) a")).click();
  await page.getByText("This formula is released.").waitFor();
  assert.equal(await page.getByLabel("Device", { exact: true }).inputValue(), "north/all");

  const reader = await openPage(browser, cluster, "/formulas", { problems, cookie: await cookieFor((await cluster.run("page", "open")).trim()) });
  await reader.locator(".row", { hasText: "pumped = sum" }).getByText("Released").waitFor();
  assert.equal(await reader.locator(".formulas :is(button, .button)").count(), 0);
});

test("the map shows a chosen result on its devices", async () => {
  await cluster.register([twin("west/pump-4", "pump", {}, { location: { latitude: 56.15, longitude: 10.2 } })]);
  await cluster.run("formula", "put", "western", "--kind", "pump", "--district", "west", "2 * flow");
  (await cluster.device("west/pump-4")).types("flow=62");
  const page = await openPage(browser, cluster, "/", { problems });
  await page.evaluate(() => {
    const { fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillText = function record(text, ...position) {
      document.body.dataset.drawn += `|${text}`;
      fillText.call(this, text, ...position);
    };
  });
  await page.getByLabel("Result to show on the map").selectOption("western");
  await page.locator('body[data-drawn*="|124 m³/h"]').waitFor();
  assert.match(page.url(), /result=western/);
  await assertAccessible(page);
});
