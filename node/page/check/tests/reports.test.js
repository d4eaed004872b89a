// Staff handle citizens' reports on a phone, and the service answers the citizens.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import axe from "axe-core";
import { launchBrowser } from "./browser.js";
import { Cluster, PATIENCE_MS } from "./cluster.js";
import { openPage, show, type } from "./page.js";

/** The browser's requests to it are answered by the test. */
const PORTAL = "https://portal.example";
const PHOTO = `${PORTAL}/photo`;
const MARKUP = "<b>Dark</b> since Monday, call 12345678";

/** @type {Cluster} */
let cluster;
/** @type {import("playwright-core").Browser} */
let browser;
/** @type {import("playwright-core").Page} */
let page;
/** @type {string[]} */
const problems = [];

const north = (/** @type {number} */ metres) => ({ latitude: 56.15 + metres / 111_195, longitude: 10.2 });

/** @param {string} name @param {string} kind @param {Record<string, string>} texts @param {number} [metres] */
function record(name, kind, texts, metres) {
  const properties = Object.fromEntries(Object.entries(texts).map(([attribute, text]) => [attribute, { text }]));
  return { name: `districts/city/devices/${name}`, kind, properties, location: metres ? north(metres) : undefined };
}

before(async () => {
  browser = await launchBrowser();
  cluster = await Cluster.start(1, { KVARTER_NODE__PAGE__PORTAL_URL: PORTAL });
  const lamp = { name: "districts/quay/devices/lamp-1", kind: "luminaire", title: "By the church", location: north(0) };
  const reports = [
    record("report-1", "report", { category: "lamp", description: MARKUP, photoLinks: `${PHOTO} https://other.example/a data:text/html,a` }, 5),
    record("report-2", "report", { category: "other" }, 60),
    record("report-3", "report", { category: "pothole" }, 500),
    record("report-4", "report", { category: "tree", address: "Behind the school" }),
    record("comment-1", "report_comment", { report: "report-1", description: "Still dark", claim: "unsolved" }),
  ];
  for (const devices of [[lamp], reports]) await cluster.call("TwinService/BatchRegisterDevices", { devices });
  page = await openPage(browser, cluster, "/reports", { problems, viewport: { width: 390, height: 844 } });
  await page.route(PHOTO, (route) => route.fulfill({ contentType: "image/svg+xml", body: '<svg xmlns="http://www.w3.org/2000/svg" width="800" height="600"/>' }));
  await page.evaluate(axe.source);
}, { timeout: 2 * PATIENCE_MS });

after(async () => {
  await browser?.close();
  await cluster?.stop();
});

afterEach(() => assert.deepEqual(problems.splice(0).filter((problem) => problem !== `asked for ${PHOTO}`), []));

const click = (/** @type {string} */ name) => page.locator(".panel").getByRole("button", { name, exact: true }).click();
const sees = (/** @type {string} */ text, within = ".panel") => page.locator(within).getByText(text).first().waitFor();
const open = (/** @type {number} */ id) => show(page, `/reports?report=city/report-${id}`, `.panel-head :text("No. ${id}")`);

async function submit() {
  await page.click(".report form .main");
  await page.waitForSelector(".report form", { state: "detached" });
}

async function assertAccessible() {
  const { violations } = /** @type {import("axe-core").AxeResults} */ (await page.evaluate("axe.run({ preload: false })"));
  assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);
}

test("a report shows its text as text, its photo and its lamp, and is published after an edit", async () => {
  await sees("Work is ordered");
  await assertAccessible();
  await page.getByRole("link", { name: "Street light" }).click();
  await sees("By the church");
  await sees(MARKUP);
  await page.waitForFunction(() => document.querySelector(".report")?.querySelector("img")?.naturalWidth === 800);
  assert.deepEqual(await page.locator(".report > a").allTextContents(), ["", "Photo 2 (other.example)"]);
  await click("Edit");
  await assertAccessible();
  await type(page.getByLabel("Description"), "Dark");
  await submit();
  await sees("Not yet published");
  await click("Publish");
  await sees("are public");
  await click("Mark as read");
  await click("Close");
  await page.waitForFunction(() => document.querySelectorAll(".reports > li").length === 3);
  const { description, published } = JSON.parse(await cluster.run("inbox", "get", "1", "--json"));
  assert.deepEqual([description, published], ["Dark", true]);
});

test("citizens are told of a forwarding, a rejection, the repair of their duplicate, and a reopening", async () => {
  await open(2);
  await click("Mark as duplicate");
  assert.equal(await page.locator(".report option:checked").textContent(), "55 m · Street light · No. 1");
  await submit();
  await open(3);
  await click("Forward");
  await page.getByLabel("Forwarded to").fill("The Road Directorate");
  await submit();
  await open(4);
  await click("Reject");
  await page.getByLabel("Public answer").fill("The tree is private.");
  await submit();
  await cluster.run("twin", "set", "city/work-report-1", "status=done");
  await sees("The tree is private.", ".report ol");
  await click("Reopen");
  for (const [id, event] of [[2, "Repaired"], [3, "Forwarded"], [4, "Reopened"]]) {
    await open(Number(id));
    await sees(String(event), ".report ol");
  }
});
