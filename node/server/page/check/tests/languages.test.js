// A town adds the pseudo-language, and staff go through every view in it. What people have typed is Greek, so each plain word is a fault,
// also one that stands in for a title while that is read.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { fullName, twin, until } from "./cluster.js";
import { browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, show } from "./page.js";
import { pseudoLanguages, watchUntranslated } from "./pseudo.js";

/** @typedef {import("playwright-core").Page} Page */

const TYPED = "Οδός";
const location = { latitude: 56.15, longitude: 10.2 };

const ALLOWED = [
  // Names, the headings of an imported file, and a command in a tooltip.
  "Kvarter dev portal node zone DKK EUR EPSG UTM https",
  "id kind district",
  "kvarter role revoke admin certificates",
  // Symbols of units.
  "kWh MWh kW kg km min",
].flatMap((line) => line.split(" "));

/** Each view, what is there once it shows its data, and what its forms still have to read. */
const VIEWS = [
  ["/", ".needs .row"],
  ["/incidents", ".page .row a"],
  ["/incidents/1", ".incident:has(.incident-log li) .row-more [aria-expanded]", ".incident textarea"],
  ["/alarms", ".alarms li"],
  ["/work", ".work li"],
  ["/links", ".with-aside .row"],
  ["/reports", ".reports li"],
  ["/reports?report=city/report-1", "blockquote ~ .report-actions"],
  ["/ideas", ".ideas li"],
  ["/ideas?chosen=city/idea-1", "blockquote ~ .report-actions"],
  ["/ideas?chosen=city/round-1", "form.stacked"],
  ["/orders?kind=luminaire", ".order-progress"],
  ["/notified", ".notified form"],
  ["/on-call", ".rotas .empty-state"],
  ["/holidays", ".holidays .row"],
  ["/schedules", ".schedules .row"],
  ["/schedules/quay/1", ".schedule:has(.week li) .schedule-summary a"],
  ["/schedules/quay/1/edit", ".schedule-form:has(.week li) .picked"],
  ["/schedules/new", ".schedule-form:not(:has(.picked)) .week li"],
  ["/devices", ".device-list td"],
  ["/device/quay/l1", ".chart canvas"],
  ["/compare/quay/l1?span=this-month", ".compare-notes p"],
  ["/add?kind=luminaire", "#id-hint"],
  ["/edit/quay/l1", ".device-form"],
  ["/systems/lighting", ".decisions"],
  ["/systems/lighting/results", ".service details"],
  ["/systems/lighting/trials", ".service p"],
  ["/systems/lighting/inputs", ".inputs"],
  ["/systems/lighting/settings", ".settings"],
  ["/systems/waste", ".stops .on-map"],
  ["/device/quay/r1", ".rows td a"],
  ["/systems/buses", ".departures [data-tone=warning]"],
  ["/device/quay/p1", ".twin .chart canvas"],
  ["/services", ".all-services"],
  ["/indicators", ".indicators td"],
  ["/formulas", ".formulas .empty-state"],
  ["/formulas/new", ".formula-form"],
  ["/cluster", ".page:has(.edge-parts) .tree"],
  ["/connectors", ".connector"],
  ["/roles", ".binding"],
  ["/person", ".person form"],
  ["/wall", ".wall .needs .row"],
  ["/import", ".drop"],
];

