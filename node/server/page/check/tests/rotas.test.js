// An on-call rota is made and swapped on the page, and a person limits the page's alarms to their own systems.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { NOON_ZONE, PATIENCE_MS, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { openPage, violations } from "./page.js";

/** Writes its record as a notifier does. @param {string} name @param {object} [wants] */
async function addReceiver(name, wants) {
  const record = `city/receiver-${name}`;
  await cluster.register([twin(record, "receiver")]);
  const set = [{ attribute: "receiver", value: { text: `${name} (${name}@example.org)` } }, { attribute: "delivered", value: { text: "1f" } }];
  if (wants) set.push({ attribute: "wants", value: { text: JSON.stringify(wants) } });
  await cluster.call("TwinService/PatchDesired", { name: fullName(record), set, ifVersion: (await cluster.twin(record)).version });
}

before(() => start(1, { KVARTER_NODE__CITY__TIME_ZONE: NOON_ZONE }), { timeout: 2 * PATIENCE_MS });
after(stop);
afterEach(closeWindows);
afterEach(assertNoProblems);

test("a swap puts a colleague on duty until it is removed", async () => {
  await addReceiver("anna");
  await addReceiver("bo");
  const page = await openPage(browser, cluster, "/alarms", { problems });
  const press = (/** @type {string} */ name) => page.getByRole("button", { name, exact: true }).click();
  const onDuty = page.locator(".row", { hasText: "On duty now" }).locator(".row-title");
  await page.getByRole("link", { name: "On call" }).click();
  await press("New rota");
  await page.getByLabel("Name", { exact: true }).fill("Water");
  await page.getByLabel("Week 1").selectOption("anna");
  await page.getByLabel("Week 2").selectOption("bo");
  const monday = await page.getByLabel("First week begins").inputValue();
  await press("Save");
  await onDuty.getByText("anna").waitFor();

  const unswapped = join(cluster.directory, "unswapped.yaml");
  await writeFile(unswapped, await cluster.run("config", "export"));
  await press("Swap duty");
  assert.equal(await page.getByLabel("Who takes the duty").inputValue(), "bo");
  await page.getByLabel("First day").fill(monday);
  assert.deepEqual(await violations(page), []);
  await press("Save");
  await onDuty.getByText("bo", { exact: true }).waitFor();
  const exported = join(cluster.directory, "city.yaml");
  await writeFile(exported, await cluster.run("config", "export"));
  await press("Remove swap");
  await onDuty.getByText("anna").waitFor();

  assert.match(await cluster.run("config", "apply", exported, "--dry-run"), /rota water: changed/);
  assert.match(await cluster.run("config", "apply", exported), /rota water: changed/);
  assert.match(await cluster.run("rota", "list"), /T08:00: bo/);
  assert.match(await cluster.run("config", "apply", exported), /nothing to change/);
  assert.match(await cluster.run("config", "apply", unswapped, "--dry-run"), /loses its swap/);

  await until("the rota starts the alarm service", () => cluster.run("service", "set", "city/alarms", "escalateAfter=120").then(() => true, () => false));
});

test("a swap in the past gets a warning and changes no past duty, and an overridden one is marked", async () => {
  await addReceiver("carl");
  await addReceiver("dora");
  await cluster.run("rota", "remove", "water");
  await cluster.run("rota", "put", "lamps", "carl", "--from", "2020-01-06");
  const listed = async () => (await cluster.call("RotaService/ListRotas", { pastDays: 7 })).rotas[0];
  await until("carl has been on duty for a second", async () => (await listed()).past.shifts);
  await cluster.run("rota", "put", "lamps", "carl", "dora");
  assert.match(await cluster.run("rota", "swap", "lamps", "2020-01-06..2099-01-01", "--to", "dora"), /warning: .* begins in the past/);
  assert.match(await cluster.run("rota", "swap", "lamps", "2021-01-04", "--to", "dora"), /warning: .* lies in the past/);
  assert.match(await cluster.run("rota", "list", "--past", "7"), /its past is known from .*\n.*\n.* carl *\n/);

  const page = await openPage(browser, cluster, "/on-call", { problems });
  const press = (/** @type {string} */ name) => page.getByRole("button", { name, exact: true }).click();
  await press("Swap duty");
  await page.getByLabel("Who takes the duty").selectOption("carl");
  await page.getByLabel("First day").fill("2021-01-03");
  await page.getByLabel("Last day").fill("2021-01-06");
  await press("Save");
  await page.getByRole("alert").getByText("it lies in the past").waitFor();
  await page.getByText("overridden by a later swap", { exact: true }).waitFor();

  await press("Past duties");
  const past = page.locator(".card", { has: page.getByRole("heading", { name: "Past duties" }) });
  await past.getByText("Duties are known from").waitFor();
  assert.equal(await past.locator(".row-title").last().textContent(), "carl");
  await past.locator(".row").first().getByText("still running").waitFor();
  assert.deepEqual(await violations(page), []);

  await page.keyboard.press("Escape");
  await past.waitFor({ state: "detached" });
  assert.equal(new URL(page.url()).pathname, "/on-call");

  await cluster.run("rota", "swap", "lamps", "2099-02-01..2099-02-05", "--to", "dora");
  assert.match(await cluster.run("rota", "swap", "lamps", "2099-02-02", "--to", "carl"), /warning: the earlier swap of 2099-02-01.* partly overridden/);
  assert.match(await cluster.run("rota", "swap", "lamps", "2099-02-02", "--to", "dora"), /warning: this replaces the earlier swap/);
});

