// The portal in an empty town: a citizen on a phone, another system by Open311, and the limits.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fullName, listen, until } from "./cluster.js";
import { browser, cluster, problems, start, stop } from "./harness.js";
import { WCAG_AA, newWindow, violations } from "./page.js";
import { assertTranslated } from "./portal.js";

const LAMP = { latitude: 56.15, longitude: 10.21 };
const TEXT = "Dark <b>since</b> Monday & sparks, see http://spam.example";
const FIELD = "Number on the pole";
const ENTERED = `Møllestien ${TEXT} ${FIELD}`;
const KEY = "0123456789abcdef0123";

/** @type {import("playwright-core").Page} */
let phone;
/** @type {import("node:child_process").ChildProcess | undefined} */
let portal;
let url = "";
let photo = new Blob();
/** @type {string[]} */
const mails = [];

const mailServer = createServer((socket) => {
  /** @type {string[] | undefined} */
  let mail;
  socket.write("220 test\r\n");
  const lines = createInterface({ input: socket, crlfDelay: Infinity });
  lines.on("error", () => socket.destroy());
  lines.on("line", (line) => {
    if (mail && line !== ".") return void mail.push(line);
    if (mail) mails.push(mail.join("\n").replaceAll("=\n", ""));
    mail = line === "DATA" ? [] : undefined;
    socket.write(mail ? "354 go on\r\n" : "250 ok\r\n");
  });
});

const inData = (/** @type {string} */ name) => join(cluster.directory, name);
const statusOf = async (/** @type {string} */ path, options = {}) => (await fetch(new URL(path, url), options)).status;
const textOf = async (/** @type {string} */ path) => (await fetch(new URL(path, url))).text();
const open311 = async (/** @type {string} */ path) => JSON.parse(await textOf(`/open311/v2/${path}`));
const twins = async (/** @type {string} */ kind) => (await cluster.call("TwinService/ListTwins", { parent: "districts/-", kind })).twins ?? [];
const link = (/** @type {string} */ name) => phone.getByRole("link", { name });
const button = (/** @type {string} */ name) => phone.getByRole("button", { name, exact: true });

/** The values of the first record of a kind. @param {string} kind */
async function contentOf(kind) {
  const [{ desired }] = await twins(kind);
  return Object.fromEntries(desired.map((/** @type {any} */ { attribute, value }) => [attribute, value]));
}

/** @param {string} path @param {Record<string, string | Blob>} fields */
function post(path, fields, headers = {}) {
  const body = new FormData();
  for (const [name, value] of Object.entries(fields)) body.append(name, value);
  return fetch(new URL(path, url), { method: "POST", body, headers });
}

async function stopPortal() {
  if (portal?.kill()) assert.deepEqual(await once(portal, "exit"), [0, null]);
}

/** Replaces the portal with a new one. @param {string[]} options */
async function startPortal(...options) {
  await stopPortal();
  const started = await cluster.startPortal("--photos", inData("photos"), "--mail", inData("mail.toml"), "--api-keys", inData("keys"), ...options);
  portal = started.process;
  url = started.address;
}

const photoFiles = async (/** @type {string} */ directory) => (await readdir(inData(directory))).filter((name) => name.endsWith(".jpg")).sort();

/** Checks WCAG 2.2 AA in both colour schemes, and the translation. `SCREENSHOTS` names a directory for pictures. @param {string} name */
async function inspect(name) {
  await phone.waitForLoadState();
  for (const colorScheme of /** @type {const} */ (["dark", "light"])) {
    await phone.emulateMedia({ colorScheme });
    const runOnly = colorScheme === "dark" ? ["cat.color"] : WCAG_AA;
    assert.deepEqual(await violations(phone, { runOnly, rules: { "color-contrast-enhanced": { enabled: false } } }), [], name);
    if (process.env.SCREENSHOTS) await phone.screenshot({ path: join(process.env.SCREENSHOTS, `portal-${name}-${colorScheme}.png`), caret: "initial" });
  }
  assert.equal(await phone.evaluate(() => document.documentElement.scrollWidth), 390);
  await assertTranslated(browser, phone.url().replace("&lang=da", ""), ENTERED);
}

