// Finds twins by name or by search, links to them, and registers them.
import { CallError, change } from "./api.js";
import { present } from "./city.js";
import { InputError } from "./parse.js";
import { getTwins, listTwins, usePolled } from "./parts.js";
import { html, useEffect, useRef, useState } from "./vendor/preact.js";
import { full, short, t, titleOfName } from "./words.js";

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
 * @returns {Map<string, Device | null>}
 */
export function useDevices(names) {
  const asked = [...new Set(names)].sort();
  const { data, error } = usePolled(readDevices, asked.length > 0 ? asked : null, TITLES_EVERY_MS);
  // The previous answer stays while other names are read, so that titles do not flicker.
  const latest = useRef(/** @type {ReturnType<typeof onMap>} */ ([]));
  if (data) latest.current = data;
  return new Map([...(error ? asked.flatMap(onMap) : []), ...latest.current]);
}

/** Twins cannot be read while their shard has no leader, but the map has their kinds. @param {string} name @returns {[string, Device | null][]} */
function onMap(name) {
  const kind = present().kindOf(name);
  return kind || present().isComplete ? [[name, kind ? { name: full(name), kind } : null]] : [];
}

/** @param {string[]} names @param {AbortSignal} signal */
async function readDevices(names, signal) {
  const twins = await getTwins(names.filter(isTwinName).map(full), signal);
  const devices = new Map(twins.map(({ device }) => [short(device.name), device]));
  return names.map((name) => [name, devices.get(name) ?? null]);
}

/** `text`, once it has stopped changing. @param {string} text */
export function useSettled(text, pauseMs = TYPING_PAUSE_MS) {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = window.setTimeout(() => setSettled(text), pauseMs);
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

/** A link with the title of `{district}/{device}`. @param {{name: string, device?: Device | null}} props `device` is as `useDevices` has it. */
export function TwinLink({ name, device }) {
  return html`<a href=${`/device/${name}`}>${titleOfName(name, device)}</a>`;
}

/**
 * What a new registration of a twin has to repeat, since it replaces the location and the labels.
 * @param {string} name in full @returns {Promise<Device>}
 */
export async function readRegistration(name) {
  const [twin] = await getTwins([name]);
  if (!twin) throw new InputError(t("add-not-editable"));
  const { kind, location, labels } = twin.device;
  return { name, kind, location, labels };
}

/** Fails with the first refusal. @param {Device[]} devices */
export async function register(...devices) {
  for (const { error } of (await change("TwinService/BatchRegisterDevices", { devices })).registrations) {
    if (error) throw new CallError("invalid_argument", error);
  }
}
