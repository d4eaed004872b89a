// Trials on the page, in Chromium with a real cluster. A trial takes weeks, so the finished one is a prepared answer.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, twin, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { WCAG_AA, openPage, violations } from "./page.js";

const TAB = "/systems/lighting/trials";

const blocks = [75, 100, 101, 74, 76, 99, undefined, 75].map((energyKwh, index) => ({
  beginTime: `2026-12-0${index + 1}T11:00:00Z`,
  control: energyKwh && energyKwh < 80 ? "TRIAL_CONTROL_SERVICE" : "TRIAL_CONTROL_BASELINE",
  energyKwh,
  marks: energyKwh ? [] : ["TRIAL_MARK_NO_DATA"],
  leftOut: index >= 6,
}));
const FINISHED = {
  name: "quay/trial-lighting-1",
  state: "TRIAL_STATE_FINISHED",
  plan: { service: "quay/lighting", kind: "lighting", pairs: 4, measuredDays: 1, mainMeasure: "TRIAL_MEASURE_ENERGY", baselineSentences: { en: "a timer" } },
  blockCount: blocks.length,
  blocks,
  result: {
    verdict: "TRIAL_VERDICT_GAIN",
    pairsUsed: 3,
    gains: [
      { measure: "TRIAL_MEASURE_ENERGY", perDay: 25, lowPerDay: 20.1, highPerDay: 29.9, baselinePerDay: 100 },
      { measure: "TRIAL_MEASURE_MONEY", perDay: 5, lowPerDay: 4, highPerDay: 6, baselinePerDay: 20 },
      { measure: "TRIAL_MEASURE_CO2", perDay: 1, lowPerDay: -1, highPerDay: 3, baselinePerDay: 10 },
    ],
    sideEffects: [{ attribute: "lamps", withService: 61, withBaseline: 80 }],
    marks: [{ mark: "TRIAL_MARK_NO_DATA", count: 1 }],
  },
};

before(async () => {
  await start(1);
  await cluster.run("twin", "register", "city/forecast", "--kind", "forecast", "currency=DKK", "exchangeRate=7.5");
  await cluster.register([twin("quay/lamp", "luminaire"), twin("quay/cabinet-1", "cabinet"), twin("quay/cabinet-2", "cabinet")]);
  await until("the service runs", () => cluster.run("service", "set", "quay/lighting", "automatic").then(() => true, () => false));
  (await cluster.device("quay/lamp")).types("dimmingLevel=100");
  for (const cabinet of ["quay/cabinet-1", "quay/cabinet-2"]) (await cluster.device(cabinet)).types("energyConsumed=100");
  await until("it names its baseline", async () => (await cluster.run("service", "get", "quay/lighting")).includes("full light from dusk to dawn"));
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

/** @param {object} trial A prepared answer. */
async function openTrial(trial) {
  const page = await openPage(browser, cluster, "/systems/lighting/results", { problems });
  await page.route("**/*.TrialService/ListTrials*", (route) => route.fulfill({ json: { trials: [trial] } }));
  await page.route("**/*.TrialService/GetTrial*", (route) => route.fulfill({ json: trial }));
  await page.getByRole("link", { name: "Trials" }).click();
  await page.waitForSelector(".trial-blocks .previous");
  return page;
}

test("a trial is announced before it starts, and has no result while it runs or once it is stopped", async () => {
  const page = await openPage(browser, cluster, TAB, { problems });
  await page.getByText("New trial").click();
  await page.getByRole("button", { name: "See what it can show" }).click();
  await page.getByRole("dialog").getByText("The meters have too little history to say how small a saving it could show.").waitFor();
  await page.getByRole("button", { name: "Start the trial" }).click();
  await page.getByText("No result yet.").waitFor();
  await page.getByRole("button", { name: "Stop the trial" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Stop the trial" }).click();
  await page.getByText("No result, since it was stopped early.").waitFor();
  assert.equal(await page.locator(".trial .figure, .trial-interval").count(), 0);
  await page.close();
});

test("a finished trial has its gain with the interval in the town's currency, and its blocks", async () => {
  const page = await openTrial(FINISHED);
  const text = await page.locator(".trial").innerText();
  for (const part of ["showed a saving", "20.1 to 29.9 kWh", "30 to 45 kr", "25.0 %", "Compared with a timer", "the highest bar is 101 kWh", "missing or faulty: 1 block", "That leaves out 1 pair.", "No difference shown", "× No usable data", "For CO₂, no difference was shown"]) {
    assert.ok(text.includes(part), `${part}: ${text}`);
  }
  assert.ok(!text.includes("Disturbed"), text);
  assert.equal(await page.locator(".trial .results + p").innerText(), "Compared with a timer.");
  assert.equal(await page.locator(".trial .results .figure strong").count(), 2);
  assert.equal(await page.locator(".trial-blocks .bars-plot span").count(), 7);
  assert.deepEqual(await violations(page, { runOnly: WCAG_AA }, ".panel"), []);
  await page.close();
});

test("a trial that showed no difference has its interval, but no amount and no share", async () => {
  const gains = [{ measure: "TRIAL_MEASURE_ENERGY", perDay: 5, lowPerDay: -2.54, highPerDay: 12.54, baselinePerDay: 100 }];
  const page = await openTrial({ ...FINISHED, result: { verdict: "TRIAL_VERDICT_NO_DIFFERENCE", pairsUsed: 3, gains } });
  const text = await page.locator(".trial").innerText();
  assert.match(text, /No difference was shown.*-2\.54 to 12\.5 kWh/s);
  assert.doesNotMatch(text, /The difference is/);
  assert.equal(await page.locator(".trial .figure strong").count(), 0);
  await page.close();
});

test("a service that is retired in every district keeps its trials, and the choice of a month", async () => {
  await cluster.run("twin", "retire", "quay/lamp");
  await until("the service is retired", () => cluster.twin("quay/lighting").then(() => false, () => true));
  const page = await openPage(browser, cluster, TAB, { problems });
  await page.locator(".service").filter({ hasText: /Retired.*Stopped early/ }).waitFor();
  await page.getByRole("link", { name: "Results" }).click();
  await page.getByRole("button", { name: "Previous month" }).waitFor();
});
