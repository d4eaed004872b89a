// Adding, editing and importing devices, and the views of connectors and roles, in Chromium with a cluster of one node.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, cookieFor, fullName, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, show, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page @typedef {import("playwright-core").Locator} Locator */

const NEIGHBOUR = {
  name: "districts/old-town/devices/bin-7",
  kind: "waste_container",
  location: { latitude: 56.15, longitude: 10.21 },
  labels: { street: "Algade" },
};
/** As a Danish spreadsheet saves it: Windows-1252, a title row, semicolons, decimal commas, UTM. */
const BINS = Buffer.from([
  "Beholdere 2026",
  "Nr.;Navn;Øst;Nord;Størrelse;Vej",
  "B-001;Bøgevej 1;575.170,39;6.223.433,63;1.100;Bøgevej",
  "B-002;Åboulevarden 2;575.230,55;6.223.546,01;240;Åboulevarden",
  "B-003;Torvet 3;575.240,55;6.223.556,01;stor;Torvet",
].join("\r\n"), "latin1");

/** @type {Page} */
let page;
/** @type {Page} */
let phone;
let clicks = 0;

before(async () => {
  await start(1);
  await cluster.register([NEIGHBOUR]);
  page = await openPage(browser, cluster, "/devices", { problems });
  phone = await openPage(browser, cluster, "/devices", { problems, locale: "da-DK", viewport: { width: 390, height: 844 }, hasTouch: true });
}, { timeout: 2 * PATIENCE_MS });

after(stop);

afterEach(() => {
  clicks = 0;
  assertNoProblems();
});

/** @param {Locator} target */
function click(target) {
  clicks += 1;
  return target.click();
}

/** A choice takes two clicks. @param {Page} shown @param {string} name @param {string} label */
function choose(shown, name, label) {
  clicks += 2;
  return shown.locator("main").getByRole("combobox", { name: new RegExp(`^${name}`) }).selectOption({ label });
}

/** @param {Page} shown @param {string} label @param {string} text */
function fill(shown, label, text) {
  clicks += 1;
  return shown.locator("main").getByLabel(label).fill(text);
}

/** @param {Page} shown @param {Buffer} buffer */
function chooseFile(shown, buffer) {
  clicks += 2;
  return shown.locator('input[type="file"]').setInputFiles({ name: "list.csv", mimeType: "text/csv", buffer });
}

/** @param {string} name `{district}/{device}` @returns {Promise<any>} */
async function deviceOf(name) {
  const { twins } = await cluster.call("TwinService/BatchGetTwins", { names: [fullName(name)] });
  return twins?.[0].device;
}

/** @param {Page} shown */
async function assertAccessible(shown) {
  assert.deepEqual(await violations(shown), []);
  assert.ok(await shown.locator("main").evaluate((main) => main.scrollWidth <= window.innerWidth));
}

test("a device is added with a pin on a phone in 7 taps, and gets the district, the street and the next name of its neighbour", async () => {
  await phone.locator(".device-list a").first().waitFor();
  await click(phone.getByRole("link", { name: "Tilføj en enhed" }));
  await choose(phone, "Type", "Affaldsbeholder");
  await phone.locator("canvas.city").waitFor();
  await click(phone.locator(".map-canvas"));
  await until("the street is suggested", async () => (await phone.locator("main").getByLabel("Vej", { exact: true }).inputValue()) === "Algade");
  await fill(phone, "Titel", "Ved kirken");
  clicks += 1;
  await phone.locator('[name="binCapacity"]').fill("240,5");
  await assertAccessible(phone);
  await click(phone.getByRole("button", { name: "Tilføj enheden" }));
  await phone.getByRole("heading", { name: "Ved kirken" }).waitFor();
  assert.equal(clicks, 7);

  const { location, title, labels, properties } = await deviceOf("old-town/bin-8");
  assert.deepEqual([title, labels, properties], ["Ved kirken", { street: "Algade" }, { binCapacity: { number: 240.5 } }]);
  assert.ok(Math.hypot(location.latitude - 56.15, location.longitude - 10.21) < 0.0005, JSON.stringify(location));
});

