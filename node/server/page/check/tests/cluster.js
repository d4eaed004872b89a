// A cluster in a temporary directory, run by the program that the variable KVARTER names.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";

/** Far longer than anything takes. */
export const PATIENCE_MS = 90_000;

const program = process.env.KVARTER ?? "";

/**
 * Repeats `look` until it returns something.
 * @template T
 * @param {string} what
 * @param {() => Promise<T | false | null | undefined> | T | false | null | undefined} look
 * @returns {Promise<T>}
 */
export async function until(what, look) {
  const end = Date.now() + PATIENCE_MS;
  for (;;) {
    const seen = await look();
    if (seen) return seen;
    if (Date.now() > end) throw new Error(`not within ${PATIENCE_MS} ms: ${what}`);
    await pause(100);
  }
}

/** @param {string} name `{district}/{device}` */
export const fullName = (name) => `districts/${name.replace("/", "/devices/")}`;

/**
 * A twin to register. Texts and integers in `content` become its properties, and lists their JSON.
 * @param {string} name `{district}/{device}` @param {string} kind @param {Record<string, unknown>} [content] @param {object} [more]
 */
export function twin(name, kind, content = {}, more = {}) {
  const valueOf = (/** @type {unknown} */ value) => (typeof value === "number" ? { integer: value } : { text: typeof value === "string" ? value : JSON.stringify(value) });
  const properties = Object.fromEntries(Object.entries(content).map(([attribute, value]) => [attribute, valueOf(value)]));
  return { name: fullName(name), kind, properties, ...more };
}

/** In this zone it is about noon, so no day or month ends during the tests. The names of these zones have the opposite sign. */
export const NOON_AHEAD_HOURS = 12 - new Date().getUTCHours();
export const NOON_ZONE = `Etc/GMT${NOON_AHEAD_HOURS > 0 ? "-" : "+"}${Math.abs(NOON_AHEAD_HOURS)}`;

export class Cluster {
  /** Addresses of the pages of nodes that were not killed, by their ids. @type {Map<number, string>} */
  pages = new Map();
  cookie = "";
  /** @type {Device[]} */
  devices = [];

  /** @param {string} directory @param {import("node:child_process").ChildProcess} process @param {number} nodeCount */
  constructor(directory, process, nodeCount) {
    this.nodeCount = nodeCount;
    this.directory = directory;
    this.process = process;
  }

  /** Returns at once. @param {NodeJS.ProcessEnv} [settings] Variables for the nodes. */
  static async launch(settings = {}, nodeCount = 3) {
    if (!program) throw new Error("KVARTER has to name the program under test, such as target/debug/kvarter");
    const directory = await mkdtemp(join(tmpdir(), "kvarter-page-"));
    // The disk of the machine may be full, and a leader may have to wait for a processor.
    const timeouts = {
      KVARTER_NODE__CLUSTER__HEARTBEAT_MS: "400",
      KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MIN_MS: "1000",
      KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MAX_MS: "1500",
    };
    const env = { ...process.env, KVARTER_NODE__DISK__FREE_MIN_PERCENT: "0", ...timeouts, ...settings };
    const options = ["dev", "--idle", "--nodes", String(nodeCount), "--data", directory];
    return new Cluster(directory, spawn(program, options, { env, stdio: "ignore" }), nodeCount);
  }

