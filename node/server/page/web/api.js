// Calls of the API, at whichever node answers. When a node dies, the page goes on at another one.
import { t } from "./language.js";
import { signal } from "./vendor/preact.js";
import { pause } from "./wait.js";

/**
 * @typedef {{
 *   client: string, control: boolean, node?: number, nodes: {id: number, address: string}[], pass: string, streets: boolean,
 *   units: Record<string, string>, deviceSettings: DeviceSetting[], portal?: string | null,
 * }} Session
 */

/** What the node says about the browser's session. @type {import("./vendor/preact.js").Signal<Session | null>} */
export const session = signal(null);

/**
 * The node that answers. `since`: none has answered since then, milliseconds since 1970. `gap`: how long it took to find
 * another one the last time, and whether people were told that there was none.
 * @type {import("./vendor/preact.js").Signal<{node: number, since: number | null, gap: {end: number, ms: number, wasTold: boolean} | null}>}
 */
export const contact = signal({ node: 0, since: null, gap: null });

/** The browser's session is over. */
export const isSignedOut = signal(false);

const TIMEOUT_MS = 8000;
const SLOW_TIMEOUT_MS = 45_000;
/** A node may take 50 s to make a file, and 2 minutes to send it. */
const FILE_TIMEOUT_MS = 180_000;
/** Longer messages are no part of an address. */
const ADDRESS_MAX = 4000;
/** A new pass comes well before the last one ends. */
const RENEW_MS = 4 * 60 * 1000;

const PROXY_FAILURES = [502, 503, 504];

/** The address of the node, if it is not the one from which the page came. */
let base = "";
/** Aborted when the page goes on at another node. */
let atBase = new AbortController();
let heard = Date.now();
/** The page must not be left before the answer to a logout has replaced the cookie. */
let isLoggingOut = false;
/** @type {Promise<void> | null} */
let moving = null;

export class CallError extends Error {
  /**
   * @param {string} code @param {string} message @param {string} [reason] An `ErrorReason` of the API.
   * @param {string} [errorCause] An `ErrorCause`. @param {string} [field] The field of the request that is wrong.
   */
  constructor(code, message, reason = "", errorCause = "", field = "") {
    super(message);
    this.code = code;
    this.reason = reason;
    this.errorCause = errorCause;
    this.field = field;
    /** Of the error's `ErrorInfo`. @type {Record<string, string>} */
    this.metadata = {};
  }
}

/** Gets the session, and renews it from time to time. */
export async function begin() {
  await load("");
  setInterval(() => load(base).catch(() => {}), RENEW_MS);
}

/** @param {string} address */
async function load(address) {
  const response = await send(address, "/session", {}, 2500);
  // A node does not renew the session of a user who has lost all roles, but it still says when they have one again.
  const hasLostRoles = response.status === 403 && session.value !== null;
  if (!response.ok && !hasLostRoles) throw await errorOf(response);
  const answer = /** @type {Session} */ (hasLostRoles ? session.value : await response.json());
  session.value = answer;
  if (address !== base) {
    atBase.abort();
    atBase = new AbortController();
  }
  base = address;
  contact.value = { ...contact.value, node: answer.node ?? 0 };
}

/**
 * @param {string} address
 * @param {string} path
 * @param {RequestInit} init
 * @param {number} timeoutMs 0: none
 */
async function send(address, path, init, timeoutMs) {
  const headers = new Headers(init.headers);
  // Browsers send no cookies to other nodes.
  if (address && session.value) headers.set("authorization", `Bearer ${session.value.pass}`);
  const signals = [init.signal, timeoutMs ? AbortSignal.timeout(timeoutMs) : null].filter((one) => one instanceof AbortSignal);
  const response = await fetch(address + path, { ...init, headers, signal: AbortSignal.any(signals) });
  // With the statuses of a proxy's failure, a node sends this type without a charset.
  const isFromNode = response.headers.get("content-type") === "application/json";
  // A proxy answers for a node that is gone. The request may have reached that node.
  if (PROXY_FAILURES.includes(response.status) && !isFromNode) throw new Error(`HTTP ${response.status}`);
  heard = Date.now();
  if (response.status === 401 && !isLoggingOut) isSignedOut.value = true;
  return response;
}

