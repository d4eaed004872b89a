// The record of a driver's or a crew's link. `kvarter link` writes the same.
import { Content, newRecord } from "../../content.js";
import { InputError } from "../../parse.js";
import { getTwins, patch } from "../../parts.js";
import { DAY_MS } from "../../parts/duration.js";
import { recordNames } from "../../records.js";
import { linkOf, newSecret } from "../../secrets.js";
import { register } from "../../twins.js";
import { full, t } from "../../words.js";

/** @typedef {Awaited<ReturnType<typeof readLinks>>[number]} Link */

export const KIND = "link";
const VALID_DAYS_MAX = 90;

/** The active ones first. @param {object} _ @param {AbortSignal} signal */
export async function readLinks(_, signal) {
  return (await getTwins(recordNames(KIND), signal)).map((twin) => {
    const link = new Content(KIND, twin);
    return { content: link, vehicle: link.text("vehicle"), crew: link.text("crew"), status: link.status(), portal: link.text("portal"), untilMs: link.ms("expiresAt") };
  });
}

/**
 * Returns the link. The cluster gets only the digest of its secret.
 * @param {{sort: string, whose: string, validMs: number, portal: string}} request `sort` is `vehicle` or `crew`.
 */
export async function createLink({ sort, whose, validMs, portal }) {
  if (validMs > VALID_DAYS_MAX * DAY_MS) throw new InputError(t("links-too-long", { days: VALID_DAYS_MAX }));
  if (!window.isSecureContext) throw new InputError(t("links-needs-https"));
  const { origin } = new URL(portal);
  const secret = newSecret();
  const { digest, name: ownName } = await linkOf(secret);
  const name = full(`city/${ownName}`);
  const expiresAt = { integer: String(Math.round((Date.now() + validMs) / 1000)) };
  await register(newRecord(KIND, name, { [sort]: { text: whose }, digest: { text: digest }, portal: { text: origin }, expiresAt }));
  await patch({ name, set: [{ attribute: "status", value: { text: "active" } }], holdTime: `${Math.ceil(validMs / 1000)}s` });
  return `${origin}/go/${secret}`;
}
