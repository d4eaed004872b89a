// Where everything in the city is and how it is, in columns, as `MapService.WatchMap` streams it.
import { loadCaller, maySome, until } from "./access.js";
import { isSignedOut, lastHeard, moveOn, stream } from "./api.js";
import { untilVisible } from "./place.js";
import { computed, signal } from "./vendor/preact.js";

export const NORMAL = 1;
export const WARNING = 2;
export const ALARM = 3;
export const NO_CONTACT = 4;
export const NEVER_REPORTED = 5;
export const GONE = 6;

/** Latitude of a device without a known place. */
const NOWHERE = 2147483647;
/** Nodes send something at least every 5 s. */
const SILENCE_MS = 9000;
/** A stream that sends nothing for this long while the node answers is held back on its way. */
const STALLED_MS = 30_000;
/** The pause before the stream is opened again doubles from the first to the last. */
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 10_000;
const HALF_EARTH = 20037508.342789244;

/** All devices, by number. */
export class City {
  constructor() {
    this.count = 0;
    /** Web Mercator, metres; NaN without a place. */
    this.x = new Float64Array(1024);
    this.y = new Float64Array(1024);
    this.state = new Uint8Array(1024);
    /** 0 to 100; 255: not known. */
    this.level = new Uint8Array(1024);
    this.kind = new Uint16Array(1024);
    /** 1: its data is recorded or simulated. */
    this.recorded = new Uint8Array(1024);
    /** `{district}/{device}` @type {string[]} */
    this.names = [];
    /** @type {string[]} */
    this.kinds = [];
    /** The clocks of most devices are behind by this, because their data is recorded or simulated. */
    this.behindMs = 0;
    /** The same for the devices that are `recorded`, however few they are. */
    this.recordedBehindMs = 0;
    this.isComplete = false;
    /** Numbers by name, filled when they are asked for. @type {Map<string, number>} */
    this.numbers = new Map();
    this.numberedCount = 0;
  }

  /** -1 if there is no such twin. @param {string} name `{district}/{device}` */
  numberOf(name) {
    if (!name) return -1;
    for (; this.numberedCount < this.names.length; this.numberedCount += 1) this.numbers.set(this.names[this.numberedCount], this.numberedCount);
    return this.numbers.get(name) ?? -1;
  }

  /** @param {number} count */
  grow(count) {
    if (count > this.state.length) {
      const size = Math.max(count, this.state.length * 2);
      /** @template {Float64Array | Uint8Array | Uint16Array} T @param {T} old @param {T} larger */
      const copy = (old, larger) => {
        larger.set(old);
        return larger;
      };
      this.x = copy(this.x, new Float64Array(size));
      this.y = copy(this.y, new Float64Array(size));
      this.state = copy(this.state, new Uint8Array(size));
      this.level = copy(this.level, new Uint8Array(size));
      this.recorded = copy(this.recorded, new Uint8Array(size));
      this.kind = copy(this.kind, new Uint16Array(size));
    }
    this.count = Math.max(this.count, count);
  }

  /** Takes over an encoded `MapUpdate`. @param {Uint8Array} bytes */
  take(bytes) {
    const update = decode(bytes);
    const { devices, latitudes, longitudes, states, levels } = update;
    if (devices.length > 0) this.grow(devices[devices.length - 1] + 1);
    for (let place = 0; place < devices.length; place += 1) {
      const device = devices[place];
      const hasPlace = latitudes[place] !== NOWHERE;
      const latitude = (latitudes[place] * 1e-7 * Math.PI) / 180;
      this.x[device] = hasPlace ? (longitudes[place] * 1e-7 * HALF_EARTH) / 180 : NaN;
      this.y[device] = hasPlace ? (Math.log(Math.tan(Math.PI / 4 + latitude / 2)) * HALF_EARTH) / Math.PI : NaN;
      this.state[device] = states[place];
      this.level[device] = levels[place];
      this.recorded[device] = update.recorded[place];
    }
    if (update.kinds.length > 0) {
      this.kinds = update.kindNames;
      this.kind.set(update.kinds, update.newFrom);
      const names = update.names.split("\n");
      for (let place = 0; place < update.kinds.length; place += 1) this.names[update.newFrom + place] = names[place];
    }
    this.behindMs = update.behindMs;
    this.recordedBehindMs = update.recordedBehindMs;
    this.isComplete ||= update.isComplete;
  }
}

/** The present city. @type {import("./vendor/preact.js").Signal<City>} */
export const city = signal(new City());
/** Rises with each change of the city's content. */
export const version = signal(0);

/** Rises every second while the page is visible, so that ages grow. */
export const tick = signal(0);
setInterval(() => {
  if (!document.hidden) tick.value += 1;
}, 1000);

/** The present city, for components: they are drawn again when it changes. */
export function present() {
  void version.value;
  return city.value;
}

/** How many twins each kind has, without retired devices and closed records. A kind without any is absent. */
export const twinCounts = computed(() => {
  const { count, kind, kinds, state } = present();
  const counts = new Uint32Array(kinds.length);
  for (let device = 0; device < count; device += 1) {
    if (state[device] !== GONE) counts[kind[device]] += 1;
  }
  return new Map(kinds.flatMap((name, index) => (counts[index] > 0 ? [[name, counts[index]]] : [])));
});

