// Renews the screenshots in the manual: `KVARTER=target/debug/kvarter node node/server/page/check/pictures.js`.
// It starts a simulated town of its own, and stops it at the end. It needs `chromium` and `pngquant` on the PATH.
import { execFile, spawn } from "node:child_process";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { launchBrowser } from "./tests/browser.js";
import { Cluster, until } from "./tests/cluster.js";
import { newWindow, openPage } from "./tests/page.js";

/** @typedef {import("playwright-core").Browser} Browser */
/** @typedef {import("playwright-core").Page} Page */

const MANUAL = fileURLToPath(new URL("../../../docs", import.meta.url));
const DESK = { width: 1600, height: 1020 };
const SHEET = { width: 800, height: 880 };
const PHONE = { width: 390, height: 800 };
/** The town's own time zone, which decides the month of the report. */
const TOWN_ZONE = "Europe/Copenhagen";
const HOUR_MS = 3_600_000;
/** The incident usually opens two minutes after the start. */
const INCIDENT_WITHIN_MS = 300_000;

const run = promisify(execFile);
const program = process.env.KVARTER ?? "";

/** Returns when the town has simulated its past, and runs in real time. */
async function startTown() {
  const directory = await mkdtemp(join(tmpdir(), "kvarter-pictures-"));
  const dev = spawn(program, ["dev", "--nodes", "1", "--data", directory], { stdio: ["ignore", "pipe", "pipe"] });
  const hasStarted = new Promise((resolve, reject) => {
    dev.on("error", reject).on("exit", () => reject(new Error("`kvarter dev` ended before the town had started")));
    for (const input of [dev.stdout, dev.stderr]) {
      createInterface({ input }).on("line", (line) => (line.startsWith("see the city at") ? resolve(null) : console.error(line)));
    }
  });
  await hasStarted;
  return new Cluster(directory, dev, 1);
}

/**
 * Saves what the window shows, and closes it. A palette of 256 colours makes the file about a third as large.
 * @param {Page} page
 * @param {string} name of the file, relative to the manual
 */
async function save(page, name) {
  const path = join(MANUAL, name);
  await page.evaluate(() => document.fonts.ready);
  // Maps and plots are drawn on canvases, in the frames after their data has arrived.
  for (let frame = 0; frame < 3; frame += 1) await page.evaluate(() => new Promise(requestAnimationFrame));
  await page.screenshot({ path });
  await page.context().close();
  await run("pngquant", ["--force", "--strip", "--nofs", "--speed", "1", "--output", path, path]);
  console.log(`wrote ${path}`);
}

/** @param {Browser} browser @param {string} url @param {{width: number, height: number}} viewport */
async function open(browser, url, viewport) {
  const page = await newWindow(browser, { viewport, timezoneId: TOWN_ZONE });
  await page.goto(url, { waitUntil: "networkidle" });
  return page;
}

/** The opening view of the staff's page, once the cloudburst has become an incident. @param {Browser} browser @param {Cluster} town */
async function today(browser, town) {
  const page = await openPage(browser, town, "/", { viewport: DESK });
  await page.getByText("Cloudburst:").waitFor({ timeout: INCIDENT_WITHIN_MS });
  await page.waitForFunction(() => document.querySelector("[aria-busy=true]") === null && !document.body.innerText.includes("Loading…"));
  await save(page, "page.png");
}

/** @param {Browser} browser @param {Cluster} town */
async function portal(browser, town) {
  await save(await open(browser, `${await town.portal()}/report`, PHONE), "guide/portal.png");
}

/** The tour of a van, since the town's waste trucks work only by day. @param {Browser} browser @param {Cluster} town */
async function driver(browser, town) {
  const vehicle = await until("a tour", async () => {
    const [first] = (await town.run("twin", "list", "--kind", "tour", "--json")).split("\n");
    return first && JSON.parse(first).desired.assignedTo;
  });
  const link = (await town.run("link", "create", "--vehicle", vehicle, "--portal", await town.portal())).trim();
  await until("the portal knows the link", async () => (await fetch(link)).ok);
  const phone = await open(browser, link, PHONE);
  await phone.getByText(/Stop \d+ of/).waitFor();
  await save(phone, "guide/drivers.png");
}

/** @param {Browser} browser @param {Cluster} town */
async function report(browser, town) {
  const month = new Date().toLocaleDateString("sv", { timeZone: TOWN_ZONE, year: "numeric", month: "2-digit" });
  const file = join(town.directory, "report.html");
  await town.run("report", "--month", month, "--language", "en", "--town", "Lillevig", "--out", file);
  await save(await open(browser, pathToFileURL(file).href, SHEET), "guide/report.png");
}

/** A winter of made-up hourly inflow into two zones, in l/s. The northern zone has a leak for twelve days. */
function inflowWithLeak() {
  const rows = ["time,North,South"];
  for (let hour = 0; hour < 120 * 24; hour += 1) {
    const time = new Date(Date.UTC(2024, 10, 1) + hour * HOUR_MS).toISOString();
    const day = hour / 24;
    const demand = 1 - 0.55 * Math.cos(2 * Math.PI * (day - 3 / 24)) - 0.2 * Math.cos(4 * Math.PI * (day - 2 / 24));
    // The sine of a square looks like noise, and is the same in every run.
    const north = 12 * demand + 0.4 * Math.sin(hour ** 2);
    const south = 30 * demand + 0.9 * Math.sin((hour + 7) ** 2);
    const leak = day >= 70 && day < 82 ? 3 : 0;
    rows.push(`${time},${(north + leak).toFixed(1)},${south.toFixed(1)}`);
  }
  return `${rows.join("\n")}\n`;
}

/** @param {Browser} browser @param {string} directory for the recording and the result */
async function replay(browser, directory) {
  const recording = join(directory, "inflow.csv");
  const file = join(directory, "replay.html");
  await writeFile(recording, inflowWithLeak());
  await run(program, ["replay", recording, "--attribute", "inflow", "--unit", "inflow=l/s", "--town-zone", "Europe/Rome", "--out", file]);
  await save(await open(browser, pathToFileURL(file).href, { ...SHEET, height: 1065 }), "guide/replay.png");
}

if (!program) throw new Error("KVARTER has to name the program, such as target/debug/kvarter");
// A missing tool should be reported before the town's long start.
await run("pngquant", ["--version"]);
const browser = await launchBrowser();
const town = await startTown();
try {
  await town.form();
  await replay(browser, town.directory);
  await portal(browser, town);
  await driver(browser, town);
  await report(browser, town);
  await today(browser, town);
} finally {
  await browser.close();
  await town.stop();
}
