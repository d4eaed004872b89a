// On a phone: drive a tour through a dead spot, do a crew's work, and look up a bus and a parking place.
import assert from "node:assert/strict";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { NOON_AHEAD_HOURS, NOON_ZONE, PATIENCE_MS, listen, twin, until } from "./cluster.js";
import { browser, cluster, start, stop } from "./harness.js";
import { WCAG_AA, newWindow, openPage, show, violations } from "./page.js";
import { assertTranslated } from "./portal.js";

/** @typedef {import("playwright-core").Page} Page */

const BINS = ["Vesterbro Torv", "Ny Munkegade", "Nørre Allé <b> & Co"];
const WARNING = {
  messageType: "Alert", sender: "town.example", category: "Met", urgency: "Expected", severity: "Moderate", certainty: "Likely",
  event: "High water", eventDa: "Højvande", headlineDa: "Højvande", instruction: "Buses may be diverted.", area: "By the river",
};
const WARNED = `${Object.values(WARNING)} in centre harbour`;
/** The browser writes the time of the last update, and has no pseudo-language. */
const WEEKDAY = new Date().toLocaleString("en", { weekday: "long", timeZone: NOON_ZONE });

/** @type {Page} */
let office;
let portalPort = 0;
let portal = "";
let hasSignal = true;
/** @type {Error[]} */
const errors = [];

/** The mobile network. The browser's own offline mode would not apply to the service worker. */
const network = createServer((phone) => {
  const server = connect(portalPort, "127.0.0.1");
  phone.on("data", (bytes) => (hasSignal ? server.write(bytes) : phone.destroy()));
  server.on("error", () => phone.destroy()).pipe(phone);
  for (const end of ["error", "close"]) phone.on(end, () => server.destroy());
});

/** @param {string} name @param {string} kind @param {string} title @param {Record<string, unknown>} [content] @param {number} [step] Moves it by some 100 m. */
async function register(name, kind, title, content = {}, step = 0) {
  const location = { latitude: 56.15 + step / 1000, longitude: 10.2 + step ** 2 / 1000 };
  await cluster.register([twin(name, kind, content, { title, location })]);
}

/** @param {string} record of the district `city` @param {string} attribute @returns {Promise<string>} */
async function stored(record, attribute) {
  return (await cluster.desired(`city/${record}`, attribute).catch(() => null))?.value.text ?? "";
}

/** @param {string} url @param {import("playwright-core").BrowserContextOptions} [options] */
async function openPhone(url, options) {
  await until("the portal knows the address", async () => (await fetch(url)).ok);
  const phone = await newWindow(browser, { viewport: { width: 390, height: 800 }, ...options });
  phone.on("pageerror", (error) => errors.push(error));
  await phone.goto(url);
  return phone;
}

/** With the variable SCREENSHOTS, it also saves a picture in that directory. @param {Page} page @param {string} name */
async function checkAccessible(page, name) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });
  assert.deepEqual(await violations(page, { runOnly: WCAG_AA, preload: true }), [], name);
  assert.deepEqual(errors, []);
}

/** @param {Page} page @param {string} name */
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

before(async () => {
  await start(1, { KVARTER_NODE__CITY__TIME_ZONE: NOON_ZONE });
  portalPort = Number(new URL(await cluster.portal()).port);
  portal = `http://127.0.0.1:${await listen(network)}`;
  await until("the kind of links", () => cluster.call("KindService/GetKind", { name: "link" }).catch(() => null));
  for (const [index, title] of BINS.entries()) await register(`centre/bin-${index}`, "waste_container", title, {}, index + 1);
  await register("depot/truck", "fleet_vehicle", "Truck 1", { serviceProvided: "garbageCollection" });
  office = await openPage(browser, cluster, "/work");
}, { timeout: 2 * PATIENCE_MS });

after(async () => {
  await stop();
  network.close();
});

