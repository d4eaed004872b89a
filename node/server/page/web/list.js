// Lists as tables. A list is stored as flat JSON: the shared columns once, then the other columns row after row.

/** @typedef {{shared: Value[], rows: Value[][]}} Table */

/** The columns whose value holds for all rows, and the others. A list that declares none has one column of any type. @param {Attribute} attribute */
export function columnsOf({ name, title, columns, sharedColumns = 0 }) {
  /** @type {Attribute[]} */
  const all = columns ?? [{ name, title, type: "VALUE_TYPE_UNSPECIFIED" }];
  return { shared: all.slice(0, sharedColumns), own: all.slice(sharedColumns) };
}

/** @param {Value | undefined} list @returns {Value[]} */
export function itemsOf(list) {
  /** @type {(number | boolean | string)[]} */
  const items = JSON.parse(list?.text || "[]");
  return items.map((item) => {
    if (typeof item === "number") return { number: item };
    return typeof item === "boolean" ? { boolean: item } : { text: item };
  });
}

/** `null` if the items do not fill whole rows. @param {Attribute} attribute @param {Value | undefined} list @returns {Table | null} */
export function tableOf(attribute, list) {
  const { shared, own } = columnsOf(attribute);
  const items = itemsOf(list);
  if (items.length === 0) return { shared: [], rows: [] };
  if (items.length < shared.length || (items.length - shared.length) % own.length !== 0) return null;
  const rows = [];
  for (let first = shared.length; first < items.length; first += own.length) rows.push(items.slice(first, first + own.length));
  return { shared: items.slice(0, shared.length), rows };
}

/** @param {Table} table @returns {Value} */
export function listOf({ shared, rows }) {
  const cells = rows.length > 0 ? [...shared, ...rows.flat()] : [];
  // An integer keeps its digits, which a JavaScript number may not hold.
  const items = cells.map((cell) => cell.integer ?? JSON.stringify(cell.number ?? cell.boolean ?? cell.text));
  return { text: `[${items.join(",")}]` };
}

/** @param {Attribute} column */
function cellType({ type }) {
  if (type === "VALUE_TYPE_BOOLEAN") return "boolean";
  return type === "VALUE_TYPE_NUMBER" || type === "VALUE_TYPE_INTEGER" ? "number" : "string";
}

/**
 * The rows of a list, with the names of its columns. A list lacks the last columns if an operator has added them
 * since it was written, or if a service writes it.
 * @param {Attribute | undefined} attribute @param {Value | undefined} list @returns {any[]}
 */
export function namedRows(attribute, list) {
  const { columns = [], sharedColumns = 0 } = attribute ?? {};
  const cells = /** @type {unknown[]} */ (JSON.parse(list?.text || "[]"));
  // A service writes `null` for a text that is not set.
  const fits = (/** @type {unknown} */ cell, /** @type {number} */ index) => cell === null || typeof cell === cellType(columns[index]);
  for (let width = columns.length - sharedColumns; width > 0; width -= 1) {
    if ((cells.length - sharedColumns) % width !== 0) continue;
    const rows = [];
    for (let first = sharedColumns; first < cells.length; first += width) rows.push([...cells.slice(0, sharedColumns), ...cells.slice(first, first + width)]);
    // Shards check the rows only of properties, so some may be invalid.
    const valid = rows.filter((row) => row.every(fits));
    if (valid.length > rows.length / 2) return valid.map((row) => Object.fromEntries(row.map((cell, index) => [columns[index].name, cell ?? ""])));
  }
  return [];
}

/** The list with these rows. A cell that a row lacks is 0, false or empty. @param {Attribute | undefined} attribute @param {Record<string, unknown>[]} rows @returns {Value} */
export function listOfNamed(attribute, rows) {
  const { columns = [], sharedColumns = 0 } = attribute ?? {};
  const empty = { number: 0, boolean: false, string: "" };
  const cells = rows.flatMap((row, index) => columns.slice(index === 0 ? 0 : sharedColumns).map((column) => row[column.name] ?? empty[cellType(column)]));
  return { text: JSON.stringify(cells) };
}