/** @param {Response} response */
async function errorOf(response) {
  const text = await response.text();
  try {
    const { code, message, reason, metadata, field } = JSON.parse(text);
    return Object.assign(new CallError(code, message, reason, metadata?.cause, field), { metadata: metadata ?? {} });
  } catch {
    const isPlain = response.headers.get("content-type")?.startsWith("text/plain");
    return new CallError(response.status === 401 ? "unauthenticated" : "unavailable", isPlain ? text : `HTTP ${response.status}`);
  }
}

/** @param {Response} response @returns {Promise<any>} @throws {CallError} */
async function answerOf(response) {
  if (!response.ok) throw await errorOf(response);
  return response.json();
}

/** The request of a call. @param {object} message @param {Record<string, string>} [headers] */
function posted(message, headers) {
  return { method: "POST", headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(message) };
}

/** Finds a node that answers, however long that takes. */
export function moveOn() {
  moving ??= search().finally(() => {
    moving = null;
  });
  return moving;
}

/** The addresses of the other nodes. Behind a proxy they are all the same, and there is no other. */
function otherNodes() {
  const addresses = new Set(session.value?.nodes.map((node) => (node.address === window.location.origin ? "" : node.address)));
  addresses.delete(base);
  return [...addresses];
}

async function search() {
  const since = heard;
  for (;;) {
    for (const address of [base, ...otherNodes()]) {
      try {
        await load(address);
        contact.value = { ...contact.value, since: null, gap: { end: Date.now(), ms: Date.now() - since, wasTold: contact.value.since !== null } };
        return;
      } catch (error) {
        if (isSignedOut.value) throw error;
      }
    }
    contact.value = { ...contact.value, since };
    await pause(500);
  }
}

/**
 * Calls a method that only reads, if need be at another node. Unchanged answers come from the browser's cache.
 * @param {string} method such as `TwinService/GetTwin`
 * @param {object} message
 * @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
export async function read(method, message, signal) {
  const address = `/kvarter.v1.${method}?encoding=json&message=${encodeURIComponent(JSON.stringify(message))}`;
  const isLong = address.length > ADDRESS_MAX;
  const path = isLong ? `/kvarter.v1.${method}` : address;
  const request = isLong ? { ...posted(message), signal } : { signal };
  return atAnyNode(async (where) => answerOf(await send(where, path, request, TIMEOUT_MS)), otherNodes(), signal);
}

/**
 * Calls a method that only reads and streams its answer. If the node is lost, `collect` gets the whole answer of another one.
 * @template T
 * @param {string} method @param {object} message @param {(messages: AsyncGenerator<any>) => Promise<T>} collect @param {AbortSignal} signal
 */
export function readStream(method, message, collect, signal) {
  // A stream has no timeout, so it ends when other calls have given its node up.
  const call = (/** @type {string} */ where) => collect(stream(method, message, { where, signal: AbortSignal.any([signal, atBase.signal]) }));
  // Behind a proxy, the same address leads to another node.
  return atAnyNode(call, [...otherNodes(), base], signal);
}

/**
 * Repeats a call until a node has answered it.
 * @template T
 * @param {(where: string) => Promise<T>} call
 * @param {string[]} others The addresses to try if a node is unavailable: one that answers may be cut off from the rest of the cluster.
 * @param {AbortSignal} [signal]
 * @returns {Promise<T>}
 */
async function atAnyNode(call, others, signal) {
  let [where, lost] = [base, 0];
  for (;;) {
    try {
      return await call(where);
    } catch (error) {
      if (signal?.aborted) throw error;
      if (error instanceof CallError) {
        const next = error.code === "unavailable" ? others.shift() : undefined;
        if (next === undefined) throw error;
        where = next;
      } else {
        lost += 1;
        if (lost > 2) throw error;
        await moveOn();
        where = base;
      }
    }
  }
}

/** Calls a method that changes something, once. @param {string} method @param {object} message */
export async function change(method, message) {
  return answerOf(await send(base, `/kvarter.v1.${method}`, posted(message), TIMEOUT_MS));
}

/** Calls a method that only reads and may take long, once. @param {string} method @param {object} message @param {AbortSignal} [signal] */
export async function readSlowly(method, message, signal) {
  const request = { ...posted(message, { "connect-timeout-ms": String(SLOW_TIMEOUT_MS) }), signal };
  return answerOf(await send(base, `/kvarter.v1.${method}`, request, SLOW_TIMEOUT_MS + TIMEOUT_MS));
}

