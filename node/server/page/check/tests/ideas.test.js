// A town with an empty cluster runs a round from the first idea to the finished work, all on phones.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, test } from "node:test";
import { PATIENCE_MS, fullName, until } from "./cluster.js";
import { assertNoProblems, browser, cluster, problems, start, stop } from "./harness.js";
import { newWindow, openPage, show, violations } from "./page.js";
import { assertTranslated } from "./portal.js";

/** @typedef {import("playwright-core").Page} Page */

const viewport = { width: 390, height: 844 };
const BENCH = "A <b>bench</b> by the church";
const POND = "A pond";
const ENTERED = `${BENCH} ${POND} For a rest. Call. Oak lasts longest. DKK Spring Painted Put up`;
const PRIVATE = /12345678|author@example/;

/** @type {Page} */
let staff;
/** @type {Page} */
let citizen;
let portal = "";
/** The authors' links. */
const links = { bench: "", pond: "" };

before(async () => {
  await start(1);
  portal = await cluster.portal();
  staff = await openPage(browser, cluster, "/", { problems, viewport });
  citizen = await newWindow(browser, { viewport });
}, { timeout: 2 * PATIENCE_MS });

after(stop);
afterEach(assertNoProblems);

const publicLink = (/** @type {string} */ link) => link.split("?")[0];
const nameOf = (/** @type {string} */ link) => `city/idea-${publicLink(link).split("/").at(-1)}`;
const read = async (/** @type {string} */ url) => (await fetch(url, { headers: { "accept-language": "en" } })).text();
const post = (/** @type {string} */ url, /** @type {Record<string, string>} */ form) => fetch(url, { method: "POST", body: new URLSearchParams(form) });
const press = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole("button", { name, exact: true }).last().click();
const showIdea = (/** @type {string} */ link, /** @type {string} */ title) => show(staff, `/ideas?chosen=${nameOf(link)}`, `h1:text-is("${title}")`);

/** Of a page of the portal, it also checks the translation. @param {Page} page */
async function assertAccessible(page) {
  assert.deepEqual(await violations(page), []);
  if (page === citizen) await assertTranslated(browser, page.url(), ENTERED);
}

/** Opens a page of the portal once it has the text. @param {string} url @param {string} text */
async function visit(url, text) {
  await until(text, async () => (await read(url)).includes(text));
  await citizen.goto(url);
}

/** Staff open a form, and send it. @param {string} action @param {Record<string, string>} fields by their names */
async function send(action, fields) {
  await press(staff, action);
  const form = staff.locator("form.inline");
  for (const [name, text] of Object.entries(fields)) await form.locator(`[name=${name}]`).fill(text);
  await form.getByRole("button", { name: action }).click();
  await form.waitFor({ state: "detached" });
}

/** @param {string} action */
async function confirm(action) {
  await press(staff, action);
  await staff.getByRole("dialog").getByRole("button", { name: action }).click();
}

