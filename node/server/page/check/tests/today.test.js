// The first view, the search, and the tabs of services, in Chromium with a real cluster. The test plays a service in two districts.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { bordersOf } from "../../web/gains/calendar.js";
import { NOON_ZONE, PATIENCE_MS, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, show } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

const NUMBER = "VALUE_TYPE_NUMBER";
const FOUNTAIN = {
  name: "fountain",
  title: { en: "Town fountain", da: "Byspringvand" },
  attributes: [{ number: 1, name: "height", title: { en: "Jet height", da: "Strålehøjde" }, type: NUMBER, unit: "MTR", minimum: 0, maximum: 10 }],
  alarms: ["too_high critical: height > 5"],
};
const SAVER = {
  name: "saver",
  title: { en: "Fountain control", da: "Springvandsstyring" },
  class: "KIND_CLASS_SERVICE",
  baseline: { en: "fountains that always run", da: "springvand, der altid kører" },
  attributes: [
    { number: 20, name: "windMax", title: { en: "Highest wind", da: "Højeste vind" }, type: NUMBER, unit: "MTS", minimum: 1, maximum: 20, writable: true },
    { number: 100, name: "gain", title: { en: "Electricity saved", da: "Sparet el" }, type: NUMBER, unit: "KWH" },
  ],
  safeState: { windMax: { number: 8 } },
  inputs: [{ kind: "fountain", attribute: "height", required: true, without: "It keeps running." }],
};
const SYSTEM = "/systems/service-saver";
const DAY_MS = 86_400_000;

/** @type {Page} */
let page;
/** Whether the gains of two days ago are in this month. */
let isEarlierInMonth = false;
/** By district. */
const lastTotals = new Map();

