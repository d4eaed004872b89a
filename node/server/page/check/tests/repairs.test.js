// Taking a station out of service, exempting a device from a service, and moving devices.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { openPage, violations } from "./page.js";

before(async () => {
  await start(1);
  await cluster.register([twin("quay/well", "flood_level"), twin("quay/pump", "pump", { station: "well" }), twin("quay/star", "luminaire")]);
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(closeWindows);
afterEach(assertNoProblems);

/** @param {string} name @returns {Promise<Twin>} */
const stored = async (name) => (await cluster.call("TwinService/GetTwin", { name: fullName(name) })).twin;

test("a LoRaWAN bin gets a sensor that its connector has seen, and the old one is refused", async (context) => {
  const [old, fresh] = ["24e1240000000001", "24e1240000000002"];
  const secret = "a-secret-for-the-bins-of-the-quay";
  await cluster.register([twin("quay/bin-7", "waste_container", {}, { labels: { dev_eui: old.toUpperCase() } })]);
  const connector = await cluster.startConnector(secret, "--format", "chirpstack", "--kind", "waste_container", "--district", "quay");
  context.after(() => connector.process.kill());
  const levelAfter = async (/** @type {string} */ devEui, /** @type {number} */ fillingLevel) => {
    const body = JSON.stringify({ deviceInfo: { devEui }, object: { fillingLevel } });
    await fetch(`${connector.address}/?event=up`, { method: "POST", headers: { authorization: `Bearer ${secret}` }, body });
    return (await stored("quay/bin-7")).reported?.find(({ attribute }) => attribute === "fillingLevel")?.value?.number;
  };
  assert.equal(await levelAfter(old, 0.4), 0.4);
  assert.equal(await levelAfter(fresh, 0.1), 0.4);
  const page = await openPage(browser, cluster, "/device/quay/bin-7", { problems });
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Exchange sensor" }).click();
  await dialog.getByLabel("unknown sender").selectOption(fresh);
  assert.equal(await dialog.getByLabel("ID of the new sensor").inputValue(), fresh);
  await dialog.getByLabel("ID of the new sensor").fill(fresh.slice(1));
  await dialog.getByText("This is not one of the recent").waitFor();
  await dialog.getByLabel("ID of the new sensor").fill("24 E1 24 00 00 00 00 02");
  await dialog.getByRole("button", { name: "Exchange sensor" }).click();
  await dialog.getByLabel("That device is a duplicate").check();
  assert.deepEqual(await violations(page), []);
  await dialog.getByRole("button", { name: "Exchange sensor" }).click();
  await dialog.waitFor({ state: "hidden" });
  assert.equal(await levelAfter(fresh, 0.5), 0.5);
  assert.equal(await levelAfter(old, 0.6), 0.5);
  const { twins } = await cluster.call("TwinService/ListTwins", { parent: "districts/quay", kind: "waste_container" });
  assert.equal(twins.length, 1);
  await assert.rejects(cluster.run("twin", "exchange", "quay/star", "--sensor", fresh), /sensor_id: quay\/bin-7 has this sensor/);
  const danish = await openPage(browser, cluster, "/connectors", { problems, locale: "da-DK" });
  await danish.getByText("er en tidligere sensor for").waitFor();
});

test("an implausible final count can be confirmed, unless it repeats the last exchange", async () => {
  const name = "quay/meter";
  await cluster.register([twin(name, "water_meter")]);
  const meter = await cluster.device(name);
  const report = (/** @type {number} */ count, /** @type {number} */ total) => {
    meter.types(`waterConsumption=${count}`);
    return until(`the total ${total}`, async () => (await stored(name)).reported?.some(({ value }) => value?.number === total));
  };
  await report(100, 100);
  // The browser logs each refusal as an error, so `problems` is not passed.
  const page = await openPage(browser, cluster, `/device/${name}`);
  const dialog = page.getByRole("dialog");
  const submit = () => dialog.getByRole("button", { name: "Exchange sensor" }).click();
  const exchange = async (/** @type {string} */ finalCount) => {
    await page.getByRole("button", { name: "Exchange sensor" }).click();
    await dialog.getByLabel("Final count").fill(finalCount);
    await dialog.getByLabel("Starting count").fill("0");
    await submit();
  };
  await exchange("3000");
  await dialog.getByLabel("The counts are right.").check();
  await submit();
  await dialog.waitFor({ state: "hidden" });
  await page.getByRole("button", { name: "Correct the exchange" }).waitFor();
  await report(1, 3001);

  await exchange("3001");
  await dialog.getByText("cancel and choose “Correct the exchange”").waitFor();
  assert.equal(await dialog.getByLabel("The counts are right.").count(), 0);
  assert.deepEqual(await violations(page), []);
  await meter.leave();
});

test("an exchange that is entered later gets the time of the work, on the town's clock", async () => {
  const name = "quay/late-meter";
  await cluster.register([twin(name, "water_meter")]);
  // The browser logs each refusal as an error, so `problems` is not passed.
  const page = await openPage(browser, cluster, `/device/${name}`, { timezoneId: "Pacific/Chatham" });
  const dialog = page.getByRole("dialog");
  const submit = async (/** @type {string} */ action, /** @type {string} */ time) => {
    await dialog.getByLabel("Time of the exchange").fill(time);
    await dialog.getByRole("button", { name: action }).click();
  };
  const { timeZone = "UTC" } = await cluster.call("ClusterAdmin/GetClusterStatus");
  const storedTime = async () => new Date((await stored(name)).sensor?.exchangeTime ?? "").toLocaleString("sv", { timeZone });
  await page.getByRole("button", { name: "Exchange sensor" }).click();
  await dialog.getByLabel("ID of the new sensor").fill("70412");
  await submit("Exchange sensor", "2099-12-01T09:30");
  await dialog.getByText("The time must be in the past").waitFor();
  await submit("Exchange sensor", "2025-12-01T09:30");
  await dialog.waitFor({ state: "hidden" });
  assert.equal(await storedTime(), "2025-12-01 09:30:00");

  await page.getByRole("button", { name: "Correct the exchange" }).click();
  await submit("Correct the exchange", "2025-12-02T14:00");
  await dialog.waitFor({ state: "hidden" });
  assert.equal(await storedTime(), "2025-12-02 14:00:00");
});

test("a station is taken out with a kept hold, and put back", async () => {
  await cluster.run("twin", "set", "quay/pump", "speed=0");
  const page = await openPage(browser, cluster, "/device/quay/well", { problems });
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Take out of service" }).click();
  await dialog.getByText(/Nobody will be notified of/).waitFor();
  await dialog.getByLabel("The whole station").check();
  await dialog.getByLabel("Keep this value").check();
  await dialog.getByLabel("Reason").fill("New impeller");
  await dialog.getByLabel("Expected duration").fill("2 days");
  assert.deepEqual(await violations(page), []);
  await dialog.getByRole("button", { name: "Take out of service" }).click();
  await page.getByText(/New impeller.*noted by/).waitFor();
  assert.deepEqual((await stored("quay/pump")).desired?.map(({ holder, value }) => [holder, value]), [["repair", { number: 0 }]]);
  const table = await openPage(browser, cluster, "/devices?kind=pump", { problems });
  await table.locator("td .state", { hasText: "Out of service" }).waitFor();
  await table.goto(new URL("/", table.url()).href);
  await table.locator(".needs .row", { has: table.locator('a[href="/device/quay/pump"]') }).getByText(/New impeller.*noted by.*Since/).waitFor();
  await table.close();

  await page.getByRole("button", { name: "Put back in service" }).click();
  await dialog.getByText("Afterwards: 0").waitFor();
  await dialog.getByRole("button", { name: "Put back in service" }).click();
  await page.getByRole("button", { name: "Take out of service" }).waitFor();
  assert.equal((await stored("quay/pump")).outOfService, undefined);
});

test("a lamp is exempted from its service", async () => {
  const page = await openPage(browser, cluster, "/device/quay/star", { problems });
  await page.getByRole("button", { name: /^Exempt:/ }).click();
  await page.getByRole("button", { name: /^End exemption:/ }).waitFor();
  assert.deepEqual((await stored("quay/star")).exemptFrom, ["lighting"]);
});

test("a district is merged past an equal name with a held lamp, which is then renamed", async () => {
  await cluster.register([twin("north/star", "luminaire"), twin("north/moon", "luminaire", { upstream: "star" })]);
  await cluster.run("twin", "set", "north/star", "dimmingLevel=0");
  const page = await openPage(browser, cluster, "/devices?district=north", { problems });
  const dialog = page.getByRole("dialog");
  const preview = () => dialog.getByRole("button", { name: "Show what is affected" }).click();
  const confirm = async (/** @type {string} */ name) => {
    assert.deepEqual(await violations(page), []);
    await dialog.getByRole("button", { name }).click();
  };
  await page.getByText("2 devices", { exact: true }).waitFor();
  await page.getByRole("button", { name: "Move these" }).click();
  await dialog.getByRole("combobox").selectOption("quay");
  await preview();
  await dialog.getByText("The name quay/star is taken.").waitFor();
  await dialog.getByLabel("Prefix").fill("north");
  await preview();
  await dialog.getByLabel("Take the held values along").check();
  await confirm("Move now");

  await page.locator('a[href="/device/quay/north-star"]').click();
  await page.getByRole("button", { name: "Rename or move" }).click();
  await dialog.getByRole("textbox").fill("Åen Nord");
  await preview();
  await dialog.getByText("digits and hyphens, such as aaen-nord.").waitFor();
  await dialog.getByRole("textbox").fill("sun");
  await preview();
  await dialog.getByText("quay/moon gets the new name").waitFor();
  assert.equal(await dialog.getByLabel("Take the held values along").count(), 0);
  await confirm("Rename now");
  await page.waitForURL("**/device/quay/sun");
  await page.goto(new URL("/device/north/star", page.url()).href);
  await page.getByRole("link", { name: "quay/sun", exact: true }).click();
  assert.deepEqual((await stored("quay/sun")).desired?.map(({ value }) => value), [{ number: 0 }]);
  await page.getByRole("link", { name: "Edit", exact: true }).click();
  await page.getByRole("button", { name: "Retire" }).click();
  await dialog.getByText("quay/moon still names quay/sun").waitFor();
});