/** Reloads the page until it has `text`, slowly enough for one client's limits. @param {RegExp} text */
function shows(text) {
  return until(`the page says ${text}`, async () => text.test(await textOf(phone.url())) ? phone.reload() : pause(200, null));
}

before(async () => {
  await start(3);
  const line = JSON.stringify({ type: "LineString", coordinates: [[10.207, 56.1497], [10.209, 56.15], [10.2125, 56.15]] });
  const devices = [
    { name: fullName("old-town/lamp-1"), kind: "luminaire", location: LAMP },
    { name: fullName("old-town/road-1"), kind: "road_segment", properties: { roadName: { text: "Møllestien" }, location: { text: line } } },
  ];
  await cluster.register(devices);
  const kind = await cluster.call("KindService/GetKind", { name: "report" });
  kind.attributes.push({ number: 100, name: "pole", type: "VALUE_TYPE_TEXT", title: { en: FIELD }, personalDays: 30, group: "form" });
  await cluster.putKinds(kind);
  (await cluster.device("old-town/lamp-1")).types("status=defectiveLamp");
  const port = await listen(mailServer);
  await writeFile(inData("mail.toml"), `[mail_server]\nserver = "smtp://127.0.0.1:${port}"\nfrom = "town@example.org"`);
  await writeFile(inData("keys"), KEY);
  await cluster.portal();
  await startPortal();
  phone = await newWindow(browser, { viewport: { width: 390, height: 844 }, hasTouch: true, geolocation: LAMP, permissions: ["geolocation"] });
  photo = new Blob([new Uint8Array(await phone.screenshot({ clip: { x: 0, y: 0, width: 120, height: 80 } }))]);
  phone.on("pageerror", (error) => problems.push(String(error)));
  phone.on("console", (message) => message.text().includes("Content Security Policy") && problems.push(message.text()));
});

after(async () => {
  await Promise.all([stopPortal(), stop(), mailServer.close()]);
});