test("a limit to one's own systems hides the other alarms, says so, and is remembered for that person", async () => {
  await cluster.register([twin("quay/lamp", "luminaire"), twin("quay/bin", "waste_container")]);
  (await cluster.device("quay/lamp")).types("status=defectiveLamp");
  (await cluster.device("quay/bin")).types("status=burning");
  const page = await openPage(browser, cluster, "/alarms", { problems });
  const press = (/** @type {string} */ name) => page.getByRole("button", { name, exact: true }).click();
  const lamp = page.locator(".alarm", { hasText: "Defective lamp" });
  const bin = page.locator('.alarm:has(a[href$="quay/bin"])');
  await lamp.waitFor();
  await bin.waitFor();
  await press("My systems");
  await press("Lighting");
  await bin.waitFor({ state: "detached" });
  assert.equal(await lamp.count(), 1);
  assert.deepEqual(await violations(page), []);

  await page.goto(new URL("/", page.url()).href);
  await page.getByText(/^Alarms are limited to your systems: Lighting\. [1-9] open alarms? (is|are) hidden/).waitFor();
  await page.locator(".needs").getByText("Defective lamp").waitFor();
  assert.equal(await page.locator('.needs a[href$="quay/bin"]').count(), 0);

  const seen = await page.evaluate(async () => {
    const [{ admits, ownSystems }, { caller }] = await Promise.all([import("/own_systems.js"), import("/access.js")]);
    const admitted = [[], ["receiver"], ["pump", "luminaire"], ["pump"]].map(admits);
    const own = caller.value;
    caller.value = { ...own, subject: "client:colleague" };
    const ofColleague = ownSystems.value;
    caller.value = own;
    return { admitted, ofColleague };
  });
  assert.deepEqual(seen, { admitted: [true, true, true, false], ofColleague: [] });
  const kindsOfShared = await page.evaluate(async () => {
    const [{ aboutKindsOf }, { Content }] = await Promise.all([import("/alarms.js"), import("/content.js")]);
    return ["hill/pump quay/basin", ""].map((text) => {
      const properties = { memberCount: { number: 900 }, memberKinds: { text } };
      const shared = /** @type {any} */ ({ device: { name: "districts/city/devices/shared", kind: "alarm", properties } });
      return aboutKindsOf(new Content("alarm", shared));
    });
  });
  assert.deepEqual(kindsOfShared, [["pump", "basin"], []]);
  await page.goto(new URL("/alarms", page.url()).href);
  await press("Show all systems");
  await bin.waitFor();
  assert.equal(await page.locator(".notice.limit").count(), 0);
});

test("a rota selects a city system, and the page says who would be told", async () => {
  await addReceiver("carl");
  await cluster.register([twin("quay/pump-1", "pump")]);
  const page = await openPage(browser, cluster, "/on-call", { problems });
  await page.getByRole("button", { name: "New rota" }).click();
  await page.getByLabel("Name", { exact: true }).fill("pumps");
  await page.getByLabel("Week 1").selectOption("carl");
  await page.getByLabel("Alarms for this rota").selectOption("some");
  await page.getByRole("checkbox", { name: "Water and floods" }).check();
  await page.getByRole("group", { name: "Districts" }).getByRole("checkbox", { name: "Quay" }).check();
  const labels = page.getByLabel("Labels, such as");
  await labels.fill("owner=nobody");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.getByRole("alert").getByText("Correct the field “Labels”").waitFor();
  assert.equal(await labels.getAttribute("aria-invalid"), "true");
  await until("the browser has logged the refusal", async () => problems.length > 0);
  assert.match(problems.pop() ?? "", /400/);
  await labels.fill("");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.getByText(/pumps.* gets: .*Water and floods.*Quay/).waitFor();

  await page.getByRole("link", { name: "Who is told?" }).click();
  await page.getByLabel("Alarm, work order or device").fill("quay/pump-1");
  await page.getByRole("button", { name: "Show the receivers" }).click();
  // No notifier runs in this test, so no receiver works.
  await page.locator(".row", { hasText: "carl" }).getByText(/Not told until a notifier runs · no working receiver admits it/).waitFor();
  assert.deepEqual(await violations(page), []);
});

test("the page warns if the rest is only taken from a higher severity than an owner's", async () => {
  const settings = { room: { severity: "medium", selection: { rest: true } }, lamps: { severity: "low", selection: { systems: ["lighting"] } } };
  for (const [name, wants] of Object.entries(settings)) await addReceiver(name, wants);
  const page = await openPage(browser, cluster, "/on-call", { problems });
  await page.getByText("can therefore go to lamps").waitFor();
  assert.match(await cluster.run("rota", "list"), /warning: room gets the rest only from the severity medium/);
});
