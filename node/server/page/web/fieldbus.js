// Many kinds have the attributes of the Modbus, OPC UA and BACnet connectors, which say nothing about the devices that these do not serve.
// The names are those of `actors/model/src/fieldbus.rs`.

const MODBUS = { status: "modbusStatus", error: "modbusError" };
const PLANT = { status: "plantStatus", error: "plantError" };
/** The protocols whose devices have a tag as the address in their binding. */
const TAG_PROTOCOLS = ["opcua", "bacnet"];

/** @param {{name: string}} attribute */
export function isModbus({ name }) {
  return /^modbus[A-Z]/.test(name);
}

/** Whether the attribute belongs to the connectors for OPC UA and BACnet. @param {{name: string}} attribute */
export function isPlant({ name }) {
  return /^plant(Model|Status|Error|Writes|Overrides)$/.test(name);
}

/** @param {{name: string}} attribute */
export function isFieldbus(attribute) {
  return isModbus(attribute) || isPlant(attribute);
}

/** Whether the address in a binding is a tag. For a connector's own twin, it says that of its devices. @param {Twin | undefined} twin */
export function hasTag(twin) {
  return TAG_PROTOCOLS.includes(twin?.binding?.protocol ?? "");
}

/** @param {Twin} twin @param {(attribute: {name: string}) => boolean} isWanted */
function states({ device, desired = [] }, isWanted) {
  return [...Object.keys(device.properties ?? {}), ...desired.map(({ attribute }) => attribute)].some((name) => isWanted({ name }));
}

/** @param {Twin} twin */
export function usesModbus(twin) {
  return !hasTag(twin) && states(twin, isModbus);
}

/** @param {Twin} twin */
export function usesPlant(twin) {
  return hasTag(twin) || states(twin, isPlant);
}

/**
 * What the connector says about its connection to the device. A device that has changed its protocol still has the status of the old one,
 * so the newest status counts.
 * @param {Twin} twin @returns {{status?: string, error?: string}}
 */
export function connectionOf({ reported = [] }) {
  const reading = (/** @type {string} */ name) => reported.find(({ attribute }) => attribute === name);
  const observedMs = (/** @type {string} */ name) => Date.parse(reading(name)?.observeTime ?? "") || 0;
  const set = observedMs(PLANT.status) > observedMs(MODBUS.status) ? PLANT : MODBUS;
  return { status: reading(set.status)?.value?.text, error: reading(set.error)?.value?.text };
}

/** Whether the plant follows a value that somebody has set on site, instead of Kvarter's. @param {Twin} twin */
export function isOverridden(twin) {
  return Boolean(twin.binding?.plant?.overridden?.length) || connectionOf(twin).status === "overridden";
}

/**
 * Whether an override on site concerns this attribute. The connector lists the overridden ones in the plant's record, and in
 * `plantOverrides`. If neither has any, any attribute may be overridden.
 * @param {Twin} twin @param {{name: string}} attribute
 */
export function isAttributeOverridden(twin, { name }) {
  const reported = twin.reported?.find(({ attribute }) => attribute === "plantOverrides")?.value?.text;
  const names = twin.binding?.plant?.overridden?.join(",") || reported;
  return isOverridden(twin) && (!names || names.split(",").includes(name));
}

/** Why the plant may not get anything that is held, if the connector knows a cause. @param {Twin} twin */
export function plantFault(twin) {
  const { status, error } = connectionOf(twin);
  return status && !["ok", "slow", "overridden"].includes(status) ? error || status : undefined;
}
