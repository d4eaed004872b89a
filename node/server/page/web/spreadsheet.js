// CSV files for spreadsheets, in the dialect of the page's language. Texts stay texts, as in `node/shared/import/src/sheet/writer.rs`.
import { localTime } from "./clock.js";
import { decimalSign } from "./words.js";

/** @typedef {string | number | Date} Cell */

/** Of Excel and LibreOffice. */
export const ROWS_MAX = 1_048_576;
/** Without it, Excel reads UTF-8 as Windows-1252. */
const BYTE_ORDER_MARK = "\ufeff";
/** A spreadsheet would run such a text as a formula, trim it, or take it for a number or a date. */
const MISREAD = /^[=+\-@＝＋－＠'\s\p{Cc}]|^[\d.,][\d.,\-+/:eE% ]*$/u;
/** A spreadsheet that expects another separator makes a cell of such a part. */
const INNER_FORMULA = /([,;\t\n\r])(?=['" ]*(?:[=@]|[+-][^,;\t\n\r]*[\p{L}(]))/gu;

/** @param {Cell} cell */
function written(cell) {
  if (cell instanceof Date) return localTime(cell.getTime()).replace("T", " ");
  if (typeof cell === "number") return String(cell).replace(".", decimalSign());
  const text = (MISREAD.test(cell) ? "'" : "") + cell.replace(INNER_FORMULA, "$1'");
  return /[",;\t\n\r]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Lets the browser save the rows. @param {string} name without `.csv` @param {Cell[][]} rows */
export function saveSpreadsheet(name, rows) {
  const separator = decimalSign() === "," ? ";" : ",";
  const lines = rows.map((row) => `${row.map(written).join(separator)}\r\n`);
  saveFile(`${name}.csv`, new Blob([BYTE_ORDER_MARK, ...lines], { type: "text/csv" }));
}

/** Lets the browser save a file. @param {string} name @param {Blob} content */
export function saveFile(name, content) {
  const href = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
