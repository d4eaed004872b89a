// Finds twins by name or by search, links to them, and registers them.
import { CallError, change } from "./api.js";
import { InputError } from "./parse.js";
import { getTwins, listTwins, usePolled } from "./parts.js";
import { html, useEffect, useRef, useState } from "./vendor/preact.js";
import { full, short, t, titleOf, twinTitle } from "./words.js";

const NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\/[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
/** A search reads the whole city, so it waits for a pause in the typing. */
const TYPING_PAUSE_MS = 200;
const TITLES_EVERY_MS = 30_000;

/** Whether a text has the form `{district}/{device}`. @param {string} text */
export function isTwinName(text) {
  return NAME.test(text);
}

/**
 * The registered data of twins, by name: `null` if there is no such twin, and no entry while that is not known.
 * @param {string[]} names `{district}/{device}`
 * @returns {Map<string, import("./types.js").Device | null>}
 */
export function useDevices(names) {
  const asked = [...new Set(names)].sort();
  const { data } = usePolled(readDevices, asked.length > 0 ? asked : null, TITLES_EVERY_MS);
  // The previous answer stays while other names are read, so that titles do not flicker.
  const latest = useRef([]);
  if (data) latest.current = data;
  return new Map(latest.current);
}

/** @param {string[]} names @param {AbortSignal} signal */
async function readDevices(names, signal) {
  const twins = await getTwins(names.filter(isTwinName).map(full), signal);
  const devices = new Map(twins.map(({ device }) => [short(device.name), device]));
  return names.map((name) => [name, devices.get(name) ?? null]);
}

/** `text`, once it has stopped changing. @param {string} text */
export function useSettled(text) {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = window.setTimeout(() => setSettled(text), TYPING_PAUSE_MS);
    return () => window.clearTimeout(timer);
  }, [text]);
  return settled;
}

/**
 * The first devices whose name, title or street has the text `search`.
 * @param {{search: string, max: number, district?: string, kinds?: string[]}} request `max` applies to each of the `kinds`.
 * @param {AbortSignal} [signal]
 */
export async function searchDevices({ search, max, district = "-", kinds = [""] }, signal) {
  const request = { parent: `districts/${district}`, pageSize: max, filter: search ? { search } : undefined };
  const answers = await Promise.all(kinds.map((kind) => listTwins({ ...request, kind }, { max, signal })));
  return answers.flatMap(({ twins }) => twins.slice(0, max).map((twin) => twin.device));
}

/** A link with the title of `{district}/{device}`. @param {{name: string, device?: import("./types.js").Device | null}} props `device` is as `useDevices` has it. */
export function TwinLink({ name, device }) {
  // Titles cannot be read while a shard has no leader.
  return html`<a href=${`/device/${name}`}>${device ? twinTitle(device) : titleOf({ name: name.split("/")[1] ?? name })}</a>`;
}

/**
 * What a new registration of a twin has to repeat, since it replaces the location and the labels.
 * @param {string} name in full @returns {Promise<import("./types.js").Device>}
 */
export async function readRegistration(name) {
  const [twin] = await getTwins([name]);
  if (!twin) throw new InputError(t().add.notEditable);
  const { kind, location, labels } = twin.device;
  return { name, kind, location, labels };
}

/** @param {import("./types.js").Device} device */
export async function register(device) {
  const [{ error }] = (await change("TwinService/BatchRegisterDevices", { devices: [device] })).registrations;
  if (error) throw new CallError("invalid_argument", error);
}