test("a board has live times, the timetable and warnings, and no live time while it gets no updates", async () => {
  const nowS = Math.round(Date.now() / 1000);
  const localS = nowS + NOON_AHEAD_HOURS * 3600;
  await register("centre/stop-1", "bus_stop", "Bøgevej");
  await register("centre/bus", "bus", "");
  await register("centre/line", "timetable", "", {
    line: "2A", headSign: "Harbour", stops: ["centre/stop-1", "centre/stop-2"], stopSequences: [1, 2], arrivalTimes: [0, 300], departureTimes: [0, 300],
    trips: ["first", (localS % 86_400) + 600, "", "second", (localS % 86_400) + 1800, ""],
    firstDay: new Date(localS * 1000).toISOString().slice(0, 10), operatingDays: "1", timezone: NOON_ZONE,
  });
  for (const district of ["centre", "harbour"]) {
    const warning = { ...WARNING, sentAt: nowS, expiresAt: nowS + 3600, districts: [district] };
    await register(`city/warning-${district}`, "warning", "", { ...warning, headline: `High water in the ${district}` });
  }
  (await cluster.device("centre/bus")).types("tripId=first currentStopSequence=1 delay=180");
  const phone = await openPhone(`${portal}/stops`, { colorScheme: "dark" });
  await phone.getByLabel("Name of the stop").fill("BOEGE");
  await press(phone, "Search");
  await phone.waitForURL(/BOEGE/);
  await checkAccessible(phone, "stops");
  await phone.getByRole("link", { name: "Bøgevej 2A Harbour" }).click();
  for (const text of ["3 min late", "High water in the centre"]) await phone.getByText(text).waitFor();
  const board = await phone.locator("main").innerText();
  assert.match(board, /High water in the centre.*\d+ min\s+2A\s+Harbour\s+Timetable; no live time\s+\d\d:\d\d/s);
  assert.doesNotMatch(board, /in the harbour/);
  await checkAccessible(phone, "board");
  for (const url of [`${portal}/stops`, phone.url(), `${portal}/warnings`]) await assertTranslated(browser, url, `Bøgevej Harbour ${WARNED}`);
  await phone.getByLabel("Keep updated").uncheck();
  await phone.getByText("3 min late").waitFor({ state: "hidden" });
  await phone.close();
});

test("a parking place without a reading is unknown", async () => {
  await register("centre/garage", "garage", "Rådhuset", { totalSpotNumber: 100 }, 2);
  await register("centre/bay", "parking_bay", "");
  (await cluster.device("centre/garage")).types("occupiedSpotNumber=58");
  await until("the count", async () => (await cluster.twin("centre/garage")).reported);
  const phone = await openPhone(`${portal}/parking`, { locale: "da" });
  assert.match(await phone.locator("ol").innerText(), /Rådhuset.*42 ledige.*1 uden status\s+Ukendt/s);
  await checkAccessible(phone, "parking");
  await assertTranslated(browser, phone.url(), "Rådhuset Centre");
  await phone.close();
});

test("a driver with only a phone drives a tour through a dead spot", async () => {
  await until("the service", () => cluster.twin("city/waste").catch(() => null));
  await cluster.run("twin", "set", "city/waste", "mode=automatic", "period=1");
  await office.getByRole("link", { name: "Links for drivers and crews" }).click();
  await office.locator("select[name=whose]").selectOption("Truck 1");
  await office.getByLabel("Address of the portal").fill(portal);
  await press(office, "Make the link");
  const link = await office.getByLabel("Send this link").inputValue();
  await until("a tour", () => stored("tour-depot--truck", "stops"));
  await checkAccessible(office, "links");
  const phone = await openPhone(link);
  await phone.getByText("Stop 1 of 4").waitFor();
  await checkAccessible(phone, "tour");
  await assertTranslated(browser, link, `Truck ${BINS} ${WARNED} ${WEEKDAY}`);
  const gpx = await (await fetch(`${link}/route.gpx`)).text();
  const names = await phone.evaluate((gpx) => [...new DOMParser().parseFromString(gpx, "text/xml").querySelectorAll("rtept name")].map((name) => name.textContent?.slice(2)), gpx);
  assert.deepEqual(names.slice(0, 3).sort(), [...BINS].sort());
  await until("the phone has a copy", () => phone.evaluate(async () => (await navigator.serviceWorker.ready) && (await caches.match("/assets/taps.js"))?.ok && (await caches.match(location.pathname))?.ok));

  hasSignal = false;
  for (const button of ["Emptied", "Emptied", "Undo", "Cannot get to it"]) await press(phone, button);
  await phone.reload();
  for (const text of ["Stop 3 of 4", "No connection", "Emptied · not sent yet"]) await phone.getByText(text).waitFor();
  await checkAccessible(phone, "dead-spot");
  assert.equal(await stored("logbook-depot--truck", "served"), "");

  hasSignal = true;
  for (const button of ["Emptied", "Unloaded"]) await press(phone, button);
  await phone.getByText("Nothing is left").waitFor();
  await until("all is sent", async () => (await phone.getByText("not sent yet").count()) === 0);
  assert.equal(JSON.parse(await stored("logbook-depot--truck", "served")).length, 3 * 2);
  await press(office, "Revoke: Truck 1");
  await press(office, "Revoke");
  await office.getByText("Revoked").waitFor();
  await phone.goto(link);
  await phone.getByText("This link has ended").waitFor();
  await show(office, "/work", `text=Truck 1 could not get to ${names[1]}`);
  await phone.close();
});

