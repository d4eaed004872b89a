// Measures the page: `node measure.js "$(kvarter page open --control)" DEVICES KVARTER`, in the directory of `kvarter dev --idle`.
// Registers DEVICES devices, then prints how soon the map shows them, how smoothly it moves, how long a reading takes to the
// screen, what pages cost that nobody touches, and how long a failover takes. KVARTER is the program, which speaks for one lamp.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { launchBrowser } from "./tests/browser.js";

const [link, devices = "1000", kvarter = "kvarter"] = process.argv.slice(2);
const origin = new URL(link).origin;
const DISTRICT_MAX = 20_000;
const BATCH = 1000;
const READINGS = 40;
const PAGES = 50;
const WATCHED_MS = 15_000;

const browser = await launchBrowser();
const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
const page = await context.newPage();
await page.goto(link);
await page.waitForSelector("header .health");

/** @param {string} method @param {object} message */
async function call(method, message) {
  const response = await context.request.post(`${origin}/kvarter.v1.${method}`, { data: message, timeout: 60_000 });
  if (!response.ok()) throw new Error(await response.text());
  return response.json();
}

/** @param {number[]} values @param {number} share */
const quantile = (values, share) => values.sort((one, other) => one - other)[Math.floor(values.length * share)];

const side = Math.ceil(Math.sqrt(Number(devices)));
for (let first = 0; first < Number(devices); first += BATCH) {
  const batch = Array.from({ length: Math.min(BATCH, Number(devices) - first) }, (_, place) => {
    const number = first + place;
    const location = { latitude: 56.1 + (Math.floor(number / side) / side) * 0.1, longitude: 10.1 + ((number % side) / side) * 0.18 };
    return { name: `districts/measured-${Math.floor(number / DISTRICT_MAX)}/devices/lamp-${number}`, kind: "luminaire", location };
  });
  await call("TwinService/BatchRegisterDevices", { devices: batch });
}

/** Opens the map, and waits until it shows everything. */
async function open() {
  await page.goto("about:blank");
  const began = Date.now();
  await page.goto(`${origin}/`);
  // The predicate must not be async: a promise would count as true.
  const city = await page.evaluateHandle(async () => (await import("/city.js")).city);
  await page.waitForFunction((city) => city.value.isComplete, city, { timeout: 60_000 });
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
  return Date.now() - began;
}
const first = await open();
const again = await open();
console.log(`${devices} devices: first picture after ${first} ms, while others watch after ${again} ms`);

/** Frames a second while the map is dragged. */
await page.mouse.move(560, 400);
await page.mouse.down();
const frames = page.evaluate(() => new Promise((resolve) => {
  let [count, longest, last] = [0, 0, performance.now()];
  const began = last;
  const step = (/** @type {number} */ now) => {
    count += 1;
    longest = Math.max(longest, now - last);
    last = now;
    if (now - began < 4000) requestAnimationFrame(step);
    else resolve({ rate: (count / (now - began)) * 1000, longest });
  };
  requestAnimationFrame(step);
}));
let isMoving = true;
frames.then(() => (isMoving = false));
for (let step = 0; isMoving; step += 1) await page.mouse.move(560 + 200 * Math.sin(step / 9), 400 + 150 * Math.cos(step / 7));
await page.mouse.up();
const { rate, longest } = /** @type {{rate: number, longest: number}} */ (await frames);
console.log(`dragged: ${rate.toFixed(0)} frames/s, the longest ${longest.toFixed(0)} ms`);

/** From a device's reading to the map. */
const name = "measured-0/lamp-0";
const lamp = spawn(kvarter, ["device", name], { stdio: ["pipe", "pipe", "inherit"] });
await once(lamp.stdout, "data");
const delays = [];
for (let reading = 0; reading < READINGS; reading += 1) {
  const level = (reading % 2) * 50 + 25;
  const shown = page.evaluate(async ([name, level]) => {
    const { city, version } = await import("/city.js");
    const device = city.value.names.indexOf(String(name));
    return new Promise((resolve) => {
      const stop = version.subscribe(() => {
        if (city.value.level[device] === level) requestAnimationFrame(() => resolve(Date.now()));
      });
      setTimeout(() => stop(), 10_000);
    });
  }, [name, level]);
  // Not in step with the node's looks.
  await page.waitForTimeout((reading * 137) % 1000);
  const sent = Date.now();
  lamp.stdin.write(`dimmingLevel=${level}\n`);
  delays.push(Number(await shown) - sent);
}
lamp.stdin.end();
console.log(`from a reading to the screen: p50 ${quantile(delays, 0.5)} ms, p99 ${quantile(delays, 0.99)} ms`);

const nodes = JSON.parse(readFileSync(".kvarter/dev/fleet.json", "utf8"));

/** Processor time of all nodes so far, ms. */
function processorMs() {
  return nodes.reduce((/** @type {number} */ sum, /** @type {{pid: number}} */ { pid }) => {
    const times = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ")[1].split(" ");
    return sum + (Number(times[11]) + Number(times[12])) * 10;
  }, 0);
}

await page.goto("about:blank");
const state = await context.storageState();
const pages = [];
// A browser has no memory for 50 large maps.
for (const count of Number(devices) > 10_000 ? [0, 1] : [0, 1, PAGES]) {
  while (pages.length < count) {
    // Browsers hold few connections to a host: each page is another browser's.
    const other = await (await browser.newContext({ storageState: state })).newPage();
    await other.goto(`${origin}/`);
    pages.push(other);
  }
  // What opening them cost does not count.
  await page.waitForTimeout(5000);
  let bytes = 0;
  if (count === 1) {
    const session = await pages[0].context().newCDPSession(pages[0]);
    await session.send("Network.enable");
    session.on("Network.dataReceived", (event) => (bytes += event.encodedDataLength));
  }
  const before = processorMs();
  await page.waitForTimeout(WATCHED_MS);
  const share = ((processorMs() - before) / WATCHED_MS) * 100;
  const traffic = count === 1 ? `, ${((bytes * 60) / WATCHED_MS).toFixed(0)} kB a minute` : "";
  console.log(`${count} pages: the nodes need ${share.toFixed(1)} % of a processor${traffic}`);
}
for (const other of pages) await other.close();

/** From the death of the page's node to the complete map from another one. */
await open();
await page.waitForTimeout(WATCHED_MS);
const shown = await page.evaluateHandle(() => import("/city.js").then(({ city }) => ({ city, before: city.value })));
const session = await (await context.request.get(`${origin}/session`)).json();
const own = session.nodes.find((/** @type {{address: string}} */ { address }) => address === origin);
const killed = Date.now();
process.kill(nodes.find((/** @type {{id: number}} */ { id }) => id === own.id).pid, "SIGKILL");
await page.waitForFunction(({ city, before }) => city.value !== before, shown);
console.log(`its node is killed: the map from another one after ${Date.now() - killed} ms`);
await browser.close();