test("an idea is public only after moderation, and without what staff have removed", async () => {
  await citizen.goto(`${portal}/ideas`);
  await citizen.getByRole("link", { name: "Propose an idea" }).click();
  await citizen.getByLabel("Coordinates").fill("56.15, 10.21");
  await press(citizen, "Find");
  await citizen.getByRole("link", { name: "It is here" }).click();
  await citizen.getByLabel("Title").fill(BENCH);
  await citizen.getByLabel("What should the town do").fill("For a rest. Call 12345678");
  await citizen.getByLabel("E-mail").fill("author@example.org");
  await assertAccessible(citizen);
  await press(citizen, "Send the idea");
  await citizen.getByText("Waits for moderation").waitFor();
  await assertAccessible(citizen);
  links.bench = citizen.url();
  for (const url of [publicLink(links.bench), `${links.bench}0`]) assert.equal((await fetch(url)).status, 404);

  const pond = { token: "a".repeat(32), title: POND, text: "For ducks." };
  links.pond = (await post(`${portal}/ideas/new/details`, pond)).url;
  assert.equal((await post(`${portal}/ideas/new/details`, pond)).url, links.pond);
  assert.equal((await post(`${portal}/ideas/new/details`, { ...pond, text: "x".repeat(1001) })).status, 400);

  await staff.getByText("2 new ideas").waitFor();
  await cluster.set("city/ideas", "supportNeeded", { integer: "6" });
  await staff.locator(".system-states").getByRole("link", { name: "Citizens" }).click();
  await staff.getByRole("link", { name: "Settings" }).click();
  await staff.getByText("Supporters needed").first().waitFor();
  await staff.getByRole("link", { name: "Now", exact: true }).click();
  await staff.getByRole("link", { name: "Ideas and votes" }).click();
  await staff.getByRole("link", { name: BENCH }).click();
  await send("Publish", { description: "For a rest." });
  await showIdea(links.pond, POND);
  await send("Publish", {});
  await visit(`${portal}/ideas`, POND);
  await assertAccessible(citizen);
  await citizen.getByRole("link", { name: BENCH }).click();
  await citizen.getByText("For a rest.").waitFor();
  assert.doesNotMatch(await citizen.content(), PRIVATE);
});

test("only its author withdraws an idea, which erases it", async () => {
  const { url } = await post(`${portal}/ideas/new/details`, { title: "Call 12345678", text: "12345678", email: "author@example.org" });
  const stored = async () => JSON.stringify(await cluster.twin(nameOf(url)));
  assert.equal((await post(publicLink(url), { action: "withdraw" })).status, 404);
  assert.match(await stored(), PRIVATE);
  await post(url, { action: "withdraw" });
  assert.doesNotMatch(await stored(), PRIVATE);
});

test("each browser supports once, and enough support gets an answer with a cost", async () => {
  const url = publicLink(links.bench);
  await press(citizen, "Support this idea");
  await citizen.getByText("You support this idea.").waitFor();
  await citizen.request.post(`${url}/support`, { form: {} });
  await citizen.reload();
  await citizen.getByText("1 of 6 supporters").waitFor();
  // The token also counts under its name in release 0.2.0, and among the cookies of other sites.
  const token = (await citizen.context().cookies()).find(({ name }) => name === "kvarter-supporter")?.value;
  const foreign = `by=Århus; lang=da; supporter=${"0".repeat(32)}; kvarter-supporter=yes; large=${"a".repeat(100_000)}`;
  for (const name of ["kvarter-supporter", "supporter"]) {
    const headers = { cookie: `${foreign}; ${name}=${token}; ${name}=no`, "accept-language": "en" };
    const answer = await fetch(`${url}/support`, { method: "POST", headers, body: new URLSearchParams() });
    assert.match(await answer.text(), /1 of 6 supporters/);
  }
  const chosen = await fetch(url, { headers: { cookie: "by=Århus; lang=en; kvarter-lang=da", "accept-language": "en" } });
  assert.match(await chosen.text(), /<html lang="da"/);
  await assertAccessible(citizen);
  const answers = await Promise.all(Array.from({ length: 6 }, () => post(`${url}/support`, {})));
  assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 200, 200, 200, 200, 400]);
  await visit(url, "The town answers by");

  await send("Answer with a cost", { answer: "There is room.", cost: "90.000,00", currency: "dkk" });
  await showIdea(links.bench, BENCH);
  await send("Answer with a cost", { answer: "Oak lasts longest.", cost: "40.000", currency: "DKK" });
  await assertAccessible(staff);
  await visit(url, "40,000 DKK");
});

