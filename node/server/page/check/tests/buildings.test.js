// The table of buildings, and saved views. With SCREENSHOT=FILE, the first test renews the picture in the manual.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, cookieFor, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { WCAG_AA, openPage, show, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

/** The name, the title, the floor area, and the kWh of each day of December 2024 and 2025. @type {[string, string, number, number, number][]} */
const SCHOOLS = [
  ["north/beech", "Beech School", 6200, 3100, 3720],
  ["north/brook", "Brook School", 4000, 2300, 2400],
  ["north/castle", "Castle School", 8100, 3900, 4300],
  ["north/dune", "Dune School", 3100, 1500, 2200],
  ["north/field", "Field School", 5400, 2100, 2300],
  ["south/harbour", "Harbour School", 7300, 3600, 3300],
  ["south/heath", "Heath School", 2800, 1300, 1400],
  ["south/lake", "Lake School", 9000, 2900, 3200],
  ["south/mill", "Mill School", 4600, 2500, 2600],
  ["south/park", "Park School", 5100, 2200, 2450],
];
/** The files of this school lack the last two days. */
const LATE = "south/mill";
const TABLE = "/buildings?period=2025-12&degree-days=17";

const DAYS = Array.from({ length: 31 }, (_, index) => String(index + 1).padStart(2, "0"));
const HOURS = Array.from({ length: 24 }, (_, hour) => String(hour).padStart(2, "0"));

/** @param {string} header @param {string[]} rows @param {string[]} options */
async function importRows(header, rows, ...options) {
  const file = join(cluster.directory, "readings.csv");
  await writeFile(file, [header, ...rows].join("\n"));
  await cluster.run("import", "readings", file, ...options);
}

before(async () => {
  await start(1);
  await cluster.register(SCHOOLS.map(([name, title, floorArea]) => twin(name, "building", { floorArea }, { title })));
  await cluster.register([...SCHOOLS.map(([name]) => twin(`${name}-heat`, "heat_meter", { building: name })), twin("north/weather", "weather")]);
  await cluster.run("summaries", "add", "--kind", "heat_meter");
  await importRows("device,date,energy (kWh)", SCHOOLS.flatMap(([name, , , earlier, later]) => [
    ...DAYS.map((day) => `${name}-heat,2024-12-${day},${earlier}`),
    ...DAYS.slice(0, name === LATE ? -2 : undefined).map((day) => `${name}-heat,2025-12-${day},${later}`),
  ]), "--per-interval");
  const temperatures = [[2024, 4.5], [2025, 3.25]];
  await importRows("device,time,temperature", temperatures.flatMap(([year, mean]) => DAYS.flatMap((day) => HOURS.map((hour) => `north/weather,${year}-12-${day} ${hour}:00,${mean}`))));
  await until("the weather in history", async () => JSON.parse(await cluster.run("compare", "show", "--period=2025-12", "--degree-days", "--json")).weather.degree_days);
}, { timeout: 3 * PATIENCE_MS });

after(stop);
afterEach(closeWindows);

afterEach(async () => {
  await Promise.all(browser.contexts().map((context) => context.close()));
  assertNoProblems();
});

/** @param {Page} page */
async function headings(page) {
  await page.locator(".use-table").waitFor();
  return page.locator(".use-table tbody th").allInnerTexts();
}

/** @param {Page} page @param {string} title */
const rowOf = (page, title) => page.locator(".use-table tbody tr", { hasText: title });

/** @param {Page} page @param {string} title */
async function save(page, title) {
  await page.getByRole("button", { name: "Save this view" }).click();
  await page.getByLabel("Name of the view").fill(title);
  await page.getByRole("button", { name: "Save", exact: true }).click();
}

test("schools are ranked by heat per square metre, as on the command line, and a late file is no saving", async () => {
  const page = await openPage(browser, cluster, TABLE, { problems, colorScheme: "light", viewport: { width: 1280, height: 1200 } });
  const { rows } = JSON.parse(await cluster.run("compare", "show", "--period=2025-12", "--json"));
  assert.deepEqual(await headings(page), rows.map((/** @type {{title: string}} */ row) => row.title));
  assert.deepEqual(await rowOf(page, "Beech").locator(".number").allInnerTexts(), ["115,320", "18.6", "15.5", "+20.0%", "17.1", "+9.1%"]);
  assert.match(await rowOf(page, "Mill").innerText(), /Incomplete\s+Days compared: 29 of 31[^]*16\.4\*\s+16\.8\s+\+4\.0%\*/);
  assert.deepEqual(await page.getByLabel("Divided by").locator("option").allTextContents(), ["Nothing", "Maximum occupancy", "Heat pump rating", "Fan rating", "Floor area"]);
  await page.getByText("This period had 426 degree days, and the year before had 388.").waitFor();
  await page.getByRole("navigation").getByRole("link", { name: "Buildings", exact: true }).waitFor();
  assert.deepEqual(await violations(page, { runOnly: WCAG_AA }), []);
  if (process.env.SCREENSHOT) await page.locator(".buildings").screenshot({ path: process.env.SCREENSHOT });

  const change = page.getByRole("button", { name: "Change", exact: true });
  await change.click();
  await change.click();
  await page.locator("th[aria-sort=ascending]").waitFor();
  assert.equal((await headings(page))[0], "Harbour School");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download" }).click()]);
  const printed = await cluster.run("compare", "show", "--period=2025-12", "--degree-days", "--sort=change", "--order=ascending", "--csv");
  assert.equal(await readFile(await download.path(), "utf8"), printed);
});

