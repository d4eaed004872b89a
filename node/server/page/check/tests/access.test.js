// The page offers only what its user may do, and makes no call that is denied.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, cookieFor, until } from "./cluster.js";
import { browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { listedDevices, openPage, show, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

const NUMBER = "VALUE_TYPE_NUMBER";
const FAN = {
  name: "fan",
  attributes: [
    { number: 1, name: "heat", type: NUMBER },
    { number: 2, name: "speed", type: NUMBER, writable: true },
    { number: 3, name: "size", type: NUMBER, property: true },
    { number: 4, name: "neighbour", type: "VALUE_TYPE_TEXT", property: true, refersTo: ["heater"] },
    { number: 5, name: "limit", type: NUMBER, property: true, writable: true },
  ],
  commands: [{ name: "stop" }],
  alarms: ["hot high: heat > 90"],
};
const HEATER = { ...FAN, name: "heater" };
const DEVICES = ["north/fan", "north/heater", "south/fan", "south/heater"];

before(async () => {
  await start(1);
  await cluster.putKinds(HEATER, FAN);
  for (const name of DEVICES) await cluster.run("twin", "register", name, "--kind", name.split("/")[1], "neighbour=heater");
  await cluster.run("twin", "register", "north/tower", "--kind", "water_tank");
  await cluster.run("twin", "register", "north/pump", "--kind", "water_pump", "tank=tower");
  for (const name of ["north/fan", "south/heater"]) (await cluster.device(name)).types("heat=95");
  await until("two alarms", async () => /north\/fan[^]*south\/heater|south\/heater[^]*north\/fan/.test(await cluster.run("alarm", "list")));
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(closeWindows);

afterEach(async () => {
  const found = problems.splice(0);
  await Promise.all(browser.contexts().map((context) => context.close()));
  assert.deepEqual(found, []);
});

/**
 * Opens the page as a new client.
 * @param {string} name @param {string} path @param {string[]} grants such as `reader --kind fan`
 */
async function openAs(name, path, ...grants) {
  const profile = join(cluster.directory, `${name}.toml`);
  await cluster.run("client", "add", name, "--out", profile);
  for (const grant of grants) await changeRole("grant", name, grant);
  const link = await cluster.runWith(profile, ["page", "open", "--control"]);
  return openPage(browser, cluster, path, { problems, cookie: await cookieFor(link.trim()) });
}

/** @param {"grant" | "revoke"} verb @param {string} name @param {string} binding */
function changeRole(verb, name, binding) {
  const [role, ...scope] = binding.split(" ");
  return cluster.run("role", verb, role, `client:${name}`, ...scope);
}

/** Waits until the elements have exactly these texts, in any order. @param {Page} page @param {string} selector @param {string[]} texts */
async function has(page, selector, texts) {
  const look = async () => (await page.locator(selector).allTextContents()).map((text) => text.trim()).sort();
  const wanted = texts.toSorted();
  await until(selector, async () => (await look()).join() === wanted.join()).catch(async () => assert.deepEqual(await look(), wanted));
}

/** Waits until the table of devices has exactly these. @param {Page} page @param {string[]} names */
function lists(page, names) {
  return until(`the table has ${names}`, async () => (await listedDevices(page)).join() === names.join());
}

/**
 * The names of the buttons in the view of a device, without those of its history. It first waits for the button `awaited`.
 * @param {Page} page @param {string} name @param {string} [awaited]
 */
async function controlsOf(page, name, awaited) {
  await show(page, `/device/${name}`, `main:has(a[href="/devices?district=${name.split("/")[0]}"]) .attributes`);
  if (awaited) await page.getByRole("button", { name: awaited }).waitFor();
  const buttons = page.locator('main button:not(.history *)');
  return buttons.evaluateAll((all) => all.map((button) => button.ariaLabel ?? button.textContent));
}

test("a vendor sees and steers its own kind, and nothing else", async () => {
  const page = await openAs("vendor", "/", "operator --kind fan");
  await has(page, ".system-states h2", ["Other"]);
  await page.locator(".system-states").getByText(/^2 devices/).waitFor();
  await has(page, "nav li a", ["Today", "Alarms 1", "Orders", "Devices", "Other", "Wall"]);
  await has(page, ".account summary", ["vendor Operator"]);
  await show(page, "/devices", "td");
  await lists(page, ["north/fan", "south/fan"]);
  assert.deepEqual(await page.getByLabel("Kind").locator("option").allInnerTexts(), ["Any", "Fan"]);
  assert.equal(await page.getByRole("link", { name: "Add a device" }).count(), 0);

  assert.deepEqual(await controlsOf(page, "north/fan"), ["Take out of service", "Set Speed", "Stop", "Set Limit"]);
  await has(page, 'tr:has-text("Neighbour") td:nth-child(2):not(:has(a))', ["heater"]);
  await show(page, "/device/north/heater", "text=your roles do not include it");
  await show(page, "/cluster", "text=Your roles do not include this view");

  await show(page, "/alarms", ".alarms li");
  await page.getByRole("button", { name: "Acknowledge" }).click();
  await page.getByText("Acknowledged").waitFor();

  // Views ask less often after such an answer.
  assert.deepEqual(problems, []);
  const areDenials = await page.evaluate(async () => {
    const [{ mayBeDenial }, { read }] = await Promise.all([import("/access.js"), import("/api.js")]);
    const calls = [read("TwinService/GetTwin", { name: "districts/north/devices/heater" }), read("AuditService/ListAuditEntries", {}), read("TwinService/GetTwin", {})];
    return Promise.all(calls.map((call) => call.catch(mayBeDenial)));
  });
  assert.deepEqual(areDenials, [true, true, false]);
  await until("the browser has logged the refusals", () => problems.length === 3);
  problems.length = 0;
});

test("an operator sees the name of the colleague who has shelved an alarm, and a reader does not", async () => {
  await cluster.run("role", "grant", "operator", "night-shift@city.example", "--kind", "heater");
  const { address } = JSON.parse(await cluster.run("page", "open", "--for", "night-shift@city.example", "--json"));
  const colleague = await openPage(browser, cluster, "/alarms", { problems, cookie: await cookieFor(address) });
  await colleague.getByRole("checkbox", { name: /Heater/ }).check();
  await colleague.locator(".inbox-bar").getByRole("button", { name: "Shelve…" }).click();
  await colleague.getByRole("button", { name: "Shelve", exact: true }).click();

  const reader = await openAs("visitor", "/alarms?show=shelved", "reader");
  await reader.getByText(/Shelved by a colleague/).waitFor();
  const operator = await openAs("day-shift", "/alarms?show=shelved", "operator");
  await operator.getByText(/Shelved by night-shift@city.example/).waitFor();
  await operator.getByRole("button", { name: "End shelving" }).click();
  await operator.locator(".empty-state").waitFor();
});

test("a reader sees the whole city without a control, and is warned of the open cluster", async (context) => {
  await cluster.run("role", "grant", "admin", "certificates");
  context.after(() => cluster.run("role", "revoke", "admin", "certificates"));
  const page = await openAs("colleague", "/alarms", "reader");
  await page.getByRole("link", { name: "Heater, South" }).waitFor();
  assert.equal(await page.locator(".alarms :is(button, input)").count(), 0);
  assert.equal(await page.getByRole("link", { name: "Orders" }).count(), 0);
  assert.deepEqual(await controlsOf(page, "north/fan"), []);
  await show(page, "/systems/water/settings", ".settings");
  assert.equal(await page.locator(".panel button").count(), 0);
  await page.getByRole("link", { name: "Open to all certificates" }).click();
  await page.locator("main").getByText("kvarter role revoke admin certificates").waitFor();
  assert.equal(await page.locator("main button").count(), 0);

  await page.setViewportSize({ width: 390, height: 700 });
  await page.locator(".account summary").click();
  await page.getByText("Reader: the whole city").waitFor();
  assert.ok(((await page.getByRole("button", { name: "Log out" }).boundingBox())?.x ?? -1) >= 0);
  assert.deepEqual(await violations(page), []);
});

test("an operator of one district who reads all has controls only there", async () => {
  const page = await openAs("operator", "/alarms", "reader", "operator --district south");
  await page.getByRole("link", { name: "Fan, North" }).waitFor();
  await has(page, ".alarms li:has(button) .cause", ["Heater, South"]);
  assert.deepEqual(await controlsOf(page, "north/fan"), []);
  assert.deepEqual(await controlsOf(page, "south/fan"), ["Take out of service", "Set Speed", "Stop", "Set Limit"]);

  await show(page, "/orders?kind=fan", "text=devices that you may not control");
  assert.ok(await page.getByRole("button", { name: "Review" }).isDisabled());
  await has(page, 'label:has-text("District") option', ["Whole city", "South"]);
  await page.getByLabel("District").selectOption("south");
  await page.getByRole("button", { name: "Review" }).click();
  await page.getByRole("button", { name: "Send to 1 device" }).waitFor();
});

test("an engineer sets properties and services, but does not steer", async () => {
  const page = await openAs("engineer", "/devices?district=south&name=fan", "engineer --district north");
  await page.getByText("Your roles do not include the district “south”").waitFor();
  assert.deepEqual(await controlsOf(page, "north/fan", "Bind to a connector"), ["Change the title", "Rename or move", "Set Size", "Set Neighbour", "Set Limit", "Bind to a connector", "Exchange sensor", "Adjust the interval", "Set a delay", "Set silent hours"]);
  await page.getByRole("button", { name: "Set Limit" }).click();
  await page.locator("form").getByLabel("Set Limit").fill("7");
  await page.keyboard.press("Enter");
  const limit = page.locator('tr:has(th:text-is("Limit"))');
  await limit.getByText("7").waitFor();
  await page.getByRole("button", { name: "Set Limit" }).click();
  await page.getByRole("button", { name: "Remove Limit" }).click();
  await limit.getByText("–").waitFor();
  await show(page, "/systems/water/settings", ".modes button");
  await page.getByRole("button", { name: "Change: Minimum pressure" }).click();
  await page.getByLabel("Value in North").waitFor();
});

test("an open page follows its user's roles, and keeps nothing when the client is revoked", async () => {
  const page = await openAs("contractor", "/devices?kind=fan", "reader --district north", "operator --district south");
  await lists(page, ["north/fan", "south/fan"]);
  await changeRole("revoke", "contractor", "operator");
  await lists(page, ["north/fan"]);
  await page.getByRole("link", { name: "Orders" }).waitFor({ state: "detached" });
  assert.deepEqual(problems, []);

  await changeRole("revoke", "contractor", "reader");
  await page.getByText("You have no role").waitFor();
  await has(page, "nav li a", []);
  await changeRole("grant", "contractor", "reader --district south");
  await lists(page, ["south/fan"]);

  await cluster.run("client", "revoke", "contractor");
  await page.waitForURL((url) => !url.pathname.startsWith("/devices"));
  assert.doesNotMatch(await page.content(), /south/);
  // Calls that were under way when the last role ended were refused.
  problems.length = 0;
});

test("after a logout the browser gets no data", async () => {
  const page = await openPage(browser, cluster, "/devices?kind=fan", { cookie: await cookieFor((await cluster.run("page", "open")).trim()) });
  await lists(page, ["north/fan", "south/fan"]);
  await page.locator(".account summary").click();
  await page.getByRole("button", { name: "Log out" }).click();
  await page.waitForURL((url) => url.pathname === "/");
  assert.doesNotMatch(await page.content(), /north/);
  assert.equal((await page.request.get(new URL("/session", page.url()).href)).status(), 401);
});

test("revoking a vendor's role lists its holds, and lets the admin take them over", async () => {
  const profile = join(cluster.directory, "fanco.toml");
  await cluster.run("client", "add", "fanco", "--out", profile);
  await changeRole("grant", "fanco", "vendor --kind heater");
  await cluster.runWith(profile, ["twin", "set", "north/heater", "speed=0", "--for", "1h"]);
  const page = await openAs("chief", "/roles", "admin");
  await page.getByRole("button", { name: "Revoke: fanco" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Revoke", exact: true }).click();
  await page.getByRole("dialog").getByText("north/heater: speed=0").waitFor();
  await page.getByRole("button", { name: "Revoke and take over" }).click();
  await page.getByRole("button", { name: "Revoke: fanco" }).waitFor({ state: "detached" });
  assert.match(await cluster.run("twin", "holds"), /north\/heater.*client:chief/);
  // The first call was refused for lack of a choice.
  problems.length = 0;
});
