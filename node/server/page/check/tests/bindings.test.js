// Binding devices to connectors: when adding one, from a connector's unknown senders, and on a device's page.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { openPage, show, violations } from "./page.js";

const SECRET = "a-secret-for-the-bins-of-the-quay";
const [ADDED, LISTED] = ["24e1240000000001", "24e1240000000002"];

before(async () => {
  await start(1);
  await cluster.register([twin(`quay/${LISTED}`, "waste_container", {}, { title: "Listed bin" }), twin("quay/lamp", "luminaire")]);
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(closeWindows);
afterEach(assertNoProblems);

/** @param {string} name `{district}/{device}` @returns {Promise<string | undefined>} */
const connectorOf = async (name) => (await cluster.twin(name)).binding?.connector;

test("a new bin, the bin of an unknown sender and the lamp of another gateway are bound to a connector", async (context) => {
  const connector = await cluster.startConnector(SECRET, "--format", "chirpstack", "--id-label", "dev_eui", "--district", "quay", "--name", "lora");
  context.after(() => connector.process.kill());
  const isAccepted = async (/** @type {string} */ devEui) => {
    const body = JSON.stringify({ deviceInfo: { devEui }, object: { fillingLevel: 0.4 } });
    return (await fetch(`${connector.address}/?event=up`, { method: "POST", headers: { authorization: `Bearer ${SECRET}` }, body })).ok;
  };
  const page = await openPage(browser, cluster, "/add?kind=waste_container&district=quay", { problems });
  const dialog = page.getByRole("dialog");
  const bind = () => dialog.getByRole("button", { name: "Bind", exact: true }).click();

  await page.getByLabel("Name for gateways").fill("bin-1");
  await page.getByLabel("Sensor ID").fill(ADDED.toUpperCase());
  await page.getByText("If you choose none, the device stays unbound").waitFor();
  await page.getByRole("combobox", { name: /^Connector/ }).selectOption({ label: "quay/lora" });
  await page.getByRole("button", { name: "Add the device" }).click();
  await page.getByText("The device is bound to quay/lora.").waitFor();
  await until("the new bin reports", () => isAccepted(ADDED));

  // This bin has its DevEUI only as its name, which a connector with `--id-label` ignores.
  assert.equal(await isAccepted(LISTED), false);
  await show(page, "/connectors", ".connector");
  await page.getByRole("button", { name: "Bind Listed bin" }).click();
  await bind();
  await dialog.waitFor({ state: "hidden" });
  assert.equal(await connectorOf(`quay/${LISTED}`), fullName("quay/lora"));
  await until("the listed bin reports", () => isAccepted(LISTED));

  const lamp = await cluster.device("quay/lamp");
  await show(page, "/device/quay/lamp", '[data-name="quay/lamp"]');
  await page.getByRole("button", { name: "Bind to a connector" }).click();
  await dialog.getByRole("combobox").selectOption({ label: "quay/lora" });
  await bind();
  await dialog.getByText("cannot confirm that it has stopped").waitFor();
  assert.equal(await connectorOf("quay/lamp"), undefined);
  assert.deepEqual(await violations(page), []);
  await lamp.leave();
  await dialog.getByLabel("The old gateway has stopped").check();
  await bind();
  await dialog.waitFor({ state: "hidden" });
  assert.equal(await connectorOf("quay/lamp"), fullName("quay/lora"));

  await show(page, "/edit/quay/lora", ".device-form");
  await page.getByRole("button", { name: "Retire" }).click();
  await dialog.getByText("3 devices are still bound to this connector").waitFor();
  await dialog.getByText("kvarter twin bind --from quay/lora").waitFor();
});

test("a pump gets its tag when it is added, and its page shows and changes that", async () => {
  const connector = fullName("lift/scada");
  await cluster.register([twin("lift/scada", "connector")]);
  await cluster.call("ConnectorService/ClaimDevices", { connector, protocol: "opcua", devices: [{ device: connector }] });
  const page = await openPage(browser, cluster, "/add?kind=pump&district=lift", { problems });
  await page.getByLabel("Name for gateways").fill("pump-1");
  await page.getByLabel("Sensor ID").fill("serial-7");
  await page.getByRole("combobox", { name: /^Connector/ }).selectOption({ label: "lift/scada" });
  await page.getByLabel("Tag, such as").fill("Station1.Pump1");
  await page.getByRole("button", { name: "Add the device" }).click();
  await page.getByText("Tag: Station1.Pump1").waitFor();
  await page.getByRole("table", { name: "OPC UA or BACnet connection" }).waitFor();

  await page.getByRole("button", { name: "Change the binding" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Tag (case matters").fill("STATION1.Pump1");
  await dialog.getByRole("button", { name: "Bind", exact: true }).click();
  await dialog.waitFor({ state: "hidden" });
  assert.equal((await cluster.twin("lift/pump-1")).binding.address, "STATION1.Pump1");
});

test("the page of a plant says at once that it is overridden on site", async () => {
  await cluster.register([twin("lift/pump-2", "pump")]);
  const pump = await cluster.device("lift/pump-2");
  await cluster.set("lift/pump-2", "speed", { number: 40 });
  const page = await openPage(browser, cluster, "/device/lift/pump-2", { problems });
  pump.types("plantStatus=overridden");
  const notice = page.getByText("The plant follows a value that was set on site.");
  await notice.waitFor();
  await page.getByText("The plant may not follow this: Overridden on site").waitFor();
  assert.deepEqual(await violations(page), []);
  await page.locator(".twin-alarm", { hasText: "Overridden on site" }).locator(notice).waitFor();
  assert.equal(await page.locator(".twin-alarm, .repair-notice").count(), 1);
  pump.types("plantStatus=ok");
  await notice.waitFor({ state: "hidden" });
});

test("an operator resumes control of an overridden plant, and accepts its new equipment, each after a question", async () => {
  const name = "lift/pump-3";
  const connector = fullName("lift/plants");
  await cluster.register([twin(name, "pump")]);
  await cluster.call("ConnectorService/ClaimDevices", { connector, protocol: "modbus", devices: [{ device: fullName(name) }] });
  const stored = async () => (await cluster.twin(name)).binding.plant;
  const steps = [
    { plant: { overridden: ["speed"] }, action: "Resume control", warning: "can start a machine" },
    { plant: { identity: "device 1", otherIdentity: "device 2" }, action: "Accept the new equipment", warning: "only if the equipment was replaced" },
  ];
  for (const [confirmations, { plant, action, warning }] of steps.entries()) {
    await cluster.call("ConnectorService/RecordPlants", { connector, devices: [{ device: fullName(name), plant: { ...plant, confirmations } }] });
    const page = await openPage(browser, cluster, `/device/${name}`, { problems });
    await page.getByRole("button", { name: action }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText(warning).waitFor();
    assert.deepEqual(await violations(page), []);
    assert.equal(Number((await stored()).confirmations ?? 0), confirmations);
    await dialog.getByRole("button", { name: action }).click();
    await dialog.waitFor({ state: "hidden" });
    assert.equal(Number((await stored()).confirmations), confirmations + 1);
  }
  assert.equal((await stored()).identity, "device 2");
});

test("when a connector is killed, a held device says that its values are the last known ones, and the alarm counts only devices", async (context) => {
  await cluster.register([twin("works/p1", "water_pump"), twin("works/p2", "water_pump")]);
  const connector = await cluster.startConnector(SECRET, "--district", "works", "--name", "scada");
  context.after(() => connector.process.kill());
  const request = { method: "POST", headers: { authorization: `Bearer ${SECRET}` }, body: '{"running": true}' };
  for (const name of ["p1", "p2"]) await until(`${name} reports`, async () => (await fetch(`${connector.address}/devices/${name}`, request)).ok);
  await cluster.set("works/p1", "running", { boolean: true });
  const page = await openPage(browser, cluster, "/device/works/p1", { problems });
  const doubt = page.getByText("these are the last known values. The device may have returned to its local control.");
  await page.getByText("Set by you").waitFor();
  await doubt.waitFor({ state: "hidden" });
  connector.process.kill("SIGKILL");
  await doubt.waitFor();
  await page.locator(".twin-alarm", { hasText: "2 devices behind the gateway “works/scada”" }).waitFor();

  await show(page, "/device/works/p2", '[data-name="works/p2"] .badge.noContact');
  assert.equal(await doubt.count(), 0);
});

test("only the attribute that is overridden on site has a warning", async () => {
  const page = await openPage(browser, cluster, "/", { problems });
  const warned = await page.evaluate(async () => {
    const { isAttributeOverridden, plantFault } = /** @type {any} */ (await import("/fieldbus.js"));
    const texts = { plantStatus: "overridden", plantError: "any wording for temperature", plantOverrides: "mode,temperatureSetpoint" };
    const reported = Object.entries(texts).map(([attribute, text]) => ({ attribute, value: { text }, observeTime: "2026-01-01T00:00:00Z" }));
    return ["temperatureSetpoint", "mode", "temperature"].filter((name) => isAttributeOverridden({ reported }, { name }) || plantFault({ reported }));
  });
  assert.deepEqual(warned, ["temperatureSetpoint", "mode"]);
});
