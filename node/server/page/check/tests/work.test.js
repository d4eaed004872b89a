// Daily jobs with a device, work orders and alarms, and the clicks that each takes. They are done on a phone, where there is least room.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { PATIENCE_MS, cookieFor, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, redraw, show, type, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

const NUMBER = "VALUE_TYPE_NUMBER";
const HOUR_MS = 3_600_000;
/** The town's date must not change during the tests, so its midnight is hours away: at 15:00 or 20:00 UTC. The browser is elsewhere. */
const AHEAD_HOURS = Math.abs(new Date().getUTCHours() - 15) <= 2 ? 4 : 9;
/** The names of these zones have the opposite sign. */
const TOWN = { zone: `Etc/GMT-${AHEAD_HOURS}`, aheadMs: AHEAD_HOURS * HOUR_MS };
const PHONE = { viewport: { width: 390, height: 844 }, timezoneId: "America/Los_Angeles" };
const FORMULA = '=1+1;@A1 "æ"';
const FLOW = { type: NUMBER, unit: "P1", minimum: 0, maximum: 100, title: { en: "Flow", da: "Gennemstrømning" } };
const VALVE = {
  name: "valve",
  attributes: [
    { number: 1, name: "heat", type: NUMBER, unit: "CEL", derived: true, title: { en: "Heat", da: "Varme" } },
    { number: 2, name: "flowSetpoint", ...FLOW, writable: true },
    { number: 3, name: "visits", type: "VALUE_TYPE_LIST", derived: true },
    { number: 200, name: "reason", type: "VALUE_TYPE_TEXT", derived: true },
    { number: 201, name: "plan", type: "VALUE_TYPE_LIST", derived: true, columns: [{ name: "time", type: NUMBER, unit: "SEC", time: true }, { name: "flow", ...FLOW }] },
  ],
  alarms: ["hot high: heat > 90"],
  alarmTitles: { hot: { title: { en: "Too hot", da: "For varm" } } },
};
const COOLER = {
  name: "cooler",
  class: "KIND_CLASS_SERVICE",
  reasons: { warm: { title: { en: "Opens, since it is {heat} °C.", da: "Åbner, da den er {heat} °C." } } },
};

/** @type {Page} */
let page;
/** In Danish, and read-only. @type {Page} */
let danish;
let clicks = 0;
/** A service without steps would add an alarm to those that the tests count. @type {NodeJS.Timeout} */
let stepping;

const full = (/** @type {string} */ name) => `districts/quay/devices/${name}`;
const valves = Array.from({ length: 26 }, (_, number) => `valve-${number + 1}`);

before(async () => {
  await start(1, { KVARTER_NODE__CITY__TIME_ZONE: TOWN.zone });
  await cluster.putKinds(VALVE, COOLER);
  const task = { status: { text: "open" }, device: { text: "valve-1" }, description: { text: "Tighten valve-1." } };
  const devices = [
    { name: full("valve-0"), kind: "valve", title: FORMULA },
    ...valves.map((name) => ({ name: full(name), kind: "valve", labels: { street: "Algade" } })),
    { name: "districts/transit/devices/2", kind: "bus_stop", title: "School" },
    { name: full("2"), kind: "valve" },
    { name: full("drip"), kind: "work_order", title: "It drips", properties: task },
  ];
  await cluster.register(devices);
  await step({});
  stepping = setInterval(() => step(FLOW_WISH), 45_000);
  page = await openPage(browser, cluster, "/work", { problems, ...PHONE });
  const cookie = await cookieFor((await cluster.run("page", "open")).trim());
  danish = await openPage(browser, cluster, "/work", { problems, ...PHONE, locale: "da-DK", cookie });
}, { timeout: 2 * PATIENCE_MS });

after(() => {
  clearInterval(stepping);
  return stop();
});

beforeEach(() => {
  clicks = 0;
});

afterEach(assertNoProblems);

/** The service takes a step. @param {object} content */
const step = (content) => cluster.step(full("cooler"), COOLER.name, content);

/** Clicks a button, which has to be within the width of the phone. @param {string} name @param {Page | import("playwright-core").Locator} [within] */
async function click(name, within = page) {
  const button = within.getByRole("button", { name, exact: true });
  const { x, width } = (await button.boundingBox()) ?? { x: -1, width: 0 };
  assert.ok(x >= 0 && x + width <= PHONE.viewport.width, `${name} is off the screen`);
  clicks += 1;
  await button.click();
}

async function assertAccessible() {
  assert.deepEqual(await violations(page, {}, "main"), []);
  assert.ok(await page.locator("main").first().evaluate((main) => main.scrollWidth <= main.clientWidth), "wider than the phone");
}