test("staff run a round, whose ballot no later change reaches", async () => {
  await show(staff, "/ideas?show=rounds", ".report-actions");
  await send("Create a round", { title: "Spring", budget: "100 000" });
  for (const title of [BENCH, POND]) {
    await press(staff, `Add: ${title}`);
    await staff.getByRole("button", { name: `Remove: ${title}` }).waitFor();
  }
  await assertAccessible(staff);
  await staff.getByText("This round has no codes").waitFor();
  await staff.locator("[name=count]").fill("2");
  const [sheet] = await Promise.all([staff.waitForEvent("download"), staff.locator("[name=count]").press("Enter")]);
  const codes = (await readFile(await sheet.path(), "utf8")).match(/(\w{4}-){3}\w{4}/g) ?? [];
  assert.equal(codes.length, 2);
  await confirm("Open the vote");
  await visit(publicLink(links.bench), "Vote: Spring");
  await cluster.set(nameOf(links.bench), "cost", { integer: "999999" });
  await assert.rejects(cluster.run("twin", "set", new URL(staff.url()).searchParams.get("chosen") ?? "", "budget=1"), /was fixed/);
  await citizen.getByRole("link", { name: "Vote: Spring" }).click();
  await citizen.waitForURL(/\/vote\//);
  const vote = citizen.url().replace("/result", "");
  for (const code of codes) {
    await visit(vote, "Your printed code");
    await citizen.getByLabel("Your printed code").fill(code);
    await press(citizen, "Show my ballot");
    await citizen.getByLabel(/bench.*40,000/).check();
    await press(citizen, "Cast my vote");
    await citizen.getByText("Your vote is in the ballot box.").waitFor();
  }
  assert.match(await read(publicLink(links.bench)), /40,000 DKK/);
  await confirm("Close and count");
  await staff.locator(".idea-line", { hasText: BENCH }).getByText("Funded").waitFor();
  await assertAccessible(staff);
  await visit(publicLink(links.pond), "Not chosen");
});

test("citizens follow the work, and the town counts it", async () => {
  await staff.getByRole("link", { name: BENCH }).click();
  await send("Add a step", { text: "Painted", time: "2099-05-01" });
  await staff.getByRole("button", { name: "Remove: Painted" }).waitFor();
  await send("Add a step", { text: "Put up" });
  await press(staff, "Mark as carried out");
  await visit(publicLink(links.bench), "Carried out");
  assert.match(await citizen.locator(".history").innerText(), /Painted\s+Planned for Friday 1 May 2099\s+Put up/);
  await assertAccessible(citizen);
  await assertAccessible(staff);
  await until("the figure", async () => {
    const { reported } = await cluster.twin("city/ideas");
    return reported.some((/** @type {any} */ { attribute, value }) => attribute === "completedIdeas" && value.integer === "1");
  });
});

test("a prank locks nobody out once staff have rejected it in one step", async () => {
  const prank = (/** @type {number} */ number) => ({ name: fullName(`city/idea-${number}`), kind: "idea", properties: { proposal: { text: number < 20 ? "Free beer" : "Free pizza" } } });
  await cluster.register(Array.from({ length: 500 }, (_, number) => prank(number)));
  const propose = async () => (await post(`${portal}/ideas/new/details`, { title: "A swing", text: "By the school." })).status;
  await until("the alarm", async () => (await cluster.run("alarm", "list", "--json")).includes("moderation_nearly_full"));
  const rejectAll = ["inbox", "reject-all", "No.", "--ideas", "--containing", "PIZZA", "--json"];
  assert.equal((await cluster.run(...rejectAll)).trim().split("\n").length, 480);
  assert.deepEqual(JSON.parse(await cluster.run(...rejectAll, "--yes")), { rejected: 480 });
  await until("room for an idea", async () => (await propose()) === 200);
  await show(staff, "/ideas", ".report-search");
  await staff.getByRole("searchbox", { name: "Number, title or text" }).fill("beer");
  await send("Reject 20 unreviewed", { answer: "No." });
  assert.match(await cluster.run("inbox", "reject-all", "No.", "--ideas", "--json"), /^[^\n]*A swing[^\n]*\n$/);
});
