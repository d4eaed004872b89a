// Titles, properties, references, times and lists, as built-in kinds declare them.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, redraw, show, type, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

const MARKUP = "<img src=x onerror=alert(1)>";
/** 02:30 in Denmark for the second time, in the night when summer time ends. */
const REPEATED_HOUR = Date.parse("2027-10-31T02:30:00+01:00") / 1000;
const STOPS = [41700, "empty", "north/bin-1", 56.15123, 10.21123, REPEATED_HOUR, 1, 952, "empty", "north/gone", 56.153, 10.208, 0, 1];
const INPUT = { kind: "water_tank", attribute: "level", required: true, releases: ["water_pump.tank"], without: "Pumps stop.", withoutIn: { da: "Pumperne stopper." } };
const TEXTS = { dry: { title: { en: "has drawn {flow:1} m³ below its `levelMin`", da: "er tappet {flow:1} m³ under `levelMin`" } } };
const FILLER = { name: "filler", class: "KIND_CLASS_SERVICE", inputs: [INPUT], texts: TEXTS };
const LINE = { type: "LineString", coordinates: [[10.2, 56.15], [10.21, 56.15]] };

/** @type {Page} */
let page;
/** @type {Page} */
let danish;

const full = (/** @type {string} */ name) => `districts/north/devices/${name}`;

