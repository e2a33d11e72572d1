/** Tables as files for a spreadsheet. */

import { number } from "./format.js";

/** Where a spreadsheet may see the start of a formula, as in `formats/documents/spreadsheet.py`. */
const FORMULA = /(?<=^|[;,])(?=[ '"]*[=+\-@\t\r\uff1d\uff0b\uff0d\uff20])/g;

/** @param {(string | number | null | undefined)[][]} rows */
export function csvFile(rows) {
  // A spreadsheet expects semicolons where the decimal sign is a comma.
  const separator = number(0.5).includes(",") ? ";" : ",";
  const lines = rows.map((row) =>
    row
      .map((cell) => (typeof cell === "string" ? cell.replace(FORMULA, "'") : `${cell ?? ""}`))
      .map((cell) => (/[",;\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell))
      .join(separator),
  );
  return new Blob(["\ufeff", lines.join("\r\n"), "\r\n"], { type: "text/csv" });
}
