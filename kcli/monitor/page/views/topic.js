// One topic: its traffic, consumers, settings, partitions, ACLs and schemas, and all changes to it.
import { aclTable } from "../shared/acls.js";
import { addressOf, parameter } from "../shared/address.js";
import { throttleInput } from "../shared/balance.js";
import { changeButton } from "../shared/change.js";
import { chartRow } from "../shared/charts.js";
import { GROUP_COLUMNS, groupsGap, recordsInText } from "../shared/columns.js";
import { el, show } from "../shared/dom.js";
import { countOf, formatBytes, formatCount, formatRate, formatTraffic, indentJson, perSecond } from "../shared/format.js";
import { getJson } from "../shared/requests.js";
import { sendButton, topicInput } from "../shared/send.js";
import { settingsTable } from "../shared/settings.js";
import { Table, numberColumn } from "../shared/table.js";
import { badge, heading, note, section, terminalLines, tile, topicTabs } from "../shared/widgets.js";

const CHARTS = [
  { title: "Records in per second", format: formatRate, series: [["in", "records in"]] },
  { title: "Size", format: formatBytes, series: [["size", "size"]] },
  { title: "Bytes per second", format: formatBytes, series: [["in", "bytes in"], ["out", "bytes out"]], showIf: (details) => details?.bytesAreCounted },
];

function replica({ isr, outOfSync }, broker) {
  if (outOfSync === null || isr.includes(broker)) return broker;
  return outOfSync.includes(broker) ? badge("warning", `${broker} not in sync`) : badge("neutral", `${broker} copying`);
}

const replicas = (row) => row.replicas.map((broker, index) => [index ? ", " : "", replica(row, broker)]);
const leader = (row) => (row.outOfSync === null ? badge("warning", "unknown") : (row.leader ?? badge("critical", "none")));

const partitionColumns = (name) => [
  { title: "Partition", field: "partition", cell: ({ partition }) => el("a", { href: addressOf("records", { name, partition }) }, partition) },
  { title: "Leader", field: "leader", cell: leader },
  { title: "Replicas", field: "replicas", cell: replicas },
  numberColumn("Start", "start", formatCount, { wide: true }),
  numberColumn("End", "end"),
  numberColumn("Size", "bytes", formatBytes, { wide: true }),
];

export function topic(root) {
  const name = parameter("name");
  let details = null;
  const changes = changeButtons(name, () => details);
  const [warning, summary, schemas, commands] = [el("div"), el("div", { class: "tiles" }), el("div", {}, note("Loading …")), el("div")];
  const charts = chartRow("topic", name, CHARTS);
  const groups = new Table("Consumers", GROUP_COLUMNS, { id: "groups", empty: "No group consumes this topic." });
  const settings = settingsTable({ form: "topic-setting", topic: name }, { actions: [changes.copySettings] });
  const partitions = new Table("Partitions", partitionColumns(name), { id: "partitions", actions: [changes.addPartitions, changes.setReplicas] });
  const acls = aclTable({ kind: "TOPIC", name });
  root.append(heading(name, sendButton(name), changes.empty, changes.remove), topicTabs(), warning, summary, charts.root);
  root.append(groups.root, settings.root, partitions.root, acls.root, section("Schemas", schemas), commands);

  async function update(state) {
    details = await getJson("topic", { name });
    details.groupsGap = groupsGap(state) ?? (details.groupsAreAll ? null : "Some groups could not be read, so they may be missing.");
    groups.setGap(details.groupsGap);
    show(warning, details.warning && el("p", { class: "notice" }, details.warning));
    show(summary, tiles(details));
    groups.show(details.groups);
    partitions.show(details.rows);
    show(commands, terminalLines(...Object.values(details.commands)));
    await charts.draw(details);
  }
  function load() {
    settings.load("settings", { kind: "topic", name });
    acls.load();
    getJson("schemas", { name }).then(schemaList, (error) => note(error.message)).then((content) => show(schemas, content));
  }
  return { update, load };
}

const tiles = (details) => [
  tile("Partitions", formatCount(details.partitions), `${countOf(details.replicationFactor, "replica")} each`),
  tile("Records", formatCount(details.records), "counted in offsets"),
  tile("Size", formatBytes(details.bytes), "of one replica each"),
  tile("Records in", recordsInText(details, perSecond), formatTraffic(details, "bytesInPerSecond")),
  details.bytesAreCounted && tile("Out", formatTraffic(details, "bytesOutPerSecond"), "to consumers"),
];

function schemaList({ rows, refused }) {
  if (!rows?.length) return note(refused ?? "The schema registry has no schema for its keys or values.");
  return rows.map(({ subject, version, id, type, text }) =>
    el("details", {}, el("summary", {}, el("b", { class: "name" }, subject), ` version ${version}, ${type}, id ${id}`), el("pre", { tabindex: 0 }, indentJson(text))));
}

// current: a function that returns the details of the last poll, or null.
function changeButtons(name, current) {
  const change = (title, form, more, attributes) =>
    changeButton(title, () => ({ fields: { form, topic: name }, ...more(current() ?? {}) }), attributes);
  // The preview counts the records, since the last poll may be out of date.
  function use({ groups, groupsGap: gap, warning }) {
    if (warning || gap || !groups) return warning ?? gap ?? "";
    return groups.length ? `${countOf(groups.length, "group")} with offsets in it: ${groups.slice(0, 5).map((row) => row.group).join(", ")}.` : "No group consumes it.";
  }
  return {
    addPartitions: change("Add partitions", "add-partitions", ({ partitions }) => ({
      about: `It has ${countOf(partitions, "partition")}. With more, the records of a key may go to another partition than before, so their order can be lost.`,
      inputs: [{ name: "partitions", title: "Total partitions" }],
    })),
    setReplicas: change("Change replicas", "set-replicas", ({ replicationFactor }) => ({
      about: `Each partition has ${countOf(replicationFactor, "replica")}.`,
      inputs: [{ name: "replicas", title: "Replication factor" }, throttleInput()],
    })),
    copySettings: change("Copy configs", "copy-settings", () => ({
      about: "The target topic's configs are replaced with those of this topic.",
      inputs: [topicInput("to", "Target topic")],
    })),
    empty: change("Delete records", "empty-topic", (details) => ({
      about: `${use(details)} The topic and its configs are kept. Deleted records cannot be restored.`,
      inputs: [
        { name: "which", title: "Delete", kind: "radio", choices: [["all", "all records"], ["old", "the records before a time"]] },
        { name: "before", title: "Before", kind: "time", showIf: ({ which }) => which === "old" },
      ],
      reword: (output) =>
        output
          .replace(/^(Executing records delete operation|Records delete operation completed:)\n/gm, "")
          .replace(/^partition: (\S+)\tlow_watermark: (?:\d+ -> )?(\d+)/gm, "$1, new first offset $2")
          .replaceAll("\t", ": "),
      danger: true,
    })),
    remove: change("Delete topic", "delete-topic", (details) => ({
      about: `${use(details)} Undo recreates the topic with its configs, but its records and offsets are lost.`,
      danger: true,
      next: () => addressOf("topics"),
    }), { class: "danger" }),
  };
}
