// Finds the devices that have a sensor. Ids are compared as in `actors/conventions/src/foreign_id.rs`.
import { GONE, city, isInDrillDistrict } from "./city.js";
import { listTwins } from "./parts.js";
import { asId } from "./parts/district.js";
import { full, short } from "./words.js";

/** As `sensorIdWithinS`, it selects every device that has an exchanged sensor or the label `dev_eui`. */
const EVER_S = 2 ** 32 - 1;

/** @param {string} id */
const digitsOf = (id) => id.toLowerCase().replace(/^eui-|[\s:-]/g, "");

/** Whether `id` looks like an EUI with a few digits too few, or one too many. @param {string} id */
export const isDamagedEui = (id) => /^([0-9a-f]{13,15}|[0-9a-f]{17})$/.test(digitsOf(id));

/** The digits of an EUI in any spelling, or `null` for another id. @param {string} id */
export function euiOf(id) {
  const digits = digitsOf(id);
  return /^[0-9a-f]{16}$/.test(digits) ? digits : null;
}

/** The form in which the ids of sensors are compared. @param {string} id */
export function sensorKey(id) {
  return euiOf(id) ?? asId(id);
}

/** The key of the sensor that a device has: from its last exchange, its label `dev_eui`, or its name. @param {Twin} twin */
export function sensorKeyOf({ device, sensor }) {
  return sensorKey(sensor?.id ?? device.labels?.dev_eui ?? short(device.name).split("/")[1]);
}

/**
 * Reads the devices that have an exchanged sensor or the label `dev_eui`. This lists the whole city.
 * @param {AbortSignal} [signal] @returns {Promise<Record<string, string>>} The keys of their sensors, by their full names.
 */
export async function readStatedSensors(signal) {
  const { twins } = await listTwins({ parent: "districts/-", filter: { sensorIdWithinS: EVER_S } }, { signal });
  return Object.fromEntries(twins.map((twin) => [twin.device.name, sensorKeyOf(twin)]));
}

/**
 * The full names of the devices outside of drill districts that have one of these sensors, sorted.
 * @param {string[]} ids @param {Record<string, string>} stated from `readStatedSensors`
 */
export function namesWithSensors(ids, stated) {
  const keys = new Set(ids.map(sensorKey));
  const spelt = new Set([...keys].flatMap((key) => [key, `eui-${key}`]).concat(ids.map((id) => asId(id))));
  const { names, state } = city.value;
  const named = names.filter((name, device) => state[device] !== GONE && spelt.has(name.slice(name.indexOf("/") + 1))).map(full);
  const found = [...Object.keys(stated).filter((name) => keys.has(stated[name])), ...named.filter((name) => !stated[name])];
  return found.filter((name) => !isInDrillDistrict(name)).sort();
}
