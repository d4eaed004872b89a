// Staff handle citizens' reports on a phone, and the service answers the citizens.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, twin } from "./cluster.js";
import { browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, show, type, violations } from "./page.js";

/** The browser's requests to it are answered by the test. */
const PORTAL = "https://portal.example";
const PHOTO = `${PORTAL}/photo`;
const MARKUP = "<b>Dark</b> since Monday, call 12345678";

/** @type {import("playwright-core").Page} */
let page;

const north = (/** @type {number} */ metres) => ({ latitude: 56.15 + metres / 111_195, longitude: 10.2 });

before(async () => {
  await start(1, { KVARTER_NODE__PAGE__PORTAL_URL: PORTAL });
  const kind = await cluster.call("KindService/GetKind", { name: "report" });
  kind.attributes.push({ number: 90, name: "poleNumber", title: { en: "Number on the pole" }, type: "VALUE_TYPE_TEXT", group: "form", personalDays: 365 });
  await cluster.call("KindService/PutKind", { kind });
  const lamp = { name: "districts/quay/devices/lamp-1", kind: "luminaire", title: "By the church", location: north(0) };
  const reports = [
    twin("city/report-1", "report", { category: "lamp", description: MARKUP, poleNumber: "<i>17</i>", photoLinks: `${PHOTO} https://other.example/a data:text/html,a` }, { location: north(5) }),
    twin("city/report-2", "report", { category: "other" }, { location: north(60) }),
    twin("city/report-3", "report", { category: "pothole" }, { location: north(500) }),
    twin("city/report-4", "report", { category: "tree", address: "Behind the school" }),
    twin("city/comment-1", "report_comment", { report: "report-1", description: "Still dark", claim: "unsolved" }),
  ];
  for (const devices of [[lamp], reports]) await cluster.register(devices);
  page = await openPage(browser, cluster, "/reports", { problems, viewport: { width: 390, height: 844 } });
  await page.route(PHOTO, (route) => route.fulfill({ contentType: "image/svg+xml", body: '<svg xmlns="http://www.w3.org/2000/svg" width="800" height="600"/>' }));
}, { timeout: 2 * PATIENCE_MS });

after(stop);

afterEach(() => assert.deepEqual(problems.splice(0).filter((problem) => problem !== `asked for ${PHOTO}`), []));

const click = (/** @type {string} */ name) => page.locator(".panel").getByRole("button", { name, exact: true }).click();
const sees = (/** @type {string} */ text, within = ".panel") => page.locator(within).getByText(text).first().waitFor();
const open = (/** @type {number} */ id) => show(page, `/reports?report=city/report-${id}`, `.panel-head :text("No. ${id}")`);

async function submit() {
  await page.click(".report form .main");
  await page.waitForSelector(".report form", { state: "detached" });
}

test("a report shows its text as text, its photo and its lamp, and is published after an edit", async () => {
  await sees("Work is ordered");
  assert.deepEqual(await violations(page), []);
  await page.getByRole("link", { name: "Street light" }).click();
  await sees("By the church");
  await sees(MARKUP);
  await sees("Number on the pole<i>17</i>");
  await page.waitForFunction(() => document.querySelector(".report")?.querySelector("img")?.naturalWidth === 800);
  assert.deepEqual(await page.locator(".report > a").allTextContents(), ["", "Photo 2 (other.example)"]);
  await click("Edit");
  assert.deepEqual(await violations(page), []);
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
