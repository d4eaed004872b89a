// The search field above every view. `search/matches.js` says what it finds.
import { errorText, usePolled } from "./parts.js";
import { Icon } from "./parts/icon.js";
import { go } from "./place.js";
import { findTwins, groupsOf } from "./search/matches.js";
import { useSettled } from "./twins.js";
import { html, useEffect, useState } from "./vendor/preact.js";
import { t } from "./words.js";

/** @typedef {import("./search/matches.js").Match} Match */

export function Search() {
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  // Enter may be pressed before the answer has come.
  const [isEntered, setEntered] = useState(false);
  const typed = text.trim();
  const settled = useSettled(typed);
  const { data, error } = usePolled(findTwins, typed && settled === typed ? { text: typed } : null, 60_000);
  const groups = typed ? groupsOf(typed, data) : [];
  const matches = groups.flatMap((group) => group.matches);
  const write = (/** @type {string} */ next) => {
    setText(next);
    setChosen(0);
    setEntered(false);
  };
  const open = (/** @type {Match} */ { href }) => {
    write("");
    go(href);
    /** @type {HTMLElement | null} */ (document.activeElement)?.blur();
  };
  useEffect(() => {
    if (isEntered && matches[chosen]) open(matches[chosen]);
  }, [isEntered, data]);
  useEffect(() => document.getElementById(`found-${chosen}`)?.scrollIntoView({ block: "nearest" }), [chosen]);
  const press = (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "ArrowDown") setChosen(Math.max(Math.min(chosen + 1, matches.length - 1), 0));
    else if (event.key === "ArrowUp") setChosen(Math.max(chosen - 1, 0));
    else if (event.key === "Enter") setEntered(true);
    else if (event.key === "Escape") write("");
    else return;
    event.preventDefault();
  };
  const option = (/** @type {Match} */ match) => html`<div key=${match.href} id=${`found-${matches.indexOf(match)}`} role="option" aria-selected=${match === matches[chosen]}
    onMouseDown=${() => open(match)}><${Icon} name=${match.icon} tone="quiet" /><span>${match.title} ${match.note && html`<span class="small quiet">${match.note}</span>`}</span></div>`;
  const remark = (/** @type {unknown} */ said) => said && html`<div role="option" aria-selected="false" aria-disabled="true" class="quiet">${said}</div>`;
  return html`<div class="search" role="search">
    <${Icon} name="search" />
    <input id="search" type="search" role="combobox" aria-expanded=${typed !== ""} aria-controls="found" aria-autocomplete="list" aria-label=${t("search-label")}
      aria-activedescendant=${matches[chosen] ? `found-${chosen}` : undefined} placeholder=${t("search-examples")} value=${text} autocomplete="off"
      onInput=${(/** @type {any} */ event) => write(event.target.value)} onKeyDown=${press} />
    <span class="search-key" aria-hidden="true">/</span>
    <div id="found" role="listbox" aria-label=${t("search-label")} hidden=${!typed}>
      ${groups.map((group) => html`<div key=${group.id} role="group" aria-label=${t(`search-group-${group.id}`)}>
        <p aria-hidden="true">${t(`search-group-${group.id}`)}</p>${group.matches.map(option)}${remark(group.remark)}
      </div>`)}
      ${typed && remark((error && errorText(error)) ?? (data ? matches.length === 0 && t("search-nothing") : t("loading")))}
    </div>
  </div>`;
}
