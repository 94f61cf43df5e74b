// The measures of `kcli reassign balance` as a bar for each broker, and the throttle field of every reassignment.
import { el } from "./dom.js";
import { UNKNOWN, formatBytes, formatCount, withUnit } from "./format.js";
import { session } from "./requests.js";
import { badge, link } from "./widgets.js";

export const throttleInput = () => ({
  name: "throttle",
  title: "Replication throttle",
  byDefault: session.throttle && withUnit(session.throttle, "bytes"),
  help: "Per second and broker, such as 50MB; or auto, or none.",
});

// A full bar is the highest value of all brokers.
const barColumn = (title, field, format, about) => ({
  title,
  field,
  about,
  cell: (row) =>
    row[field] === null
      ? UNKNOWN
      : el(
          "div",
          { class: "disk" },
          el("meter", { min: 0, max: 1, value: row.bars[field], "aria-label": `${title} of broker ${row.id}` }),
          ` ${format(row[field])}`,
        ),
});

export const BALANCE_COLUMNS = [
  { title: "Broker", field: "id", cell: (row) => [link("broker", row.id), row.cordoned && [" ", badge("warning", "cordoned")]] },
  barColumn("Disk", "diskBytes", formatBytes, "The size of its replicas; the bar is relative to the capacity of its disks"),
  barColumn("Traffic", "bytesInPerSecond", (rate) => `${formatBytes(rate)}/s`, "Bytes produced to its replicas, averaged over the last hour"),
  barColumn("Preferred leaders", "leaders", formatCount, "Partitions for which it is the preferred leader"),
];
