// Open data in an empty town: what an engineer can publish, what readers get, and what stays closed.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { cookieFor, freePort, until } from "./cluster.js";
import { browser, cluster, start, stop } from "./harness.js";
import { WCAG_AA, openPage, violations } from "./page.js";
import { assertTranslated } from "./portal.js";

const TERMS = ["--licence", "CC-BY-4.0", "--contact", "data@example.org", "--interval", "1d", "--publisher", "Example Municipality"];
const DATA_SET = "districts/city/devices/data-wells";

let url = "";

const profileOf = (/** @type {string} */ role) => join(cluster.directory, `${role}.toml`);
const get = (/** @type {string} */ file, options = {}) => fetch(`${url}/data/${file}`, options);
const textWith = (/** @type {string} */ file, /** @type {RegExp} */ part) =>
  until(`${part} in ${file}`, async () => part.exec(await (await get(file)).text())?.input);

/** @param {string} words The id, the kind, and further options. */
function publish(words, role = "engineer") {
  const [id, ...rest] = words.split(" ");
  return cluster.runWith(profileOf(role), ["data", "publish", id, "--kind", ...rest, "--title", `<b>${id}</b>`, ...TERMS]);
}

/** Puts the town's own kind, whose `flow` is stale after three seconds. @param {string} about */
async function putWell(about, further = "") {
  const attributes = `{number: 1, name: level, type: number, maximum: 100}, {number: 2, name: flow, type: number, interval_s: 1},
    {number: 3, name: code, type: text}${further}`;
  const file = join(cluster.directory, "well.yaml");
  await writeFile(file, `{name: well, about: "${about}", description: A well., source: none, attributes: [${attributes}]}`);
  await cluster.runWith(profileOf("engineer"), ["kind", "put", file]);
}

before(async () => {
  await start(1);
  url = await cluster.portal();
  for (const role of ["engineer", "operator"]) {
    await cluster.run("client", "add", role, "--out", profileOf(role));
    await cluster.run("role", "grant", role, `client:${role}`);
  }
  await putWell("");
  const well = { kind: "well", title: "=Bøgevej, 1", location: { latitude: 56.15, longitude: 10.21 }, labels: { key: "secret" } };
  await cluster.register(["north", "south"].map((district) => ({ ...well, name: `districts/${district}/devices/well` })));
  for (const [name, line] of [["north/well", "level=42 flow=7 code=secret"], ["south/well", "level=999"]]) {
    const device = await cluster.device(name);
    device.types(line);
    await device.leave();
  }
});

after(stop);

test("only engineers publish, and only what kinds allow", async () => {
  await assert.rejects(publish("bins waste_container", "operator"), /role engineer/);
  for (const kind of ["well", "link", "ballot_box", "report_follower"]) await assert.rejects(publish(`x ${kind}`), /cannot be published/);
  await assert.rejects(publish("x report --attribute description"), /personal data/);
  await assert.rejects(publish("x water_meter --attribute waterConsumption"), /only as counts/);
  await assert.rejects(publish("x water_meter --district north"), /all districts/);
  await assert.rejects(cluster.run("data", "publish", "x", "--kind", "noise"), /needs --title, --licence, --contact, --interval/);
  assert.equal(await cluster.run("data", "list", "--json"), "");

  assert.match(await publish("reports report"), /only daily counts/);
  const name = "districts/city/devices/data-reports";
  for (const [attribute, text, cause] of [["publishedAttributes", "description", "personal"], ["content", "values", "only counts"], ["publishedKind", "noise", "another kind"]]) {
    const patch = { name, set: [{ attribute, value: { text } }] };
    await assert.rejects(cluster.call("TwinService/PatchDesired", { ...patch, priority: "PRIORITY_OPERATOR" }), new RegExp(cause));
    await assert.rejects(cluster.call("TwinService/PatchDesired", patch), /priority/);
  }
  await assert.rejects(cluster.call("OpenDataService/ListPublishedTwins", { dataSet: name }), /no data set/);
});

test("sums over households stay closed for every client, until an admin removes their mark", async () => {
  const chosen = await publish("figures city_figures");
  assert.match(chosen, /pm10Completeness/);
  assert.doesNotMatch(chosen, /vehicleEnergy|buildingEnergySaved|badHeatInstallations|moneySaved|co2Saved/);
  const patch = () => cluster.set("city/data-figures", "publishedAttributes", { text: "moneySaved" });
  await assert.rejects(patch(), /one household/);
  const file = join(cluster.directory, "figures.yaml");
  await writeFile(file, (await cluster.run("kind", "get", "city_figures", "--yaml")).replaceAll("about_people: true", "about_people: false"));
  await assert.rejects(cluster.runWith(profileOf("engineer"), ["kind", "put", file]), /only an admin/);
  await cluster.run("kind", "put", file);
  await patch();
  await cluster.run("data", "withdraw", "figures");
});

test("files have good values with their times, and nothing else", async () => {
  await putWell("things");
  await publish("wells well --with-titles");
  await putWell("things", ", {number: 4, name: later, type: number}");
  assert.match(await cluster.run("data", "publish", "wells", "--theme", "ENVI"), /titles, places, level, flow$/m);
  const csv = await textWith("wells/current.csv", /stale/);
  assert.deepEqual(csv.replaceAll(/[\d-]+T[\d:]+Z/g, "TIME").trim().split("\n").sort(), [
    "id,level,level_time,level_quality,flow,flow_time,flow_quality,title,latitude,longitude",
    `north/well,42.0,TIME,good,,TIME,stale,"'=Bøgevej, 1",56.15,10.21`,
    `south/well,,TIME,out_of_range,,,,"'=Bøgevej, 1",56.15,10.21`,
  ]);
  const { features } = JSON.parse(await textWith("wells/current.geojson", /Feature/));
  assert.deepEqual(features[0].geometry, { type: "Point", coordinates: [10.21, 56.15] });
  const history = await textWith("wells/history.csv", /level,42.0/);
  assert.equal(history.trim().split("\n").length, 3, history);
});

