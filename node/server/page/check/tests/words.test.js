// The page's modules that need no cluster: languages, durations, titles, routes, and the tables of systems and icons.
import assert from "node:assert/strict";
import { readFile, readdir } from "node:fs/promises";
import { after, before, test } from "node:test";
import { parse } from "yaml";
import { launchBrowser } from "./browser.js";

const WEB = new URL("../../web/", import.meta.url);
const LOCALES = new URL("../../../../locales/", import.meta.url);

/** A town's language with a few texts, of which the locale and the last are faulty. */
const POLISH = `format-locale = no such locale
page-duration-hours = { $count } godz.
page-typed-days = t, dni
page-row-count = { $count ->
    [few] { $count } wiersze
   *[many] { $count } wierszy
}
page-more = { $mistyped } więcej
`;

/** As a node serves it. @param {string} tag @param {string[]} ofTown */
async function catalogueOf(tag, ...ofTown) {
  const paths = ["formats.ftl", ...(await readdir(new URL(`${tag}/page`, LOCALES))).map((name) => `page/${name}`)];
  const builtIn = await Promise.all(paths.map((path) => readFile(new URL(`${tag}/${path}`, LOCALES), "utf8")));
  return { tag, name: tag, files: [...builtIn, ...ofTown] };
}

/** @type {import("playwright-core").Browser} */
let browser;
/** An empty page that can import the modules. @type {import("playwright-core").Page} */
let page;

before(async () => {
  browser = await launchBrowser();
  page = await browser.newPage({ locale: "en-GB", timezoneId: "America/Los_Angeles" });
  await page.route("**/", (route) => route.fulfill({ contentType: "text/html", body: "" }));
  await page.route("**/*.js", async (route) => {
    const file = new URL(`.${new URL(route.request().url()).pathname}`, WEB);
    await route.fulfill({ contentType: "text/javascript", body: await readFile(file) });
  });
  const reworded = "page-view-work = Jobs\npage-close = Close { $mistyped }";
  const catalogues = [await catalogueOf("en", reworded), await catalogueOf("da"), { tag: "pl", name: "Polski", files: [POLISH] }];
  await page.route("**/catalogues.js", (route) => route.fulfill({ contentType: "text/javascript", body: `export default ${JSON.stringify(catalogues)}` }));
  await page.goto("http://kvarter.example/");
  // As in a town without kinds and without titles of districts.
  await page.evaluate(async () => {
    (await import("/parts.js")).soughtKinds.value = [];
    (await import("/town.js")).districtTitles.value = new Map();
  });
});

after(() => browser?.close());

/** The systems of a city with one twin of each kind. @param {Kind[]} catalog */
function systemsOf(catalog) {
  return page.evaluate(async (catalog) => {
    const [{ City, city }, { kinds }, { systems }] = await Promise.all([import("/city.js"), import("/parts.js"), import("/systems.js")]);
    kinds.value = new Map(catalog.map((kind) => [kind.name, kind]));
    city.value = Object.assign(new City(), { count: catalog.length, kinds: [...kinds.value.keys()], kind: Uint16Array.from(catalog.keys()) });
    return systems.value;
  }, catalog);
}

test("a duration is read in both languages, and an unclear one is refused", async () => {
  const read = { "2 h 15 min": "2 h 15 min", "90m": "1 h 30 min", "1,5 time": "1 h 30 min", "half an hour": "30 min", "en uge og 2 t.": "7 days 2 h" };
  const refused = ["", "5", "0 min", "-1 h", "1 h 30", "1,500 h", "2 months", "1 h or so"];
  const found = await page.evaluate(async (texts) => {
    const [{ parseDuration }, { duration }] = await Promise.all([import("/parts/duration.js"), import("/words.js")]);
    return texts.map((text) => {
      try {
        return duration(parseDuration(text, "For"));
      } catch (error) {
        return String(error).split(", such as")[0];
      }
    });
  }, [...Object.keys(read), ...refused]);
  assert.deepEqual(found, [...Object.values(read), ...refused.map((text) => `Error: For: “${text}” is not a duration`)]);
});

