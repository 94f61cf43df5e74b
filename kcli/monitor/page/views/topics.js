// All topics: their size, traffic, and how evenly they are spread.
import { addressOf } from "../shared/address.js";
import { changeButton } from "../shared/change.js";
import { el } from "../shared/dom.js";
import { formatBytes, formatCount, formatPercent, formatRate, formatTraffic } from "../shared/format.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { badge, heading, link } from "../shared/widgets.js";

const health = (row) => {
  if (row.partitionsWithoutLeader) return badge("critical", `${row.partitionsWithoutLeader} without leader`);
  return row.partitionsOutOfSync ? badge("warning", `${row.partitionsOutOfSync} out of sync`) : badge("good", "in sync");
};

const wide = (title, field, format, about) => numberColumn(title, field, format, { wide: true, about });
const traffic = (title, field, more) => ({ ...wide(title, field), cell: (row) => formatTraffic(row, field), ...more });

const COLUMNS = [
  { title: "Topic", field: "topic", cell: (row) => link("topic", row.topic) },
  { title: "Health", field: "partitionsOutOfSync", cell: health },
  wide("Partitions", "partitions", formatCount),
  wide("Replicas", "replicationFactor", formatCount, "Of each partition"),
  wide("Records", "records", formatCount),
  wide("Size", "bytes", formatBytes, "Of one replica of each partition"),
  wide("In /s", "recordsInPerSecond", formatRate),
  traffic("Bytes in", "bytesInPerSecond"),
  traffic("Bytes out", "bytesOutPerSecond", { optional: true }),
  wide("Spread", "spread", formatPercent, "Brokers with replicas of the topic"),
  wide("Skew", "skew", formatPercent, "Brokers with more than their share of replicas"),
  wide("Leader skew", "leaderSkew", formatPercent, "Brokers that lead more than their share of partitions"),
  actionColumn((row) => el("a", { href: addressOf("records", { name: row.topic }), "aria-label": `Records of ${row.topic}` }, "Records")),
];

const POLICIES = [
  ["", "as the brokers do by default"],
  ["delete", "delete old records"],
  ["compact", "keep the last record of each key"],
  ["compact,delete", "both"],
];

const creation = () => ({
  fields: { form: "create-topic" },
  inputs: [
    { name: "topic", title: "Name" },
    { name: "partitions", title: "Partitions", hint: "the brokers' default" },
    { name: "replicas", title: "Replicas of each partition", hint: "the brokers' default" },
    { name: "cleanup", title: "Cleanup", kind: "select", choices: POLICIES },
    { name: "retention", title: "Keep records for", hint: "7d, 12h, or forever", showIf: ({ cleanup }) => cleanup !== "compact" },
    { name: "settings", title: "Other settings", kind: "lines", rows: 2, hint: "min.insync.replicas=2" },
  ],
  next: ({ topic }) => addressOf("topic", { name: topic.trim() }),
});

export function topics(root) {
  const table = new Table("Topics", COLUMNS, { endpoint: "topics", empty: "There are no topics." });
  root.append(heading("Topics", changeButton("Create topic", creation, { class: "primary" })), table.root);
  return { update: () => table.update() };
}