before(async () => {
  await start(1);
  await cluster.putKinds(FILLER);
  const devices = [
    { name: "bin-1", kind: "waste_container", title: "Bøgevej 3", location: { latitude: 56.15, longitude: 10.2 }, labels: { round: "a" } },
    { name: "road-1", kind: "road_segment", properties: { roadName: { text: "Algade" }, location: { text: JSON.stringify(LINE) } } },
    { name: "road-2", kind: "road_segment" },
    { name: "tower", kind: "water_tank", title: MARKUP, properties: { levelMin: { number: 40 } } },
    { name: "pump-1", kind: "water_pump", properties: { tank: { text: "gone" } } },
    { name: "pump-2", kind: "water_pump", labels: { tank: "tower" } },
    { name: "school", kind: "building" },
    { name: "bus-1", kind: "bus" },
    { name: "job-1", kind: "job", properties: { status: { text: "cancelled" } } },
    { name: "tour-1", kind: "tour", properties: { status: { text: "cancelled" }, stops: { text: JSON.stringify(STOPS) } } },
  ];
  await cluster.register(devices.map((one) => ({ ...one, name: full(one.name) })));
  page = await openPage(browser, cluster, "/", { problems, timezoneId: "America/Los_Angeles" });
  danish = await openPage(browser, cluster, "/", { problems, timezoneId: "America/Los_Angeles", locale: "da-DK" });
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

/** @param {Page} shown @param {string} name */
function showTwin(shown, name) {
  return show(shown, `/device/north/${name}`, `[data-name="north/${name}"] .attributes`);
}

/** The row of an attribute. @param {Page} shown @param {string} title */
function rowOf(shown, title) {
  return shown.locator("tr", { has: shown.getByRole("rowheader", { name: title, exact: true }) });
}

/** @param {string} name */
function click(name) {
  return page.getByRole("button", { name, exact: true }).click();
}

async function submit() {
  await redraw(page);
  await page.locator("form").getByRole("button", { name: "Set", exact: true }).click();
  await page.locator("form").waitFor({ state: "detached" });
}

test("a person's property wins over the reported one until it is removed", async () => {
  const bin = await cluster.device("north/bin-1");
  bin.types("fillingLevel=0.5 status=lidOpen binCapacity=240");
  await showTwin(page, "bin-1");
  const properties = page.getByRole("table", { name: "Properties" });
  await properties.getByText("Reported by the device").waitFor();
  assert.equal(await page.getByRole("table", { name: "Readings" }).getByText("Volume").count(), 0);

  await click("Set Volume");
  await page.locator("form input:focus").waitFor();
  await page.keyboard.type("660");
  await submit();
  assert.deepEqual((await cluster.twin("north/bin-1")).device.properties, { binCapacity: { number: 660 } });
  await properties.getByText("The device reports 240").waitFor();
  assert.match(await rowOf(page, "Volume").locator("td").first().innerText(), /^660/);

  await click("Set Volume");
  await click("Remove Volume");
  await properties.getByText("Reported by the device").waitFor();
});

test("an imported limit can be removed", async () => {
  await showTwin(page, "tower");
  await click("Set Minimum level");
  await click("Remove Minimum level");
  await until("the limit is gone", async () => !(await cluster.twin("north/tower")).device.properties);
});

test("kinds, attributes, values and alarm rules have titles in the reader's language", async () => {
  await showTwin(danish, "bin-1");
  await danish.getByRole("link", { name: "Affaldsbeholder" }).waitFor();
  await rowOf(danish, "Status").getByText("Låg åbent").waitFor();
  await show(danish, `/devices?${new URLSearchParams({ kind: "waste_container", where: "Status = låg åbent" })}`, 'td:has-text("Fyldningsgrad")');
  const kinds = await danish.getByLabel("Type").locator("option").allInnerTexts();
  assert.equal(new Set(kinds).size, kinds.length);

  cluster.devices[0].types("status=burning");
  await show(danish, "/alarms", '.alarm:has-text("Brand i beholderen"):has-text("Bøgevej 3"):has-text("Kritisk")');
});

test("a new title keeps the location and labels, and the search finds titles and streets", async () => {
  const { device } = await cluster.twin("north/bin-1");
  await showTwin(page, "bin-1");
  await click("Change the title");
  await type(page.getByLabel("Title", { exact: true }), "Åvej 5");
  await submit();
  assert.deepEqual((await cluster.twin("north/bin-1")).device, { ...device, title: "Åvej 5" });

  await show(page, "/devices?name=algade", 'td a[href="/device/north/road-1"]');
  assert.equal(await page.locator("td a").count(), 1);
  await page.getByRole("combobox", { name: "Search" }).fill("åvej");
  await page.getByRole("option", { name: "Åvej 5" }).waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Åvej 5", level: 1 }).waitFor();
});

test("a reference to nothing is marked, and is set to a suggested twin, which then lists it", async () => {
  await showTwin(page, "pump-1");
  await rowOf(page, "Tank").getByText("does not exist").waitFor();
  await click("Set Tank");
  const field = page.locator("form input").first();
  await field.clear();
  const suggestions = page.locator("datalist option");
  await suggestions.first().waitFor({ state: "attached" });
  assert.deepEqual(await suggestions.evaluateAll((all) => all.map((one) => one.getAttribute("value"))), ["tower"]);
  await type(field, "tower");
  await submit();
  await rowOf(page, "Tank").getByRole("link", { name: MARKUP }).click();
  await page.locator(".referrers li").first().waitFor();
  assert.deepEqual(await page.locator(".referrers a").allInnerTexts(), ["Water pump 1, North", "Water pump 2, North"]);
  assert.equal(await page.locator("img[onerror]").count(), 0);
});

test("a time is typed and shown as local time, and one that does not exist is refused", async () => {
  await showTwin(page, "job-1");
  await click("Set Latest delivery");
  const field = page.locator("form").getByLabel("Set Latest delivery");
  await field.fill("2030-03-31T02:30");
  await page.keyboard.press("Enter");
  await page.getByText("is not a local time that exists").waitFor();
  await field.fill("2030-07-01T14:00");
  await submit();
  assert.deepEqual((await cluster.desired("north/job-1", "dueAt")).value, { integer: String(Date.parse("2030-07-01T12:00Z") / 1000) });
  await rowOf(page, "Latest delivery").getByText("1 Jul 2030, 14:00").waitFor();
});

test("a tour is a table, and cells that are not edited keep their values", async () => {
  await showTwin(danish, "tour-1");
  await danish.getByText("findes ikke").waitFor();
  assert.doesNotMatch(await danish.locator("main").innerText(), /41700|56,15123|bin-1/);
  await danish.getByRole("button", { name: "Vis alle kolonner" }).click();
  const cells = await danish.locator(".rows tbody tr").first().locator("td").allInnerTexts();
  assert.deepEqual(cells.slice(1, 6).map((cell) => cell.trim()), ["41700", "Tøm", "Åvej 5", "56,15123 °", "10,21123 °"]);
  assert.match(cells[6], /^31\. okt\..* 02\.30$/);

  await showTwin(page, "tour-1");
  await click("Set Stops");
  await type(page.getByLabel("Pieces, row 2"), "3");
  await click("Move row 2 up");
  assert.deepEqual(await violations(page), []);
  await submit();
  assert.deepEqual(JSON.parse((await cluster.desired("north/tour-1", "stops")).value.text), [...STOPS.slice(7, 13), 3, ...STOPS.slice(0, 7)]);
});

test("rows are added and removed, and a wrong cell is named", async () => {
  await showTwin(page, "school");
  await click("Set Opening hours");
  await click("Add a row");
  await click("Add a row");
  await page.getByLabel("Day, row 2").selectOption({ label: "Friday" });
  await type(page.getByLabel("Opens, row 2"), "7,5");
  await type(page.getByLabel("Closes, row 2"), "25");
  await click("Remove row 1");
  await page.getByLabel("Closes, row 1").press("Enter");
  await page.getByText("Closes, row 1: the maximum is 24.").waitFor();
  await type(page.getByLabel("Closes, row 1"), "16");
  await submit();
  assert.deepEqual((await cluster.twin("north/school")).device.properties, { openingHours: { text: '["friday",7.5,16]' } });
});

test("a column that all rows share is stored once", async () => {
  await showTwin(page, "bus-1");
  await click("Set Earliest departures");
  await type(page.locator("form").getByLabel("Trip"), "17");
  for (const row of [1, 2]) {
    await click("Add a row");
    await page.getByLabel(`Departure, row ${row}`).fill(`2030-01-01T01:0${row}`);
  }
  await submit();
  const beginS = Date.parse("2030-01-01T00:00Z") / 1000;
  assert.deepEqual(JSON.parse((await cluster.desired("north/bus-1", "departures")).value.text), ["17", beginS + 60, beginS + 120]);
  await page.locator(".below").getByText("Trip 17").waitFor();
});

test("a street is normal without a gateway, and its line is not shown as JSON", async () => {
  const road = await cluster.device("north/road-2");
  road.types("roadName=Torvet");
  await until("it has reported", async () => (await cluster.twin("north/road-2")).reported);
  await road.leave();
  await until("its gateway is gone", async () => !(await cluster.twin("north/road-2")).connectivity.connected);
  // The map has caught up when it shows a later change.
  await cluster.devices[0].leave();
  await show(page, "/device/north/bin-1", '.state:has-text("No contact")');
  for (const name of ["road-2", "road-1"]) {
    await show(page, `/device/north/${name}`, `[data-name="north/${name}"] .state .badge`);
    assert.match(await page.locator(".state").innerText(), /Normal/);
    assert.doesNotMatch(await page.locator("main").innerText(), /Last reading|Not reported|[[{]/);
  }
  await rowOf(page, "Centre line").getByText("Line, 2 points").waitFor();
});

test("an uncertain value is marked, and the devices that a service has released say why", async () => {
  await cluster.step(full("filler"), FILLER.name);
  await cluster.call("TwinService/PatchDesired", { name: full("filler"), set: [{ attribute: "mode", value: { text: "automatic" } }] });
  await cluster.run("twin", "register", "north/pump-3", "--kind", "water_pump", "tank=tower");
  const tower = await cluster.device("north/tower");
  for (const level of [30, 90]) {
    tower.types(`level=${level}`);
    await until("the level is known", async () => (await cluster.twin("north/tower")).reported?.[0].value.number === level);
  }
  await cluster.step(full("filler"), FILLER.name);

  await showTwin(danish, "tower");
  await rowOf(danish, "Fyldningsgrad").getByText("usikker").waitFor();
  await danish.getByText(`${MARKUP}: »Fyldningsgrad« er fastlåst eller usandsynlig (Pumperne stopper)`).first().waitFor();
  const cause = `${MARKUP}: “Fill level” is frozen or implausible`;
  await show(page, "/device/north/filler", `.notice.warning:has-text("${cause}")`);
  await showTwin(page, "pump-3");
  await page.locator(".notice", { hasText: cause }).getByRole("link", { name: MARKUP }).click();
  await rowOf(page, "Fill level").getByText("uncertain").waitFor();
});

/** What the Danish page shows for stored texts, once a node has answered. @param {string[]} texts @param {Device[]} [devices] */
function inDanish(texts, devices = []) {
  return danish.evaluate(async ({ texts, devices }) => {
    const [{ Sentences }, { PENDING, short }, { html, render }] = await Promise.all([import("/sentences.js"), import("/words.js"), import("/vendor/preact.js")]);
    return Promise.all(texts.map(async (text) => {
      const element = document.createElement("p");
      render(html`<${Sentences} text=${text} district="north" devices=${new Map(devices.map((one) => [short(one.name), one]))} />`, element);
      while (element.textContent === PENDING) await new Promise(requestAnimationFrame);
      return element.textContent;
    }));
  }, { texts, devices });
}

test("stored English is shown in Danish with titles, also that of a new service, and unknown words stay", async () => {
  const expected = {
    "pump-1, pump-2 and 3 more: `flow` is older than 120 min, pump-2 runs without `flow`, and is left to its own switches and 2 more":
      "Vandpumpe 1, North; Vandpumpe 2, North og 3 mere: »Flow« er ældre end 2 t; Vandpumpe 2, North kører uden flow og er overladt til sin egen styring og 2 mere",
    "Wearing out or failed: pump-1 (draws 12 % more power, 9 days left), pump-2 (3 extra starts a day, 20 days left) and 4 more.":
      "Slidt eller defekt: Vandpumpe 1, North (bruger 12 % mere strøm, 9 døgn tilbage), Vandpumpe 2, North (3 ekstra starter om dagen, 20 døgn tilbage) og 4 mere.",
    "tower has drawn 1.5 m³ below its `levelMin`": `${MARKUP} er tappet 1,5 m³ under »Laveste niveau«`,
    "its steps fail: state: is above 5 bytes": "tjenesten kan ikke køre: Tekniske oplysninger",
    "the lid of pump-1 is frozen, I think; needs gauges": "the lid of Vandpumpe 1, North is frozen, I think; mangler målere",
  };
  const devices = await Promise.all(["pump-1", "pump-2", "tower"].map(async (id) => (await cluster.twin(`north/${id}`)).device));
  assert.deepEqual(await inDanish(Object.keys(expected), devices), Object.values(expected));
});

test("a translation follows the code that the node gives, and a text stays English if it gives none", async () => {
  const parts = [{ text: "reworded", kind: "alarm", code: "gateway_gone" }];
  await danish.route(/RecogniseTexts.*reworded/, (route) => route.fulfill({ json: { texts: [{ parts }] } }));
  await danish.route(/RecogniseTexts.*wrong%20type/, (route) => route.fulfill({ json: {} }));
  const { texts = {} } = await cluster.call("KindService/GetKind", { name: "alarm" });
  assert.deepEqual(await inDanish(["reworded"]), [texts.gateway_gone.title.da]);
  assert.deepEqual(await inDanish(["its answer has the wrong type"]), ["its answer has the wrong type"]);
});

test("a refusal is a Danish sentence by its reason, with the English message on request", async () => {
  await danish.evaluate(async (name) => {
    const [{ Act, patch }, { html, render }] = await Promise.all([import("/parts.js"), import("/vendor/preact.js")]);
    const work = () => patch({ name, ifVersion: 999, set: [{ attribute: "levelMin", value: { number: 30 } }] });
    const dialog = document.body.appendChild(document.createElement("dialog"));
    render(html`<${Act} work=${work}>Prøv<//>`, dialog);
    dialog.showModal();
  }, full("tower"));
  await danish.getByRole("button", { name: "Prøv" }).click();
  const alert = danish.locator("dialog .error");
  assert.equal(await alert.innerText(), "Andre har ændret det i mellemtiden. Kontrollér det, og prøv igen. Tekniske oplysninger");
  await alert.getByRole("button").click();
  assert.match(await alert.locator('[lang="en"]').innerText(), /version/);
  await danish.keyboard.press("Escape");
  await until("the browser has logged the refusal", async () => problems.length > 0);
  assert.match(problems.pop() ?? "", /409/);
});
