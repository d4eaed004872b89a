// Forms send what was typed. The tests type as people do, while a device keeps reporting and the page is drawn again.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { listedDevices, openPage, redraw, show, type } from "./page.js";

const NUMBER = "VALUE_TYPE_NUMBER";
const LEVEL = { name: "level", type: NUMBER, minimum: 0, maximum: 100 };
const FOUNTAIN = {
  name: "fountain",
  attributes: [
    { number: 1, ...LEVEL, writable: true },
    { number: 2, name: "pattern", type: "VALUE_TYPE_ENUM", values: ["jet", "mist", "wave"], writable: true },
    { number: 3, name: "lit", type: "VALUE_TYPE_BOOLEAN", writable: true },
    { number: 4, name: "aim", type: "VALUE_TYPE_POINT", writable: true },
    { number: 5, name: "limit", type: NUMBER, writable: true },
    { number: 6, name: "heat", type: NUMBER },
  ],
  commands: [{ name: "spray", arguments: [LEVEL], sets: { level: "level" } }],
  alarms: ["hot high: heat > 90"],
};

/** @type {import("playwright-core").Page} */
let page;
/** @type {import("./cluster.js").Device} */
let fountain;
/** @type {NodeJS.Timeout} */
let reporting;

before(async () => {
  await start(1);
  await cluster.putKinds(FOUNTAIN);
  const devices = ["Algade", "Torvet"].map((street, index) => twin(`park/fountain-${index}`, "fountain", {}, { labels: { street } }));
  await cluster.register([...devices, twin("park/order-1", "work_order")]);
  fountain = await cluster.device("park/fountain-0");
  let round = 0;
  reporting = setInterval(() => {
    round += 1;
    fountain.types(`level=${60 + (round % 37)} pattern=${round % 3 ? "jet" : "mist"} heat=95`);
  }, 300);
  page = await openPage(browser, cluster, "/", { problems });
}, { timeout: 2 * PATIENCE_MS });

after(async () => {
  clearInterval(reporting);
  await stop();
});

afterEach(assertNoProblems);

/** Opens the form of an attribute, and returns its field. @param {string} title */
async function openForm(title) {
  await page.getByRole("button", { name: new RegExp(`^(Set|Take over:) ${title}$`) }).click();
  return page.locator("form").getByLabel(`Set ${title}`);
}

/** Presses Set, and returns the desired value that the cluster has then. @param {string} device @param {string} attribute */
async function submit(device, attribute) {
  await redraw(page);
  await page.locator("form").getByRole("button", { name: /^(Set|Take over)$/ }).click();
  await page.locator("form").waitFor({ state: "detached" });
  return cluster.desired(device, attribute);
}

/** Waits until the page shows another reported value. @param {string} title */
async function nextReading(title) {
  const cell = page.locator("tr", { has: page.getByRole("rowheader", { name: title }) }).locator("td").first();
  const before = await cell.innerText();
  await until(`${title} changes`, async () => (await cell.innerText()) !== before);
}

test("Set sends what was typed while the device reports other values", async () => {
  await show(page, "/device/park/fountain-0", '.attributes td:has-text("95")');
  await type(await openForm("Level"), "25");
  await nextReading("Level");
  const level = await submit("park/fountain-0", "level");
  assert.deepEqual(level.value, { number: 25 });
  assert.ok(level.untilTime, "an override ends by itself");

  await (await openForm("Pattern")).selectOption("wave");
  await nextReading("Pattern");
  assert.deepEqual((await submit("park/fountain-0", "pattern")).value, { text: "wave" });

  await type(await openForm("Aim"), "56.15, 10.2");
  assert.deepEqual((await submit("park/fountain-0", "aim")).value, { point: { latitude: 56.15, longitude: 10.2 } });
});

test("a decimal comma is understood, and a doubtful number is refused", async () => {
  await show(page, "/device/park/fountain-1", '[data-name="park/fountain-1"] .attributes');
  const field = await openForm("Limit");
  for (const [typed, message] of [["1,500", "is ambiguous"], ["2x", "is not a number"], [" ", "is not a number"]]) {
    await type(field, typed);
    await page.keyboard.press("Enter");
    await page.getByText(`“${typed.trim()}” ${message}`).waitFor();
  }
  await type(field, "2,5");
  const limit = await submit("park/fountain-1", "limit");
  assert.deepEqual([limit.value, limit.untilTime], [{ number: 2.5 }, undefined]);
});

test("an assignment has the lifetime of personal data; a closed work order and the setting of a service have no end", async () => {
  await show(page, "/device/park/order-1", ".attributes");
  await type(await openForm("Assigned to"), "Ida");
  const assignment = await submit("park/order-1", "assignedTo");
  await (await openForm("Status")).selectOption("done");
  const status = await submit("park/order-1", "status");
  await page.locator(".state").getByText("Closed").waitFor();
  await show(page, "/device/city/alarms", '[data-name="city/alarms"] .attributes');
  await type(await openForm("Escalate after"), "10 min");
  const setting = await submit("city/alarms", "escalateAfter");
  assert.deepEqual(assignment.value, { text: "Ida" });
  assert.equal(Math.round((Date.parse(assignment.untilTime) - Date.now()) / 86_400_000), 90);
  assert.deepEqual([status, setting].map(({ value, untilTime }) => [value, untilTime]), [
    [{ text: "done" }, undefined],
    [{ number: 600 }, undefined],
  ]);
});

