// Votes in an empty town: by code and by login, across a node's death, in secret, and counted again from the published file.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFile, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { until } from "./cluster.js";
import { browser, cluster, start, stop } from "./harness.js";
import { WCAG_AA, newWindow, openPage, violations } from "./page.js";
import { assertTranslated } from "./portal.js";
import { CLIENT_SECRET, IdentityProvider } from "./provider.js";

const [BENCHES, STAGE, TREES] = ["1000000001", "1000000002", "1000000003"];
const IDEAS = [
  { id: BENCHES, round: "parks", title: 'Benches; <b>"oak"</b>', cost: 40_000 },
  { id: STAGE, round: "parks", title: "A stage by the harbour", cost: 50_000 },
  { id: TREES, round: "parks", title: "Fruit trees", cost: 30_000 },
  { id: "1000000004", round: "all", title: "A fountain", cost: 1_000 },
  { id: "1000000005", round: "slips", title: "A swing", cost: 1_000 },
];
const ENTERED = `Ideas for our parks all slips DKK ${IDEAS.map(({ title }) => title)}`;
const PEOPLE = ["IDA", "bo", ...Array.from({ length: 28 }, (_, index) => `resident-${index}`)];

/** @type {import("playwright-core").Page} */
let phone;
/** @type {IdentityProvider} */
let provider;
/** @type {import("node:child_process").ChildProcess[]} */
const children = [];
let url = "";
let feed = "";
/** Of `PEOPLE`. @type {string[]} */
let codes = [];

const inData = (/** @type {string} */ name) => join(cluster.directory, name);
const says = (/** @type {string} */ text) => phone.getByText(text).waitFor();
const press = (/** @type {string} */ name) => phone.getByRole("button", { name }).click();
const set = (/** @type {string} */ round, /** @type {string} */ value) => cluster.run("twin", "set", `city/round-${round}`, value);
const STORE = "dev-portal/photos";
const voteFiles = async (/** @type {string} */ ending) => (await readdir(inData(`${STORE}/votes`))).filter((name) => name.endsWith(ending));
const keyFiles = () => voteFiles(".key");

/** @param {string} path @param {string} text */
function shows(path, text) {
  return until(`${path} says ${text}`, async () => (await (await fetch(url + path)).text()).includes(text));
}

/** @param {string[]} words @returns {Promise<string[]>} */
async function makeCodes(...words) {
  return (await cluster.run("vote", "codes", "--json", ...words)).trim().split("\n").map((line) => JSON.parse(line).code);
}

/** The values of all boxes. @returns {Promise<Record<string, any>[]>} */
async function boxes() {
  const { twins } = await cluster.call("TwinService/ListTwins", { parent: "districts/city", kind: "ballot_box" });
  return twins.map((/** @type {{device: {name: string}, desired: any[]}} */ { device, desired }) => ({
    name: device.name,
    ...Object.fromEntries(desired.map(({ attribute, value }) => [attribute, value])),
  }));
}

/** @param {string} photos @param {string[]} options */
async function startPortal(photos, ...options) {
  const portal = await cluster.startPortal("--photos", inData(photos), ...options);
  children.push(portal.process);
  return portal;
}

/** @param {string} address @param {string} code @param {string[]} ideas */
async function post(address, code, ideas) {
  const body = new URLSearchParams([["code", code], ["cast", "1"], ...ideas.map((id) => ["idea", id])]);
  return (await fetch(address, { method: "POST", body })).status;
}

/** Sends a ballot again while the page asks for that. @param {string} code @param {string[]} ideas */
function cast(code, ideas, address = `${url}/vote/parks`) {
  return until("an answer to a ballot", () => post(address, code, ideas).then((status) => ![429, 503].includes(status) && status));
}

/** @param {string} round @param {string} account */
async function logIn(round, account) {
  await phone.context().clearCookies();
  await phone.goto(`${url}/vote/${round}`);
  await phone.getByRole("link", { name: "Log in to vote" }).click();
  await phone.getByLabel("Account").fill(account);
  await press("Sign in");
}

