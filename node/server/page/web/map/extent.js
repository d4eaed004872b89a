// Where the town is, although some devices have wrong places. Pure.

/** @typedef {{x: ArrayLike<number>, y: ArrayLike<number>}} Places Web Mercator, by the number of the device. */

/** This share of the devices may be outside on each side, so that a few remote ones do not shrink the rest. */
const OUTSIDE_SHARE = 0.01;
/** A device is misplaced if it is this many times further from the middle than the median device. */
const SPREAD_MAX = 10;
/** No device is misplaced within this distance of the middle, such as in the next village. About 28 km in Denmark. */
const TOWN_RADIUS = 50_000;

/** @param {number[]} values */
const median = (values) => Float64Array.from(values).sort()[Math.floor(values.length / 2)];

/** Without those far from most others, such as at 0,0 or with swapped coordinates. @param {number[]} devices @param {Places} places */
export function inTown(devices, { x, y }) {
  const middleX = median(devices.map((device) => x[device]));
  const middleY = median(devices.map((device) => y[device]));
  const distances = devices.map((device) => Math.hypot(x[device] - middleX, y[device] - middleY));
  const radius = Math.max(TOWN_RADIUS, SPREAD_MAX * median(distances));
  return devices.filter((_, index) => distances[index] <= radius);
}

/** Of the box around most of these devices. @param {number[]} devices @param {Places} places */
export function cornersOf(devices, { x, y }) {
  if (devices.length === 0) return [];
  const [across, up] = [x, y].map((values) => Float64Array.from(devices, (device) => values[device]).sort());
  const outside = Math.floor(devices.length * OUTSIDE_SHARE);
  return [outside, devices.length - 1 - outside].map((index) => [across[index], up[index]]);
}