const FLOW_WISH = { wishes: [{ device: full("valve-1"), values: { flowSetpoint: { number: 8.111 } } }] };

test("a service says what it would do, and a device says why, with its plan as a chart", async () => {
  const nowS = Math.floor(Date.now() / 1000);
  const values = { visits: { text: "[1]" }, reason: { text: "cooler.warm heat=31" }, plan: { text: JSON.stringify([nowS, 8, nowS + 3600, 60]) } };
  await step({ ...FLOW_WISH, derived: [{ device: full("valve-1"), values }] });
  await show(page, "/device/quay/cooler", '.advice li:has-text("Would set “Flow” to 8.11 %")');
  await page.locator(".advice").getByRole("link", { name: "Valve 1, Algade" }).click();
  await page.locator(".why", { hasText: "Opens, since it is 31 °C." }).waitFor();
  await page.getByRole("img", { name: "Plan: Flow" }).locator("canvas").waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /valve-1|flowSetpoint|cooler\.warm/);
  assert.equal(await page.locator(".history select").inputValue(), "reason");
  await page.getByText("Technical details").click();
  await page.getByText("quay/valve-1").waitFor();
  await show(danish, "/device/quay/valve-1", '.why:has-text("Åbner, da den er 31 °C.")');
});

test("advice for the whole city names a stop whose id another district has too, and the stop has its board", async () => {
  const arrivals = JSON.stringify(["2A", "Harbour", "morning", Math.round(Date.now() / 1000) + 1200]);
  await cluster.call("TwinService/PatchDesired", { name: "districts/transit/devices/2", set: [{ attribute: "arrivals", value: { text: arrivals } }] });
  await show(page, "/device/transit/2", '.departures:has-text("Harbour")');
  // Only built-in services advise across districts, so the advice is given to its component.
  const list = await page.evaluateHandle(async (value) => {
    const [{ Advice }, { html, render }] = await Promise.all([import("/views/device/advice.js"), import("/vendor/preact.js")]);
    const service = { device: { name: "districts/city/devices/public-transport" }, advice: { changes: [{ device: "2", name: "arrivals", value }] } };
    const parent = document.createElement("div");
    render(html`<${Advice} service=${service} />`, parent);
    return parent;
  }, arrivals);
  await until("the stop is named", async () => /School.*Would update “Arrivals”/.test((await list.textContent()) ?? ""));
  await list.evaluate(async (parent) => (await import("/vendor/preact.js")).render(null, parent));
});

test("a device is taken for an hour in two clicks, or for any time, and given back in one", async () => {
  await cluster.call("TwinService/PatchDesired", { name: full("cooler"), set: [{ attribute: "mode", value: { text: "automatic" } }] });
  await step({ ...FLOW_WISH, derived: [{ device: full("valve-1"), values: { reason: { text: "cooler.warm heat=31" } } }] });
  const minutesLeft = async () => Math.ceil((Date.parse((await cluster.desired("quay/valve-1", "flowSetpoint")).untilTime) - Date.now()) / 300_000) * 5;
  await show(page, "/device/quay/valve-1", '.control:has-text("Set by Cooler")');
  await click("Take over: Flow");
  await type(page.getByLabel("Set Flow"), "40 %");
  await click("Take over");
  await page.getByText(/^Taken over by you until/).waitFor();
  assert.deepEqual([clicks, (await cluster.desired("quay/valve-1", "flowSetpoint")).value, await minutesLeft()], [2, { number: 40 }, 60]);
  assert.match(await page.locator(".why").innerText(), /^Taken over\. What the service would do: .*Opens/);
  await show(danish, "/device/quay/valve-1", '.control:has-text("Derefter: 8,11 %")');
  assert.equal(await danish.locator("main button:not(.history *)").count(), 0);

  await click("Change: Flow");
  await page.getByLabel("For how long").fill("a while");
  await click("Take over");
  await page.getByText("is not a duration").waitFor();
  await assertAccessible();
  await page.getByLabel("For how long").fill("2 h 35 min");
  await click("Take over");
  await until("the time is longer", async () => (await minutesLeft()) === 155);

  await step(FLOW_WISH);
  await click("Give back: Flow");
  await page.getByRole("button", { name: "Take over: Flow" }).waitFor();
  assert.equal((await cluster.desired("quay/valve-1", "flowSetpoint")).holder, "quay/cooler");
  assert.match(await page.locator(".why").innerText(), /^Why\? /);
});

