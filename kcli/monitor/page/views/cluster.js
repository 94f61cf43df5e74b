// The cluster as a whole: partitions that move to other brokers, the quorum of controllers, and features.
import { throttleInput } from "../shared/balance.js";
import { changeButton, openChange } from "../shared/change.js";
import { el, show } from "../shared/dom.js";
import { countOf, formatBytes, formatCount, formatPercent, formatTime } from "../shared/format.js";
import { getJson } from "../shared/requests.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { badge, commandLine, heading, link, note, rowButton } from "../shared/widgets.js";

const ids = (brokers) => brokers.join(", ") || "–";
const progress = (share) => [share !== null && el("progress", { value: share, "aria-hidden": "true" }), " ", formatPercent(share)];

const MOVE_COLUMNS = [
  { title: "Topic", field: "topic", cell: (row) => link("topic", row.topic) },
  numberColumn("Partition", "partition", String),
  { title: "To broker", field: "adding", format: ids },
  { title: "From broker", field: "removing", format: ids, wide: true },
  numberColumn("Size", "bytes", formatBytes, { wide: true }),
  numberColumn("Copied", "progress", progress),
];

function cordonNotice({ broker, directory, line }) {
  const subject = directory === null ? `Broker ${broker}` : `Directory ${directory} of broker ${broker}`;
  return [el("p", { class: "notice" }, `${subject} is cordoned, so it gets no new replicas. To remove the cordon, undo its drain in Changes, or run:`), commandLine(line)];
}

const controllerRole = (row) => {
  if (row.isLeader) return badge("good", "active");
  if (row.late) return row.voter ? badge("critical", "down or behind") : badge("warning", "observer, down or behind");
  return row.voter ? "follower" : "observer";
};

const CONTROLLER_COLUMNS = [
  { title: "Node", field: "id" },
  { title: "Role", field: "isLeader", cell: controllerRole },
  numberColumn("Lag", "lag", formatCount, { about: "Records of the metadata log" }),
  { title: "Caught up", field: "lastCaughtUp", format: formatTime, wide: true },
];

function showQuorum(table, { quorum, controllersAnswer, trouble }) {
  if (trouble) table.showReason("It is unknown while the cluster does not answer.");
  else if (!controllersAnswer) table.showReason([badge("critical", "no leader"), " Too few controllers answer to elect one."]);
  else table.show(quorum?.nodes.map((node) => ({ ...node, isLeader: node.id === quorum.leader })) ?? []);
}

const drain = () => ({
  about: "Moves all replicas away from these brokers. Each is copied once, and nothing else moves. An unfinished drain continues with its throttle, unless you enter one.",
  fields: { form: "drain" },
  inputs: [{ name: "brokers", title: "Brokers", help: "Their ids, such as 3, 4." }, throttleInput()],
});

const balance = () => ({
  about: "Evens out disk usage, traffic, leaders and topics across the brokers, copying as little data as possible.",
  fields: { form: "balance" },
  inputs: [{ name: "leaders", title: "Leaders only (no data movement)", kind: "checkbox" }, { ...throttleInput(), showIf: ({ leaders }) => !leaders }],
});

const stopMoves = () => ({
  about: "The partitions keep their former replicas. If kcli reassign is running in a terminal, stop it too, or it will continue with its next batch.",
  fields: { form: "stop-moves" },
});

const changeFeature = ({ name, level, levels }) =>
  openChange({
    title: `Change ${name}`,
    confirm: "Change",
    about: "Some features, including metadata.version, cannot be downgraded.",
    fields: { form: "feature", feature: name, current: level },
    inputs: [{ name: "level", title: "Level", kind: "select", value: level, choices: levels.map((row) => [row.level, row.name]) }],
  });

const FEATURE_COLUMNS = [
  { title: "Feature", field: "name" },
  { title: "Level", field: "level", cell: (row) => (row.level ? row.levelName : "off") },
  { title: "Supported", cell: ({ levels }) => `${levels[0].name} to ${levels.at(-1).name}`, wide: true },
  actionColumn((row) => rowButton("Change", row.name, () => changeFeature(row))),
];

export function cluster(root) {
  const identity = el("p", { class: "quiet" }, " ");
  const stop = changeButton("Stop reassignments", stopMoves, { hidden: true, class: "danger" });
  const actions = [changeButton("Drain brokers", drain), changeButton("Balance", balance), stop];
  const moves = new Table("Reassignments", MOVE_COLUMNS, { id: "moves", empty: "No reassignments are in progress.", actions });
  const quorum = new Table("Quorum", CONTROLLER_COLUMNS, { id: "quorum", empty: "The cluster does not report it." });
  const features = new Table("Features", FEATURE_COLUMNS, { id: "features" });
  root.append(heading("Cluster"), identity, moves.root, quorum.root, features.root);

  async function update(state) {
    show(identity, "Its id is ", el("b", { class: "name" }, state.clusterId ?? "unknown"), ".");
    showQuorum(quorum, state);
    show(quorum.footer, state.quorum && note(`Epoch ${formatCount(state.quorum.epoch)}, metadata up to offset ${formatCount(state.quorum.highWatermark)}.`));
    const { moves: rows, total, cordons } = await getJson("moves");
    if (state.trouble && !total) moves.showReason("They are unknown while the cluster does not answer.");
    else if (rows) moves.show(rows);
    else moves.showReason("The cluster does not report them.");
    show(moves.footer, total > rows?.length && note(`${countOf(total, "partition")} are being reassigned; the first ${formatCount(rows.length)} are listed.`), cordons.map(cordonNotice));
    stop.hidden = !total;
  }
  return { update, load: () => features.load("features") };
}
