// Voters' codes and drivers' links. They are made here, so that no node sees them. Pure.
//
// `node/shared/voting/src/voter.rs` and `node/shared/records/src/link.rs` make the same; all are tested with `node/tests/codes-and-links.json`.

const SECRET_BYTES = 16;
const BOXES = 512;
const ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

const encoded = (/** @type {string} */ text) => new TextEncoder().encode(text);
const hexadecimal = (/** @type {Uint8Array} */ bytes) => [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join("");
const digestOf = async (/** @type {string} */ text) => hexadecimal(new Uint8Array(await crypto.subtle.digest("SHA-256", encoded(text))));

export const newSecret = () => hexadecimal(crypto.getRandomValues(new Uint8Array(SECRET_BYTES)));

/** The digest of a link's secret, and its record in the district `city`. @param {string} secret */
export async function linkOf(secret) {
  const digest = await digestOf(secret);
  return { digest, name: `link-${digest.slice(0, 12)}` };
}

/** A numbered code, its entry on the roll, and its ballot box in the district `city`. @param {string} key @param {number} number @param {string} round its id */
export async function voterOf(key, number, round) {
  const signer = await crypto.subtle.importKey("raw", encoded(key), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const tag = await crypto.subtle.sign("HMAC", signer, encoded(String(number)));
  const code = [...new Uint8Array(tag, 0, 16)].map((byte) => ALPHABET[byte % ALPHABET.length]).join("");
  const digest = await digestOf(code);
  const box = `box-${(await digestOf(round)).slice(0, 12)}-${parseInt(digest.slice(12, 16), 16) % BOXES}`;
  return { code: code.replace(/(.{4})\B/g, "$1-"), voter: digest.slice(0, 12), box };
}
