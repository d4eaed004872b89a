// Many kinds have the attributes of the Modbus connector, which say nothing about the devices that it does not serve.

/** @param {{name: string}} attribute */
export function isModbus({ name }) {
  return /^modbus[A-Z]/.test(name);
}

/** @param {Twin} twin */
export function usesModbus({ device, desired = [] }) {
  const names = [...Object.keys(device.properties ?? {}), ...desired.map(({ attribute }) => attribute)];
  return names.some((name) => isModbus({ name }));
}