/** The same for a method that changes something. */
export const changeSlowly = readSlowly;

/**
 * Asks one node about itself. Its answer says nothing of the session: a node that has just started may not know it yet.
 * @param {string} address @param {string} method @param {AbortSignal} signal
 */
export async function readFrom(address, method, signal) {
  const request = posted({}, { authorization: `Bearer ${session.value?.pass}` });
  return answerOf(await fetch(`${address}/kvarter.v1.${method}`, { ...request, signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]) }));
}

/** Ends the session. */
export async function logOut() {
  const post = (/** @type {string} */ address) => send(address, "/logout", { method: "POST" }, TIMEOUT_MS);
  isLoggingOut = true;
  try {
    // Only the node from which the page came can replace the cookie.
    const response = await post("").catch(() => post(base));
    if (!response.ok) throw await errorOf(response);
    isSignedOut.value = true;
  } finally {
    isLoggingOut = false;
  }
}

/** A file that a node makes, such as `/compare.csv`. @param {string} path with its query @param {AbortSignal} [signal] */
export function readFile(path, signal) {
  const call = async (/** @type {string} */ where) => {
    const response = await send(where, path, { signal: AbortSignal.any(signal ? [signal, atBase.signal] : [atBase.signal]) }, FILE_TIMEOUT_MS);
    if (!response.ok) throw await errorOf(response);
    return response.blob();
  };
  return atAnyNode(call, otherNodes(), signal);
}

/** The file with the city's streets. */
export async function readStreets() {
  return answerOf(await send(base, "/streets.geojson", {}, 0));
}

/**
 * The messages of a streamed answer: JSON, or with `isBinary` encoded ones.
 * @param {string} method
 * @param {object} message Not used with `isBinary`, where requests are empty.
 * @param {{isBinary?: boolean, where?: string, signal?: AbortSignal}} [options] `where`: the address of the node.
 * @returns {AsyncGenerator<any>}
 */
export async function* stream(method, message, { isBinary = false, where = base, signal } = {}) {
  const request = new TextEncoder().encode(isBinary ? "" : JSON.stringify(message));
  const body = new Uint8Array(5 + request.length);
  new DataView(body.buffer).setUint32(1, request.length);
  body.set(request, 5);
  const headers = {
    "content-type": isBinary ? "application/connect+proto" : "application/connect+json",
    "connect-accept-encoding": "gzip",
  };
  const response = await send(where, `/kvarter.v1.${method}`, { method: "POST", headers, body, signal }, 0);
  if (!response.ok || !response.body) throw await errorOf(response);
  for await (const [flags, bytes] of frames(response.body.getReader())) {
    heard = Date.now();
    const content = flags & 1 ? await unpacked(bytes) : bytes;
    if (flags & 2) {
      const { error } = JSON.parse(new TextDecoder().decode(content));
      if (error) throw new CallError(error.code, error.message, error.reason);
      return;
    }
    yield isBinary ? content : JSON.parse(new TextDecoder().decode(content));
  }
  throw new CallError("unavailable", t("frame-stream-broke"));
}

/**
 * @param {ReadableStreamDefaultReader<Uint8Array>} reader
 * @returns {AsyncGenerator<[number, Uint8Array]>}
 */
async function* frames(reader) {
  /** @type {Uint8Array[]} */
  let parts = [];
  let length = 0;
  /** @param {number} count @returns {Promise<Uint8Array | null>} */
  const take = async (count) => {
    while (length < count) {
      const { done, value } = await reader.read();
      if (done) return null;
      parts.push(value);
      length += value.length;
    }
    const joined = parts.length === 1 ? parts[0] : new Uint8Array(length);
    if (parts.length > 1) {
      let place = 0;
      for (const part of parts) {
        joined.set(part, place);
        place += part.length;
      }
    }
    parts = [joined.subarray(count)];
    length -= count;
    return joined.subarray(0, count);
  };
  try {
    for (;;) {
      const head = await take(5);
      if (!head) return;
      const count = new DataView(head.buffer, head.byteOffset).getUint32(1);
      const content = await take(count);
      if (!content) return;
      yield [head[0], content];
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** @param {Uint8Array} bytes */
async function unpacked(bytes) {
  const stream = new Blob([new Uint8Array(bytes)]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** When a node was last heard, milliseconds since 1970. */
export function lastHeard() {
  return heard;
}
