// The page of a city. Start here: each view is a file in `views/`, and a line in `views.js`.
import { caller, followCaller, hasRole, visibility } from "./access.js";
import { alarms, followAlarms } from "./alarms.js";
import { begin, isSignedOut, moveOn } from "./api.js";
import { City, city, watchCity } from "./city.js";
import { Frame } from "./frame.js";
import { followKinds, withCode } from "./parts.js";
import { followLinks } from "./place.js";
import "./theme.js";
import { followDistricts } from "./town.js";
import { effect, html, render } from "./vendor/preact.js";
import { currentView, offeredViews } from "./views.js";
import { language, t } from "./words.js";

function Content() {
  if (!caller.value) return null;
  const offered = offeredViews();
  if (offered.length === 0) return html`<section class="page"><p class="empty">${hasRole() ? t("frame-no-views") : withCode(t("frame-no-role"))}</p></section>`;
  const { view, parameters, base } = currentView();
  if (offered.includes(view)) return html`<${view.View} key=${base} ...${parameters} />`;
  if (base === "/") return html`<${offered[0].View} />`;
  return html`<section class="page"><p class="empty">${t("frame-view-not-offered")}</p></section>`;
}

function App() {
  // With another key, all components forget what they have read.
  return html`<${Frame} key=${visibility.value}><${Content} /><//>`;
}

effect(() => {
  void visibility.value;
  city.value = new City();
  alarms.value = null;
});

effect(() => {
  if (!isSignedOut.value) return;
  // A node may serve the page to a browser whose calls it refuses. Loading the page again would then never end.
  const wasAdmitted = caller.peek() !== null;
  caller.value = null;
  window.sessionStorage.clear();
  if (wasAdmitted) window.location.replace("/");
});

effect(() => {
  document.documentElement.lang = language.value;
  const { view, parameters } = currentView();
  document.title = `${view.title?.(parameters) ?? t(`view-${view.id}`)} · Kvarter`;
});

followLinks();
render(html`<${App} />`, document.body);
try {
  await begin();
} catch {
  if (!isSignedOut.value) await moveOn();
}
followCaller();
followKinds();
watchCity();
followAlarms();
followDistricts();
