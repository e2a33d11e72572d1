/** How a file of known plates was read: each column, with its meaning and its values. */

import { h } from "../app/dom.js";
import { number } from "../text/format.js";
import { lookUp, t } from "../text/translate.js";
import { table } from "../widgets/panels.js";
import { meaningText } from "./import-answers.js";

/** @typedef {import("../api/documents.js").ListTable} ListTable */
/** @typedef {ListTable["columns"][number]} Line */

/** @param {Line} line */
function columnCell({ column, name, meaning }) {
  const numbered = t("import.column.number", { column }) + (name && ` (${name})`);
  const use =
    lookUp(`import.table.as.${meaning}`) ?? t("import.table.as", { meaning: meaningText(meaning) });
  return [h("bdi", {}, column === name ? name : numbered), h("small.soft", {}, use)];
}

/** @param {Line} line */
function valuesCell({ values, omitted }) {
  const items = values.map(({ value, count }) =>
    h(
      "li",
      {},
      value ? h("bdi", {}, value) : h("i", {}, t("import.table.empty")),
      count !== null && [" ", h("b", {}, number(count))],
    ),
  );
  const more = omitted > 0 && h("li.soft", {}, t("import.table.more", { count: omitted }));
  return h("ul.cell-values", {}, items, more);
}

/** @param {ListTable} read */
export function tableView({ row_count: count, columns }) {
  const titles = [
    { title: t("import.table.column"), cell: columnCell, style: "column-name" },
    {
      title: t(count > 0 ? "import.table.values" : "import.table.no_rows", { count }),
      cell: valuesCell,
    },
  ];
  return (
    columns.length > 0 && [
      table(titles, columns, (it) => `${it.column} ${it.name} ${it.meaning}`),
      h("p.small", {}, t("import.table.change")),
    ]
  );
}