/** How far the clock of a device is behind. @param {number} device -1: of most devices. */
export function behindMs(device) {
  const { recorded, recordedBehindMs, behindMs } = present();
  if (device < 0) return behindMs;
  return recorded[device] ? recordedBehindMs : 0;
}

/** What the clock of a device shows, or of most, in milliseconds since 1970. Components that use it are drawn again every second. */
export function deviceNow(device = -1) {
  void tick.value;
  return Date.now() - behindMs(device);
}

/** The stream of the map keeps failing: since when there is no update, and why. @type {import("./vendor/preact.js").Signal<{since: number, cause: string} | null>} */
export const streamFailure = signal(null);

/** When the last update came, milliseconds since 1970. */
let updated = Date.now();

/** Follows the city while the page is visible, at whichever node answers. */
export async function watchCity() {
  let pauseMs = 0;
  while (!isSignedOut.value) {
    if (document.hidden) {
      await untilVisible();
      await loadCaller().catch(() => {});
    }
    if (!maySome("read")) {
      streamFailure.value = null;
      await until(() => maySome("read"));
    }
    const began = Date.now();
    const cause = await followStream().catch((error) => String(error.message));
    if (document.hidden) continue;
    // The first attempt after a stream that worked comes at once, so that the page moves quickly when its node dies.
    if (updated - began > PAUSE_MAX_MS) pauseMs = 0;
    if (pauseMs > 0 && updated < began) streamFailure.value = { since: updated, cause };
    await new Promise((resolve) => setTimeout(resolve, pauseMs * (1 + Math.random() / 2)));
    pauseMs = Math.min(Math.max(2 * pauseMs, PAUSE_MIN_MS), PAUSE_MAX_MS);
    // It fails only when the session is over, which ends the loop.
    await moveOn().catch(() => {});
    // Nodes also end a stream when the user's rights change. If this call fails, the next stream reports why.
    await loadCaller().catch(() => {});
  }
}

/** Follows one stream until it ends, and returns why it did. */
async function followStream() {
  const began = Date.now();
  const abort = new AbortController();
  const watch = setInterval(() => {
    const isStalled = Date.now() - Math.max(began, updated) > STALLED_MS;
    if (document.hidden || isStalled || Date.now() - lastHeard() > SILENCE_MS) abort.abort(new Error("timeout"));
  }, 1000);
  try {
    const fresh = new City();
    for await (const bytes of stream("MapService/WatchMap", {}, { isBinary: true, signal: abort.signal })) {
      fresh.take(bytes);
      // The first picture grows while it comes; later the old one stays until the new one is complete.
      if (fresh.isComplete || !city.value.isComplete) city.value = fresh;
      version.value += 1;
      updated = Date.now();
      streamFailure.value = null;
    }
    return "the stream ended";
  } finally {
    clearInterval(watch);
  }
}

/** Reads a `MapUpdate`; see `map.proto`. @param {Uint8Array} bytes */
function decode(bytes) {
  const update = {
    devices: new Uint32Array(0),
    latitudes: new Int32Array(0),
    longitudes: new Int32Array(0),
    states: /** @type {number[]} */ ([]),
    levels: /** @type {number[]} */ ([]),
    names: "",
    newFrom: 0,
    kinds: /** @type {number[]} */ ([]),
    kindNames: /** @type {string[]} */ ([]),
    recorded: /** @type {number[]} */ ([]),
    behindMs: 0,
    recordedBehindMs: 0,
    isComplete: false,
  };
  const text = new TextDecoder();
  let place = 0;
  const varint = () => {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = bytes[place];
      place += 1;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  };
  /** @param {number} end */
  const varints = (end) => {
    const values = [];
    while (place < end) values.push(varint());
    return values;
  };
  const durationMs = () => {
    // The tag of its first field, which has the seconds.
    place += 1;
    return varint() * 1000;
  };
  while (place < bytes.length) {
    const tag = varint();
    if ((tag & 7) === 0) {
      const value = varint();
      if (tag >> 3 === 7) update.newFrom = value;
      if (tag >> 3 === 11) update.isComplete = value === 1;
      continue;
    }
    const length = varint();
    const end = place + length;
    // A copy, since the numbers may stand at any place.
    const numbers = () => bytes.slice(place, end).buffer;
    switch (tag >> 3) {
      case 1:
        update.devices = new Uint32Array(numbers());
        break;
      case 2:
        update.latitudes = new Int32Array(numbers());
        break;
      case 3:
        update.longitudes = new Int32Array(numbers());
        break;
      case 4:
        update.states = varints(end);
        break;
      case 5:
        update.levels = varints(end);
        break;
      case 6:
        update.names = text.decode(bytes.subarray(place, end));
        break;
      case 8:
        update.kinds = varints(end);
        break;
      case 9:
        update.kindNames.push(text.decode(bytes.subarray(place, end)));
        break;
      case 10:
        update.behindMs = durationMs();
        break;
      case 12:
        update.recorded = varints(end);
        break;
      case 13:
        update.recordedBehindMs = durationMs();
        break;
    }
    place = end;
  }
  return update;
}
