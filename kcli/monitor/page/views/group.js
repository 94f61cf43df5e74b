// One consumer group: its lag, partitions and members, and the reset of its offsets.
import { addressOf, parameter } from "../shared/address.js";
import { changeButton } from "../shared/change.js";
import { chartRow } from "../shared/charts.js";
import { behindText, catchUpTime, lagText, recordsInText } from "../shared/columns.js";
import { el, show } from "../shared/dom.js";
import { choicesOf } from "../shared/form.js";
import { countOf, formatCount, formatDuration, formatOffset, formatTime, perSecond } from "../shared/format.js";
import { getJson } from "../shared/requests.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { commandLine, heading, link, note, terminalLines, tile } from "../shared/widgets.js";

const CHARTS = [
  { title: "Lag in records", format: formatCount, series: [["lag", "lag"], ["≥", "lag at least"]] },
  { title: "Lag in time", format: formatDuration, series: [["behind", "seconds behind"], ["≥", "seconds behind at least"]] },
];

const unreadLink = ({ topic, partition, committedOffset: offset }) =>
  el("a", { href: addressOf("records", { name: topic, partition, offset }), "aria-label": `Unread records of ${topic}-${partition}` }, "Unread");

const MAX_STUCK = 3; // partitions that are explained

function stuckPartition({ topic, partition, recordOffset: offset, isCertain, message, advice, lines }) {
  const recordLink = offset !== null && el("a", { href: addressOf("records", { name: topic, partition, offset }) }, "Show the record");
  return el(
    "section",
    { class: `stuck ${isCertain ? "critical" : "warning"}` },
    el("h2", {}, `${isCertain ? "Stuck" : "May be stuck"} in ${topic}-${partition}`),
    el("p", {}, message, " ", recordLink),
    el("p", { class: "advice" }, advice),
    lines.map((line) => commandLine(line)),
  );
}

const stuckPartitions = (rows) => [
  rows.slice(0, MAX_STUCK).map(stuckPartition),
  rows.length > MAX_STUCK && note(`and ${countOf(rows.length - MAX_STUCK, "more such partition")}`),
];

const partitionLag = ({ lag, firstLostOffset, lagIsExact, lagSeconds }) =>
  lagText({ lag, lagIsAll: firstLostOffset === undefined, lagIsEstimate: lag > 0 && !lagIsExact && lagSeconds === null });

const PARTITION_COLUMNS = [
  { title: "Topic", field: "topic", cell: (row) => link("topic", row.topic) },
  numberColumn("Partition", "partition", String),
  numberColumn("Committed", "committedOffset", formatOffset, { wide: true }),
  numberColumn("End", "logEndOffset", formatOffset, { wide: true }),
  { title: "Lag", field: "lag", cell: partitionLag, number: true },
  numberColumn("Behind", "lagSeconds", formatDuration, { wide: true }),
  actionColumn((row) => row.lag > 0 && unreadLink(row)),
];

const MEMBER_COLUMNS = [
  { title: "Client", field: "client" },
  { title: "Host", field: "host" },
  { title: "Member", field: "member", cell: (row) => row.instance ?? row.member, wide: true },
  { title: "Partitions", field: "partitions", format: (partitions) => partitions.join(", ") || "none" },
];

const TARGETS = [["beginning", "the beginning"], ["time", "a time"], ["offset", "an offset"], ["shift", "some records from here"], ["end", "the end"]];

// Kafka's tool calls a partition empty if all its records are older than the time.
const NO_LATER_RECORD = /^Warn: Partition (\d+) from topic (\S+) is empty\. Falling back to latest known offset\.$/gm;

const reset = (name, { rows = [], members }) => ({
  about: `${members ? `Stop its ${countOf(members, "member")} first. ` : ""}The preview shows what each partition would skip or read again.`,
  fields: { form: "reset", group: name },
  reword: (output) => output.replace(NO_LATER_RECORD, "$2-$1 has no record at or after that time, so its new offset is its end."),
  inputs: [
    { name: "to", title: "Reset to", kind: "radio", choices: TARGETS },
    { name: "time", title: "Time", kind: "time", showIf: ({ to }) => to === "time" },
    { name: "offset", title: "Offset", showIf: ({ to }) => to === "offset" },
    { name: "shift", title: "Records", help: "-100 rewinds by 100.", showIf: ({ to }) => to === "shift" },
    { name: "topic", title: "Topic", kind: "select", choices: [["", "all of its topics"], ...choicesOf([...new Set(rows.map((row) => row.topic))])] },
    { name: "partitions", title: "Partitions", byDefault: "all", showIf: ({ topic }) => topic !== "" },
  ],
});

const deletion = (name) => ({
  about: "The group loses its offsets. Undo commits them again.",
  fields: { form: "delete-group", group: name },
  danger: true,
  next: () => addressOf("groups"),
});

const tiles = (details) => [
  tile("State", details.state, countOf(details.members, "member")),
  tile("Lag", lagText(details), "records", details.stuck ? "warning" : ""),
  tile("Behind", behindText(details), details.unreadSince ? `since ${formatTime(details.unreadSince)}${details.lagSecondsIsAll ? "" : " or earlier"}` : ""),
  tile("Consumed", perSecond(details.recordsOutPerSecond), `produced: ${recordsInText(details, perSecond)}`),
  tile("Caught up in", catchUpTime(details), details.keepsUp ? "" : (details.trend ?? ""), details.stuck ? "critical" : ""),
];

export function group(root) {
  const name = parameter("name");
  let details = {};
  const [summary, notices, stuck, commands] = [el("div", { class: "tiles" }), el("div"), el("div"), el("div")];
  const charts = chartRow("group", name, CHARTS);
  const partitions = new Table("Partitions", PARTITION_COLUMNS, { id: "partitions", sortedBy: "lag", empty: "It has committed no offsets." });
  const members = new Table("Members", MEMBER_COLUMNS, { id: "members", empty: "It has no members." });
  const buttons = [changeButton("Reset offsets", () => reset(name, details)), changeButton("Delete group", () => deletion(name), { class: "danger" })];
  root.append(heading(name, buttons), summary, notices, stuck, charts.root, partitions.root, members.root, commands);

  async function update() {
    details = await getJson("group", { name });
    partitions.setGap(details.coordinatorAnswers ? null : "Its coordinator does not respond, so its lag is unknown.");
    members.setGap(details.members === null ? "They are unknown." : null);
    show(summary, tiles(details));
    show(notices, details.notices.map((text) => el("p", { class: "notice" }, text)));
    partitions.show(details.rows);
    show(stuck, stuckPartitions(details.stuckAt));
    members.show(details.owners);
    show(commands, terminalLines(...Object.values(details.commands)));
    await charts.draw();
  }
  return { update };
}
