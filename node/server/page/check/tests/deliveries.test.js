// The files of a watched folder: what was stored and refused, and the undo of a delivery.
import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, violations } from "./page.js";

const HOUR_MS = 3_600_000;

before(async () => {
  await start(1);
  await cluster.register([twin("schools/north", "heat_meter")]);
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

test("stored and refused files are listed with their remarks, and a stored one is undone", async (context) => {
  const folder = join(cluster.directory, "in");
  await mkdir(folder);
  const time = new Date(Date.now() - 12 * HOUR_MS).toISOString();
  await writeFile(join(folder, "monday.csv"), `device,time,energy (kWh)\nnorth,${time},1200\n<b>west</b>,${time},800\n`);
  await writeFile(join(folder, "<i>broken.csv"), "device,energy (kWh)\nnorth,1300\n");
  const connector = cluster.startLasting("connect", "files", "--folder", folder, "--district", "schools", "--name", "heat", "--settle", "100ms");
  context.after(() => connector.kill());
  const hasEnergy = async () => Boolean((await cluster.twin("schools/north")).reported?.some((/** @type {{attribute: string}} */ { attribute }) => attribute === "energy"));
  await until("the file is stored", hasEnergy);

  const page = await openPage(browser, cluster, "/connectors", { problems });
  const rowOf = (/** @type {string} */ file) => page.locator(".deliveries > li").filter({ hasText: file });
  await rowOf("<i>broken.csv").getByText("has no column").waitFor();
  await rowOf("monday.csv").getByText("New values: 1").waitFor();
  await rowOf("monday.csv").getByText("Remarks").click();
  await rowOf("monday.csv").getByText("<b>west</b>").waitFor();
  await page.locator(".standing").getByText("A file was refused").waitFor();
  await page.getByText("Stored files").waitFor();
  assert.deepEqual(await violations(page), []);

  await page.getByRole("button", { name: "Undo monday.csv" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Undo", exact: true }).click();
  await rowOf("monday.csv").getByText("Undone").waitFor();
  await rowOf("monday.csv").locator("s").waitFor();
  assert.equal(await page.locator(".deliveries").getByRole("button").count(), 0);
  await until("the twin has lost the value", async () => !(await hasEnergy()));

  const own = await openPage(browser, cluster, "/device/schools/heat", { problems });
  await own.locator(".deliveries").getByText("monday.csv").waitFor();
  await own.locator(".attributes").getByText("A file was refused").waitFor();
  assert.equal(await own.locator(".twin-now, .attributes").getByText("OK", { exact: true }).count(), 0);
  assert.doesNotMatch(await own.locator(".twin").innerText(), /`/);

  const danish = await openPage(browser, cluster, "/connectors", { problems, locale: "da-DK" });
  await danish.getByRole("heading", { name: "Leverede filer" }).waitFor();
  await danish.locator(".error").getByText("blev afvist").waitFor();
});
