// The city systems to which a person has limited the page's alarms. The browser remembers them for each person who signs in.
import { caller } from "./access.js";
import { SYSTEM_IDS, systemIdOf } from "./systems.js";
import { computed, signal } from "./vendor/preact.js";

/** Alarms about these kinds say that messages or parts of the edge fail, which concerns everybody. */
const KINDS_OF_ALL = ["receiver", "part"];

const key = computed(() => `kvarter-own-systems ${caller.value?.subject ?? ""}`);

/** Counts the changes of the stored choice, also those in other windows. */
const changes = signal(0);
window.addEventListener("storage", () => {
  changes.value += 1;
});

/** Their ids. Empty: there is no limit. @type {import("./vendor/preact.js").ReadonlySignal<import("./language.js").Member<"system-title">[]>} */
export const ownSystems = computed(() => {
  void changes.value;
  const stored = window.localStorage.getItem(key.value)?.split(",") ?? [];
  return SYSTEM_IDS.filter((id) => stored.includes(id));
});

/** @param {string[]} ids */
export function chooseOwnSystems(ids) {
  if (ids.length > 0) window.localStorage.setItem(key.value, ids.join());
  else window.localStorage.removeItem(key.value);
  changes.value += 1;
}

/**
 * Whether the limit admits something that is about twins of these kinds. One kind of the person's systems is enough.
 * Without any kind, it is about the cluster or about unknown twins, and is always admitted.
 * @param {string[]} kinds
 */
export function admits(kinds) {
  if (ownSystems.value.length === 0 || kinds.length === 0) return true;
  return kinds.some((kind) => KINDS_OF_ALL.includes(kind) || ownSystems.value.some((id) => id === systemIdOf(kind)));
}