test("last night is one click away, and a spreadsheet of it one more, in which a title stays text", async () => {
  const midnightMs = new Date(Date.now() + TOWN.aheadMs).setUTCHours(0, 0, 0, 0) - TOWN.aheadMs;
  const yesterday = new Date(midnightMs - HOUR_MS).toISOString().slice(0, 10);
  for (const [hours, number] of [[7, 1], [5, -2.5], [1, 3]]) {
    await step({ derived: [{ device: full("valve-0"), values: { heat: { number } } }], observeTime: new Date(midnightMs - hours * HOUR_MS + 250).toISOString() });
  }
  const download = async (/** @type {Page} */ shown, /** @type {string} */ name) => {
    const [file] = await Promise.all([shown.waitForEvent("download"), click(name, shown)]);
    return (await readFile(await file.path(), "utf8")).split("\r\n");
  };
  const title = `"'=1+1;'@A1 ""æ"""`;
  await until("history has all", async () => {
    const request = { name: full("valve-0"), attribute: "heat", beginTime: `${yesterday}T00:00:00Z` };
    return (await cluster.call("TwinService/GetTwinHistory", request)).points?.length === 3;
  });
  await show(page, "/device/quay/valve-0", '[data-name="quay/valve-0"] .history');
  assert.match(await page.locator("time.now").innerText(), new RegExp(`GMT\\+${AHEAD_HOURS}`));
  await click("Last night");
  await page.locator(".history canvas").waitFor();
  assert.deepEqual(await download(page, "Download as a spreadsheet"), [
    "\ufeffTime,Heat [°C],Remark,Title,Hours ahead of UTC,Microsecond",
    `${yesterday} 19:00:00,-2.5,,${title},${AHEAD_HOURS},250000`,
    `${yesterday} 23:00:00,3,,${title},${AHEAD_HOURS},250000`,
    "",
  ]);
  assert.equal(clicks, 2);

  await show(danish, "/device/quay/valve-0", '[data-name="quay/valve-0"] .history');
  await danish.getByLabel("Fra", { exact: true }).fill("2999-01-01");
  await danish.getByText("Vælg en første dag").waitFor();
  for (const label of ["Til", "Fra"]) await danish.getByLabel(label, { exact: true }).fill(yesterday);
  await redraw(danish);
  const lines = await download(danish, "Hent som regneark");
  assert.deepEqual(lines.slice(1, 3), [`${yesterday} 17:00:00;1;;${title};${AHEAD_HOURS};250000`, `${yesterday} 19:00:00;-2,5;;${title};${AHEAD_HOURS};250000`]);
});

test("one click assigns a work order, and one closes it", async () => {
  await show(page, "/work", '.work li:has-text("Tighten Valve 1, Algade.")');
  await show(danish, "/work", ".work li");
  assert.equal(await danish.locator(".work button, .assignee").count(), 0);
  await type(page.getByLabel("Assign to"), "Crew 2");
  await click("Assign");
  await page.getByText("Assigned to Crew 2").waitFor();
  assert.deepEqual([clicks, (await cluster.desired("quay/drip", "assignedTo")).value], [1, { text: "Crew 2" }]);

  await click("Set a due date");
  await page.getByLabel("Due date").fill("2100-01-08");
  await assertAccessible();
  await click("Set");
  await page.getByText(/^Due Friday,? 8 January/).waitFor();
  assert.equal((await cluster.desired("quay/drip", "expectedBy")).value.number, (Date.parse("2100-01-08T23:59:59Z") - TOWN.aheadMs) / 1000);

  await click("Close");
  await click("Undo");
  await page.locator(".work li").waitFor();
  assert.equal((await cluster.desired("quay/drip", "status")).value.text, "open");
  clicks = 0;
  await click("Close");
  await page.getByText("No work is waiting").waitFor();
  assert.deepEqual([clicks, (await cluster.desired("quay/drip", "status")).value.text], [1, "done"]);
  await show(page, "/work?show=closed", '.work li:has-text("Closed by you: done")');
  await show(page, "/device/quay/drip", '.state:has-text("Closed")');
});

test("26 alarms are acknowledged in two clicks, and others see who shelved one and until when", async () => {
  await step({ derived: valves.map((name) => ({ device: full(name), values: { heat: { number: 95.5 } } })) });
  await show(page, "/alarms", 'text="Select all 26"');
  await page.getByText("Select all 26").click();
  await assertAccessible();
  const bar = page.locator(".inbox-bar");
  await click("Acknowledge", bar);
  await bar.waitFor({ state: "detached" });
  const { twins } = await cluster.call("TwinService/ListTwins", { parent: "districts/-", kind: "alarm" });
  assert.equal(twins.filter((/** @type {any} */ twin) => twin.desired.some((/** @type {any} */ one) => one.attribute === "acknowledgedAt")).length, 26);
  await until("all say so", async () => (await page.getByText(/^Acknowledged by you/).count()) === 26);

  for (const number of [3, 4]) await page.getByRole("checkbox", { name: `Select Too hot, Valve ${number}, Algade` }).check();
  await click("Shelve…");
  await click("7 days");
  await click("Shelve");
  await show(danish, "/alarms?show=shelved", '.alarm:nth-child(2):has-text("Valve")');
  await danish.locator(".alarm").first().getByText("Varme er").waitFor();
  const day = new Date(Date.now() + TOWN.aheadMs + 7 * 24 * HOUR_MS).getUTCDate();
  assert.match(await danish.locator(".alarm").first().innerText(), new RegExp(`^For varm: Varme er 95,5 °C, hvilket er over grænsen på 90 °C[^]*Udsat af dig til ${day}\\. `));
  assert.equal(await danish.locator(".alarms :is(button, input)").count(), 0);

  // The link of a notification.
  await show(page, `/alarms/${twins[0].device.name.split("/").at(-1)}`, ".alarms > li:only-child");
  await show(page, "/alarms/unknown", "text=This alarm ended long ago");
});