  /** Returns when all nodes serve everything. */
  static async start(nodeCount = 3, settings = {}) {
    const cluster = await Cluster.launch(settings, nodeCount);
    try {
      await cluster.form();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  async form() {
    const link = await until("a link to the page", () => this.run("page", "open", "--control").catch(() => null));
    this.cookie = await cookieFor(link.trim());
    await until("all nodes", async () => {
      const answer = await fetch(new URL("/session", link), { headers: { cookie: this.cookie } });
      const { nodes } = /** @type {{nodes: {id: number, address: string}[]}} */ (await answer.json());
      this.pages = new Map(nodes.map(({ id, address }) => [id, address]));
      return nodes.length === this.nodeCount;
    });
    // A node refuses the cookie until it has the key of the node that signed it.
    await this.everywhere("ClusterAdmin/GetClusterStatus", {}, ({ shards, nodes }) => {
      const isLed = shards.every((/** @type {{leader?: string}} */ shard) => shard.leader);
      return isLed && nodes.every((/** @type {{reachable?: boolean}} */ node) => node.reachable);
    });
  }

  /** Waits at each node for an expected answer. @param {string} method @param {object} message @param {(answer: any) => boolean} isExpected */
  async everywhere(method, message, isExpected) {
    for (const address of this.pages.values()) {
      await until(`${method} at ${address}`, () => this.call(method, message, address).then(isExpected, () => false));
    }
  }

  /** The address of the portal, once it answers. */
  async portal() {
    const url = await readFile(join(this.directory, "portal.url"), "utf8");
    await until("the portal", () => fetch(`${url}/readyz`).catch(() => null));
    return url;
  }

  /** Starts another portal, with the same narrow role as that of `dev`. The caller ends it. @param {string[]} options */
  async startPortal(...options) {
    const portal = spawn(program, ["portal", "--listen", "127.0.0.1:0", "--profile", join(this.directory, "dev-portal/client.toml"), ...options]);
    /** @type {string[]} */
    const log = [];
    await once(createInterface({ input: portal.stderr }).on("line", (line) => log.push(line)), "line");
    return { process: portal, address: /^listening on (.*)/.exec(log[0])?.[1] ?? assert.fail(log[0]), log };
  }

  /** Starts an HTTP connector with the token `secret`. The caller ends it. @param {string} secret @param {string[]} options */
  async startConnector(secret, ...options) {
    const tokenFile = join(this.directory, "connector.token");
    await writeFile(tokenFile, secret);
    const listen = `127.0.0.1:${await freePort()}`;
    const connector = this.startLasting("connect", "http", "--listen", listen, "--token-file", tokenFile, ...options);
    await until("the connector", () => fetch(`http://${listen}`).catch(() => null));
    return { process: connector, address: `http://${listen}` };
  }

  /** Starts a command of the program that runs until it is killed. @param {string[]} words */
  startLasting(...words) {
    return spawn(program, [...words, "--profile", join(this.directory, "client.toml")], { stdio: "inherit" });
  }

  /** Where the page of a node listens, whatever its public address is. @param {number} node */
  async listenAddress(node) {
    const settings = await readFile(join(this.directory, `node${node}.toml`), "utf8");
    return /\[page\]\s+listen = "(.+)"/.exec(settings)?.[1] ?? assert.fail(settings);
  }

  /** What a command of the program prints. @param {string[]} words */
  run(...words) {
    return this.runWith(join(this.directory, "client.toml"), words);
  }

  /** @param {string} profile @param {string[]} words */
  async runWith(profile, words) {
    const { stdout } = await promisify(execFile)(program, [...words, "--profile", profile]);
    return stdout;
  }

  /**
   * Calls the API.
   * @param {string} method such as `TwinService/GetTwin`
   * @param {object} [message]
   * @param {string} [address] of a node's page
   * @returns {Promise<any>}
   */
  async call(method, message = {}, address = [...this.pages.values()][0]) {
    const headers = { cookie: this.cookie, "content-type": "application/json", "connect-timeout-ms": "60000" };
    const body = JSON.stringify(message);
    const response = await fetch(`${address}/kvarter.v1.${method}`, { method: "POST", headers, body });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method}: ${text}`);
    return JSON.parse(text);
  }

  /** Fails unless all are registered. @param {object[]} devices at most 1,000 */
  async register(devices) {
    const { registrations } = await this.call("TwinService/BatchRegisterDevices", { devices });
    assert.deepEqual(registrations.filter((/** @type {any} */ one) => one.error), []);
  }

  /** Adds or extends kinds, which need no description. Returns when all nodes have them. @param {object[]} kinds */
  async putKinds(...kinds) {
    for (const kind of kinds) {
      const { name, attributes } = await this.call("KindService/PutKind", { kind: { description: "A test needs it.", source: "this test", ...kind } });
      await this.everywhere("KindService/GetKind", { name }, (known) => known.attributes?.length === attributes?.length);
    }
  }

  /** @param {string} name `{district}/{device}` */
  async twin(name) {
    return (await this.call("TwinService/GetTwin", { name: fullName(name) })).twin;
  }

  /** The desired value in force, with its holder and its end. @param {string} name `{district}/{device}` @param {string} attribute */
  async desired(name, attribute) {
    return (await this.twin(name)).desired?.find((/** @type {any} */ one) => one.attribute === attribute);
  }

  /** A service takes a step. @param {string} name in full @param {string} kind @param {object} [content] */
  async step(name, kind, content) {
    const { cursor } = await this.call("ServiceSteps/GetServiceState", { name });
    await this.call("ServiceSteps/StepService", { name, kind, expected: cursor, cursor, observeTime: new Date().toISOString(), ...content });
  }

  /** Sets a desired value as an operator. @param {string} name `{district}/{device}` @param {string} attribute @param {object} value */
  set(name, attribute, value) {
    return this.call("TwinService/PatchDesired", { name: fullName(name), set: [{ attribute, value }], priority: "PRIORITY_OPERATOR" });
  }

  /** Kills the process of a node. It starts again after 10 s. @param {number} node */
  async kill(node) {
    /** @type {{id: number, pid: number}[]} */
    const processes = JSON.parse(await readFile(join(this.directory, "fleet.json"), "utf8"));
    const found = processes.find(({ id }) => id === node);
    if (!found) throw new Error(`there is no node ${node}`);
    this.pages.delete(node);
    process.kill(found.pid, "SIGKILL");
  }

  /** Connects a registered device, for which the test then types. @param {string} name @param {string[]} options */
  async device(name, ...options) {
    const words = ["device", name, ...options, "--profile", join(this.directory, "client.toml")];
    const device = new Device(spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] }));
    this.devices.push(device);
    await device.says("you are");
    return device;
  }

  async stop() {
    for (const device of this.devices) device.process.kill();
    const ended = once(this.process, "exit");
    this.process.kill("SIGINT");
    await ended;
    await rm(this.directory, { recursive: true });
  }
}

/** A device, played by `kvarter device`. */
export class Device {
  /** @type {string[]} */
  lines = [];

  /** @param {import("node:child_process").ChildProcess} process */
  constructor(process) {
    this.process = process;
    const input = /** @type {import("node:stream").Readable} */ (process.stdout);
    createInterface({ input }).on("line", (line) => this.lines.push(line));
  }

  /** @param {string} line readings such as `dimmingLevel=40`, or `done` and `failed REASON` after a command */
  types(line) {
    this.process.stdin?.write(`${line}\n`);
  }

  /** Waits for a line. @param {string} text */
  says(text) {
    return until(`the device says: ${text}`, () => this.lines.find((line) => line.includes(text)));
  }

  async leave() {
    const ended = once(this.process, "exit");
    this.process.stdin?.end();
    await ended;
  }
}

/** Opens a link as a browser does. @param {string} link */
export async function cookieFor(link) {
  const response = await fetch(link);
  const [cookie = ""] = response.headers.getSetCookie();
  return cookie.split(";")[0];
}

/** Returns the port, which is a free one. @param {import("node:net").Server} server */
export async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return /** @type {import("node:net").AddressInfo} */ (server.address()).port;
}

export async function freePort() {
  const server = createServer();
  const port = await listen(server);
  await once(server.close(), "close");
  return port;
}
