// Schedules on the page: one is made without the manual, and one from the command line is edited.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, cookieFor, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, show, violations } from "./page.js";

const MARKUP = "<img src=x onerror=alert(1)>";

/** @param {string} name */
async function stored(name) {
  return (await cluster.call("ScheduleService/GetSchedule", { name })).schedule;
}

/** @param {import("playwright-core").Page} page */
async function assertAccessible(page) {
  assert.deepEqual(await violations(page), []);
  assert.ok(await page.locator("html, main").evaluateAll((all) => all.every((one) => one.scrollWidth <= one.clientWidth)), "too wide");
}

before(async () => {
  await start(1, { KVARTER_NODE__CITY__TIME_ZONE: "Europe/Copenhagen" });
  const location = { latitude: 56.15, longitude: 10.21 };
  const devices = [twin("quay/pump-1", "pump"), twin("quay/gauge-1", "flood_level"), twin("quay/lamp-1", "luminaire", {}, { labels: { use: "christmas" } })];
  await cluster.register(devices.map((one) => ({ ...one, location })));
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

test("a pump gets a schedule on a phone in Danish, which holds its speed until it is paused", async () => {
  (await cluster.device("quay/gauge-1")).types("currentLevel=2");
  const page = await openPage(browser, cluster, "/device/quay/pump-1", { problems, viewport: { width: 390, height: 844 }, locale: "da-DK" });
  await page.getByRole("link", { name: "Ny tidsplan" }).click();
  await page.getByRole("button", { name: "Gem og start" }).click();
  await page.getByText("Giv tidsplanen et navn.").waitFor();
  await page.getByLabel("Navn", { exact: true }).fill("Dræn");
  await page.getByLabel("Når den er tændt", { exact: true }).fill("87,5");
  await page.getByLabel("Ellers", { exact: true }).fill("0");
  await page.getByRole("button", { name: "Tilføj en betingelse" }).click();
  await page.getByLabel("Find sensoren").fill("gauge");
  await page.locator(".entry .picker button").click();
  await page.getByLabel("Start over").fill("1,8");
  await page.getByLabel("Stop under").fill("2");
  await page.locator(".entry").getByText("skal være under").waitFor();
  await page.getByLabel("Stop under").fill("0,6");
  await page.getByText("starter over 1,8 m og stopper under 0,6 m").waitFor();
  await assertAccessible(page);
  await page.getByRole("button", { name: "Gem og start" }).click();
  await page.locator(".schedule .standing").getByText("Tændt", { exact: true }).waitFor();
  await assertAccessible(page);
  assert.match((await stored("quay/draen")).when[0], /gauge-1.currentLevel > 1.8 hysteresis 1.2$/);

  await show(page, "/schedules/new?device=quay/pump-1", ".schedule-form");
  await page.getByLabel("Navn", { exact: true }).fill("dræn");
  await page.getByText("har dette navn").waitFor();
  await show(page, "/device/quay/pump-1", ".control:has-text('87,5 %')");
  await page.locator(".control").getByRole("link", { name: "Dræn" }).click();
  await page.getByRole("button", { name: "Sæt på pause" }).click();
  await until("the pump is released", async () => (await cluster.desired("quay/pump-1", "speed"))?.priority !== "PRIORITY_SCHEDULE");
  await page.context().close();
});

test("a schedule for all of a kind is saved only after a question, and a month alone is a season", async () => {
  const page = await openPage(browser, cluster, "/schedules/new?device=quay/lamp-1", { problems, viewport: { width: 390, height: 844 } });
  await page.getByLabel("Name", { exact: true }).fill("Winter");
  await page.getByText("All of this kind").click();
  await page.getByLabel("While it is on", { exact: true }).fill("100");
  await page.getByLabel("Otherwise", { exact: true }).fill("0");
  await page.getByRole("button", { name: "Days of each year" }).first().click();
  await page.getByLabel("Month", { exact: true }).first().selectOption("02");
  await page.getByRole("button", { name: "Save and start" }).click();
  const question = page.getByRole("dialog", { name: "in the whole town" });
  await question.getByText(/: 0\s%/).waitFor();
  await question.getByText("1 device now").waitFor();
  await assertAccessible(page);
  await page.keyboard.press("Escape");
  await question.waitFor({ state: "detached" });
  await assert.rejects(stored("city/winter"));

  await page.getByRole("button", { name: "Save and start" }).click();
  await question.getByRole("button", { name: "Save and start" }).click();
  await page.getByRole("heading", { name: "Winter", exact: true }).waitFor();
  assert.deepEqual((await stored("city/winter")).days, ["02-01..02-29"]);
  await page.context().close();
});

test("editing a schedule keeps all that is not edited, and a reader sees its week without a control", async () => {
  const schedule = {
    name: "city/christmas",
    paused: true,
    labels: { use: "christmas" },
    days: ["12-01..01-06"],
    weekdays: ["fri..wed"],
    except: ["2040-12-03..2040-12-04", "holidays"],
    hours: ["06:00..08:00", "sunset-90m..23:00"],
    when: ["quay/gauge-1.currentLevel < alertLevel", "quay/pump-1.status = ok for 90s"],
    set: { dimmingLevel: { number: 33.125 } },
  };
  await cluster.call("ScheduleService/PutSchedule", { schedule });
  const original = await stored("city/christmas");
  const page = await openPage(browser, cluster, "/schedules/city/christmas/edit", { problems });
  await page.getByLabel("Name", { exact: true }).fill(MARKUP);
  await page.getByLabel("Time", { exact: true }).first().fill("5.30");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("heading", { name: MARKUP, exact: true }).waitFor();
  assert.deepEqual(await stored("city/christmas"), { ...original, title: MARKUP, hours: original.hours.with(0, "05:30..08:00") });

  const cookie = await cookieFor((await cluster.run("page", "open")).trim());
  const reader = await openPage(browser, cluster, "/schedules/city/christmas?from=2040-12-22", { problems, cookie, timezoneId: "Asia/Tokyo" });
  await reader.locator(".week li", { hasText: "22 Dec" }).getByText(/^05:30–08:00, 14:\d\d–23:00, if conditions hold$/).waitFor();
  await reader.locator(".week li", { hasText: "25 Dec" }).getByText("Public holiday").waitFor();
  assert.equal(await reader.locator(".twin-head :is(button, .button)").count(), 0);
  await reader.context().close();

  await page.getByRole("button", { name: "Remove" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await page.locator(".schedules .card").waitFor();
  await page.getByText(MARKUP).waitFor({ state: "detached" });
  await page.context().close();
  // The view may ask for the schedule once more while it is removed.
  assert.deepEqual(problems.splice(0).filter((problem) => !/404.*ScheduleService/.test(problem)), []);
});