test("the portal's credential reads only what is published", async () => {
  const link = await cluster.runWith(profileOf("dev-portal/client"), ["page", "open"]);
  const portal = Object.create(cluster, { cookie: { value: await cookieFor(link.trim()) } });
  const name = "districts/north/devices/well";
  await assert.rejects(portal.call("TwinService/GetTwin", { name }), /not_found/);
  assert.doesNotMatch(JSON.stringify(await portal.call("OpenDataService/ListPublishedTwins", { dataSet: DATA_SET })), /secret/);
  const query = { dataSet: DATA_SET, name, attribute: "level", borderTimes: ["2020-01-01T00:00:00Z", new Date().toISOString()] };
  assert.equal((await portal.call("OpenDataService/GetPublishedHistory", query)).points.length, 1);
  await assert.rejects(portal.call("OpenDataService/GetPublishedHistory", { ...query, attribute: "code" }), /not published/);
  await publish("south well --district south --attribute level");
  await assert.rejects(portal.call("OpenDataService/GetPublishedHistory", { ...query, dataSet: "districts/city/devices/data-south" }), /not_found/);
  assert.doesNotMatch(await textWith("south/current.csv", /south.well/), /north|Bøgevej/);
});

test("caches, other sites and readers of ranges are served", async () => {
  const file = "wells/current.parquet";
  const { headers } = await get(file, { method: "HEAD" });
  assert.equal(Number(headers.get("content-length")), (await (await get(file)).arrayBuffer()).byteLength);
  assert.equal(headers.get("access-control-allow-origin"), "*");
  assert.equal(headers.get("cache-control"), "public, max-age=60");
  for (const range of ["bytes=0-3", "bytes=-4"]) assert.equal(await (await get(file, { headers: { range } })).text(), "PAR1");
  const status = async (/** @type {object} */ headers) => (await get(file, { headers })).status;
  assert.equal(await status({ "if-none-match": headers.get("etag") }), 304);
  assert.equal(await status({ range: "bytes=999999-" }), 416);
  assert.equal((await fetch(`${url}/ngsi-ld/v1/entities`, { method: "OPTIONS" })).status, 204);
  assert.equal(await status({ range: "bytes=0-3", "if-range": '"old"' }), 200);
});

test("the calls to the cluster depend on time, and not on the readers", async (context) => {
  const admin = `127.0.0.1:${await freePort()}`;
  const portal = await cluster.startPortal("--admin-listen", admin, "--no-photos", "--rate-max", "9999", "--client-rate-max", "9999");
  context.after(() => portal.process.kill());
  const began = Date.now();
  await Promise.all(Array.from({ length: 20 }, async (_, reader) => {
    for (let round = 0; round < 25; round += 1) {
      const response = await fetch(`${portal.address}/data/wells/${reader % 2 ? "current" : "history"}.csv?${round}`);
      assert.match(await response.text(), /north/);
    }
  }));
  const calls = Number(/cluster_calls\S*\} (\d+)/.exec(await (await fetch(`http://${admin}/metrics`)).text())?.[1]);
  context.diagnostic(`500 downloads, ${calls} calls`);
  // The list of data sets counts twice, and is read twice a second. The polls of the town and of votes add one call a second.
  const callsPerSecond = 2 * 2 + 1;
  assert.ok(calls <= 10 + (callsPerSecond * (Date.now() - began)) / 1000, `${calls} calls`);
});

test("citizens and staff see the data sets", async () => {
  await until("the service", async () => (await cluster.run("data", "list")).includes("fresh"));
  const phone = await browser.newPage({ viewport: { width: 360, height: 740 } });
  for (const path of ["/data", "/data/reports", "/data/wells?lang=da"]) {
    await phone.goto(url + path);
    assert.deepEqual(await violations(phone, { runOnly: WCAG_AA }), [], path);
    await assertTranslated(browser, url + path.split("?")[0], "reports wells south level flow Example Municipality data@example.org");
  }
  assert.equal(await phone.locator("h1").textContent(), "<b>wells</b>");
  assert.equal(await phone.getByRole("cell", { name: "42.0" }).count(), 1);
  assert.equal(await phone.getByText("1 af 4", { exact: true }).count(), 1);
  const staff = await openPage(browser, cluster, "/systems/data");
  await staff.getByRole("listitem").filter({ hasText: "<b>wells</b>" }).getByText("Up to date").waitFor();
});

test("an indicator has its value, and one without sensors has none", async () => {
  await cluster.run("twin", "register", "north/repair", "--kind", "work_order", "status=open");
  const staff = await openPage(browser, cluster, "/indicators");
  await staff.getByRole("row").filter({ hasText: "Open work orders" }).getByText("1", { exact: true }).waitFor();
  await staff.getByRole("row").filter({ hasText: "PM10" }).getByText("No data").waitFor();
});

test("a withdrawal ends a data set, and so does a kind that turns out to be about people", async () => {
  await cluster.run("data", "withdraw", "south");
  await until("the end", async () => (await get("south/current.csv")).status === 404);
  const later = ", {number: 4, name: later, type: number}";
  await putWell("people", later);
  await assert.rejects(cluster.call("OpenDataService/ListPublishedTwins", { dataSet: DATA_SET }), /no data set/);
  await assert.rejects(putWell("things", later), /only an admin/);
});
