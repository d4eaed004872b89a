// How a new device is connected: the id of its sensor, its connector, and its tag there.
import { CallError } from "../../api.js";
import { bind, twinOfConnector, useConnectors } from "../../connectors.js";
import { hasTag } from "../../fieldbus.js";
import { InputError } from "../../parse.js";
import { getTwins } from "../../parts.js";
import { ConnectorField } from "../../parts/connector.js";
import { euiOf, namesWithSensors, readStatedSensors } from "../../sensors.js";
import { html } from "../../vendor/preact.js";
import { t, twinTitle } from "../../words.js";

/**
 * It is absent if the cluster has no connector. For OPC UA and BACnet, it adds the field `tag` to its form.
 * @param {{value: string, onChange: (connector: string) => void}} props
 */
export function OptionalConnector({ value, onChange }) {
  const twins = useConnectors().data?.twins ?? [];
  if (twins.length === 0) return null;
  return html`<${ConnectorField} twins=${twins} value=${value} onChange=${onChange} none=${t("add-any-connector")} />
    ${!value && html`<p class="hint">${t("add-any-connector-hint")}</p>`}
    ${hasTag(twinOfConnector(value, twins)) && html`<label class="field">${t("add-tag")}
      <input name="tag" required autocomplete="off" autocapitalize="off" spellcheck=${false} />
    </label>`}`;
}

/** Refuses an EUI that a device has already. Other ids are not unique in a city. @param {string} id @throws {InputError} */
export async function checkSensorIsFree(id) {
  if (!euiOf(id)) return;
  const [other] = await getTwins(namesWithSensors([id], await readStatedSensors()));
  if (other) throw new InputError(t("sensor-in-use", { device: twinTitle(other.device) }));
}

/** Binds a device that has just been added. A failure says that the device exists. @param {import("../../connectors.js").BindingRequest} request */
export async function bindAdded(request) {
  try {
    const { state, error = state } = await bind(request);
    if (state !== "BINDING_STATE_DONE") throw new CallError("failed_precondition", error);
  } catch (cause) {
    throw new InputError(t("add-not-bound"), { cause });
  }
}