test("a town's language has its own plurals, numbers and units, and English stands in for missing and faulty texts", async () => {
  const found = await page.evaluate(async () => {
    const [{ parseDuration }, { parseValue }, { exactDuration, speak, t }] = await Promise.all([import("/parts/duration.js"), import("/parse.js"), import("/words.js")]);
    const { moneyFigure } = await import("/gains.js");
    speak("pl");
    const seen = {
      texts: [t("row-count", { count: 22 }), t("row-count", { count: 25 }), t("more", { count: 12_000 }), t("view-work"), t("close")],
      durations: ["1,5 godz.", "2 t", "2 hours"].map((typed) => exactDuration(parseDuration(typed, ""))),
      number: parseValue({ name: "level", type: "VALUE_TYPE_NUMBER" }, "1,500", ""),
      money: moneyFigure(-12_000, "PLN"),
    };
    speak("en");
    return seen;
  });
  assert.deepEqual(found, {
    texts: ["22 wiersze", "25 wierszy", "12\u00a0000 more", "Jobs", "Close"],
    durations: ["1 godz. 30 min", "2 days", "2 godz."],
    number: { number: 1.5 },
    money: { value: "-12\u00a0000", unit: "zł" },
  });
});

test("a setting in seconds is typed with a unit", async () => {
  const found = await page.evaluate(async () => {
    const { typedSetting } = await import("/parts/setting.js");
    return ["1 h 30 min", "0", "-0.125 s", "5"].map((text) => {
      const form = new FormData();
      form.set("wait", text);
      try {
        return typedSetting(form, { name: "wait", type: "VALUE_TYPE_NUMBER", unit: "SEC" });
      } catch {
        return "refused";
      }
    });
  });
  assert.deepEqual(found, [{ number: 5400 }, { number: 0 }, { number: -0.125 }, "refused"]);
});

test("times are those of the town in a browser elsewhere, also when the clocks change", async () => {
  const found = await page.evaluate(async () => {
    const [{ parseLocalTime, timeZone }, { timeSplits }, { periodOf }, { moment, timeOfDay }] =
      await Promise.all([import("/clock.js"), import("/chart.js"), import("/views/device/period.js"), import("/words.js")]);
    timeZone.value = "Europe/Copenhagen";
    const utc = (/** @type {number} */ ms) => new Date(ms).toJSON()?.slice(5, 16);
    const now = Date.parse("2026-10-25T06:00Z");
    const { beginMs = 0, endMs = 0 } = periodOf(new URLSearchParams("span=night"), now) ?? {};
    return {
      typed: ["03-29T01:59", "03-29T02:30", "03-29T03:00", "10-25T02:30", "10-25T03:00", "02-30T12:00"].map((time) => utc(parseLocalTime(`2026-${time}:00`))),
      night: [beginMs, endMs].map(utc),
      shown: [beginMs, endMs].map((ms) => moment(ms, now)),
      axis: timeSplits(beginMs / 1000, endMs / 1000, 6 * 3600).map((split) => timeOfDay(split * 1000)),
    };
  });
  assert.deepEqual(found, {
    typed: ["03-29T00:59", undefined, "03-29T01:00", "10-25T00:30", "10-25T02:00", undefined],
    night: ["10-24T16:00", "10-25T07:00"],
    shown: ["24 Oct, 18:00", "08:00:00"],
    axis: ["18:00", "00:00", "06:00"],
  });
});

test("the axis of a plan in percent ends at 100, also if the plan is constant", async () => {
  const labels = await page.evaluate(async () => {
    const [{ StepChart }, { html, render }] = await Promise.all([import("/chart.js"), import("/vendor/preact.js")]);
    const target = document.body.appendChild(document.createElement("div"));
    const { fillText } = CanvasRenderingContext2D.prototype;
    /** @type {string[]} */
    const drawn = [];
    CanvasRenderingContext2D.prototype.fillText = (text) => void drawn.push(text);
    render(html`<${StepChart} steps=${[[0, 100]]} attribute=${{ unit: "P1" }} from=${0} to=${3600} now=${60} height=${180} label="Plan" />`, target);
    while (drawn.length === 0) await new Promise(requestAnimationFrame);
    CanvasRenderingContext2D.prototype.fillText = fillText;
    render(null, target);
    return drawn.filter((text) => text.endsWith(" P1"));
  });
  assert.deepEqual([labels[0], labels.at(-1)], ["0 P1", "100 P1"]);
});

test("the alarm of a gateway names its only device, or counts its devices", async () => {
  const texts = await page.evaluate(async () => {
    const [{ Source }, { html, render }] = await Promise.all([import("/views/alarms/wording.js"), import("/vendor/preact.js")]);
    const device = { name: "districts/quay/devices/l1", kind: "lamp" };
    return [["quay/l1"], ["quay/l1", "quay/l2"]].map((members) => {
      const alarm = { rule: "gateway_gone", source: "client:harbour 3d7543a1", members, memberCount: members.length };
      const line = document.createElement("p");
      render(html`<${Source} alarm=${alarm} device=${device} />`, line);
      return line.textContent;
    });
  });
  assert.deepEqual(texts, ["Lamp L1, Quay, behind the gateway “harbour”", "2 devices behind the gateway “harbour”"]);
});