/** Checks WCAG 2.2 AA. `SCREENSHOTS` names a directory for pictures. @param {string} name */
async function inspect(name) {
  await phone.waitForLoadState();
  assert.deepEqual(await violations(phone, { runOnly: WCAG_AA }), [], name);
  assert.equal(await phone.evaluate(() => document.documentElement.scrollWidth), 390);
  if (process.env.SCREENSHOTS) await phone.screenshot({ path: join(process.env.SCREENSHOTS, `voting-${name}.png`), fullPage: true, caret: "initial" });
}

/** All files below the directories whose names match, as one text. @param {RegExp} wanted */
async function filesOf(wanted) {
  const entries = await readdir(cluster.directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile() && wanted.test(entry.parentPath.slice(cluster.directory.length)));
  // Nodes delete files meanwhile.
  const texts = files.map(({ parentPath, name }) => readFile(join(parentPath, name), "latin1").catch(() => ""));
  return (await Promise.all(texts.map(async (text) => (await text).replace(/\0+/g, " ")))).join();
}

before(async () => {
  await start(3, {}, ["MAP localhost 127.0.0.1"]);
  provider = await IdentityProvider.listen();
  phone = await newWindow(browser, { viewport: { width: 390, height: 760 } });
  await cluster.portal();
  await writeFile(inData("secret"), CLIENT_SECRET);
  const login = ["--oidc-issuer", provider.issuer, "--oidc-client-id", "kvarter", "--oidc-client-secret-file", inData("secret")];
  const escrow = (await cluster.run("vote", "escrow", "--out", inData("escrow.key"))).trim();
  url = (await startPortal("dev-portal/photos", "--vote-escrow", escrow, ...login)).address;
  provider.start(url);
  const watch = spawn(process.env.KVARTER ?? "", ["feed", "watch", "--json", "--profile", inData("client.toml")]);
  watch.stdout.on("data", (chunk) => (feed += chunk));
  children.push(watch);
  const rounds = ["parks", "all", "slips"];
  for (const round of rounds) {
    await cluster.run("twin", "register", `city/round-${round}`, "--kind", "idea_round", `title=Ideas for ${round}`, "budget=90000", "currency=DKK");
  }
  for (const { id, round, title, cost } of IDEAS) {
    await cluster.run("twin", "register", `city/idea-${id}`, "--kind", "idea", `title=${title}`, `cost=${cost}`, `round=city/round-${round}`);
  }
  await writeFile(inData("roll.csv"), `\ufeffStreet;ID\r\n${PEOPLE.map((id) => `Algade;${id}\r\n`).join("")}`);
  codes = await makeCodes("parks", "--voters", inData("roll.csv"));
  await Promise.all(rounds.map((round) => set(round, "status=open")));
  for (const round of rounds) await shows(`/vote/${round}`, "On the ballot");
});

after(async () => {
  for (const child of children) child.kill();
  provider?.server.close();
  await stop();
});

test("a person on the list has one ballot, by code or by login", async () => {
  await phone.goto(`${url}/vote/parks`);
  await phone.getByLabel("Your printed code").fill("AAAA-AAAA-AAAA-AAAA");
  await press("Show my ballot");
  await says("That code is not valid");
  await inspect("entrance");
  await phone.getByLabel("Your printed code").fill(codes[0].toLowerCase().replaceAll("-", " "));
  await press("Show my ballot");
  await press("Cast my vote");
  await says("Choose at least one");
  await phone.getByLabel("Fruit trees").check();
  await inspect("ballot");
  await assertTranslated(browser, `${url}/vote`, ENTERED);
  for (const code of ["A", codes[0]]) await assertTranslated(browser, `${url}/vote/parks`, ENTERED, { code });
  await press("Cast my vote");
  await says("Your vote is in the ballot box");
  await logIn("parks", "ida");
  await says("You have already voted");

  await logIn("parks", "bo");
  await phone.getByLabel("Fruit trees").check();
  await press("Cast my vote");
  await says("Your vote is in the ballot box");
  assert.equal(await cast(codes[1], [STAGE]), 409);
  await logIn("parks", "guest");
  await says("not on the list of voters");
  assert.equal(await cast(codes[2], [TREES, "1000000004"]), 400);
  assert.deepEqual(await makeCodes("parks", "--voters", inData("roll.csv")), codes);
  await assert.rejects(makeCodes("parks", "--count", "1"), /could get two/);
});

