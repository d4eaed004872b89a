// Orders on the page: a street is dimmed, halted and undone. The test plays the lamps.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, show, violations } from "./page.js";

/** @typedef {import("playwright-core").Page} Page */

/** Only the first two are connected. */
const STREETS = ["Bøgevej", "Bøgevej", "Bøgevej", "Algade"];
const MARKUP = "<img src=x onerror=alert(1)>";

/** The value that a person or an order holds. @param {number} index */
async function held(index) {
  const { desired } = await cluster.twin(`park/lamp-${index}`);
  return desired?.find((/** @type {{priority: string}} */ one) => one.priority === "PRIORITY_OPERATOR");
}

/** @param {Page} page */
async function assertAccessible(page) {
  assert.deepEqual(await violations(page), []);
  assert.ok(await page.locator("html, main").evaluateAll((all) => all.every((one) => one.scrollWidth <= one.clientWidth)), "too wide");
}

before(async () => {
  await start(1);
  const devices = STREETS.map((street, index) => twin(`park/lamp-${index}`, "luminaire", {}, { labels: { street } }));
  await cluster.register(devices);
  await Promise.all([0, 1].map((index) => cluster.device(`park/lamp-${index}`, "--obey")));
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

test("a street is dimmed in three clicks, the order outlives its browser, and halting and undoing are one click each", async () => {
  await cluster.run("twin", "set", "park/lamp-0", "dimmingLevel=93", "--for", "9h");
  const earlier = await held(0);
  const first = await openPage(browser, cluster, "/orders", { problems });
  await first.getByRole("link", { name: "New order" }).click();
  await first.getByLabel("Level, %").fill("30");
  await first.locator('datalist option[value="Algade"]').waitFor({ state: "attached" });
  await first.getByRole("combobox", { name: "Street", exact: true }).fill("bøgevej");
  await first.getByRole("button", { name: "Review" }).click();
  // The review stays while the suggestions change.
  await first.locator('datalist option[value="Algade"]').waitFor({ state: "detached" });
  await first.getByText(/held for 4 h, until about/).waitFor();
  assert.deepEqual(await first.locator(".order-devices a").allInnerTexts(), [0, 1, 2].map((index) => `Street lamp ${index}, Bøgevej`));
  await first.locator(".order-devices li:last-child .noContact").waitFor();
  assert.equal(await held(1), undefined);
  // Only the command of the unconnected lamp keeps the order running, and it must not expire before the halt.
  await first.route(/StartOrder/, (route) => {
    const request = route.request().postDataJSON();
    return route.continue({ postData: JSON.stringify({ ...request, plan: { ...request.plan, timeout: "600s" } }) });
  });
  await first.getByRole("button", { name: "Send to 3 devices" }).click();
  await first.locator(".order-progress").getByText("Running").waitFor();
  await first.context().close();
  await until("two lamps are dimmed", async () => (await held(0))?.value.number === 30 && (await held(1))?.value.number === 30);

  const page = await openPage(browser, cluster, "/orders", { problems });
  await page.locator(".order-progress", { hasText: "Running" }).getByText("2 of 3 devices").waitFor();
  await page.getByRole("button", { name: "Halt" }).click();
  await page.locator(".order-progress").getByText("Halted").waitFor();
  assert.match(await page.locator(".orders .row").innerText(), /Set level: 30 %.*Street lamp, Bøgevej.*2 of 3 devices.*Halted by you/s);
  await page.getByRole("button", { name: "Undo" }).click();
  await page.locator(".order-progress").getByText("Undone", { exact: true }).waitFor();
  await page.getByText("Undone by you: 2 devices restored.").waitFor();
  assert.deepEqual(await Promise.all([0, 1, 2, 3].map(held)), [earlier, undefined, undefined, undefined]);
  assert.equal(await page.locator(".orders .row button").count(), 0);
  await page.context().close();
});

test("devices from the map get an order on a phone in Danish, and a wrong address selects none", async () => {
  const viewport = { width: 390, height: 844 };
  const page = await openPage(browser, cluster, "/orders?kind=luminaire&devices=park/lamp-1", { problems, viewport, locale: "da-DK" });
  await page.getByLabel("Niveau, %").fill("55");
  await page.getByLabel("Hvor længe").fill("halvanden time");
  await page.getByLabel("Årsag").fill(MARKUP);
  await page.getByRole("button", { name: "Gennemse" }).click();
  await page.getByText(/gælder i 1 t 30 min/).waitFor();
  await assertAccessible(page);
  await page.getByRole("button", { name: "Send til 1 enhed" }).click();
  await page.locator(".order-progress").getByText("Udført").waitFor();
  await page.locator(".row-title").getByText(MARKUP).waitFor();
  await assertAccessible(page);
  const { value, untilTime } = await held(1);
  const minutes = (Date.parse(untilTime) - Date.now()) / 60_000;
  assert.ok(value.number === 55 && minutes > 85 && minutes <= 90, `${value.number} for ${minutes} min`);

  for (const wrong of ["devices=", "devices=lamp-1", "devices=park/lamp-1&street=Algade", "street=Algade&street=Bøgevej"]) {
    await show(page, "/orders", ".orders-head .button");
    await show(page, `/orders?kind=luminaire&${wrong}`, "form.order .error");
    assert.ok(await page.getByRole("button", { name: "Gennemse" }).isDisabled(), wrong);
  }
  await page.context().close();
});
