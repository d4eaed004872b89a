// The map and the views of systems, in Chromium with a real cluster. The town has two streets that meet at a corner.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { Space } from "../../web/map/space.js";
import { PATIENCE_MS, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, pixelsOf, show } from "./page.js";

/** Colours of the dark map. */
const BUS = "31,98,208";
const ROUTE = "106,165,255";
const LIT = "255,226,168";
const ALARM = "201,53,43";

/** Algade leads north to the corner, and Bøgevej east from it. */
const SOUTH = { latitude: 56.148, longitude: 10.2 };
const CORNER = { latitude: 56.15, longitude: 10.2 };
const EAST = { latitude: 56.15, longitude: 10.204 };
const POTTERY = { latitude: 56.16, longitude: 10.22 };
/** @param {number} longitude */
const onBoegevej = (longitude) => ({ ...CORNER, longitude });
/** @param {{latitude: number, longitude: number}} place */
const at = ({ latitude, longitude }) => `at=${latitude},${longitude},17`;
/** @param {string} id */
const full = (id) => `districts/town/devices/${id}`;

/** @type {import("playwright-core").Page} */
let page;

/** @param {string} name @param {{latitude: number, longitude: number}[]} places */
function street(name, places) {
  const line = { type: "LineString", coordinates: places.map(({ latitude, longitude }) => [longitude, latitude]) };
  return { kind: "road_segment", location: places[0], properties: { roadName: { text: name }, location: { text: JSON.stringify(line) } } };
}

/** @param {string} name @param {Record<string, object>} values */
function set(name, values) {
  return cluster.call("TwinService/PatchDesired", { name, priority: "PRIORITY_OPERATOR", set: Object.entries(values).map(([attribute, value]) => ({ attribute, value })) });
}

/** Three kilns at one place, of which the second is too hot. Alarms take a while, so this comes first. */
async function heatKilns() {
  const attributes = [{ number: 1, name: "heat", type: "VALUE_TYPE_NUMBER" }];
  await cluster.putKinds({ name: "kiln", attributes, alarms: ["warm low: heat > 10", "hot critical: heat > 90"] });
  const heats = { "kiln-1": 20, "kiln-2": 95, "kiln-3": 20 };
  await cluster.register(Object.keys(heats).map((id) => ({ name: full(id), kind: "kiln", location: POTTERY })));
  await Promise.all(Object.entries(heats).map(async ([id, heat]) => (await cluster.device(`town/${id}`)).types(`heat=${heat}`)));
}