before(async () => {
  await start(1, { KVARTER_NODE__CITY__TIME_ZONE: NOON_ZONE });
  await cluster.putKinds(FOUNTAIN, SAVER);
  await cluster.run("twin", "register", "d1/district", "--kind", "district", "--title", "Midtbyen", "--at", "56.15,10.21");
  await cluster.run("twin", "register", "city/forecast", "--kind", "forecast", "currency=DKK", "exchangeRate=7.5");
  const labels = { street: "Heimdalsvej" };
  const devices = [
    { name: "d2/district", kind: "district", title: "Havnen" },
    { name: "d1/f-1", kind: "fountain", title: "Torvet" },
    { name: "d1/f-2", kind: "fountain", title: "Parken" },
    { name: "d2/f-3", kind: "fountain", title: "Kajen", labels },
    { name: "d1/a-1", kind: "luminaire", title: "Algade 1", labels: { street: "Algade" } },
    { name: "d2/a-2", kind: "luminaire", title: "Heimdalsvej 7", labels },
    { name: "d2/s-1", kind: "bus_stop", title: "Heimdalsvej", labels },
    { name: "d2/w-1", kind: "work_order", title: "Hul i Heimdalsvej", properties: { status: { text: "open" } } },
  ];
  await cluster.register(devices.map((one) => ({ ...one, name: fullName(one.name) })));
  const earlier = Date.now() - 2 * DAY_MS;
  isEarlierInMonth = earlier >= bordersOf({ unit: "day" }, NOON_ZONE, Date.now())[0];
  await gain("d1", { gain: 100, gainMoney: 20, gainCo2: 10 }, earlier);
  await gain("d1", { gain: 130, gainMoney: 26, gainCo2: 13 });
  await gain("d2", { gain: 12, gainMoney: 2, gainCo2: 1.5, possibleGain: 500, possibleGainMoney: 100 });
  page = await openPage(browser, cluster, "/", { problems });
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

/** The service takes a step. @param {string} district @param {Record<string, number>} [totals] */
async function step(district, totals = {}, ms = Date.now()) {
  const figures = Object.fromEntries(Object.entries(totals).map(([metric, number]) => [metric, { number }]));
  await cluster.step(fullName(`${district}/saver`), SAVER.name, { figures, observeTime: new Date(ms).toISOString() });
}

/** The service is automatic for one step, and advises again afterwards. @param {string} district @param {Record<string, number>} totals */
async function gain(district, totals, ms = Date.now()) {
  const name = fullName(`${district}/saver`);
  await step(district, {}, ms);
  await cluster.call("TwinService/PatchDesired", { name, set: [{ attribute: "mode", value: { text: "automatic" } }] });
  // The first totals after advice count as advice, so they repeat the last ones.
  await step(district, lastTotals.get(district) ?? {}, ms);
  lastTotals.set(district, totals);
  await step(district, totals, ms);
  await cluster.call("TwinService/PatchDesired", { name, clear: ["mode"] });
  await step(district, {}, ms);
}

/** What is desired of the service in both districts. @param {string} attribute */
async function desired(attribute) {
  const { twins } = await cluster.call("TwinService/BatchGetTwins", { names: ["d1/saver", "d2/saver"].map(fullName) });
  return twins.map((/** @type {any} */ twin) => Object.values(twin.desired?.find((/** @type {any} */ one) => one.attribute === attribute)?.value ?? {})[0]);
}

/** @param {string} selector @param {RegExp} text */
function shows(selector, text) {
  return page.locator(selector).filter({ hasText: text }).first().waitFor();
}

/** How often the user clicks during a job. @param {() => Promise<void>} job */
async function clicksOf(job) {
  const counter = await page.evaluateHandle(() => {
    const count = { clicks: 0 };
    document.addEventListener("mousedown", () => { count.clicks += 1; }, true);
    return count;
  });
  await job();
  return counter.evaluate(({ clicks }) => clicks);
}

test("a day is that of the city, also when summer time begins", () => {
  const hours = bordersOf({ unit: "hour" }, "Europe/Copenhagen", Date.parse("2026-03-28T23:30Z"));
  assert.deepEqual([hours[0], hours.at(-1), hours.length - 1], [Date.parse("2026-03-28T23:00Z"), Date.parse("2026-03-29T22:00Z"), 23]);
  const days = bordersOf({ unit: "day", stepsBack: 1 }, "Europe/Copenhagen", Date.parse("2027-01-05T12:00Z"));
  assert.deepEqual([days[0], days.length - 1], [Date.parse("2026-11-30T23:00Z"), 31]);
});

test("the last 12 months step back to calendar years", () => {
  const ends = (/** @type {number} */ stepsBack) => {
    const months = bordersOf({ unit: "month", stepsBack }, "Europe/Copenhagen", Date.parse("2027-03-05T12:00Z"));
    return [months[0], months.at(-1)];
  };
  assert.deepEqual(ends(0), ["2026-03-31T22:00Z", "2027-03-31T22:00Z"].map(Date.parse));
  assert.deepEqual(ends(1), ["2026-12-31T23:00Z", "2027-12-31T23:00Z"].map(Date.parse));
  assert.deepEqual(ends(2), ["2025-12-31T23:00Z", "2026-12-31T23:00Z"].map(Date.parse));
});

test("the first screen says what the town saved today, without a click, and keeps possible gains apart", async () => {
  await shows(".tile", /Electricity saved today42 kWh.*Estimate, against fountains that always run$/);
  await shows(".tile", /Money saved today60 kr.*Estimate for 1 service$/);
  await shows(".tile", /CO₂ saved today4\.50 kg/);
  await gain("d1", { gain: 131, gainMoney: 28, gainCo2: 13.5 });
  await shows(".tile", /Money saved today75 kr/);
  await page.getByRole("link", { name: "Money saved today" }).click();
  await shows(".all-services tr", /43 kWh.*would have gained 500 kWh/);
});

test("the results of a month are those of the report, and a district has its own", async () => {
  const month = new Date().toLocaleDateString("sv", { timeZone: NOON_ZONE }).slice(0, 7);
  const report = await cluster.run("report", "--month", month, "--currency", "DKK", "--rate", "7.5", "--out", join(cluster.directory, "report.html"));
  const [amount, money] = isEarlierInMonth ? [143, 225] : [43, 75];
  assert.match(report, new RegExp(`saver .*\\b${amount}\\b.*\\b${money}\\b`));
  await show(page, `${SYSTEM}/results`, ".bars .achieved");
  await shows(".results", new RegExp(`^${amount} kWh.*saved${money} kr`));
  await page.getByLabel("District", { exact: true }).selectOption({ label: "Havnen" });
  await shows(".results", /^12 kWh/);
  await show(page, "/services?by=day", `.total:has-text("${money}")`);
});

test("the arrows of 12 months lead to this calendar year", async () => {
  const year = new Date().toLocaleDateString("sv", { timeZone: NOON_ZONE }).slice(0, 4);
  await show(page, "/services?by=month", ".span-choice");
  await page.getByRole("button", { name: "Previous year" }).click();
  await shows(".span-choice [aria-live]", new RegExp(`^${year}$`));
  await page.getByRole("button", { name: "Next year" }).click();
  await shows(".span-choice [aria-live]", /^Until now$/);
});

test("a rough gain is shown as rough, and is in no total", async () => {
  await cluster.putKinds({ ...SAVER, rough: true });
  const other = await openPage(browser, cluster, "/services", { problems });
  await other.locator(".all-services tr").filter({ hasText: /43 kWh.*Rough estimate, in no total, against fountains/ }).waitFor();
  assert.deepEqual(await other.locator(".total td").allInnerTexts(), ["–", "–"]);
  await other.close();
  await cluster.putKinds(SAVER);
});

test("a lamp is found by its street with one click, or with the keyboard", async () => {
  const field = page.getByRole("combobox", { name: "Search" });
  const clicks = await clicksOf(async () => {
    await page.keyboard.press("/");
    await page.keyboard.type("heimdal");
    await page.getByRole("group", { name: "Stops" }).waitFor();
    const groups = await page.locator("#found [role=group]").evaluateAll((all) => all.map((group) => group.ariaLabel));
    assert.deepEqual(groups, ["Streets and districts", "Stops", "Devices", "Work orders and other records"]);
    await page.getByRole("option", { name: "Heimdalsvej 7 Street lamp · Havnen" }).click();
    await page.waitForURL("**/device/d2/a-2");
  });
  assert.equal(clicks, 1);

  // No name of a twin has these words.
  for (const [text, address] of [["lamper algade", "/device/d1/a-1"], ["heimdalsvej lamp", "/device/d2/a-2"], ["lampe", "/devices?kind=luminaire"], ["belysning", "/systems/lighting"]]) {
    await field.fill(text);
    await page.keyboard.press("Enter");
    await page.waitForURL((url) => url.pathname + url.search === address);
  }
  await field.fill("havnen");
  await page.getByRole("option", { name: "Havnen District" }).waitFor();
  await field.fill("no such thing");
  await page.getByRole("option", { name: "Nothing matches." }).waitFor();
  await page.keyboard.press("Escape");
});

test("single-key shortcuts stay off after a reload, until they are turned on again", async () => {
  const choice = page.getByLabel("Use single-key shortcuts");
  const hasSearchFocus = () => page.evaluate(() => document.activeElement?.id === "search");
  await page.locator("main").press("?");
  await choice.uncheck();
  await page.reload();
  await page.locator(".account summary").click();
  await page.keyboard.press("/");
  assert.equal(await hasSearchFocus(), false);
  await page.locator(".account button").first().click();
  await choice.check();
  await page.keyboard.press("Escape");
  await page.locator(".account summary").click();
  await page.keyboard.press("/");
  assert.equal(await hasSearchFocus(), true);
});

test("an alarm is acknowledged and a work order is assigned in the first view, and the wall has one clock and no action", async () => {
  await cluster.run("twin", "register", "d3/f-4", "--kind", "fountain");
  (await cluster.device("d3/f-4")).types("height=7");
  await show(page, "/wall", '.wall .needs:has-text("Too high"):has-text("Hul i Heimdalsvej")');
  assert.deepEqual([await page.locator("time").count(), await page.locator("button:not(.map-legend *), .button").count()], [1, 0]);

  await show(page, "/", ".needs");
  await shows(".system-states .card", /Fountain control.*1 serious alarm/);
  const row = (/** @type {string} */ text) => page.locator(".needs .row", { hasText: text });
  await row("Too high").getByRole("button", { name: "Acknowledge" }).click();
  await row("Too high").getByText("Acknowledged by you").waitFor();
  await row("Hul i Heimdalsvej").getByRole("button", { name: "Assign" }).click();
  await page.getByLabel("Assign to").fill("Crew 2");
  await page.keyboard.press("Enter");
  await row("Hul i Heimdalsvej").waitFor({ state: "detached" });
  assert.equal((await cluster.desired("d2/w-1", "assignedTo")).value.text, "Crew 2");
});

test("one switch sets the mode in a district, and in the whole city after a question", async () => {
  await show(page, `${SYSTEM}/settings?district=d2`, ".settings");
  await page.getByRole("button", { name: "Off", exact: true }).click();
  await page.getByRole("button", { name: "Off", pressed: true }).waitFor();
  assert.deepEqual(await desired("mode"), [undefined, "off"]);

  await page.getByLabel("District", { exact: true }).selectOption("");
  await page.getByText("Advise in 1 of 2").waitFor();
  await page.getByRole("button", { name: "Automatic" }).click();
  await page.getByText("Set Fountain control to “Automatic” in 2 districts?").waitFor();
  assert.deepEqual(await desired("mode"), [undefined, "off"]);
  await page.getByRole("button", { name: "Set", exact: true }).click();
  await page.getByRole("button", { name: "Automatic", pressed: true }).waitFor();
  assert.deepEqual(await desired("mode"), ["automatic", "automatic"]);
});

test("a setting shows its range and who set it, refuses a value beyond it, and is reset", async () => {
  await show(page, `${SYSTEM}/settings?district=d1`, ".settings");
  await shows(".settings .row", /Highest windDefault · 1 m\/s to 20 m\/s.*8 m\/s/);
  await page.getByRole("button", { name: "Change: Highest wind" }).click();
  await page.getByLabel("Value in Midtbyen").fill("25");
  await page.keyboard.press("Enter");
  await page.getByText("the maximum is 20").waitFor();
  await page.getByLabel("Value in Midtbyen").fill("12,5");
  await page.keyboard.press("Enter");
  await shows(".settings .row", /Set by you.*12\.5 m\/s/);
  assert.deepEqual(await desired("windMax"), [12.5, undefined]);

  await page.getByLabel("District", { exact: true }).selectOption("");
  await shows(".settings .row", /Differs.*Midtbyen: 12\.5 m\/s.*Havnen: 8 m\/s/);
  await page.getByRole("button", { name: "Reset: Highest wind" }).click();
  await shows(".settings .row", /Highest windDefault/);
  assert.deepEqual(await desired("windMax"), [undefined, undefined]);

  await page.getByRole("button", { name: "Change: Highest wind" }).click();
  await page.getByLabel("Value in 2 districts").fill("10");
  await page.keyboard.press("Enter");
  await shows(".settings .row", /From the town.*10 m\/s/);
  await page.getByRole("button", { name: "Reset: Highest wind" }).click();
  await shows(".settings .row", /Highest windDefault/);
});

test("a lacking input is counted as the command line counts it, and needs a person, also in Danish", async () => {
  for (const [name, height] of [["d1/f-1", "2"], ["d1/f-2", "99"]]) {
    (await cluster.device(name)).types(`height=${height}`);
    await until("the height is known", async () => (await cluster.twin(name)).reported);
  }
  for (const district of ["d1", "d2"]) await step(district);
  // The check fails while a required input is lacking.
  const lines = await cluster.run("service", "check", "saver", "--json").catch((error) => String(error.stdout));
  const inputs = lines.trim().split("\n").map((line) => JSON.parse(line).inputs[0]);
  assert.deepEqual(inputs.map(({ trusted, twins }) => [trusted, twins]), [[1, 2], [0, 1]]);

  await show(page, "/", ".needs");
  await page.getByLabel("Language").selectOption("Dansk");
  await shows(".tile", /Sparet el i dag43 kWh.*Skøn i forhold til springvand, der altid kører/);
  await shows(".tile", /Sparet CO₂ i dag5 kg/);
  await shows(".system-states .card", /Springvandsstyring.*Har et problem/);
  await page.locator(".needs .row", { hasText: "Parken: »Strålehøjde« er uden for måleområdet" }).getByRole("link", { name: "Vis" }).click();
  await page.getByText("Mangler 1 nødvendigt input").waitFor();
  await shows(".inputs .row", /1 af 2/);
  await page.getByLabel("Distrikt", { exact: true }).selectOption({ label: "Hele byen" });
  await shows(".inputs .row", /Strålehøjde.*1 af 3.*mangler: Kajen.*uden for måleområdet: Parken.*It keeps running/);
});

test("a view that opens in a hidden tab reads as soon as the tab is shown", async () => {
  const hide = (/** @type {boolean} */ value) => page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, value);
  await hide(true);
  // This view reads its device once a minute.
  await show(page, "/edit/d1/f-1", ".empty");
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
  await hide(false);
  await page.locator(".device-form").waitFor({ timeout: 30_000 });
});

test("the map's choices stay in one row", async () => {
  await page.setViewportSize({ width: 950, height: 800 });
  await show(page, "/", ".map-top .chips");
  const tops = await page.locator(".map-top .chips > *").evaluateAll((all) => all.map((chip) => chip.getBoundingClientRect().top));
  assert.equal(new Set(tops).size, 1);
  assert.ok(await page.locator(".map-top .chips").evaluate((chips) => chips.scrollWidth > chips.clientWidth), "they need more room than there is");
});

test("the results keep the gains of a retired service", async () => {
  await page.setViewportSize({ width: 1400, height: 900 });
  await cluster.run("twin", "retire", "d2/saver");
  await show(page, `${SYSTEM}/results?by=hour`, ".service");
  await shows(".service .gain-table tr", /Havnen \((service retired|tjenesten er nedlagt)\)\s*12/);
});

test("the totals keep the gains of a service that is retired in every district", async () => {
  await cluster.run("twin", "retire", "d1/saver");
  await show(page, "/services", ".all-services");
  await shows(".all-services tr", /(Retired|Nedlagt).*43 kWh/);
  await shows(".total", /75 kr/);
  await show(page, "/", ".tiles");
  await shows(".tile", /75 kr/);
});

test("with many districts, the gains of retired services are searched only on request", async () => {
  await cluster.register(Array.from({ length: 30 }, (_, index) => twin(`suburb-${index}/district`, "district")));
  const other = await openPage(browser, cluster, "/services", { problems });
  const notice = other.getByText("If a service was retired, its gains are not included.");
  await notice.waitFor();
  assert.equal(await other.getByText("Fountain control").count(), 0);
  await other.getByRole("button", { name: "Search history for them" }).click();
  await other.locator(".total").getByText("75 kr").waitFor();
  assert.equal(await notice.count(), 0);
  await other.close();
});
