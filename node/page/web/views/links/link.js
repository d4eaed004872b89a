// The record of a driver's or a crew's link. `kvarter link` writes the same.
import { valueOf } from "../../map/details.js";
import { InputError } from "../../parse.js";
import { getTwins, patch } from "../../parts.js";
import { DAY_MS } from "../../parts/duration.js";
import { recordNames } from "../../records.js";
import { register } from "../../twins.js";
import { full, t } from "../../words.js";

/** @typedef {{name: string, vehicle: string, crew: string, status: string, untilMs: number, portal: string}} Link */

export const KIND = "link";
const VALID_DAYS_MAX = 90;
const SECRET_BYTES = 16;

/** The active ones first. @param {object} _ @param {AbortSignal} signal @returns {Promise<Link[]>} */
export async function readLinks(_, signal) {
  return (await getTwins(recordNames(KIND), signal)).map((twin) => {
    const [vehicle, crew, status, portal] = ["vehicle", "crew", "status", "portal"].map((name) => String(valueOf(twin, name) ?? ""));
    return { name: twin.device.name, vehicle, crew, status: status || "expired", portal, untilMs: Number(valueOf(twin, "expiresAt") ?? 0) * 1000 };
  });
}

/** @param {Uint8Array} bytes */
const hexadecimal = (bytes) => [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join("");

/**
 * Returns the link. The cluster gets only the digest of its secret.
 * @param {{sort: string, whose: string, validMs: number, portal: string}} request `sort` is `vehicle` or `crew`.
 */
export async function createLink({ sort, whose, validMs, portal }) {
  if (validMs > VALID_DAYS_MAX * DAY_MS) throw new InputError(t().links.tooLong(VALID_DAYS_MAX));
  if (!window.isSecureContext) throw new InputError(t().links.needsHttps);
  const { origin } = new URL(portal);
  const secret = hexadecimal(window.crypto.getRandomValues(new Uint8Array(SECRET_BYTES)));
  const digest = hexadecimal(new Uint8Array(await window.crypto.subtle.digest("SHA-256", new TextEncoder().encode(secret))));
  const name = full(`city/link-${digest.slice(0, 12)}`);
  const expiresAt = { integer: String(Math.round((Date.now() + validMs) / 1000)) };
  await register({ name, kind: KIND, properties: { [sort]: { text: whose }, digest: { text: digest }, portal: { text: origin }, expiresAt } });
  await patch({ name, set: [{ attribute: "status", value: { text: "active" } }], holdTime: `${Math.ceil(validMs / 1000)}s` });
  return `${origin}/go/${secret}`;
}

/** @param {Link} link */
export function revokeLink({ name }) {
  return patch({ name, set: [{ attribute: "status", value: { text: "revoked" } }] });
}