test("the table is in Danish too, and fits a phone", async () => {
  const page = await openPage(browser, cluster, TABLE, { problems, locale: "da-DK", viewport: { width: 360, height: 740 } });
  assert.match(await rowOf(page, "Mill").innerText(), /Ufuldstændigt[^]*16,4/);
  assert.equal(await page.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth), 0);
  assert.equal(await page.locator(".use-table").evaluate((table) => table.scrollWidth - table.clientWidth), 0);
  for (const figure of await page.locator(".use-table tbody tr").first().locator(".number").all()) {
    const box = await figure.boundingBox();
    assert.ok(box && box.x + box.width <= 360 && box.y + box.height <= 680, "the first row's figures are on the first screen");
  }
});

test("a colleague opens a saved table with only their own rows, until it is deleted", async () => {
  const page = await openPage(browser, cluster, `${TABLE}&device=north/beech&device=south/lake`, { problems, permissions: ["clipboard-read", "clipboard-write"] });
  await save(page, "Two schools");
  assert.match(await page.getByLabel("Its link is").inputValue(), /\/saved\/two-schools$/);
  await page.getByRole("button", { name: "Copy the link" }).click();
  await page.getByRole("button", { name: "Copied" }).waitFor();
  assert.match(await page.evaluate(() => navigator.clipboard.readText()), /\/saved\/two-schools$/);
  assert.doesNotMatch(JSON.stringify(await cluster.twin("city/view-two-schools")), /beech|lake/);
  await save(page, "two schools");
  await page.getByText("The view “Two schools” has this name.").waitFor();

  const profile = join(cluster.directory, "colleague.toml");
  await cluster.run("client", "add", "colleague", "--out", profile);
  for (const scope of ["--district=north", "--kind=saved_view"]) await cluster.run("role", "grant", "reader", "client:colleague", scope, "--about-people");
  const cookie = await cookieFor((await cluster.runWith(profile, ["page", "open"])).trim());
  const colleague = await openPage(browser, cluster, "/saved/two-schools", { problems, cookie });
  assert.deepEqual(await headings(colleague), ["Beech School"]);
  assert.equal(await colleague.locator("h1").innerText(), "Two schools");
  assert.doesNotMatch(await rowOf(colleague, "Beech").innerText(), /May lack meters/);
  assert.equal(await colleague.getByRole("button", { name: /^(Save|Delete)/ }).count(), 0);

  await page.getByRole("button", { name: "Delete: Two schools" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await show(colleague, "/saved/two-schools", "text=There is no such view.");
});

test("a saved chart of one meter follows its rename", async () => {
  const page = await openPage(browser, cluster, "/compare/south/park-heat?span=last-year", { problems });
  await save(page, "Park");
  await page.getByLabel("Its link is").waitFor();
  await show(page, "/device/south/park", ".meters a[href='/device/south/park-heat']");
  await cluster.run("twin", "move", "south/park-heat", "--to", "south/park-main", "--yes");
  await show(page, "/saved/park", ".compare a[href='/device/south/park-main']");
  assert.equal(new URL(page.url()).search, "?span=last-year");
});

test("a school's page leads to its meters and its use", async () => {
  const page = await openPage(browser, cluster, "/device/north/dune", { problems });
  await page.locator(".meters a[href='/device/north/dune-heat']").waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /Never reported|History/);
  await page.getByRole("link", { name: "Compare with the year before" }).click();
  assert.deepEqual(await headings(page), ["Dune School"]);
});

test("a meter's chart opens on its newest count, and a late file draws no spike", async () => {
  await cluster.register([twin("north/late", "heat_meter")]);
  for (const day of ["01", "03", "02"]) await importRows("device,time,energy (kWh)", HOURS.map((hour) => `north/late,2025-12-${day} ${hour}:00,10`), "--per-interval");
  const request = { name: fullName("north/late"), attribute: "energy", beginTime: "2025-11-30T00:00:00Z", endTime: "2025-12-05T00:00:00Z", pointsMax: 500 };
  const points = await until("three days in history", async () => {
    const history = await cluster.call("TwinService/GetTwinHistory", request);
    return history.points?.length > 72 && history.points;
  });
  const page = await openPage(browser, cluster, "/device/north/late", { problems });
  const { drawn, spans } = await page.evaluate(async (points) => {
    const [{ rates }, { withRecentPeriod }] = await Promise.all([import("/chart.js"), import("/views/device/period.js")]);
    const spanAt = (/** @type {number} */ hours) => withRecentPeriod(new URLSearchParams(), hours * 3_600_000, Date.parse("2026-03-01T12:00Z")).toString();
    return { drawn: rates(points, /** @type {Attribute} */ ({ unit: "KWH" })).table[3], spans: [1, 39, 240, 1200].map(spanAt) };
  }, points);
  assert.deepEqual([...new Set(drawn.map((rate) => rate && Math.round(rate)))], [10]);
  assert.deepEqual(spans, ["span=day", "span=week", "span=month", "from=2025-12-11&to=2026-01-10"]);
});

/** The distinct rates of a meter's chart in December 2025, in their order. `null` is a gap. @param {Page} page @param {string} name */
async function drawnRates(page, name) {
  const request = { name: fullName(name), attribute: "energy", beginTime: "2025-11-30T00:00:00Z", endTime: "2026-01-01T00:00:00Z" };
  const { points = [] } = await cluster.call("TwinService/GetTwinHistory", request);
  const drawn = await page.evaluate(async (points) => (await import("/chart.js")).rates(points, /** @type {Attribute} */ ({ unit: "KWH" })).table[3], points);
  return [...new Set(drawn.map((rate) => rate && Math.round(rate)))];
}

test("the extra count that release 0.3.0 has stored for a correction draws no dip", async () => {
  await cluster.register([twin("north/old", "heat_meter")]);
  const rows = ["08:00:00,100,good", "08:59:59,140,good", "09:00:00,110,after_gap", "10:00:00,120,good"];
  await importRows("device,time,energy,quality:energy", rows.map((row) => `north/old,2025-12-01 ${row}`));
  const page = await openPage(browser, cluster, "/device/north/old", { problems });
  await until("the last count", async () => (await drawnRates(page, "north/old")).includes(10));
  assert.deepEqual(await drawnRates(page, "north/old"), [40, 10]);
});

test("a meter's chart, its download and its tenant's data show what is erased, and all that remains", async () => {
  await cluster.register([twin("north/flat", "heat_meter", {}, { title: "Jens Hansen" }), twin("north/copy", "heat_meter")]);
  await importRows("device,date,energy (kWh),quality", [1, 2, 3, 4].map((day) => `north/flat,2025-12-0${day},${24 * day},${day === 4 ? "estimated" : "good"}`), "--per-interval");
  await cluster.run("twin", "erase-readings", "north/flat", "--since=2025-12-02", "--until=2025-12-03", "--yes");
  const erased = /The readings from 2 Dec 2025.* until 3 Dec 2025.* are erased/;
  const page = await openPage(browser, cluster, "/device/north/flat?from=2025-12-01&to=2025-12-05", { problems });
  await page.getByText(erased).waitFor();
  await page.getByText("The supplier has estimated").waitFor();
  const gap = page.getByText("Some of this time has no readings");
  assert.equal(await gap.count(), 0);
  assert.deepEqual(await drawnRates(page, "north/flat"), [1, null, 3, 4]);

  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download as a spreadsheet" }).click()]);
  const file = join(cluster.directory, "download.csv");
  await download.saveAs(file);
  assert.match(await readFile(file, "utf8"), /,estimated,Jens Hansen,1,0,96,2025-12-04 00:00:00,/);
  await cluster.run("import", "readings", file, "--device=north/copy", "--map=energy=Heat consumption, meter count [kWh]");
  await until("the copy in history", async () => (await drawnRates(page, "north/copy")).includes(4));
  assert.deepEqual(await drawnRates(page, "north/copy"), [1, null, 3, 4]);
  await show(page, "/device/north/copy?from=2025-12-01&to=2025-12-05", '[data-name="north/copy"]');
  await gap.waitFor();

  await show(page, "/person", ".person form");
  await page.getByLabel("E-mail address or name").fill("Jens Hansen");
  await page.getByRole("button", { name: "Show what is stored" }).click();
  await page.locator(".row").filter({ hasText: erased }).getByRole("link", { name: "north/flat" }).waitFor();
});

test("a meter's comparison includes days with estimated use, as the table does", async () => {
  await cluster.register([twin("north/guessed", "heat_meter")]);
  const rows = [["2024", "100,good"], ["2025", "150,estimated"]].flatMap(([year, cells]) => DAYS.map((day) => `north/guessed,${year}-12-${day},${cells}`));
  await importRows("device,date,energy (kWh),quality", rows, "--per-interval");
  const page = await openPage(browser, cluster, "/compare/north/guessed?from=2025-12-01&to=2025-12-31", { problems });
  await page.getByText("+50.0%").first().waitFor();
});