test("a name that is taken, a position off the Earth and a value out of range change nothing", async () => {
  await show(page, "/add?kind=waste_container&district=old-town", '[name="binCapacity"]');
  const refuses = async (/** @type {string} */ text) => {
    await page.getByRole("button", { name: "Add the device" }).click();
    await page.getByRole("alert").getByText(text).waitFor();
  };
  await fill(page, "Name for gateways", "bin-7");
  await refuses("already has a device named bin-7");
  await fill(page, "Name for gateways", "Bin 9");
  await refuses("only lower-case letters");
  await fill(page, "Name for gateways", "bin-9");
  await fill(page, "Position", "95, 10");
  await refuses("is not a latitude and a longitude");
  await fill(page, "Position", "");
  await page.locator('[name="binCapacity"]').fill("-1");
  await refuses("the minimum is");
  assert.deepEqual([await deviceOf("old-town/bin-7"), await deviceOf("old-town/bin-9")], [NEIGHBOUR, undefined]);
});

test("a device is moved, keeps what others changed meanwhile, and is retired only after a confirmation", async () => {
  await show(page, "/device/old-town/bin-8", "h1");
  await page.getByRole("link", { name: "Edit", exact: true }).click();
  await page.locator('[name="binCapacity"]').waitFor();
  const before = await deviceOf("old-town/bin-8");
  const meanwhile = { ...before, title: "At the church", labels: { street: "Algade", owner: "parish" } };
  await cluster.register([meanwhile]);
  await page.locator("canvas.city").waitFor();
  await page.locator(".map-canvas").click({ position: { x: 100, y: 300 } });
  await until("the pin has moved", async () => !(await page.getByLabel("Position").inputValue()).includes(String(before.location.longitude)));
  await page.locator('[name="binCapacity"]').fill("");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("link", { name: "Edit", exact: true }).click();
  const { location, title, labels, properties } = await deviceOf("old-town/bin-8");
  assert.deepEqual([title, labels, properties], [meanwhile.title, meanwhile.labels, undefined]);
  assert.ok(location.longitude < before.location.longitude);

  await page.getByRole("button", { name: "Retire" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
  assert.ok(await deviceOf("old-town/bin-8"));
  await page.getByRole("button", { name: "Retire" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Retire" }).click();
  await page.getByText("1 device", { exact: true }).waitFor();
  assert.equal(await deviceOf("old-town/bin-8"), undefined);
});

test("a Danish list is imported on a phone in 15 taps, after a preview that changes nothing", async () => {
  await show(phone, "/devices", "td");
  await click(phone.getByRole("link", { name: "Importér en liste" }));
  await chooseFile(phone, BINS);
  await phone.getByText("er ikke i UTF-8").waitFor();
  await click(phone.getByRole("button", { name: "Læs som Windows-1252" }));
  await phone.getByText("Vælg en type.").waitFor();
  await choose(phone, "Type", "Affaldsbeholder");
  await choose(phone, "Distrikt", "Old town");
  await choose(phone, "Koordinater", "UTM 32 (EPSG:25832)");
  clicks += 2;
  await phone.getByRole("combobox", { name: "Størrelse" }).selectOption("binCapacity");
  await phone.getByText("1 afvist række udelades").waitFor();
  await phone.getByText("alle læsere ville kunne se deres tekst: Navn.").waitFor();
  clicks += 2;
  await phone.getByRole("combobox", { name: /^Navn/ }).selectOption("title");
  await phone.locator(".row", { hasText: "Bøgevej 1" }).getByText("1.100 l").waitFor();
  await assertAccessible(phone);
  assert.equal(await deviceOf("old-town/b-001"), undefined);
  await click(phone.getByRole("button", { name: "Importér 2 enheder" }));
  await phone.getByText("2 enheder er importeret").waitFor();
  await phone.locator(".row", { hasText: "Række 5" }).getByText("stor").waitFor();
  assert.equal(clicks, 15);

  const { title, location, properties } = await deviceOf("old-town/b-001");
  assert.deepEqual([title, location.latitude.toFixed(4), location.longitude.toFixed(4)], ["Bøgevej 1", "56.1500", "10.2100"]);
  assert.deepEqual(properties, { binCapacity: { number: 1100 } });
  assert.equal(await deviceOf("old-town/b-003"), undefined);
});

test("the warnings about a list stand above the button that imports it", async () => {
  await show(page, "/import", ".drop");
  await chooseFile(page, Buffer.from("device,kind,latitude,longitude\nold-town/b-9,waste_container,0,0"));
  await page.locator('.complaint:has-text("0,0") ~ .verdict button').waitFor();
});

test("the usual mistakes of a list are named in Danish", async () => {
  const sound = Array.from({ length: 12 }, (_, number) => `S${number};56,15;10,21;240;Algade;`);
  const long = "x".repeat(130);
  const wrong = [
    "S1;56,15;10,21;240;;", "C1;56,15;;240;;", "C2;nord;10,2;240;;", "C3;156;10,2;240;;", "C4;56,15;10,2;stor;;", "C5;56,15;10,2;-5;;", "C6;0;0;240;;",
    "C7;10,2;56,15;240;;", ";56,15;10,2;240;;", "C8;56,15;10,2;240;a;b;c", `C9;56,15;10,2;240;${long};${long}`, "I alt;;;2400;;",
  ];
  await show(phone, "/devices", "td");
  await phone.getByRole("link", { name: "Importér en liste" }).click();
  await chooseFile(phone, Buffer.from(["Nr;lat;lon;Volumen;Vej;Titel", ...sound, ...wrong].join("\n")));
  await choose(phone, "Type", "Affaldsbeholder");
  await choose(phone, "Distrikt", "Old town");
  await phone.locator(".tabs button", { hasText: /^Afvis/ }).click();
  await phone.getByText("C8: Den har 7 celler til 6 kolonner.").waitFor();
  const remarks = await phone.locator("main :is(.complaint, .row)").allInnerTexts();
  assert.equal(remarks.length, 14);
  assert.deepEqual(remarks.filter((remark) => /\b(is|has|the|device|binCapacity)\b/.test(remark)), []);
  await chooseFile(phone, Buffer.from("Nr;Type;Distrikt;Volumen\nA;waste_container;quay;stor\nB;waste_container;quay;lille"));
  await phone.getByText(/på grund af kolonnen Volumen. Række 2: .*stor er ikke et antal l/).waitFor();
});

test("a remark is translated by its code, whatever its English says", async () => {
  const texts = await phone.evaluate(async () => {
    const [{ inPageWords }, { html, render }] = await Promise.all([import("/views/import/remarks.js"), import("/vendor/preact.js")]);
    return [inPageWords({ code: "NOT_WHOLE", arguments: { value: "1,5", row_id: "P1" } }, "reworded"), inPageWords(undefined, "it has no device name")].map((words) => {
      const element = document.createElement("p");
      render(html`${words}`, element);
      return element.textContent;
    });
  });
  assert.deepEqual(texts, ["P1: 1,5 er ikke et helt tal.", "Dette kan ikke importeres, som det er. Tekniske oplysninger"]);
});

test("a preview tells changed from unchanged rows, and refuses those outside of the user's role", async () => {
  await cluster.run("role", "grant", "engineer", "engineer@city.example", "--district", "old-town");
  const { address } = await cluster.call("PageService/CreatePersonalLink", { person: "engineer@city.example" });
  const engineer = await openPage(browser, cluster, "/import", { problems, cookie: await cookieFor(address) });
  const rows = ["old-town/bin-7,waste_container,north", "old-town/b-001,waste_container,", "harbour/bin-1,waste_container,"];
  await chooseFile(engineer, Buffer.from(["device,kind,side", ...rows].join("\n")));
  await engineer.getByText("every reader would see their text: side.").waitFor();
  await engineer.getByRole("combobox", { name: /^side/ }).selectOption("label:");
  await engineer.getByRole("button", { name: "Import 1 device" }).waitFor();
  assert.deepEqual((await engineer.locator(".tabs button").allTextContents()), ["Changed 1", "Unchanged 1", "Refused 1"]);
  await engineer.getByRole("button", { name: "Import 1 device" }).click();
  await engineer.getByText("1 device is imported").waitFor();
  assert.deepEqual(await deviceOf("old-town/bin-7"), { ...NEIGHBOUR, labels: { side: "north", street: "Algade" } });
  assert.equal(await deviceOf("harbour/bin-1"), undefined);
  await engineer.getByRole("button", { name: "Undo" }).first().click();
  await engineer.getByRole("dialog").getByRole("button", { name: "Undo" }).click();
  await engineer.getByText(/Undone .* by you/).waitFor();
  assert.deepEqual(await deviceOf("old-town/bin-7"), NEIGHBOUR);
  assert.equal(await engineer.getByRole("link", { name: "Roles" }).count(), 0);
  await engineer.context().close();
});

test("a file that is damaged, too large or too long is refused with the reason", async () => {
  const preview = (/** @type {string} */ text) => cluster.call("ImportService/PreviewList", { content: btoa(text), fileName: "list", kind: "luminaire" });
  assert.match((await preview("PK\x03\x04 no workbook")).problem, /it is damaged/);
  assert.match((await preview("")).problem, /list is empty/);
  await assert.rejects(preview("x".repeat((2 << 20) + 1)), /larger than 2 MiB/);
  // Half a kilobyte that says: repeat this cell.
  const workbook = await readFile(new URL("fifty-million-cells.ods", import.meta.url), "latin1");
  assert.match((await preview(workbook)).problem, /too large when it is unpacked/);
  const { problem, rows } = await preview(`id\n${"x\n".repeat(10_001)}`);
  assert.match(problem, /more than 10000 rows/);
  assert.equal(rows, undefined);
});

test("a device is added to a new district, with a reference", async () => {
  await show(page, "/add?kind=luminaire", "#id-hint");
  await choose(page, "District", "A new district…");
  await fill(page, "Name of the district", "Nørre Allé");
  await fill(page, "Supplied from", "cabinet-1");
  await page.getByRole("button", { name: "Add the device" }).click();
  await page.waitForURL("**/device/noerre-alle/luminaire-1");
  assert.deepEqual((await deviceOf("noerre-alle/luminaire-1")).properties, { upstream: { text: "cabinet-1" } });
});

test("a connector shows the message that it has refused, and that it is gone", async (context) => {
  const options = "connect http --listen 127.0.0.1:0 --name bins --kind waste_container --district old-town --profile".split(" ");
  const connector = spawn(process.env.KVARTER ?? "", [...options, join(cluster.directory, "client.toml")]);
  context.after(() => connector.kill("SIGKILL"));
  let output = "";
  for (const stream of [connector.stdout, connector.stderr]) stream.on("data", (text) => (output += text));
  const [, address] = await until("the connector listens", () => /listening on (http:\S+)\n/.exec(output));
  const post = async (/** @type {string} */ body) => (await fetch(`${address}/devices/bin-7`, { method: "POST", body })).status;
  assert.deepEqual([await post('{"fillingLevel": 0.4}'), await post('{"fillingLevel": "full"}')], [204, 400]);

  await page.getByRole("link", { name: "Connectors" }).click();
  await page.locator(".row", { hasText: "bin-7" }).getByText("full is not a number").waitFor();
  await page.locator(".figure", { hasText: "Refused messages" }).getByText("1", { exact: true }).waitFor();
  await page.locator(".standing").getByText("OK").waitFor();
  await assertAccessible(page);
  connector.kill("SIGKILL");
  await page.locator(".standing").getByText("No contact").waitFor();
});

test("the view of the cluster shows where a part runs, and when it runs nowhere", async () => {
  const nowS = Math.round(Date.now() / 1000);
  const content = { status: "running", server: "kv1", standby: "kv2, kv3", restarts: 2, lastFailure: "no broker", failedAt: nowS - 3600, renewedAt: nowS + 3600 };
  const damage = { damagedObjects: 1, verificationDeadline: nowS + 3600 };
  await cluster.register([twin("city/part-bins", "part", { ...content, ...damage }, { labels: { part: "bins" } })]);
  await show(page, "/cluster", ".edge-parts");
  const row = page.locator(".edge-parts .row", { hasText: "bins" });
  await row.getByText("Server: kv1 · Standby: kv2, kv3 · Restarts: 2").waitFor();
  await row.getByRole("button", { name: "Technical details" }).click();
  await row.getByText("no broker").waitFor();
  assert.deepEqual(await violations(page, {}, ".edge-parts"), []);
  await page.locator(".tile", { hasText: "Latest backup" }).getByText("Damaged").waitFor();
  await cluster.register([twin("city/part-bins", "part", { status: "running", sort: "connect", renewedAt: nowS - 3600 }, { labels: { part: "bins" } })]);
  await row.getByText("Runs nowhere").waitFor();
  await cluster.set("city/part-bins", "status", { text: "removed" });
  await row.waitFor({ state: "detached" });
});

test("the page of a failing publisher says what it is, and begins with what it has sent", async () => {
  const renewedAt = Math.round(Date.now() / 1000) + 3600;
  const content = { status: "failing", sort: "publish", leaseHolder: "f40a", renewedAt, verifiedAt: 0, publishedReadings: 512, districts: "25=1f;17:old-town,quay 25:hill" };
  await cluster.register([twin("city/part-levels", "part", content, { labels: { part: "levels" } })]);
  await show(page, "/device/city/part-levels", '.twin-head .badge.alarm:has-text("Failing")');
  await page.locator(".twin-place").getByText("Publisher").waitFor();
  const rows = await page.getByRole("table", { name: "Details" }).getByRole("rowheader").allInnerTexts();
  assert.deepEqual(rows, ["Status", "Published readings", "Last published", "Sort", "Lease holder", "Lease renewed", "Selected districts"]);
  const districts = page.getByRole("row", { name: "Selected districts" });
  await districts.getByText("Hill, Old town and Quay").waitFor();
  await cluster.set("city/part-levels", "status", { text: "removed" });
  await page.locator(".twin-head .badge.gone").waitFor();

  await cluster.register([twin("city/part-all", "part", { ...content, status: "removed", districts: "25=1f;" }, { labels: { part: "all" } })]);
  await show(page, "/device/city/part-all", '[data-name="city/part-all"]');
  await districts.getByText("Whole city").waitFor();
});

test("a role is granted, its link logs the person in, and revoking one scope keeps the other", async () => {
  const person = "crew@city.example";
  const scopesOf = async () => ((await cluster.call("AccessService/ListBindings", { subject: person })).bindings ?? []).map((/** @type {any} */ one) => one.scope?.districts);
  await page.getByRole("link", { name: "Roles" }).click();
  for (const district of ["Whole city", "Old town"]) {
    await fill(page, "E-mail address or name", person);
    await choose(page, "Role", "Crew");
    await choose(page, "District", district);
    await page.getByRole("button", { name: "Grant" }).click();
    await page.locator(".binding", { hasText: "Crew" }).getByText(district).waitFor();
  }
  await page.getByRole("button", { name: `Make a login link: ${person}` }).click();
  const link = await page.getByRole("textbox", { name: "Login link" }).inputValue();
  const answer = await fetch(new URL("/kvarter.v1.AccessService/GetCaller", link), { headers: { cookie: await cookieFor(link) } });
  assert.equal(/** @type {any} */ (await answer.json()).name, person);
  await assertAccessible(page);

  await page.getByRole("button", { name: `Revoke: ${person}, Crew, the whole city` }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.deepEqual(await scopesOf(), [["districts/old-town"]]);
});

test("an admin sees what is stored about a person, whose address stays out of the page's own", async () => {
  const address = "anna@example.org";
  await cluster.run("twin", "register", "city/idea-ramp", "--kind", "idea", `contact=${address}`, "proposal=A <b>ramp</b> at the school", "answer=We will measure the steps");
  await show(page, "/roles", ".binding");
  await page.getByRole("link", { name: "Data about a person" }).click();
  await page.locator(".person").getByLabel("E-mail address or name").fill(address);
  await page.getByRole("button", { name: "Show what is stored" }).click();
  await page.getByText("A <b>ramp</b> at the school").waitFor();
  await page.getByText("We will measure the steps").waitFor();
  await page.getByText("· kept until").first().waitFor();
  await page.getByRole("heading", { name: "Not searched" }).waitFor();
  assert.doesNotMatch(page.url(), /anna/);
  await assertAccessible(page);
});
