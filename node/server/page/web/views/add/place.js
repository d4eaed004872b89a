// What the city's other devices suggest for a new one: its district, its street and its name.
import { maySome } from "../../access.js";
import { city } from "../../city.js";
import { streetAt } from "../../map/network.js";
import { getTwins, isDeviceKind } from "../../parts.js";
import { systemOf } from "../../systems.js";
import { fromLonLat } from "../../vendor/ol.js";
import { useMemo } from "../../vendor/preact.js";
import { full } from "../../words.js";

/** A device further away may be in another street. */
const SAME_STREET_M = 60;
/** So many of the nearest devices are read for a street. */
const NEIGHBOURS_MAX = 20;

/** @param {Kind} kind */
export function mayRegister({ name }) {
  return isDeviceKind(name) && maySome("register", { kind: name });
}

/** For a map that shows only the devices of a kind. @param {string} kind */
export function useOnlyKind(kind) {
  const system = systemOf(kind);
  return useMemo(() => system && { ...system, services: [], kinds: [kind] }, [system, kind]);
}

/**
 * The district of the nearest device. The street is that of the nearest neighbour that has one, since orders select by that label, or else that of the map.
 * @param {{latitude: number, longitude: number}} point
 */
export async function neighbourhoodOf({ latitude, longitude }) {
  const { x, y, names } = city.peek();
  const [atX, atY] = fromLonLat([longitude, latitude]);
  // Web Mercator stretches distances.
  const reach = SAME_STREET_M / Math.cos((latitude * Math.PI) / 180);
  const neighbours = [];
  let nearest = { name: "", away: Infinity };
  for (const device of city.peek().twinsOf(isDeviceKind)) {
    const name = names[device];
    const away = Math.hypot(x[device] - atX, y[device] - atY);
    if (away < nearest.away && !name.startsWith("city/")) nearest = { name, away };
    if (away < reach) neighbours.push({ name, away });
  }
  neighbours.sort((one, other) => one.away - other.away);
  const asked = neighbours.slice(0, NEIGHBOURS_MAX).map(({ name }) => full(name));
  // It is only a suggestion.
  const twins = await getTwins(asked).catch(() => []);
  const labels = new Map(twins.map(({ device }) => [device.name, device.labels?.street]));
  const street = asked.map((name) => labels.get(name)).find(Boolean) ?? streetAt([atX, atY], reach)?.name ?? "";
  return { district: nearest.name.split("/")[0], street };
}

/** The name after the highest one of the kind in the district: `lamp-13` after `lamp-12`. @param {string} kindName @param {string} district */
export function nextId(kindName, district) {
  const { count, names, kind, kinds } = city.peek();
  const wanted = kinds.indexOf(kindName);
  let stem = `${kindName.replaceAll("_", "-")}-`;
  let highest = 0;
  for (let device = 0; device < count; device += 1) {
    const found = kind[device] === wanted && names[device].startsWith(`${district}/`) && /\/(.*-)([1-9]\d{0,5})$/.exec(names[device]);
    if (found && Number(found[2]) > highest) {
      stem = found[1];
      highest = Number(found[2]);
    }
  }
  return `${stem}${highest + 1}`;
}
