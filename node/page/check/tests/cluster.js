// A cluster in a temporary directory, run by the program that the variable KVARTER names.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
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

  /** Returns at once. @param {Record<string, string>} [settings] Variables for the nodes. */
  static async launch(settings = {}, nodeCount = 3) {
    if (!program) throw new Error("KVARTER has to name the program under test, such as target/debug/kvarter");
    const directory = await mkdtemp(join(tmpdir(), "kvarter-page-"));
    // The disk of the machine may be full.
    const env = { ...process.env, KVARTER_NODE__DISK__FREE_MIN_PERCENT: "0", ...settings };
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
      const { shards, nodes: known } = await this.call("ClusterAdmin/GetClusterStatus");
      const isLed = shards.every((/** @type {{leader?: string}} */ shard) => shard.leader);
      const isWhole = known.every((/** @type {{reachable?: boolean}} */ node) => node.reachable);
      return nodes.length === this.nodeCount && isLed && isWhole;
    });
    // The last kinds of a new cluster.
    await until("the kind of alarms", () => this.call("KindService/GetKind", { name: "alarm" }).catch(() => null));
  }

  /** The address of the portal, once it answers. */
  async portal() {
    const url = await readFile(join(this.directory, "portal.url"), "utf8");
    await until("the portal", () => fetch(`${url}/readyz`).catch(() => null));
    return url;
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
   * @returns {Promise<any>}
   */
  async call(method, message = {}) {
    const [address] = this.pages.values();
    const headers = { cookie: this.cookie, "content-type": "application/json", "connect-timeout-ms": "60000" };
    const body = JSON.stringify(message);
    const response = await fetch(`${address}/kvarter.v1.${method}`, { method: "POST", headers, body });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method}: ${text}`);
    return JSON.parse(text);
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
