// What the town says about itself in records: the titles of its districts, and its currency.
import { visibility } from "./access.js";
import { city, isCityAwaited, isInDrillDistrict, present } from "./city.js";
import { getTwins } from "./parts.js";
import { computed, effect, signal } from "./vendor/preact.js";
import { full } from "./words.js";

const INTERVAL_MS = 60_000;

/** By the id of the district. That of `city` names the town. `null` until they are read. */
export const districtTitles = signal(/** @type {Map<string, string> | null} */ (null));

/**
 * `{district}/{device}` of the twins of some kinds outside of drill districts, from the map: a list would have to look at every device.
 * @param {(kind: string) => boolean} isWanted
 */
export function namesOf(isWanted) {
  const all = city.peek();
  return all.twinsOf(isWanted).map((device) => all.names[device]).filter((name) => !isInDrillDistrict(name));
}

/** @param {{name: string}} device */
export function districtOf({ name }) {
  return name.split("/")[1];
}

/** `{district}/{device}` of a twin that another one names. @param {string} name @param {Twin} twin */
export function resolved(name, twin) {
  return name.includes("/") ? name : `${districtOf(twin.device)}/${name}`;
}

/** Reads the titles when a district gets its record, and again from time to time. */
export function followDistricts() {
  // A record without a status counts as closed on the map, so `namesOf` would leave it out.
  const listed = computed(() => {
    const { kind, kinds, names } = present();
    const own = kinds.indexOf("district");
    return own < 0 ? "" : [...new Set(names.filter((_, device) => kind[device] === own))].join();
  });
  const read = async () => {
    const records = await getTwins(listed.peek().split(",").filter(Boolean).map(full));
    return records.flatMap(({ device }) => (device.title ? [/** @type {const} */ ([districtOf(device), device.title])] : []));
  };
  const look = async () => {
    // After a failure, the old titles stay until the next round.
    const titles = await read().catch(() => [...(districtTitles.peek() ?? [])]);
    const old = districtTitles.peek();
    const isChanged = !old || JSON.stringify(titles) !== JSON.stringify([...old]);
    if (isChanged && !isCityAwaited.peek()) districtTitles.value = new Map(titles);
  };
  effect(() => {
    void [listed.value, visibility.value];
    if (isCityAwaited.value) districtTitles.value = null;
    else setTimeout(look);
  });
  setInterval(() => document.hidden || isCityAwaited.peek() || look(), INTERVAL_MS);
}

/** The krone's central rate in ERM II. */
const DKK_PER_EURO = 7.46038;

/** The currency in which money is shown. Services count in euros. @param {AbortSignal} [signal] */
export async function readCurrency(signal) {
  const [forecast] = await getTwins([full("city/forecast")], signal);
  const { currency, exchangeRate } = /** @type {import("./content.js").Values<"forecast">} */ (forecast?.device.properties ?? {});
  const code = currency?.text?.toUpperCase() ?? "";
  const perEuro = exchangeRate?.number || (code === "DKK" ? DKK_PER_EURO : 0);
  return /^[A-Z]{3}$/.test(code) && perEuro > 0 ? { code, perEuro } : { code: "EUR", perEuro: 1 };
}
