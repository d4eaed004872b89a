// The page behind nginx, with the configuration of the manual. The browser reaches it as https://kvarter.example.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.js";
import { Cluster, PATIENCE_MS, freePort, until } from "./cluster.js";
import { newWindow, show, type } from "./page.js";

const ADDRESS = "https://kvarter.example";

/** @type {Cluster} */
let cluster;
/** @type {import("node:child_process").ChildProcess} */
let nginx;
/** @type {import("playwright-core").Browser} */
let browser;
/** @type {import("playwright-core").Page} */
let page;

before(async () => {
  cluster = await Cluster.launch({
    KVARTER_NODE__PAGE__PLAIN: "false",
    KVARTER_NODE__PAGE__ADDRESS: "kvarter.example:443",
    KVARTER_NODE__PAGE__MAP: "/nowhere/streets.geojson",
  });
  await until("a lamp is registered", () => cluster.run("twin", "register", "quay/lamp-1", "--kind", "luminaire").catch(() => null));
  await until("all nodes serve", async () => {
    const logs = await Promise.all([1, 2, 3].map((node) => readFile(join(cluster.directory, `node${node}.log`), "utf8")));
    return logs.every((log) => log.includes("the map shows no streets"));
  });
  const port = await freePort();
  await startNginx(port);
  browser = await launchBrowser([`MAP kvarter.example:443 127.0.0.1:${port}`]);
  page = await newWindow(browser, { ignoreHTTPSErrors: true });
  await until("nginx answers", () => page.goto(ADDRESS).catch(() => null));
}, { timeout: 2 * PATIENCE_MS });

after(async () => {
  await browser?.close();
  if (nginx?.kill()) await once(nginx, "exit");
  await cluster?.stop();
});

/** Runs the configuration of the manual with the addresses and files of this cluster. @param {number} port */
async function startNginx(port) {
  const { directory } = cluster;
  const manual = await readFile(new URL("../../../../docs/guide/page.md", import.meta.url), "utf8");
  const example = /```nginx\n(.+?)```/s.exec(manual)?.[1];
  assert.ok(example, "the manual has a configuration for nginx");
  let site = example
    .replace("listen 443", `listen 127.0.0.1:${port}`)
    .replaceAll("/etc/nginx/kvarter.example", join(directory, "tls/node1"))
    .replace("/etc/nginx/kvarter-ca.pem", join(directory, "tls/ca.pem"));
  for (const node of [1, 2, 3]) site = site.replace(`kv${node}.example:7403`, await cluster.listenAddress(node));
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${directory}/nginx-${name};`);
  const file = join(directory, "nginx.conf");
  await writeFile(file, `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${temporary.join(" ")} ${site} }`);
  nginx = spawn("/usr/sbin/nginx", ["-p", directory, "-c", file, "-e", "stderr"], { stdio: ["ignore", "ignore", "inherit"] });
}

test("a link opens the page, which says what is wrong with its file of streets", async () => {
  const link = (await cluster.run("page", "open", "--control")).trim();
  assert.ok(link.startsWith(`${ADDRESS}/open?`), link);
  await page.goto(link);
  await page.locator(".map-legend").getByText("Lamps").waitFor();
  await page.getByText("`page.map`: /nowhere/streets.geojson cannot be read").waitFor();
});

test("changes go out, and the small messages of streams come in", async () => {
  await show(page, "/device/quay/lamp-1", ".state .neverReported");
  const lamp = await cluster.device("quay/lamp-1", "--obey");
  lamp.types("dimmingLevel=100");
  await page.waitForSelector(".state .normal");
  await page.getByRole("button", { name: "Take over: Light level" }).click();
  await type(page.locator("form").getByLabel("Set Light level"), "25");
  await page.keyboard.press("Enter");
  await lamp.says("dimmingLevel=25");
  await lamp.leave();
  await page.waitForSelector(".state .noContact");
});

test("a stream that the proxy refuses is reported, and tried again after growing pauses", async () => {
  /** @type {number[]} */
  const attempts = [];
  await page.route(/WatchMap/, (route) => {
    attempts.push(performance.now());
    return route.fulfill({ status: 403, contentType: "text/html", body: "<h1>Forbidden</h1>" });
  });
  await page.reload();
  await page.getByText(/have not been updated since .* \(HTTP 403\)/).waitFor();
  await until("four attempts", () => attempts.length >= 4);
  assert.ok(attempts[3] - attempts[0] >= 1500, attempts.join());
  await page.unroute(/WatchMap/);
  await page.locator(".notice.alarm").waitFor({ state: "detached" });
});

test("a change that the proxy answers for a lost node may have taken effect", async () => {
  await page.route(/PatchDesired/, (route) => route.fulfill({ status: 502, contentType: "text/html", body: "<h1>Bad Gateway</h1>" }));
  await page.getByRole("button", { name: "Give back: Light level" }).click();
  await page.getByText("It may have taken effect").waitFor();
});

test("the page goes on when a node behind the proxy is killed", async () => {
  await cluster.kill(1);
  await until("a lamp is registered", () => cluster.run("twin", "register", "quay/lamp-2", "--kind", "luminaire").catch(() => null));
  await show(page, "/devices?kind=luminaire", 'td a[href="/device/quay/lamp-2"]');
});
