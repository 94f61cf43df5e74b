// All topics: their health, size and traffic. Internal ones are hidden until the user asks for them.
import { addressOf, parameter } from "../shared/address.js";
import { changeButton } from "../shared/change.js";
import { recordsInText } from "../shared/columns.js";
import { el } from "../shared/dom.js";
import { formatBytes, formatCount, formatTraffic } from "../shared/format.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { badge, heading, link } from "../shared/widgets.js";

const health = (row) => {
  if (row.partitionsOutOfSync === null) return badge("warning", "unknown");
  if (row.partitionsWithoutLeader) return badge("critical", `${row.partitionsWithoutLeader} without leader`);
  return row.partitionsOutOfSync ? badge("warning", `${row.partitionsOutOfSync} out of sync`) : badge("good", "in sync");
};

const wide = (title, field, format, about) => numberColumn(title, field, format, { wide: true, about });
const traffic = (title, field, more) => ({ ...wide(title, field), cell: (row) => formatTraffic(row, field), ...more });

const COLUMNS = [
  { title: "Topic", field: "topic", cell: (row) => [link("topic", row.topic), row.internal && [" ", badge("neutral", "internal")]] },
  { title: "Health", field: "partitionsOutOfSync", cell: health },
  wide("Partitions", "partitions", formatCount),
  wide("Replicas", "replicationFactor", formatCount, "Of each partition"),
  numberColumn("Records", "records"),
  wide("Size", "bytes", formatBytes, "Of one replica of each partition"),
  { ...wide("In /s", "recordsInPerSecond"), cell: recordsInText },
  traffic("Bytes in", "bytesInPerSecond"),
  traffic("Bytes out", "bytesOutPerSecond", { optional: true }),
  { ...actionColumn((row) => el("a", { href: addressOf("records", { name: row.topic }), "aria-label": `Records of ${row.topic}` }, "Records")), wide: true },
];

const BROKERS_DEFAULT = "the brokers' default";
const POLICIES = [
  ["", BROKERS_DEFAULT],
  ["delete", "delete old records"],
  ["compact", "keep the last record of each key"],
  ["compact,delete", "both"],
];

const creation = () => ({
  fields: { form: "create-topic" },
  inputs: [
    { name: "topic", title: "Name" },
    { name: "partitions", title: "Partitions", byDefault: BROKERS_DEFAULT },
    { name: "replicas", title: "Replication factor", byDefault: BROKERS_DEFAULT },
    { name: "cleanup", title: "Cleanup", kind: "select", choices: POLICIES },
    { name: "retention", title: "Retention", byDefault: BROKERS_DEFAULT, help: "Such as 7d, 12h, or forever.", showIf: ({ cleanup }) => cleanup !== "compact" },
    { name: "settings", title: "Other configs", kind: "lines", rows: 2, help: "One on each line, such as min.insync.replicas=2." },
  ],
  next: ({ topic }) => addressOf("topic", { name: topic.trim() }),
});

export function topics(root) {
  const internal = el("input", { type: "checkbox", checked: parameter("internal") === "true" });
  internal.onchange = () => table.change({ internal: internal.checked, from: "" });
  const actions = [el("label", {}, internal, " Internal topics")];
  const selection = () => ({ internal: String(internal.checked) });
  const table = new Table("Topics", COLUMNS, { endpoint: "topics", selection, actions, empty: "No application topics are visible." });
  root.append(heading("Topics", changeButton("Create topic", creation, { class: "primary" })), table.root);
  return { update: () => table.update() };
}
