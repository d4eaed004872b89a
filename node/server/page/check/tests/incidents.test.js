// The control room leads a cloudburst from Today to its end, and the portal serves only what was released.
import assert from "node:assert/strict";
import { test } from "node:test";
import { cookieFor, until } from "./cluster.js";
import { browser, cluster, problems, start, stop } from "./harness.js";
import { openPage, violations } from "./page.js";

const HEADLINE = "Water <b>&</b> mud";
const location = { latitude: 56.15, longitude: 10.2 };

test("an operator takes a cloudburst, approves a step, releases and cancels a warning, and closes it", async (context) => {
  context.after(stop);
  await start(1);
  await cluster.run("incident", "playbook", "apply", "--examples");
  const reports = Array.from({ length: 6 }, (_, number) => ({ name: `districts/city/devices/report-${number}`, kind: "report", location, properties: { category: { text: "flooding" } } }));
  const devices = [{ name: "districts/quay/devices/district", kind: "district", title: "Kajen", location }, { name: "districts/quay/devices/lamp", kind: "luminaire", location }];
  await cluster.register(devices);
  await cluster.register(reports);
  const page = await openPage(browser, cluster, "/", { problems, viewport: { width: 390, height: 844 } });
  const click = (/** @type {string} */ name, within = "main") => page.locator(within).getByRole("button", { name, exact: true }).click();
  const portal = await cluster.portal();
  const feed = async () => (await fetch(new URL("/warnings.atom", portal))).text();

  await page.getByRole("link", { name: "Cloudburst: Kajen" }).click();
  await click("Take the lead");
  await click("Approve", 'li:has-text("Turn the street lights up")');
  await click("Add a note");
  await page.getByLabel("Note", { exact: true }).fill("<i>Underpass</i> closed");
  await page.keyboard.press("Enter");
  await page.getByText("Note: <i>Underpass</i> closed").waitFor();
  assert.doesNotMatch(await feed(), /<entry>/);

  await click("Review warning");
  await page.getByLabel("Headline in English").fill(HEADLINE);
  await page.getByLabel("Sender").fill("town.example");
  assert.deepEqual(await violations(page, {}, "main"), []);
  await page.getByText("Done · 1 device").waitFor();
  await page.getByText("Sets “Light level” to 100").waitFor();
  // The page's polling must not learn of the warning before the dialog does.
  await page.route(/ListWarnings.*stalenessMaxMs/, (route) => route.fulfill({ json: {} }));
  await click("Release to the public");
  const released = await until("the warning in the feed", async () => /cap\+xml" href="([^"]+)"/.exec(await feed())?.[1]);
  assert.match(await (await fetch(released)).text(), /<headline>Water &lt;b&gt;&amp;&lt;\/b&gt; mud<\/headline>/);
  assert.match(await cluster.run("incident", "list"), /WARNING IN FORCE.*\n.*step-5-warning.*mud/);
  const crew = (await cluster.run("link", "create", "--crew", "Drains", "--portal", portal)).trim();
  for (const url of [portal, crew]) {
    await until("the warning on the page", async () => (await (await fetch(`${url}?lang=en`)).text()).includes("&lt;/b&gt; mud"));
  }
  await click("Close incident");
  await page.getByText("Will not be done").waitFor();
  assert.equal(await page.getByText("Cancel warning").count(), 0);
  assert.match(await page.locator("dialog.confirm").innerText(), /Stays in force.*mud\s+Ends.*street lights up\s+Will not be done.*fire service/);
  await click("Cancel", "dialog.confirm");
  await page.unrouteAll();

  const cookie = await cookieFor((await cluster.run("page", "open")).trim());
  const reader = await openPage(browser, cluster, "/incidents/1", { problems, locale: "da-DK", cookie });
  await reader.getByText("Udført: Skru op for gadelyset").waitFor();
  assert.equal(await reader.locator(".row button, .inbox-head button").count(), 0);

  for (const name of ["Cancel warning", "Close incident"]) {
    await click(name);
    await click(name, "dialog.confirm");
    await page.locator("dialog.confirm").waitFor({ state: "detached" });
  }
  await page.getByText("To hand over the report").waitFor();
  await assert.rejects(cluster.run("incident", "warning", "update", "1", "5"), /not in force/);
  assert.deepEqual(problems, []);
});
