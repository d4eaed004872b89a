// Where everything in the city is and how it is, in columns, as `MapService.WatchMap` streams it.
import { loadCaller, maySome } from "./access.js";
import { isSignedOut, lastHeard, moveOn, stream } from "./api.js";
import { t } from "./language.js";
import { computed, signal } from "./vendor/preact.js";
import { pause, until, untilVisible } from "./wait.js";

export const NORMAL = 1;
export const WARNING = 2;
export const ALARM = 3;
export const NO_CONTACT = 4;
export const NEVER_REPORTED = 5;
export const GONE = 6;
export const OUT_OF_SERVICE = 7;
export const SILENT_HOURS = 8;

const UNKNOWN_LEVEL = 255;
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

/** Whether a name, short or in full, is that of a drill district or of a twin in one. @param {string} name */
export function isInDrillDistrict(name) {
  return /^(districts\/)?drill-\d+(\/|$)/.test(name);
}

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
    /** 1: it is in a drill district. */
    this.inDrill = new Uint8Array(1024);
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

  /** Empty if there is no such twin. @param {string} name `{district}/{device}` */
  kindOf(name) {
    return this.kinds[this.kind[this.numberOf(name)]] ?? "";
  }

  /** The numbers of the twins of some kinds, without retired devices and closed records. @param {(kind: string) => boolean} isWanted */
  twinsOf(isWanted) {
    const wanted = this.kinds.map(isWanted);
    const found = [];
    for (let device = 0; device < this.count; device += 1) {
      if (wanted[this.kind[device]] && this.state[device] !== GONE) found.push(device);
    }
    return found;
  }

  /** @param {number} device */
  isSilent(device) {
    return this.state[device] === NO_CONTACT || this.state[device] === NEVER_REPORTED;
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
      this.inDrill = copy(this.inDrill, new Uint8Array(size));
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
      for (let place = 0; place < update.kinds.length; place += 1) {
        this.names[update.newFrom + place] = names[place];
        this.inDrill[update.newFrom + place] = Number(isInDrillDistrict(names[place]));
      }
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

/** By kind, without retired devices and closed records. Only devices in contact have a level. Drill districts count only in `inDrills`. */
export const tallies = computed(() => {
  const all = present();
  const byKind = all.kinds.map(() => ({ twins: 0, silent: 0, levelSum: 0, levels: 0, inDrills: 0 }));
  for (let device = 0; device < all.count; device += 1) {
    if (all.state[device] === GONE) continue;
    const tally = byKind[all.kind[device]];
    if (all.inDrill[device]) {
      tally.inDrills += 1;
      continue;
    }
    tally.twins += 1;
    if (all.isSilent(device)) {
      tally.silent += 1;
    } else if (all.level[device] !== UNKNOWN_LEVEL && all.state[device] !== OUT_OF_SERVICE && all.state[device] !== SILENT_HOURS) {
      tally.levelSum += all.level[device];
      tally.levels += 1;
    }
  }
  return new Map(all.kinds.map((name, index) => [name, byKind[index]]));
});

/** How many twins of a kind the town has, without drill districts. @param {string} kind */
export function townCount(kind) {
  return tallies.value.get(kind)?.twins ?? 0;
}

/** How many twins each kind has on the map, with drill districts. A kind without any is absent. */
export const twinCounts = computed(() => new Map([...tallies.value].flatMap(([name, { twins, inDrills }]) => (twins + inDrills > 0 ? [[name, twins + inDrills]] : []))));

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

/** Whether the city is still on its way. Until then, a twin that is not in it may exist. */
export const isCityAwaited = computed(() => !present().isComplete && maySome("read") && !streamFailure.value);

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
    await pause(pauseMs * (1 + Math.random() / 2));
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
    if (document.hidden || isStalled || Date.now() - lastHeard() > SILENCE_MS) abort.abort(new Error(t("frame-stream-timeout")));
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
    return t("frame-stream-ended");
  } finally {
    clearInterval(watch);
  }
}

/** @param {Uint8Array} bytes */
function varints(bytes) {
  const values = [];
  let value = 0;
  let factor = 1;
  for (const byte of bytes) {
    value += (byte & 127) * factor;
    factor *= 128;
    if (byte >= 128) continue;
    values.push(value);
    value = 0;
    factor = 1;
  }
  return values;
}

/** The contents by field number of a protobuf message that has only varints and fields with a length. @param {Uint8Array} bytes */
function fieldsOf(bytes) {
  /** @type {Uint8Array[][]} */
  const fields = [];
  let place = 0;
  const take = (/** @type {number} */ count) => {
    place += count;
    return bytes.subarray(place - count, place);
  };
  const takeVarint = () => take(bytes.subarray(place).findIndex((byte) => byte < 128) + 1);
  while (place < bytes.length) {
    const [tag] = varints(takeVarint());
    const first = takeVarint();
    const hasLength = (tag & 7) !== 0;
    fields[tag >> 3] ??= [];
    fields[tag >> 3].push(hasLength ? take(varints(first)[0]) : first);
  }
  return fields;
}

/** Reads a `MapUpdate`; see `map.proto`. @param {Uint8Array} bytes */
function decode(bytes) {
  const fields = fieldsOf(bytes);
  const field = (/** @type {number} */ number) => fields[number]?.[0] ?? new Uint8Array(0);
  // A copy, since the numbers may stand at any place.
  const fixed = (/** @type {number} */ number) => field(number).slice().buffer;
  // The seconds follow the tag of their field.
  const durationMs = (/** @type {number} */ number) => (varints(field(number))[1] ?? 0) * 1000;
  const text = new TextDecoder();
  return {
    devices: new Uint32Array(fixed(1)),
    latitudes: new Int32Array(fixed(2)),
    longitudes: new Int32Array(fixed(3)),
    states: varints(field(4)),
    levels: varints(field(5)),
    names: text.decode(field(6)),
    newFrom: varints(field(7))[0] ?? 0,
    kinds: varints(field(8)),
    kindNames: (fields[9] ?? []).map((name) => text.decode(name)),
    behindMs: durationMs(10),
    isComplete: varints(field(11))[0] === 1,
    recorded: varints(field(12)),
    recordedBehindMs: durationMs(13),
  };
}
