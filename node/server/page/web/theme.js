// Dark or light: as the system, or as the user chose. A wall is always dark.
import { place } from "./place.js";
import { computed, effect, signal } from "./vendor/preact.js";

const THEME = "kvarter-theme";
const system = window.matchMedia("(prefers-color-scheme: light)");
const isLightSystem = signal(system.matches);
system.addEventListener("change", () => {
  isLightSystem.value = system.matches;
});

/** `auto`, `dark` or `light`. */
export const theme = signal(window.localStorage.getItem(THEME) ?? "auto");

/** @param {string} chosen */
export function choose(chosen) {
  window.localStorage.setItem(THEME, chosen);
  theme.value = chosen;
}

/** What is shown. @type {import("./vendor/preact.js").ReadonlySignal<"dark" | "light">} */
export const scheme = computed(() => {
  if (place.value.path === "/wall") return "dark";
  const isLight = theme.value === "auto" ? isLightSystem.value : theme.value === "light";
  return isLight ? "light" : "dark";
});

effect(() => {
  document.documentElement.dataset.theme = scheme.value;
});

/** A colour of `style/base.css` in the present scheme, for a canvas. It is slow: call it once for a picture. @param {string} name such as `accent` */
export function colour(name) {
  void scheme.value;
  return window.getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
}