test("twins have the titles that Rust gives them", async () => {
  const read = (/** @type {string} */ path) => readFile(new URL(`../../../../${path}`, WEB), "utf8");
  /** @type {{titles: Record<string, string>[]}} */
  const { titles } = JSON.parse(await read("node/tests/shared-rules.json"));
  /** @type {Kind[]} */
  const catalog = [];
  for (const file of ["records/alarm", "services/maintenance", "luminaire", "fleet_vehicle"]) {
    const kind = parse(await read(`actors/kinds/${file}.yaml`));
    catalog.push({ ...kind, class: `KIND_CLASS_${kind.class ?? "device"}`.toUpperCase() });
  }
  const found = await page.evaluate(async ({ catalog, titles }) => {
    const [{ kinds }, { full, twinTitle }] = await Promise.all([import("/parts.js"), import("/words.js")]);
    kinds.value = new Map(catalog.map((kind) => [kind.name, kind]));
    return titles.map(({ name, kind, own, street }) => twinTitle({ name: full(name), kind, title: own, labels: { street } }));
  }, { catalog, titles });
  assert.deepEqual(found, titles.map(({ title }) => title));
});

test("a route has required and optional parameters", async () => {
  const matches = await page.evaluate(async () => {
    const { matchRoute } = await import("/place.js");
    return ["/systems/waste", "/systems/waste/inputs", "/systems/", "/systems/waste/inputs/more"].map((path) => matchRoute("/systems/:system/:tab?", path));
  });
  const base = "/systems/waste";
  assert.deepEqual(matches, [{ parameters: { system: "waste" }, base }, { parameters: { system: "waste", tab: "inputs" }, base }, null, null]);
});

test("a new service is a system with its inputs, and a new kind is in Other", async () => {
  const service = { name: "fountains", class: "KIND_CLASS_SERVICE", inputs: [{ kind: "fountain", attribute: "flow" }] };
  const systems = await systemsOf([{ name: "luminaire" }, { name: "fountain" }, { name: "bench" }, service]);
  assert.deepEqual(systems.map(({ title, kinds }) => [title, ...kinds]), [["Lighting", "luminaire"], ["Fountains", "fountain"], ["Other", "bench"]]);
});

test("every built-in kind has a system and an icon", async () => {
  const files = await readdir(new URL("../../../../actors/kinds", WEB), { recursive: true });
  const names = files.flatMap((file) => /(\w+)\.yaml$/.exec(file)?.[1] ?? []);
  const systems = await systemsOf(names.map((name) => ({ name })));
  assert.deepEqual(systems.find(({ id }) => id === "other")?.kinds, undefined);
  const missing = await page.evaluate(async ([names, icons]) => {
    const [{ iconOf }, { ICONS }] = await Promise.all([import("/systems.js"), import("/vendor/icons.js")]);
    return [...names.map(iconOf), ...icons].filter((icon) => !ICONS[icon]);
  }, [names, systems.map(({ icon }) => icon)]);
  assert.ok(names.length > 50);
  assert.deepEqual(missing, []);
});

test("twins in drill districts are on the map, but not in the town's totals and lists", async () => {
  const found = await page.evaluate(async () => {
    const [{ City, city, townCount, twinCounts }, { recordNames }] = await Promise.all([import("/city.js"), import("/records.js")]);
    city.value = Object.assign(new City(), { count: 2, kinds: ["work_order"], names: ["quay/a", "drill-0/a"], inDrill: Uint8Array.of(0, 1) });
    return [twinCounts.value.get("work_order"), townCount("work_order"), recordNames("work_order")];
  });
  assert.deepEqual(found, [2, 1, ["districts/quay/devices/a"]]);
});

test("a stream that breaks off is read again, and its first part is dropped", async () => {
  const frame = (/** @type {number} */ flags, /** @type {string} */ json) => Buffer.concat([Buffer.from([flags, 0, 0, 0, json.length]), Buffer.from(json)]);
  const bodies = [frame(0, "1"), Buffer.concat([frame(0, "1"), frame(0, "2"), frame(2, "{}")])];
  await page.route(/ReadHistory/, (route) => route.fulfill({ body: bodies.shift() }), { times: 2 });
  const messages = await page.evaluate(async () => {
    const collect = async (/** @type {AsyncGenerator<number>} */ stream) => {
      const all = [];
      for await (const message of stream) all.push(message);
      return all;
    };
    return (await import("/api.js")).readStream("HistoryService/ReadHistory", {}, collect, new AbortController().signal);
  });
  assert.deepEqual(messages, [1, 2]);
});
