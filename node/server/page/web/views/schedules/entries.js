// The entries of the form, such as one window or one condition. Each has an editor, which keeps what is typed, and reports what that means.
//
// An entry of a stored schedule keeps its value until it is edited.
import { InputError } from "../../parse.js";
import { Icon } from "../../parts/icon.js";
import { html, useEffect, useRef, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @template T @typedef {{value?: T, mistake?: string}} Reading With neither, some field is still empty. */
/** @template T @typedef {Reading<T> & {key: number, Editor: (props: any) => unknown, initial?: unknown}} Entry */
/** @template T, I @typedef {{initial?: I, onEdit: (reading: Reading<T>) => void}} EditorProps */
/** @typedef {(field: string) => unknown} ErrorsAt The errors of a field, such as `hours` or `hours[1]`. */

let entryCount = 0;

/** @template T @param {Entry<T>["Editor"]} Editor @param {T} [value] @param {unknown} [initial] for the editor @returns {Entry<T>} */
export function entryOf(Editor, value, initial = value) {
  entryCount += 1;
  return { key: entryCount, Editor, value, initial };
}

/** @template T @param {() => T | undefined} read It throws an `InputError`. @returns {Reading<T>} */
export function attempt(read) {
  try {
    return { value: read(), mistake: undefined };
  } catch (error) {
    if (error instanceof InputError) return { value: undefined, mistake: error.message };
    throw error;
  }
}

/**
 * The texts of an editor's fields. `field` gives the properties of one.
 * @template {Record<string, string>} Typed @template T
 * @param {Typed} initial @param {(typed: Typed) => T | undefined} read @param {(reading: Reading<T>) => void} onEdit
 */
export function useTyped(initial, read, onEdit) {
  const [typed, setTyped] = useState(initial);
  const write = (/** @type {Partial<Typed>} */ changed) => {
    const next = { ...typed, ...changed };
    setTyped(next);
    onEdit(attempt(() => read(next)));
  };
  const field = (/** @type {keyof Typed} */ name) => ({
    value: typed[name],
    autocomplete: "off",
    onInput: (/** @type {any} */ event) => write(/** @type {Partial<Typed>} */ ({ [name]: event.target.value })),
  });
  return { typed, write, field };
}

/** For an entry that has no fields of its own, in the syntax of the command line. @param {EditorProps<string, string>} props */
export function TextEditor({ initial = "", onEdit }) {
  const { field } = useTyped({ text: initial }, ({ text }) => text.trim() || undefined, onEdit);
  return html`<label class="field wide">${t("schedules-as-text")} <input ...${field("text")} /></label>`;
}

/**
 * A list of entries, with buttons that add one. The focus moves into a new entry, and to the first button after a removal.
 * @template T
 * @param {{
 *   field: string, label: string, entries: Entry<T>[], onChange: (entries: Entry<T>[]) => void, errorsAt: ErrorsAt, empty?: string,
 *   additions: {title: string, make: () => Entry<T>}[], shared?: object,
 * }} props `empty` says what no entry means. All editors get `shared`.
 */
export function Entries({ field, label, entries, onChange, errorsAt, empty, additions, shared }) {
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const focused = useRef("");
  useEffect(() => {
    if (focused.current) /** @type {HTMLElement | null | undefined} */ (element.current?.querySelector(focused.current))?.focus();
    focused.current = "";
  }, [entries.length]);
  const add = (/** @type {Entry<T>} */ entry) => {
    focused.current = ".entry:last-of-type :is(input, select, button)";
    onChange([...entries, entry]);
  };
  const remove = (/** @type {number} */ index) => {
    focused.current = ".additions button";
    onChange(entries.toSpliced(index, 1));
  };
  return html`<fieldset class="entries" ref=${element}>
    <legend>${label}</legend>
    ${entries.map((entry, index) => {
      const title = t("forms-cell", { column: label, row: String(index + 1) });
      const edit = (/** @type {Reading<T>} */ reading) => onChange(entries.with(index, { ...entry, ...reading }));
      return html`<div key=${entry.key} class="entry" role="group" aria-label=${title}>
        <div class="fields"><${entry.Editor} ...${shared} initial=${entry.initial} onEdit=${edit} /></div>
        <button type="button" class="bare" aria-label=${t("remove-named", { title })} onClick=${() => remove(index)}><${Icon} name="x" /></button>
        ${errorsAt(`${field}[${index}]`)}
      </div>`;
    })}
    <p class="additions">
      ${entries.length === 0 && empty && html`<span>${empty}</span>`}
      ${additions.map(({ title, make }) => html`<button key=${title} type="button" class="plain" onClick=${() => add(make())}><${Icon} name="plus" />${title}</button>`)}
    </p>
    ${errorsAt(field)}
  </fieldset>`;
}