test("not even an admin changes the codes, the result or the status of a round with ballots", async () => {
  for (const key of ["named:other", ""]) await assert.rejects(set("parks", `codeKey=${key}`), /vote again/);
  await assert.rejects(set("parks", `winners=${STAGE}`), /role `portal`/);
  await assert.rejects(set("parks", "status=planned"), /cannot be planned again/);
  await cluster.run("client", "add", "engineer", "--out", inData("engineer/client.toml"));
  await cluster.run("role", "grant", "engineer", "client:engineer");
  await writeFile(inData("round.yaml"), (await cluster.run("kind", "get", "idea_round", "--yaml")).replace("kept_days: 60", "kept_days: 1"));
  const apply = () => cluster.runWith(inData("engineer/client.toml"), ["kind", "put", inData("round.yaml")]);
  await until("the refusal", () => apply().then(() => assert.fail("the kind is changed"), ({ stderr }) => stderr.includes("only an admin")));
});

test("without codes, each account has one ballot until the closing time", async () => {
  await logIn("all", "guest");
  await phone.getByLabel("A fountain").check();
  await press("Cast my vote");
  await says("Your vote is in the ballot box");
  await logIn("all", "guest");
  await says("You have already voted");
  assert.equal(await cast(codes[2], ["1000000004"], `${url}/vote/all`), 403);
  await assert.rejects(makeCodes("all", "--count", "1"), /second ballot/);
  await assert.rejects(set("all", "codeKey=named:late"), /vote again/);
  await set("all", "closesAt=2020-01-01T12:00:00Z");
  await shows("/vote/all/result", "1 of 1");
});

test("staff print the same codes as the command line, and a cancelled round takes none but can still be counted", async () => {
  const page = await openPage(browser, cluster, "/ideas?show=rounds&chosen=city/round-slips");
  await page.getByLabel("Codes in all").fill("3");
  await page.locator("input[name=portal]").fill(url);
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download codes" }).click()]);
  const printed = (await readFile(await download.path(), "utf8")).match(/(\w{4}-){3}\w{4}/g) ?? assert.fail("no codes");
  await page.getByText("Codes: 3.").waitFor();
  await page.close();
  assert.equal(await cast(printed[0], ["1000000005"], `${url}/vote/slips`), 200);
  assert.deepEqual(await makeCodes("slips", "--count", "3"), printed);
  await set("slips", "status=cancelled");
  assert.equal(await cast(printed[1], ["1000000005"], `${url}/vote/slips`), 409);
  await until("the portal has seen it", async () => (await cluster.run("twin", "get", "city/round-slips", "--json")).includes("cancelledAt"));
  await set("slips", "status=closed");
  await shows("/vote/slips/result", "1 of 1");
});

test("a portal with another store refuses, and says why", async () => {
  const { address, log } = await startPortal("elsewhere");
  assert.equal(await post(`${address}/vote/parks`, codes[2], [STAGE]), 503);
  await until("the cause", () => log.some((line) => line.includes("the same --photos")));
  await until("staff are told", () => /keyState.*"missing"/.test(feed));
});

test("a lost key comes back from its sealed copy", async () => {
  await until("the keys of ended rounds are deleted", async () => (await keyFiles()).length === 1);
  await rm(inData(`${STORE}/votes/${(await keyFiles())[0]}`));
  assert.equal(await post(`${url}/vote/parks`, codes[1], [STAGE]), 503);
  assert.match(await cluster.run("vote", "unseal", "--portal-store", inData(STORE), "--escrow-key", inData("escrow.key")), /unsealed: 1;/);
  assert.equal(await cast(codes[1], [STAGE]), 409);
});