test("alarms whose change fails stay selected", async () => {
  await show(page, "/alarms?show=shelved", 'text="Select all 2"');
  await page.getByText("Select all 2").click();
  // An answer that is no JSON fails without an error in the browser's log.
  await page.route(/PatchDesired/, (route) => route.fulfill({ body: "" }), { times: 1 });
  const bar = page.locator(".inbox-bar");
  await click("End shelving", bar);
  await bar.getByText("1 alarm is left").waitFor();
  await bar.getByText("1 selected").waitFor();
  await click("End shelving", bar);
  await page.locator(".empty-state").waitFor();
});

test("a selection is compared with the year before, without the leap day, and without a meter on days when it lacks a value or is exchanged", async () => {
  const meters = [["meter-1", "school"], ["meter-2", "school"], ["meter-3", "office"], ["meter-4", "school"], ["meter-5", "school"]];
  await cluster.register(meters.map(([name, use]) => ({ name: full(name), kind: "electricity_meter", labels: { use } })));
  // Counts at midnight. The second meter ends a day before the first, and neither has 3 March 2025.
  const counts = [
    "time,meter-1,meter-2,meter-3",
    ...["02-28", "02-29", "03-01", "03-02", "03-03", "03-04"].map((day, index) => `2024-${day} 00:00,${10 * index},${10 * index},${index}`),
    "2025-02-28 00:00,3660,3660,366", "2025-03-01 00:00,3667.5,3669,367", "2025-03-02 00:00,3675,3678,368", "2025-03-03 00:00,3682.5,,369",
  ];
  // The fourth meter is new in 2025. The fifth is exchanged on 1 March 2025.
  const more = ["meter-4,meter-5", ",5000", ",5010", ",5020", ",5030", ",5040", ",5050", "0,8660", "50,8670", "100,2", "150,12"];
  const file = join(cluster.directory, "counts.csv");
  await writeFile(file, counts.map((row, index) => `${row},${more[index]}`).join("\n"));
  await cluster.run("import", "readings", file, "--district", "quay", "--attribute", "totalActiveEnergyImport");

  await show(danish, "/devices?label=use%3Dschool", ".device-list");
  await danish.getByRole("link", { name: "Sammenlign med året før" }).click();
  await danish.getByLabel("Fra", { exact: true }).fill("2025-02-28");
  await danish.getByLabel("Til", { exact: true }).fill("2025-03-03");
  await danish.getByText("Sammenlignede dage: 3 af 5").waitFor();
  await danish.getByText("uden en værdi (2 enheder): Elmåler 2, Quay · Elmåler 4, Quay").waitFor();
  await danish.getByText("kan mangle forbrug (1 enhed): Elmåler 5, Quay").waitFor();
  assert.deepEqual(await danish.locator(".tile strong").allInnerTexts(), ["60,5 kWh", "70 kWh", "-13,6\u00a0%"]);
  const [saved] = await Promise.all([danish.waitForEvent("download"), click("Hent som regneark", danish)]);
  assert.deepEqual((await readFile(await saved.path(), "utf8")).split("\r\n").slice(1, 6), [
    "2025-02-28 00:00:00;26,5;3;2024-02-28 00:00:00;30;3;-3,5;-11,666667;",
    ";;;2024-02-29 00:00:00;30;3;;;Skuddag eller skift af sommertid.",
    '2025-03-01 00:00:00;16,5;2;2024-03-01 00:00:00;20;2;-3,5;-17,5;"2025: Tælleren begyndte forfra ved 0, så forbruget lige inden mangler."',
    "2025-03-02 00:00:00;17,5;2;2024-03-02 00:00:00;20;2;-2,5;-12,5;",
    "2025-03-03 00:00:00;;0;2024-03-03 00:00:00;30;3;;;Der mangler værdier.",
  ]);
  assert.deepEqual(await violations(danish), []);
});