test("after the shift, a phone lists the bins of tomorrow's tour, which cannot be marked yet", async () => {
  await register("centre/bin-late", "waste_container", "Åboulevarden", {}, 2);
  (await cluster.device("centre/bin-late")).types("fillingLevel=0.95");
  await register("depot/early", "fleet_vehicle", "Truck 2", { serviceProvided: "garbageCollection", shiftStart: 4, shiftEnd: 8 });
  const phone = await openPhone((await cluster.run("link", "create", "--vehicle", "depot/early", "--portal", portal)).trim());
  await phone.locator("#next-tour").getByText("Åboulevarden").click();
  assert.ok(await phone.locator("#actions").isHidden());
  await checkAccessible(phone, "tomorrow");
  await phone.close();
});

test("a crew closes its own work orders, and no others", async () => {
  hasSignal = true;
  for (const [index, title] of ["Mørk lampe", "Skæv mast", "Løst dæksel"].entries()) {
    await register(`city/order-${index}`, "work_order", title, { status: "open", assignedTo: "Hold Øst", description: "Ved indkørslen." }, index);
  }
  const phone = await openPhone((await cluster.run("link", "create", "--crew", "hold øst", "--portal", portal)).trim(), { locale: "da" });
  for (const [button, status] of [["Udført", "done"], ["Fortryd", "open"], ["Udført", "done"]]) {
    await press(phone, button);
    await until(status, async () => (await stored("order-0", "status")) === status);
  }
  await press(phone, "Kan ikke komme til");
  await show(office, "/work", "text=The crew could not get to it");
  hasSignal = false;
  await press(phone, "Udført");
  await register("city/order-2", "work_order", "Løst dæksel", { assignedTo: "Hold Vest" });
  hasSignal = true;
  await phone.reload();
  await phone.getByText("Løst dæksel: Ikke gemt").waitFor();
  assert.equal(await stored("order-2", "status"), "open");
  await checkAccessible(phone, "crew");
  await assertTranslated(browser, phone.url(), `hold øst Mørk lampe Skæv mast Løst dæksel Ved indkørslen ${WARNED} ${WEEKDAY}`);
});

test("a link reaches no further than its author's role, and ends with it", async () => {
  const profile = join(cluster.directory, "standin/client.toml");
  await cluster.run("client", "add", "standin", "--out", profile);
  await cluster.run("role", "grant", "operator", "client:standin", "--district", "city");
  const create = () => cluster.runWith(profile, ["link", "create", "--crew", "Hold Øst", "--portal", portal]);
  await until("the refusal", () => create().then(() => assert.fail("it has made a link"), ({ stderr }) => stderr.includes("in all districts")));
  await cluster.run("role", "grant", "operator", "client:standin");
  const link = (await until("a link", () => create().catch(() => null))).trim();
  hasSignal = true;
  await until("the link works", async () => (await fetch(link)).ok);
  await cluster.run("role", "revoke", "operator", "client:standin");
  await until("the link has ended", async () => (await fetch(link)).status === 403);
  const links = await cluster.run("link", "list");
  assert.match(links, /revoked .* client:standin/);
  assert.match(links, /hold øst +active/);
});
