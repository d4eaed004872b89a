// What people in a control room see and do, in Chromium, with a real cluster. The test plays the devices and a service.
import assert from "node:assert/strict";
import { after, afterEach, before, describe, test } from "node:test";
import { PATIENCE_MS, cookieFor, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, pixelsOf, show, type, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

const NUMBER = "VALUE_TYPE_NUMBER";
const GAUGE = {
  name: "gauge",
  title: { en: "Gauge", da: "Trykmåler" },
  attributes: [
    { number: 1, name: "pressure", title: { en: "Pressure", da: "Tryk" }, type: NUMBER, unit: "BAR", minimum: 0, maximum: 10, intervalS: 1 },
    { number: 2, name: "load", title: { en: "Load", da: "Belastning" }, type: NUMBER, unit: "P1", minimum: 0, maximum: 100, derived: true },
    { number: 3, name: "limit", title: { en: "Limit", da: "Grænse" }, type: NUMBER, unit: "BAR", writable: true },
  ],
  commands: [{ name: "flush", arguments: [{ name: "seconds", type: "VALUE_TYPE_INTEGER", minimum: 1, maximum: 60 }] }],
  alarms: ["overload high: load > 90"],
};
const POLE = {
  name: "pole",
  attributes: [{ number: 1, name: "tilt", title: { en: "Tilt", da: "Hældning" }, type: NUMBER, unit: "DD", minimum: 0, maximum: 90, derived: true }],
  alarms: ["silent high: silent for 1h"],
};
const BALANCER = {
  name: "balancer",
  class: "KIND_CLASS_SERVICE",
  attributes: [{ number: 10, name: "saved", type: NUMBER, unit: "KWH" }],
};
const BALANCER_TWIN = "districts/works/devices/balancer";
const MARKUP = "<img src=x onerror=alert(1)>";

/** Each view, and what is there once it shows its content. */
const VIEWS = [
  ["/", ".needs .row"],
  ["/systems/service-balancer", ".panel .tabs"],
  ["/systems/service-balancer/results", ".service .gain-table"],
  ["/systems/service-balancer/inputs", ".service > p.quiet:not(:has-text('…'))"],
  ["/systems/service-balancer/settings", ".service"],
  ["/systems/other", ".stock li"],
  ["/alarms", ".alarms li"],
  ["/work", ".inbox .empty-state"],
  ["/ideas", ".panel .empty-state"],
  ["/devices?kind=gauge", "td .badge"],
  ["/device/works/gauge-0?attribute=load", ".chart canvas"],
  ["/compare?kind=gauge&span=this-month", ".compare-notes p"],
  ["/buildings", ".buildings .empty-state"],
  ["/orders?kind=gauge", "form.order"],
  ["/notified", ".notified form"],
  ["/on-call", ".rotas .empty-state"],
  ["/holidays", ".holidays .row"],
  ["/schedules", ".schedules .empty-state"],
  ["/schedules/new", ".week li"],
  ["/services", ".card td"],
  ["/indicators", ".indicators .empty-state"],
  ["/add?kind=gauge", "#id-hint"],
  ["/edit/works/gauge-0", ".device-form"],
  ["/import", ".drop"],
  ["/formulas", ".formulas .empty-state"],
  ["/formulas/new", ".formula-form"],
  ["/cluster", ".tree"],
  ["/connectors", ".empty-state"],
  ["/roles", ".binding"],
  ["/person", ".person form"],
  ["/wall", ".wall .needs .row"],
];

/** What most tests use. @type {Page} */
let page;

before(async () => {
  await start(3);
  await cluster.putKinds(GAUGE, POLE, BALANCER);
  const gauges = devices("gauge", GAUGE, 4, (place) => ({ note: MARKUP, side: place < 2 ? "north" : "south" }));
  const location = (/** @type {number} */ place) => ({ latitude: 56.15, longitude: 10.2 + place / 100 });
  await cluster.register(gauges.map((gauge, place) => ({ ...gauge, location: location(place) })));
  await step({ derived: [derived("gauge-0", "load", 12.5), derived("gauge-3", "load", 95)] });
  await until("an alarm", async () => (await cluster.run("alarm", "list")).includes("gauge-3"));
  page = await open("/");
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

/** @param {string} path @param {import("playwright-core").BrowserContextOptions} [options] */
function open(path, options) {
  return openPage(browser, cluster, path, { problems, ...options });
}

/**
 * Devices with the names `{name}-0` and so on.
 * @param {string} name
 * @param {{name: string}} kind
 * @param {number} count
 * @param {(place: number) => object} [labels]
 */
function devices(name, kind, count, labels = () => ({})) {
  return Array.from({ length: count }, (_, place) => twin(`works/${name}-${place}`, kind.name, {}, { labels: labels(place) }));
}

/**
 * What the service computes for a device.
 * @param {string} device
 * @param {string} attribute
 * @param {number} number
 */
function derived(device, attribute, number) {
  return { device: `districts/works/devices/${device}`, values: { [attribute]: { number } } };
}

/** The service takes a step. @param {object} content */
const step = (content) => cluster.step(BALANCER_TWIN, BALANCER.name, content);

test("nothing but a refusal comes without a session, and a link gives one once", async () => {
  const [address] = cluster.pages.values();
  const files = ["/", "/open?link=guessed", "/app.js", "/session", "/streets.geojson"];
  for (const path of [...files, "/kvarter.v1.TwinService/ListTwins"]) {
    assert.equal((await fetch(address + path)).status, 401, path);
  }

  const link = (await cluster.run("page", "open")).trim();
  const cookie = await cookieFor(link);
  assert.equal((await fetch(link)).status, 401);
  const status = async (/** @type {string} */ method, /** @type {object} */ message, more = {}) => {
    const headers = { cookie, "content-type": "application/json", ...more };
    const body = JSON.stringify(message);
    return (await fetch(`${address}/kvarter.v1.TwinService/${method}`, { method: "POST", headers, body })).status;
  };
  const list = { parent: "districts/works" };
  assert.equal(await status("ListTwins", list), 200);
  assert.equal(await status("ListTwins", list, { origin: "http://elsewhere.example" }), 403);
  // The link was made without --control.
  const name = "districts/works/devices/gauge-0";
  assert.equal(await status("PatchDesired", { name, set: [{ attribute: "limit", value: { number: 1 } }] }), 403);
  assert.equal((await cluster.twin("works/gauge-0")).desired, undefined);
});

test("readings change the map, the table and the page of their device without a reload", async () => {
  const gauge = await cluster.device("works/gauge-0");
  for (const [path, first, second] of [["/devices?kind=gauge", "1", "2.5"], ["/device/works/gauge-0", "3", "4.5"]]) {
    gauge.types(`pressure=${first}`);
    await show(page, path, `td:has-text("${first} bar")`);
    gauge.types(`pressure=${second}`);
    await page.waitForSelector(`td:has-text("${second} bar")`);
  }

  await show(page, "/?at=56.15,10.2,18", ".system-states .card");
  // The higher the pressure, the longer the arc around its icon.
  const arcAt = (/** @type {number} */ pressure, /** @type {(pixels: number) => boolean} */ isExpected) => {
    gauge.types(`pressure=${pressure}`);
    return until(`the map shows ${pressure} bar`, async () => isExpected(await pixelsOf(page, "106,165,255", 16)));
  };
  await arcAt(7.5, (pixels) => pixels > 80);
  await arcAt(2.5, (pixels) => pixels > 15 && pixels < 60);
  await gauge.leave();
});

test("an old value is never shown as a good one", async () => {
  const gauge = await cluster.device("works/gauge-1");
  gauge.types("pressure=3");
  await show(page, "/device/works/gauge-1", 'td:has-text("3 bar")');
  // It should be read every second.
  await page.locator("tr.old", { hasText: "3 bar" }).getByText("old").waitFor();
  assert.ok(parseFloat(await page.locator("tr.old .age").innerText()) >= 3);
  await until("a new value counts as good", () => {
    gauge.types("pressure=4");
    return page.locator("tr:not(.old)", { hasText: "4 bar" }).isVisible();
  });
  await gauge.leave();
  await page.locator(".facts").getByText("No contact").waitFor();
});

test("a command has its receipts in order, also after a reload, and two clicks send one", async () => {
  const gauge = await cluster.device("works/gauge-1");
  await show(page, "/device/works/gauge-1", ".attributes");
  const receipts = page.locator(".receipts > li").first().locator("li");
  const flush = async (/** @type {string} */ seconds) => {
    // By default, a command expires after 30 s. On a busy machine, the reload takes longer.
    await page.route(/IssueCommand/, (route) => route.continue({ postData: { ...route.request().postDataJSON(), timeout: "3600s" } }), { times: 1 });
    await page.getByRole("button", { name: "Flush" }).click();
    await type(page.getByLabel("Seconds"), seconds);
    await page.getByRole("button", { name: "Send" }).dblclick();
    await gauge.says(`command flush seconds=${seconds}`);
  };
  await flush("5");
  await receipts.getByText("Delivered").waitFor();
  await page.reload();
  await receipts.getByText("Delivered").waitFor();
  gauge.types("done");
  await receipts.getByText("Done").waitFor();
  const states = (await receipts.allInnerTexts()).map((text) => text.split(/\s/).at(-1));
  assert.deepEqual(states, ["Accepted", "Delivered", "Done"]);

  await flush("7");
  gauge.types("failed the valve is stuck");
  await receipts.getByText("Failed: the valve is stuck").waitFor();
  assert.equal(gauge.lines.filter((line) => line.startsWith("command flush")).length, 2);
  await gauge.leave();
});

test("a command gets its last receipt although its stream has broken at every node", async () => {
  const gauge = await cluster.device("works/gauge-1", "--obey");
  await page.route(/WatchCommand/, (route) => route.fulfill({ body: "" }), { times: cluster.nodeCount + 1 });
  await show(page, "/device/works/gauge-1", '[data-name="works/gauge-1"]');
  await page.getByRole("button", { name: "Flush" }).click();
  await page.getByLabel("Seconds").fill("11");
  await page.getByRole("button", { name: "Send" }).click();
  await page.locator(".receipts > li", { hasText: "Seconds 11" }).getByText("Done").waitFor();
  await gauge.leave();
});

test("an order reaches the devices that its review names", async () => {
  const names = ["works/gauge-0", "works/gauge-1", "works/gauge-2"];
  const gauges = await Promise.all(names.map((name) => cluster.device(name, "--obey")));
  const isReached = (/** @type {number} */ place) => gauges[place].lines.some((line) => line.startsWith("command"));
  const reached = () => names.filter((_, place) => isReached(place));
  await show(page, "/orders?kind=gauge&label=side%3Dnorth", "form.order");
  await type(page.getByLabel("Seconds"), "3");
  await page.getByRole("button", { name: "Review" }).click();
  await page.getByText("This command cannot be undone.").waitFor();
  const named = await page.locator(".order-devices a").evaluateAll((links) => links.map((link) => link.getAttribute("href")?.replace("/device/", "")));
  assert.deepEqual(named.sort(), names.slice(0, 2));
  assert.deepEqual(reached(), []);
  await page.getByRole("button", { name: "Send to 2 devices" }).click();
  await page.locator(".order-progress").getByText("Completed").waitFor();
  assert.deepEqual(reached(), named);
  await Promise.all(gauges.map((gauge) => gauge.leave()));
});

test("a service that the page sets to advise changes nothing more", async () => {
  const device = "districts/works/devices/gauge-2";
  await show(page, "/systems/service-balancer", ".modes");
  const choose = async (/** @type {string} */ mode) => {
    await page.getByRole("group", { name: "Mode: Balancer" }).getByRole("button", { name: mode }).click();
    await page.waitForSelector('.modes[aria-busy="false"]');
    await until(`the service is set to ${mode}`, async () => (await cluster.desired("works/balancer", "mode"))?.value.text === mode);
  };
  const limitAfter = async (/** @type {number} */ number) => {
    await step({ wishes: [{ device, values: { limit: { number } } }] });
    return (await cluster.desired("works/gauge-2", "limit"))?.value.number;
  };
  await choose("automatic");
  assert.equal(await limitAfter(4), 4);
  await choose("advise");
  assert.notEqual(await limitAfter(5), 5);
  await show(page, "/device/works/balancer", '.advice:has-text("5 bar")');
});

test("a gap in the readings is a gap in the line", async () => {
  for (const minutes of [50, 49, 48, 47, 46, 20, 19, 18, 17, 16]) {
    const observeTime = new Date(Date.now() - minutes * 60_000).toISOString();
    await step({ derived: [derived("gauge-2", "load", minutes)], observeTime });
  }
  await show(page, "/device/works/gauge-2?attribute=load&span=hour", ".chart canvas");
  const columns = await until("the line", () => page.evaluate(columnsOfLine));
  const gaps = columns.slice(1).map((column, place) => column - columns[place]).filter((gap) => gap > 0.05);
  assert.equal(gaps.length, 1);
  // 26 of 60 minutes, and the scale beside the chart takes room.
  assert.ok(gaps[0] > 0.3 && gaps[0] < 0.45, `the gap has ${gaps[0]} of the width`);
});

/** Where the line of the chart is, from 0 on the left to 1 on the right. */
function columnsOfLine() {
  const canvas = /** @type {HTMLCanvasElement | null} */ (document.querySelector(".chart canvas"));
  const image = canvas?.getContext("2d")?.getImageData(0, 0, canvas.width, canvas.height);
  if (!image) return null;
  const columns = new Set();
  for (let place = 0; place < image.data.length; place += 4) {
    if (image.data.slice(place, place + 3).join() === "106,165,255") columns.add((place / 4) % image.width);
  }
  return columns.size > 0 && [...columns].sort((one, other) => one - other).map((column) => column / image.width);
}

test("the keyboard is enough to find a device, and to send it a command", async () => {
  const gauge = await cluster.device("works/gauge-2", "--obey");
  await show(page, "/", ".system-states .card");
  await page.keyboard.press("/");
  await page.keyboard.type("gauge-2");
  await page.getByRole("option", { name: "Gauge 2, Works" }).waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Flush" }).waitFor();
  await tabTo("Flush");
  await page.keyboard.press("Enter");
  await page.getByLabel("Seconds").waitFor();
  await tabTo("seconds");
  await page.keyboard.type("9");
  await page.keyboard.press("Enter");
  await gauge.says("command flush seconds=9");
  await page.locator(".receipts").getByText("Done").waitFor();
  await gauge.leave();
});

/** Presses the tabulator until something with this text or name has the focus. @param {string} name */
async function tabTo(name) {
  for (let presses = 0; presses < 100; presses += 1) {
    await page.keyboard.press("Tab");
    const focused = await page.evaluate(() => {
      const element = document.activeElement;
      return [element?.textContent, element?.getAttribute("name")];
    });
    if (focused.includes(name)) return;
  }
  assert.fail(`the tabulator never comes to ${name}`);
}

test("markup in a label is text", async () => {
  await show(page, "/device/works/gauge-0", ".facts");
  await page.getByText("Technical details").click();
  await page.getByText(MARKUP).waitFor();
  assert.equal(await page.locator("img[onerror]").count(), 0);
});

describe("every view", () => {
  /** @type {Page} */
  let danish;

  before(async () => {
    // A browser that enlarges everything to 200 % has half of the room.
    danish = await open("/", { locale: "da-DK", viewport: { width: 640, height: 400 } });
  });

  after(() => danish.context().close());

  test("shows its content without WebGL, and asks only nodes", async () => {
    assert.equal(await page.evaluate(() => document.createElement("canvas").getContext("webgl")), null);
    for (const [path, content] of VIEWS) await show(page, path, content);
  });

  test("writes numbers as its language does", async () => {
    await show(page, "/device/works/gauge-0", 'td:has-text("12.5 %")');
    await show(danish, "/device/works/gauge-0", 'td:has-text("12,5 %")');
  });

  test("cuts off no status in the header while the search field can give way", async () => {
    const viewport = page.viewportSize();
    assert.ok(viewport);
    await page.setViewportSize({ width: 1300, height: viewport.height });
    try {
      await page.locator(".top .status span").first().waitFor();
      const isWhole = await page.locator(".top .status span").evaluateAll((all) => all.every((one) => one.scrollWidth <= one.clientWidth));
      assert.ok(isWhole);
    } finally {
      await page.setViewportSize(viewport);
    }
  });

  test("is accessible, dark and light, in both languages, and enlarged", async () => {
    const faults = [];
    for (const shown of [page, danish]) {
      for (const [path, content] of VIEWS) {
        await show(shown, path, content);
        const found = await violations(shown);
        await shown.emulateMedia({ colorScheme: "light" });
        found.push(...(await violations(shown, { runOnly: ["color-contrast"] })));
        await shown.emulateMedia({ colorScheme: "dark" });
        const isTooWide = await shown.evaluate(() => document.documentElement.scrollWidth > window.innerWidth);
        if (isTooWide) found.push("wider than the window");
        const where = `${path} ${shown === danish ? "in Danish, enlarged" : "in English"}`;
        faults.push(...found.map((fault) => `${where}: ${fault}`));
      }
    }
    assert.deepEqual(faults, []);
  });
});

test("10,000 changes leave nothing in the page's memory", async () => {
  const poles = devices("pole", POLE, 2000);
  for (const part of [poles.slice(0, 1000), poles.slice(1000)]) await cluster.register(part);
  await show(page, "/", ".system-states .card");
  const devtools = await page.context().newCDPSession(page);
  const usedBytes = async () => {
    await devtools.send("HeapProfiler.collectGarbage");
    const { usedSize, backingStorageSize } = await devtools.send("Runtime.getHeapUsage");
    return usedSize + backingStorageSize;
  };
  const withLevel = (/** @type {number} */ level) => page.evaluate(async (level) => {
    const { city } = await import("/city.js");
    return city.value.level.filter((one) => one === level).length;
  }, level);
  let before = 0;
  for (const tilt of [9, 18, 36, 54, 72, 81]) {
    await step({ derived: poles.map((_, place) => derived(`pole-${place}`, "tilt", tilt)) });
    await until("the map has all changes", async () => (await withLevel(Math.round(tilt / 0.9))) >= poles.length);
    before ||= await usedBytes();
  }
  // 40 bytes for each change.
  await until("the memory is free again", async () => (await usedBytes()) < before + 400_000);
});

test("others see an acknowledgement, and a thousand new alarms are announced together", async () => {
  const other = await open("/alarms");
  const alarm = (/** @type {Page} */ shown, /** @type {string} */ text) => shown.locator(".alarm", { hasText: text });
  await show(page, "/alarms", ".alarm");
  // After five minutes, the gauge also has an alarm for its silence.
  await alarm(page, "Gauge 3, Works").filter({ hasText: "Overload" }).getByRole("button", { name: "Acknowledge" }).click();
  await alarm(other, "Gauge 3, Works").filter({ hasText: "Overload" }).getByText("Acknowledged").waitFor();
  await other.context().close();

  await page.evaluate(() => {
    const region = /** @type {Element} */ (document.querySelector(".unseen[aria-live]"));
    /** @type {string[]} */
    const spoken = [];
    const listener = new MutationObserver(() => spoken.push(region.textContent ?? ""));
    listener.observe(region, { characterData: true, childList: true, subtree: true });
    Object.assign(window, { spoken });
  });
  await cluster.register(devices("burst", GAUGE, 1000));
  await step({ derived: Array.from({ length: 1000 }, (_, place) => derived(`burst-${place}`, "load", 95)) });
  const spoken = await until("all are announced", async () => {
    const said = await page.evaluate(() => /** @type {string[]} */ (/** @type {any} */ (window).spoken));
    const counts = said.map((text) => parseInt(text.replace(",", ""), 10) || 0);
    return counts.reduce((sum, count) => sum + count, 0) >= 1000 && said;
  });
  assert.ok(spoken.length < 10, spoken.join("; "));

  // These are silent because the first one is.
  const masts = devices("mast", POLE, 50, (place) => (place > 0 ? { upstream: "mast-0" } : {}));
  await cluster.register(masts);
  const observeTime = new Date(Date.now() - 2 * 3_600_000).toISOString();
  await step({ derived: masts.map((_, place) => derived(`mast-${place}`, "tilt", 1)), observeTime });
  const group = alarm(page, "Pole 0, Works and 49 devices behind it");
  await group.getByRole("button", { name: "Acknowledge" }).click();
  // It is behind those now that nobody has seen.
  await group.waitFor({ state: "detached" });
  await page.getByText(/^9\d\d more$/).waitFor();

  // The oldest of more than a thousand alarms, and a member of a group.
  for (const device of ["gauge-3", "mast-7"]) await show(page, `/device/works/${device}`, `[data-name="works/${device}"] .state .alarm`);
  assert.doesNotMatch(await page.locator(".state").innerText(), /Normal/);
});