before(async () => {
  await start(1);
  await heatKilns();
  const twins = {
    "road-1": street("Algade", [SOUTH, CORNER]),
    "road-2": street("Bøgevej", [CORNER, EAST]),
    "lamp-1": { kind: "luminaire", title: "Bøgevej 1", location: onBoegevej(10.201), labels: { street: "Bøgevej" } },
    "lamp-2": { kind: "luminaire", title: "Bøgevej 3", location: onBoegevej(10.202), labels: { street: "Bøgevej" } },
    "lamp-3": { kind: "luminaire", title: "Algade 1", location: { ...SOUTH, latitude: 56.149 }, labels: { street: "Algade" } },
    "bus-1": { kind: "bus", title: "Bus 1", location: { latitude: 56.1, longitude: 10.1 } },
    "stop-1": { kind: "bus_stop", title: "Torvet", location: onBoegevej(10.2015) },
    "bin-1": { kind: "waste_container", title: "Algade 9", location: SOUTH },
    "bin-2": { kind: "waste_container", title: "Bøgevej 12", location: EAST },
    "truck-1": { kind: "fleet_vehicle", title: "Truck 1", location: SOUTH, properties: { serviceProvided: { text: "garbageCollection" } } },
    "tour-1": { kind: "tour" },
  };
  const devices = Object.entries(twins).map(([id, twin]) => ({ ...twin, name: full(id) }));
  await cluster.register(devices);
  const [lamp, bus] = await Promise.all(["town/lamp-1", "town/bus-1"].map((name) => cluster.device(name)));
  lamp.types("dimmingLevel=100");
  bus.types("location=56.1505,10.201 line=2A tripId=morning delay=200");
  page = await openPage(browser, cluster, "/", { problems });
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

/** @param {string} colour @param {number} [radius] */
const shows = (colour, radius) => until(`the map has the colour ${colour}`, async () => (await pixelsOf(page, colour, radius)) > 0);

test("one click shows only the buses", async () => {
  await show(page, `/?${at(CORNER)}`, "canvas.city");
  await shows(LIT);
  await page.locator(".map").getByRole("button", { name: "Buses", exact: true }).click();
  await until("the lamps are gone", async () => (await pixelsOf(page, LIT)) === 0);
  await shows(BUS);
});

test("a link to a bus shows where it is now, and an old link hides its kinds", async () => {
  await show(page, `/systems/buses?${at({ latitude: 56.1, longitude: 10.1 })}&device=town/bus-1`, ".system canvas.city");
  await until("the map has moved", () => new URL(page.url()).searchParams.get("at")?.startsWith("56.15050,10.20100"));
  await shows(BUS, 10);
  await show(page, `/?${at(CORNER)}&hide=bus`, ".today canvas.city");
  await shows(LIT);
  assert.equal(await pixelsOf(page, BUS), 0);
});

test("one click shows when the next bus comes", async () => {
  const nowS = Math.round(Date.now() / 1000);
  await set(full("stop-1"), { arrivals: { text: JSON.stringify(["7", "Gone", "early", nowS - 600, "2A", "Harbour", "morning", nowS + 1200]) } });
  await page.getByRole("navigation").getByRole("link", { name: "Buses" }).click();
  await page.locator(".departures").getByText("3 min late").waitFor();
  const rows = await page.locator(".departures li").allInnerTexts();
  assert.match(rows.join("|").replace(/\s+/g, " "), /^2A Harbour 3 min late \d\d:\d\d (1\d|20) min$/);
});

test("one click shows where the truck goes: numbered stops, and a route along the streets", async () => {
  const stops = [[11, "empty", "town/bin-1", SOUTH.latitude, SOUTH.longitude, 0, 0], [12, "empty", "town/bin-2", EAST.latitude, EAST.longitude, 0, 0]];
  await set(full("tour-1"), {
    status: { text: "underway" },
    assignedTo: { text: "town/truck-1" },
    length: { number: 0.5 },
    stops: { text: JSON.stringify(stops.flat()) },
    servedStops: { text: "[11]" },
  });
  await page.getByRole("navigation").getByRole("link", { name: "Waste" }).click();
  await page.locator(".stops").getByText("Bøgevej 12").waitFor();
  assert.deepEqual(await page.locator(".stops .marker").allInnerTexts(), ["2"]);
  await page.getByText("1 of 2 stops done · 0.5 km").waitFor();
  await show(page, `/systems/waste?${at(CORNER)}`, ".stops");
  await shows(ROUTE, 3);
});

test("a tour that visits a twin twice names it and the street at both stops", async () => {
  const stops = [[21, "pickUp", "town/bin-1", SOUTH.latitude, SOUTH.longitude, 0, 0], [22, "deliver", "town/bin-1", EAST.latitude, EAST.longitude, 0, 0]];
  await set(full("tour-1"), { stops: { text: JSON.stringify(stops.flat()) } });
  await page.locator(".stops").filter({ hasText: /Pick up · AlgadeAlgade 9.*Deliver · BøgevejAlgade 9/ }).waitFor();
});

test("icons at one place stand above each other, as long as there is room", () => {
  const space = new Space(2);
  const places = [[0, 0], [0, 0], [0, 0], [0, 0], [60, 0]].map((point) => space.takeNear(point, { width: 30, height: 20 }));
  assert.deepEqual(places, [[0, 0], [0, 44], [0, -44], undefined, [60, 0]]);
});

test("the first view of a small town leaves out a device at 0,0 and one with swapped coordinates", async () => {
  const places = [{ latitude: 0, longitude: 0 }, { latitude: 10.2, longitude: 56.15 }];
  const devices = places.map((location, index) => ({ name: full(`misplaced-${index}`), kind: "waste_container", location }));
  await cluster.register(devices);
  await until("the page has them", () => page.evaluate(async () => (await import("/city.js")).city.value.names.includes("town/misplaced-1")));
  await show(page, "/devices", ".device-list");
  await show(page, "/systems/waste", ".system canvas.city");
  await shows(ROUTE);
  assert.match(await page.locator(".ol-scale-line").innerText(), /^\d+ m$/);
});

test("roads are not counted as devices, and bins without contact are not said to be empty", async () => {
  await show(page, "/", '.system-states :text("2 road segments")');
  // Only the cluster may step its own services, so the cards get the metrics directly.
  const cards = await page.evaluate(async () => {
    const [{ html, render }, { kinds }, { SystemStates }] = await Promise.all([import("/vendor/preact.js"), import("/parts.js"), import("/views/today/states.js")]);
    const reported = Object.entries({ plannedBins: 2, fullBins: 0 }).map(([attribute, number]) => ({ attribute, value: { number } }));
    const twin = { device: { name: "districts/city/devices/waste", kind: "waste" }, reported };
    const holder = document.createElement("div");
    render(html`<${SystemStates} services=${[{ kind: kinds.value.get("waste"), twins: [twin] }]} />`, holder);
    return String(holder.textContent);
  });
  assert.match(cards, /2 bins to empty; \d+ devices? without contact/);
});

test("the first drag moves the map and sets no pin, and a pin gets its street from a neighbour that has one, or from the map", async () => {
  const position = page.getByLabel("Position");
  for (const [path, view] of [["/systems/lighting?", ".system"], ["/add?kind=luminaire&", ".device-editor"]]) {
    await show(page, path + at(onBoegevej(10.201)), `${view} canvas.city`);
    await shows(LIT, 3);
    await page.mouse.move(500, 300);
    await page.mouse.down();
    await page.mouse.move(500, 400, { steps: 4 });
    await page.mouse.up();
    await until("the map has moved", async () => (await pixelsOf(page, LIT, 3)) === 0);
  }
  assert.equal(await position.inputValue(), "");
  // The stop is nearest to the first place, and no lamp is near the second.
  for (const [place, name] of [["56.15, 10.2015", "Bøgevej"], ["56.148, 10.2", "Algade"]]) {
    await position.fill(place);
    await until(`${name} is suggested`, async () => (await page.getByLabel("Street", { exact: true }).inputValue()) === name);
  }
});

test("the legend names the marks of alarms", async () => {
  await show(page, "/systems/lighting", ".system .map-legend");
  assert.deepEqual(await page.locator(".map-legend > span").allInnerTexts(), ["No contact", "Alarm", "Serious alarm"]);
});

test("a click opens a twin beside the map", async () => {
  await show(page, `/systems/lighting?${at(onBoegevej(10.201))}`, ".system canvas.city");
  await shows(LIT, 3);
  await page.locator(".map-canvas").click();
  await page.getByRole("heading", { name: "Bøgevej 1" }).waitFor();
  assert.equal(new URL(page.url()).pathname, "/systems/lighting");
  await page.getByRole("button", { name: "Close" }).click();
  await page.getByRole("link", { name: "Results" }).waitFor();
});

test("three clicks take a street to an order, and single devices can be picked too", async () => {
  const orderFor = async (/** @type {string[]} */ choices, /** @type {string} */ summary, /** @type {number} */ longitude) => {
    await show(page, `/systems/lighting?${at(onBoegevej(longitude))}`, ".system canvas.city");
    await shows(LIT);
    for (const name of choices) await page.locator(".map").getByRole("button", { name, exact: true }).click();
    await page.locator(".map-canvas").click();
    await page.getByText(summary).waitFor();
    await page.getByRole("link", { name: "Make an order" }).click();
    await page.waitForSelector("form.order");
    return Object.fromEntries(new URL(page.url()).searchParams);
  };
  // 60 m from the nearest lamp.
  assert.deepEqual(await orderFor(["Pick for an order"], "Bøgevej · Street lamp, 2 devices", 10.203), { kind: "luminaire", street: "Bøgevej" });
  assert.deepEqual(await orderFor(["Pick for an order", "Devices"], "Street lamp, 1 device", 10.201), { kind: "luminaire", devices: "town/lamp-1" });
});

test("the mark of an alarm lies above those of warnings at the same place", async () => {
  await show(page, `/systems/other?${at(POTTERY)}`, ".system canvas.city");
  await until("the page has the alarms of all kilns", () => page.evaluate(async () => {
    const { alarms } = await import("/alarms.js");
    return alarms.value?.filter(({ source }) => source.includes("kiln")).length === 4;
  }));
  await page.locator(".panel .needs .row", { hasText: /Critical.*Kiln 2/ }).waitFor();
  await shows(ALARM, 12);
  await page.locator(".map-canvas").click();
  await page.waitForURL(/device=town%2Fkiln-2/);
});
