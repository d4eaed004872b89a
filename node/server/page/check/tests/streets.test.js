// The map of an empty cluster draws streets as soon as they are imported.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, until } from "./cluster.js";
import { browser, closeWindows, cluster, problems, start, stop } from "./harness.js";
import { colourOf, openPage, show } from "./page.js";

/** The colour of a main street on the dark map. */
const MAIN_STREET = "58,78,98";

before(() => start(3), { timeout: 2 * PATIENCE_MS });
after(stop);
afterEach(closeWindows);

test("an open map moves to imported streets, draws them as lines and names their source", async () => {
  const page = await openPage(browser, cluster, "/", { problems });
  await page.waitForSelector("canvas.city");

  const file = join(cluster.directory, "streets.geojson");
  const geometry = { type: "LineString", coordinates: [[-70.66, -33.45], [-70.64, -33.45]] };
  await writeFile(file, JSON.stringify({ features: [{ properties: { highway: "primary" }, geometry }] }));
  await cluster.run("import", "streets", file, "--district", "centro");

  await until("the street is in the middle of the map", async () => (await colourOf(page)) === MAIN_STREET);
  await page.getByText("© OpenStreetMap contributors").waitFor();
  assert.deepEqual(problems, []);
});

test("the overview of a town with streets and bins names the streets and draws the bins, and a truck has its driver's name", async () => {
  const file = join(cluster.directory, "named.geojson");
  const geometry = { type: "LineString", coordinates: [[-70.68, -33.46], [-70.62, -33.46]] };
  await writeFile(file, JSON.stringify({ features: [{ properties: { highway: "residential", name: "Calle Larga" }, geometry }] }));
  await cluster.run("import", "streets", file, "--district", "sur");
  const bins = join(cluster.directory, "bins.csv");
  const rows = Array.from({ length: 60 }, (_, index) => `sur/bin-${index},waste_container,${-33.44 - (index % 6) / 200},${-70.67 + Math.floor(index / 6) / 200}`);
  await writeFile(bins, ["id,kind,latitude,longitude", ...rows, "sur/bil-1,fleet_vehicle,-33.45,-70.65"].join("\n"));
  await cluster.run("twin", "import", bins);

  const page = await openPage(browser, cluster, "/");
  await page.addInitScript(() => {
    const { fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      if (text === "Calle Larga") document.documentElement.dataset.street = text;
      fillText.call(this, text, x, y);
    };
  });
  await page.reload();
  await page.waitForSelector("html[data-street]");
  await page.locator(".map-legend").getByText(/bin/i).waitFor();
  await show(page, "/device/sur/bil-1", "h1:not(.unseen)");
  assert.equal(await page.locator("h1").innerText(), "Bil 1");
});

test("the overview has the devices in its middle, although streets reach far beyond them", async () => {
  const file = join(cluster.directory, "remote.geojson");
  const geometry = { type: "LineString", coordinates: [[-70.66, -33.6], [-70.64, -33.6]] };
  await writeFile(file, JSON.stringify({ features: [{ properties: { highway: "primary" }, geometry }] }));
  await cluster.run("import", "streets", file, "--district", "campo");
  const page = await openPage(browser, cluster, "/");
  await page.locator(".map-legend").getByText(/bin/i).waitFor();
  // The address has the map's middle only after a move.
  await page.locator(".ol-zoom-in").click();
  await page.waitForURL(/at=/);
  assert.match(page.url(), /at=-33\.45/);
});
