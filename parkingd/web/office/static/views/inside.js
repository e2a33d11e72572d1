/** The cars that count as inside, the longest stay first. */

import { nowMs, query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { gateName } from "../text/events.js";
import { duration, moment, secondsSince } from "../text/format.js";
import { t } from "../text/translate.js";
import { plateLink } from "../widgets/controls.js";
import { empty, heading, loaded, table } from "../widgets/panels.js";
import { backLink } from "./car.js";

const ROWS_MAX = 200;

export function insideView() {
  // With a time, the node sorts the cars by the length of their stay.
  const nextHour = new Date(new Date(nowMs()).setMinutes(60, 0, 0)).toISOString();
  const list = loaded(query("vehicles", { older_than: nextHour }, 30_000), (found) => {
    const items = found.items.filter((stay) => !stay.probably_gone);
    const count = found.items.length - items.length;
    const gone = count > 0 && h("p.soft.small", {}, t("inside.gone", { count }));
    if (items.length === 0) return [empty("gate", t("inside.none")), gone];
    const stays = table(
      [
        { title: t("plates.plate"), cell: (stay) => plateLink(stay) },
        { title: t("inside.since"), cell: (stay) => moment(stay.since) },
        { title: t("inside.gate"), cell: (stay) => gateName(stay.gate), style: "wide" },
        {
          title: t("inside.stay"),
          cell: (stay) => duration(secondsSince(stay.since)),
          style: "end",
        },
      ],
      items.slice(0, ROWS_MAX),
      (stay) => stay.dot.join(),
    );
    const isCut = items.length > ROWS_MAX;
    return [stays, isCut && h("p.soft.small", {}, t("inside.cut", { count: ROWS_MAX })), gone];
  });
  return [heading(t("inside.title"), backLink()), h("div.card.stack", {}, list)];
}
