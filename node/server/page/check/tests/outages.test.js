// The page while its connection is gone, while a node dies, and with 100,000 devices.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { PATIENCE_MS, cookieFor, until } from "./cluster.js";
import { browser, cluster, start, stop } from "./harness.js";
import { colourOf, keepMapInPlace, listedDevices, openPage } from "./page.js";

/** The colour of a lamp that is off, on the dark map. */
const UNLIT = "85,99,122";
const MIDDLE = { latitude: 56.15, longitude: 10.2 };
/** Rows and columns of lamps on each side of the middle. */
const SIDE = 158;

/** The first leader of shard 1. */
let node = 0;
/** The table of the harbour, which comes from that node. @type {import("playwright-core").Page} */
let page;

before(async () => {
  await start(3);
  await register("lamp-1", "lamp-2");
  const { shards } = await cluster.call("ClusterAdmin/GetClusterStatus");
  node = Number(shards[1].leader);
  page = await openPage(browser, cluster, "/devices?kind=luminaire&district=harbour", { node });
  await hasAll();
}, { timeout: 2 * PATIENCE_MS });

after(stop);

/** @param {string[]} names */
function register(...names) {
  const devices = names.map((name) => ({ name: `districts/harbour/devices/${name}`, kind: "luminaire" }));
  return cluster.call("TwinService/BatchRegisterDevices", { devices });
}

/** Waits until the page has the devices that the API lists. */
async function hasAll() {
  const { twins } = await cluster.call("TwinService/ListTwins", { parent: "districts/harbour", kind: "luminaire" });
  const names = twins.map((/** @type {any} */ { device }) => device.name.split("/").at(-1)).sort().join();
  await until(`the page has ${names}`, async () => {
    return (await listedDevices(page)).map((name) => name.replace("harbour/", "")).join() === names;
  });
}

test("a page without a connection says since when, and has everything again afterwards", async () => {
  await page.context().setOffline(true);
  await page.getByText("No updates since").waitFor();
  await cluster.call("TwinService/RetireDevice", { name: "districts/harbour/devices/lamp-1" });
  await register("lamp-3");
  await page.context().setOffline(false);
  await page.getByText(/Now at node \d, after .* without updates/).waitFor();
  await hasAll();
});

test("when a node is killed, its page goes on at another one, which shows the new leader", async () => {
  const [another] = [...cluster.pages.keys()].filter((other) => other !== node);
  const status = await openPage(browser, cluster, "/cluster", { node: another });
  const cardOf = (/** @type {number} */ id) => status.locator(".node", { has: status.getByRole("heading", { name: `Node ${id}` }) });
  await cardOf(node).locator(".tree").getByText("Shard 1").waitFor();
  const own = new URL(page.url()).origin;
  const elsewhere = page.waitForResponse((response) => response.ok() && new URL(response.url()).origin !== own);
  await cluster.kill(node);
  await cardOf(node).locator(".dead", { hasText: "Shard 1" }).waitFor();
  await status.locator(".node:not(.silent):has(.leader.new) .tree").getByText("Shard 1").waitFor();
  const change = await until("the node lists the new leader", async () => {
    const { leaderChanges = [] } = await cluster.call("ClusterAdmin/GetClusterStatus", {}, cluster.pages.get(another));
    return leaderChanges.find((/** @type {any} */ { shard, from }) => shard === 1 && Number(from) === node);
  });
  // A busy node can hear of the new leader before it has missed the old one.
  const gap = change.withoutLeader ? ".*\\d s without a leader" : "";
  const failover = new RegExp(`Shard 1: Node ${change.to} took over from Node ${node}${gap}`);
  await status.locator(".timeline li", { hasText: failover }).first().waitFor();
  await status.getByText(`Node ${node} fell silent`).first().waitFor();
  await elsewhere;
  await until("a device can be registered", () => register("lamp-4").catch(() => null));
  await hasAll();
  await Promise.all([status, page].map((shown) => shown.context().close()));
});

test("among 100,000 devices, a lamp has the colour of its state, and a click there opens it", async () => {
  const rows = ["device,kind,latitude,longitude", `centre/lamp,luminaire,${MIDDLE.latitude},${MIDDLE.longitude}`];
  for (let across = -SIDE; across <= SIDE; across += 1) {
    for (let down = -SIDE; down <= SIDE; down += 1) {
      // The lamp in the middle is alone.
      if (Math.max(Math.abs(across), Math.abs(down)) < 5) continue;
      const place = [MIDDLE.latitude + down * 0.0002, MIDDLE.longitude + across * 0.00035];
      const name = `part-${(across + SIDE) % 6}/lamp${across + SIDE}x${down + SIDE}`;
      rows.push(`${name},luminaire,${place.map((one) => one.toFixed(6)).join()}`);
    }
  }
  const file = join(cluster.directory, "lamps.csv");
  await writeFile(file, rows.join("\n"));
  await cluster.run("twin", "import", file);
  const lamp = await cluster.device("centre/lamp");
  lamp.types("dimmingLevel=0");
  await until("the lamp is known to be dark", async () => {
    const { reported } = await cluster.twin("centre/lamp");
    return reported?.some((/** @type {any} */ one) => one.attribute === "dimmingLevel");
  });

  const map = await openPage(browser, cluster, `/?at=${MIDDLE.latitude},${MIDDLE.longitude},13`);
  await keepMapInPlace(map);
  await until("the lamp is on the map", async () => (await colourOf(map)) === UNLIT);
  await map.locator(".map-canvas").click();
  await map.waitForURL(/device=centre%2Flamp(&|$)/);
  await map.locator(".panel").getByRole("heading", { name: "Street lamp, Lamp" }).waitFor();
});

test("a used link works at no node, also after its node has restarted", async () => {
  await cluster.form();
  const link = new URL((await cluster.run("page", "open")).trim());
  const statusAt = (/** @type {string} */ address) => fetch(address + link.pathname + link.search).then(({ status }) => status, () => null);
  const nodes = new Map(cluster.pages);
  assert.equal((await fetch(link, { method: "HEAD" })).status, 200);
  assert.ok(await cookieFor(link.href));
  await cluster.kill([...nodes].find(([, address]) => address === link.origin)?.[0] ?? 0);
  for (const address of nodes.values()) assert.equal(await until(`${address} answers`, () => statusAt(address)), 401);
});