test("ballots that are sent to two portals while the leader dies are stored once", async () => {
  const addresses = [url, await cluster.portal()].map((portal) => `${portal}/vote/parks`);
  const { position } = await cluster.set("city/round-parks", "title", { text: "Ideas for our parks" });
  const isOfRound = (/** @type {{shard?: number}} */ { shard }) => shard === position.shard;
  const shardStatus = async () => (await cluster.call("ClusterAdmin/GetClusterStatus")).shards.find(isOfRound);
  const { leader, replicas: [preferred] } = await shardStatus();
  const answers = codes.slice(2).flatMap((code, index) => addresses.map((address) => cast(code, index < 8 ? [TREES] : [BENCHES, STAGE], address)));
  await Promise.race(answers);
  await cluster.kill(Number(leader));
  for (const status of await Promise.all(answers)) assert.ok([200, 409].includes(status), String(status));
  const own = (await boxes()).filter(({ round }) => round.text === "city/round-parks");
  assert.equal(own.reduce((sum, { ballots }) => sum + Number(ballots?.integer ?? 0), 0), PEOPLE.length);
  // The leadership returns, which could leave the outcome of a later change unknown. The session must outlast the restart.
  await until("the preferred node leads again", async () => (await shardStatus()).leader === preferred);
});

test("nothing that the cluster keeps has a choice, a voter or the key", async () => {
  const single = (await boxes()).filter(({ round, ballots }) => round.text === "city/round-parks" && ballots?.integer === "1");
  assert.equal(new Set(single.map(({ envelopes }) => envelopes.text.length)).size, 1, "the length shows a choice");
  assert.equal(new Set(single.map(({ envelopes }) => envelopes.text.slice(0, 16))).size, single.length, "a nonce is used twice");
  const key = await readFile(inData(`dev-portal/photos/votes/${(await keyFiles())[0]}`), "utf8");
  await cluster.run("backup", inData("backups"), "--unencrypted", "--portal-store", inData(STORE));
  const records = {
    feed,
    audit: await until("all nodes answer", () => cluster.run("audit", "--json").catch(() => null)),
    history: single[0].name + await cluster.run("twin", "history", single[0].name, "ballots", "--json"),
    export: await cluster.run("twin", "list", "--kind", "ballot_box", "--json"),
  };
  for (const [source, text] of Object.entries({ ...records, backup: await filesOf(/^\/backups/), disks: await filesOf(/^\/node1/) })) {
    assert.ok(text.includes("box-"), `${source} has no boxes`);
    for (const secret of [key.split(".")[0], "resident-", ...codes]) assert.ok(!text.includes(secret), `${source} has ${secret}`);
  }
  for (const line of Object.values(records).join("\n").split("\n").filter((line) => line.includes("box-"))) {
    assert.ok(![BENCHES, STAGE, TREES].some((id) => line.includes(id)), line);
  }
  assert.equal((await fetch(`${url}/vote/parks/ballots.pb`)).status, 404);
});

test("the result explains itself, the sorted ballots give it again, and the key is destroyed", async () => {
  await set("parks", "status=closed");
  await shows("/vote/parks/result", "30 of 30");
  await phone.goto(`${url}/vote/parks`);
  await says("Each paid 2,000 DKK.");
  await says(`most for “${IDEAS[0].title}”`);
  await phone.getByRole("link", { name: "Dansk" }).click();
  await says("70.000 DKK af 90.000 DKK");
  await says("20.000 DKK til overs");
  await inspect("result");
  await assertTranslated(browser, `${url}/vote/parks/result`, ENTERED);
  const file = await (await fetch(`${url}/vote/parks/ballots.pb`)).text();
  assert.doesNotMatch(file, /were lost/);
  const rows = PEOPLE.map((_, index) => `${index + 1};${index < 20 ? [BENCHES, STAGE] : TREES}\n`);
  assert.equal(file.split("voter_id;vote\n")[1], rows.join(""));
  await writeFile(inData("ballots.pb"), file);
  assert.match(await cluster.run("vote", "count", inData("ballots.pb")), /the winners agree/);
  assert.deepEqual(JSON.parse(await cluster.run("vote", "count", inData("ballots.pb"), "--json")).winners, [BENCHES, TREES]);
  assert.match(await cluster.run("twin", "get", "city/round-parks", "--json"), new RegExp(`"${BENCHES} ${TREES}"`));
  await until("the key is deleted", async () => (await keyFiles()).length === 0);
  assert.deepEqual([await voteFiles(".sealed"), (await readdir(inData(`${STORE}/erased/votes`))).length], [[], 3]);
  assert.deepEqual((await boxes()).filter(({ roll, envelopes }) => roll || envelopes), []);
  await assert.rejects(set("parks", "status=open"), /is counted/);
  assert.equal(await cast(codes[2], [STAGE]), 409);
});