async function fill() {
  const nowS = Math.round(Date.now() / 1000);
  await cluster.run("incident", "playbook", "apply", "--examples");
  await cluster.putKinds({ name: "planner", title: { en: TYPED }, class: "KIND_CLASS_SERVICE" });
  const devices = [
    twin("quay/district", "district", {}, { title: TYPED }),
    // The area of a warning is its own text, and is the city if the incident has no district yet.
    twin("city/district", "district", {}, { title: TYPED }),
    twin("quay/l1", "luminaire", {}, { labels: { street: TYPED } }),
    twin("quay/b1", "waste_container"),
    twin("quay/w1", "work_order", { status: "open", device: "l1", description: TYPED }),
    twin("quay/t1", "fleet_vehicle", { serviceProvided: "garbageCollection" }),
    twin("quay/r1", "tour", { status: "underway", assignedTo: "quay/t1", stops: [1, "empty", "quay/b1", 56.15, 10.2, 0, 0, 2, "unload", "", 56.15, 10.2, 0, 0] }),
    twin("quay/v1", "bus"),
    twin("quay/s1", "bus_stop"),
    twin("quay/p1", "battery"),
    twin("city/c1", "connector"),
    twin("city/part-1", "part", { status: "running", server: TYPED, renewedAt: nowS + 3600, lastFailure: TYPED, failedAt: nowS }, { labels: { part: "1" } }),
    twin("city/idea-1", "idea", { proposedTitle: TYPED, proposal: TYPED }),
    twin("city/round-1", "idea_round", { title: TYPED, currency: "EUR" }),
    // So many begin an incident.
    ...[1, 2, 3, 4, 5, 6].map((number) => twin(`city/report-${number}`, "report", { category: "flooding", description: TYPED })),
  ];
  await cluster.register(devices.map((one) => ({ ...one, location })));
  (await cluster.device("quay/l1", "--obey")).types("dimmingLevel=40 status=defectiveLamp");
  await cluster.set("quay/s1", "arrivals", { text: JSON.stringify(["2", TYPED, "7", nowS + 3600]) });
  (await cluster.device("quay/v1")).types("line=2 tripId=7 delay=200");
  await cluster.step(fullName("quay/planner"), "planner", { derived: [{ device: fullName("quay/p1"), values: { plan: { text: JSON.stringify([nowS, 8]) } } }] });
  await cluster.run("link", "create", "--crew", TYPED, "--portal", "https://portal.example");
  const plan = { kind: "luminaire", parent: "districts/-", action: "set_level", arguments: [{ name: "level", value: { number: 30 } }], priority: "PRIORITY_OPERATOR" };
  await cluster.call("OrderService/StartOrder", { plan, requestId: "1" });
  const times = { hours: ["sunset-20m..23:00"], weekdays: ["mon..fri"], days: ["05-01..09-30"], except: ["holidays"], country: "DK" };
  const schedule = { name: "quay/1", title: TYPED, devices: ["l1"], ...times, when: ["l1.activePower > 20 hysteresis 5 for 60s"], set: { dimmingLevel: { number: 50 } } };
  await cluster.call("ScheduleService/PutSchedule", { schedule });
  await until("an incident", async () => (await cluster.run("incident", "list")).includes("incident-1"));
}

/** Opens each form and dialog of a view. @param {Page} page */
async function unfold(page) {
  await page.locator("details").evaluateAll((all) => all.forEach((one) => one.setAttribute("open", "")));
  // Technical details are the cluster's English messages.
  const openers = await page.locator("main :is([aria-expanded=false], [aria-haspopup]):not(.technical-toggle)").elementHandles();
  for (const opener of openers) await opener.dispatchEvent("click");
}

test("every text of the page is in the catalogues, and a town adds a language without compiling", async (context) => {
  const directory = pseudoLanguages();
  await writeFile(join(directory, "en-XA/town.ftl"), "# The browser then has Greek names for days and months.\nformat-locale = el\n");
  context.after(stop);
  // This test visits every view, so it loads the files as the program includes them.
  await start(1, { KVARTER_NODE__PAGE__FILES: undefined, KVARTER_LANGUAGES: directory, KVARTER_NODE__CITY__TIME_ZONE: "UTC" });
  await fill();
  const page = await openPage(browser, cluster, "/", { problems, locale: "en-XA", timezoneId: "UTC" });
  const untranslated = await watchUntranslated(page);
  assert.equal(await page.locator(".language option:checked").textContent(), "Éñĝĺíšĥ");
  for (const [path, content, unfolded] of VIEWS) {
    await show(page, path, content);
    await unfold(page);
    if (unfolded) await page.waitForSelector(unfolded, { state: "attached" });
  }
  await page.setInputFiles("input[type=file]", { name: "1", mimeType: "text/csv", buffer: Buffer.from("id,kind,district\nl2,luminaire,quay\n,luminaire,quay\n") });
  await page.waitForSelector(".preview .row");
  await page.keyboard.press("?");
  await page.waitForSelector("dialog");
  await page.keyboard.press("Escape");
  await page.fill("#search", TYPED);
  await page.waitForSelector("#found-2");

  assert.deepEqual((await untranslated()).filter(([word]) => !ALLOWED.includes(word)), []);
  assert.deepEqual(problems, []);
});