test("a citizen reports a dark lamp on a phone, and learns that it was repaired", async () => {
  for (const path of ["/", "/nothing", "/report/lamp?q=0"]) await assertTranslated(browser, url + path, ENTERED);
  await phone.goto(url);
  await link("Report a problem").tap();
  await link("Call 112").waitFor();
  await inspect("what");
  await link("Street light").tap();
  await phone.getByLabel("Street").fill("moellestien 7");
  await button("Find").tap();
  await phone.getByText("Street light · Møllestien").waitFor();
  await shows(/Defective lamp, 62 m away.*The lamp told us/);
  await inspect("where");
  await link("Move west").press("ArrowRight");
  await phone.getByText("41 m away").waitFor();
  await phone.locator(".map").tap({ position: { x: 135, y: 130 } });
  await phone.getByText("103 m away").waitFor();
  await button("Use my position").tap();
  await phone.getByText(", 0 m away").waitFor();

  await link("Yes, tell me when it is repaired").tap();
  await phone.waitForURL(/details/);
  await phone.getByLabel("What is wrong?").fill(TEXT);
  await link("Call 112").waitFor();
  await phone.getByLabel("photos").setInputFiles({ name: "lamp.png", mimeType: "image/png", buffer: Buffer.from(await photo.arrayBuffer()) });
  await phone.getByLabel("E-mail").fill("citizen@example.org");
  await phone.getByLabel(FIELD).fill("spam 17");
  await inspect("details");
  await button("Send the report").tap();
  await phone.getByText(TEXT).waitFor();
  await shows(/Expected by.*The lamp told us/);
  await phone.getByText("spam 17").waitFor();
  await inspect("promise");
  const own = new URL(phone.url());
  const id = own.pathname.split("/")[2];

  assert.match(await cluster.run("inbox", "get", id), /pole +spam 17/);
  const report = await contentOf("report");
  const publicPhoto = `/photos/${id}/${report.photos.text}.jpg`;
  assert.deepEqual([await statusOf(report.photoLinks.text), await statusOf(publicPhoto)], [200, 404]);
  for (const path of [`${own.pathname}?key=wrong`, "/open311/v2/requests.xml", "/report/lamp?at=56.15,10.21"]) {
    assert.doesNotMatch(await textOf(path), /spam|\.jpg|citizen@/);
  }
  assert.equal((await post(own.pathname, { action: "erase" })).status, 403);
  await cluster.set(`city/report-${id}`, "published", { boolean: true });

  const settings = await until("a mail", () => mails[0]?.match(/\/mails\/\w+\/\w+/)?.[0]);
  assert.equal((await post(`${settings}0`, { action: "confirm" })).status, 404);
  await assertTranslated(browser, url + settings);
  await phone.goto(url + settings);
  await button("Yes, keep me informed").tap();
  await until("the promise is noted as sent", async () => Number((await contentOf("report_follower")).mailedUpdate?.integer));

  await stopPortal();
  await cluster.set(`city/work-report-${id}`, "status", { text: "done" });
  await startPortal();
  await until("the last mail", () => mails[2]);
  assert.match(mails.join("\n"), /Confirm that.*Received\. Expected by.*Repaired\./s);
  assert.doesNotMatch(mails.join("\n"), /spam/);
  assert.equal(await statusOf(publicPhoto), 200);
  assert.match(await textOf(`/open311/v2/requests/${id}.xml`), /<description>Dark &lt;b&gt;since/);
  assert.doesNotMatch(await textOf(own.pathname), /spam 17/);
  const updates = (await open311("servicerequestupdates.json")).map((/** @type {any} */ update) => `${update.update_id} ${update.status}`);
  assert.deepEqual(updates, [`${id}-1 open`, `${id}-2 closed`]);
  await phone.goto(url + own.pathname + own.search);
  await link("Dansk").tap();
  await phone.getByText("Udbedret", { exact: true }).waitFor();
  await inspect("repaired");

  await post(settings, { "List-Unsubscribe": "One-Click" });
  await post(phone.url(), { action: "reopen", description: TEXT });
  await phone.getByLabel("Slet min tekst").check();
  await button("Slet").tap();
  await phone.getByText(TEXT).waitFor({ state: "detached" });
  const stored = JSON.stringify(await Promise.all(["report", "report_comment", "report_follower"].map(twins)));
  assert.match(stored, /reopenedAt/);
  assert.doesNotMatch(stored, /spam|citizen@/);
  assert.deepEqual([await photoFiles("photos"), mails.length, problems], [[], 3, []]);
});

test("what is sent twice is stored once, and what is refused not at all", async () => {
  const count = (await twins("report")).length;
  const form = { token: "a".repeat(32), address: "By the church" };
  const pages = await Promise.all([form, form].map((fields) => post("/report/tree/details", fields)));
  assert.equal(pages[0].url, pages[1].url);
  assert.match(await (await post("/report/tree/details", { ...form, email: "me" })).text(), /not valid.*By the church/);
  await assertTranslated(browser, `${url}/report/tree/details`, FIELD, { address: "1", "field-pole": "ø".repeat(200) });

  const request = { service_code: "sign", lat: "56.15", long: "10.21", jurisdiction_id: "x", "attribute[unknown]": "1" };
  /** @type {[Record<string, string | Blob>, number][]} */
  const cases = [
    [{}, 201], [{}, 201], [{ api_key: "wrong" }, 403], [{ service_code: "none" }, 404], [{ long: "" }, 400],
    [{ lat: "10.21", long: "56.15" }, 400], [{ description: "x".repeat(4001) }, 400], [{ media: new Blob(["<svg/>"]) }, 400],
    [{ media_url: "file:///photo.jpg" }, 400],
  ];
  for (const [change, status] of cases) {
    const response = await post("/open311/v2/requests.xml", { ...request, ...change });
    assert.equal(response.status, status, Object.keys(change).join());
    assert.match(await response.text(), status === 201 ? /<service_requests><request>/ : /<errors><error><code>/);
  }
  assert.equal((await twins("report")).length, count + 2);

  const { service_request_id } = await until("it is listed", async () => (await open311("requests.json?service_code=sign"))[0]);
  const update = async () => (await post("/open311/v2/servicerequestupdates.json", { service_request_id, update_id: "7", status: "CLOSED" })).json();
  const [{ update_id }] = await update();
  assert.deepEqual(await update(), [{ update_id }]);
});