test("a device that reports and has an alarm does not say Normal", async () => {
  await show(page, "/device/park/fountain-0", ".state .alarm");
  await page.getByText("Hot: Heat is 95, which is above the limit of 90").waitFor();
  await until("it only says Alarm", async () => (await page.locator(".state").innerText()).trim() === "◆ Alarm");
  await show(page, "/devices?state=alarm&kind=fountain", "td .state .alarm");
  assert.deepEqual(await listedDevices(page), ["park/fountain-0"]);
});

test("a command and the note of an alarm have what was typed", async () => {
  await show(page, "/device/park/fountain-0", '.attributes td:has-text("95")');
  await page.getByRole("button", { name: "Spray" }).click();
  await type(page.locator("form").getByLabel("Level"), "12");
  await nextReading("Level");
  await page.getByRole("button", { name: "Send" }).click();
  await fountain.says("command spray level=12");
  fountain.types("done");

  await show(page, "/alarms", ".alarms li");
  const alarm = page.locator(".alarms li", { hasText: "Fountain 0, Algade" });
  await alarm.getByRole("checkbox").check();
  await type(page.getByLabel("Note"), "On my way");
  await page.locator(".inbox-bar").getByRole("button", { name: "Acknowledge" }).click();
  await alarm.locator("q", { hasText: "On my way" }).waitFor();
});

test("the search and the filters of the table keep what is typed", async () => {
  await show(page, "/devices?kind=fountain", "td a");
  await page.getByRole("button", { name: "More filters" }).click();
  const fields = [["Name, title or street", "Fount"], ["Condition", "level > 50"], ["Label", "street=Algade"], ["Search", "park"]];
  const field = (/** @type {string} */ label) => page.getByLabel(label, { exact: true }).and(page.locator("input"));
  for (const [label, text] of fields) await type(field(label), text);
  for (const [label, text] of fields) assert.equal(await field(label).inputValue(), text);
  await page.getByText("1 device", { exact: true }).waitFor();
  assert.deepEqual(await listedDevices(page), ["park/fountain-0"]);
  await field("Search").clear();
});

test("a filter that is not understood is an error, and selects nothing", async () => {
  const wrong = [
    ["label", "Algade"],
    ["label", "street:Algade"],
    ["label", "street!=Algade"],
    ["label", "street="],
    ["where", "level"],
    ["where", "level 50"],
    ["where", "level == 50"],
    ["where", "level > high"],
    ["where", "level > 5 and heat < 9"],
    ["where", "street = Algade"],
    ["where", "lit = on"],
    ["where", "pattern != fog"],
  ];
  for (const [field, text] of wrong) {
    const query = new URLSearchParams({ kind: "fountain", [field]: text });
    await show(page, `/orders?${query}`, "form.order");
    assert.ok(await page.locator(".error").isVisible(), text);
    assert.ok(await page.getByRole("button", { name: "Review" }).isDisabled(), text);
    await show(page, `/devices?${query}`, ".device-filters ~ .error");
    assert.equal(await page.locator("td").count(), 0, text);
  }
});

test("a review counts only for the order that it was made for", async () => {
  await show(page, "/orders", ".orders-head .button");
  await show(page, "/orders?kind=fountain", "form.order");
  const send = page.getByRole("button", { name: /^Send to/ });
  const review = async () => {
    await page.getByRole("button", { name: "Review" }).click();
    await send.waitFor();
  };
  await type(page.getByLabel("Level"), "7");
  await page.getByText("More filters").click();
  await page.getByText("Waves and failures").click();
  const changes = [
    () => type(page.getByLabel("Label"), "street=Algade"),
    () => type(page.getByLabel("Condition"), "heat>1"),
    () => page.getByLabel("District").selectOption("park"),
    () => type(page.getByLabel("Devices in a wave"), "3"),
    () => type(page.getByLabel("Failures allowed"), "4"),
    () => type(page.getByLabel("Level"), "8"),
    () => page.getByRole("button", { name: "1 h" }).click(),
  ];
  for (const change of changes) {
    await review();
    await change();
    await send.waitFor({ state: "detached" });
  }

  await review();
  const sent = page.waitForRequest(/StartOrder/);
  await page.getByRole("button", { name: "Send to 1 device" }).click();
  const { parent, filter, waveSize, failuresMax, holdTime } = (await sent).postDataJSON().plan;
  assert.deepEqual([parent, filter.labels, waveSize, failuresMax, holdTime], ["districts/park", { street: "Algade" }, "3", "4", "3600s"]);
  await fountain.says("command spray level=8");
});