test("a photo is deleted when its report is erased, but not when that is missing", async () => {
  const report = async (/** @type {string} */ address_string) =>
    (await (await post("/open311/v2/requests.json", { service_code: "bin", address_string, photo0: photo })).json())[0].service_request_id;
  const [missing, erased, kept] = await Promise.all(["here", "Anna Holm's door", "there"].map(report));
  await cluster.call("TwinService/RetireDevice", { name: fullName(`city/report-${missing}`) });
  await cluster.set(`city/report-${erased}`, "pole", { text: "By my gate" });
  await cluster.run("erase", "Anna Holm", "--mentions");
  assert.doesNotMatch(await cluster.run("inbox", "get", erased), /my gate/);
  await writeFile(inData("photos/foreign.jpg"), "");
  for (const file of await photoFiles("photos")) await utimes(inData(`photos/${file}`), 1, 1);
  // As in the store of an earlier release.
  await rm(inData("photos/town"));
  await startPortal();
  await until("it is deleted", async () => !(await photoFiles("photos")).join().includes(erased));
  await until("the orphan is noted", async () => (await readdir(inData("photos/expiry"))).join().includes(missing));
  assert.deepEqual((await photoFiles("photos")).map((file) => file.split(".")[0]), ["foreign", `report-${missing}`, `report-${kept}`].sort());
  assert.match((await photoFiles("photos/erased")).join(), new RegExp(erased));
});

test("a portal refuses a store that is not its town's, and a role that hides reports", async () => {
  const run = (profile = "dev-portal") => cluster.runWith(inData(`${profile}/client.toml`), ["portal", "--listen", "127.0.0.1:0", "--photos", inData("other")]);
  await mkdir(inData("other"));
  await writeFile(inData(`other/report-1.${"a".repeat(32)}.jpg`), "");
  await assert.rejects(run(), /has none of their reports/);
  await writeFile(inData("other/town"), "another");
  await assert.rejects(run(), /belongs to the town another/);
  await cluster.run("client", "add", "narrow", "--out", inData("narrow/client.toml"));
  await cluster.run("role", "grant", "portal", "client:narrow", "--district", "harbour");
  await until("the refusal", () => run("narrow").catch(({ stderr }) => stderr.includes("does not cover all reports")));
});

test("each client behind a proxy has its own limit, and reports are taken after a node has died", async () => {
  await startPortal("--trusted-proxy", "127.0.0.1", "--client-reports-max", "1");
  const send = async (/** @type {string} */ client, api_key = "") =>
    (await post("/open311/v2/requests.json", { service_code: "other", address_string: client, api_key }, { "x-forwarded-for": client })).status;
  assert.deepEqual([await send("192.0.2.1"), await send("192.0.2.9, 192.0.2.1"), await send("192.0.2.2")], [201, 429, 201]);
  const { shards, districts } = await cluster.call("ClusterAdmin/GetClusterStatus");
  const { shard } = districts.find((/** @type {any} */ district) => district.name === "districts/city");
  await cluster.kill(Number(shards.find((/** @type {any} */ one) => one.shard === shard).leader));
  assert.equal(await statusOf("/open311/v2/requests.json"), 200);
  await until("a report is taken", async () => (await send("192.0.2.1", KEY)) === 201);
});
