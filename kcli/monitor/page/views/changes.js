// The audit log: who has changed what from this page, with undo.
import { STATES, changeButton, openCommand, openUndo } from "../shared/change.js";
import { el, show } from "../shared/dom.js";
import { formatTime } from "../shared/format.js";
import { session } from "../shared/requests.js";
import { Table, actionColumn } from "../shared/table.js";
import { badge, heading, note, rowButton } from "../shared/widgets.js";

const buttons = ({ id, command, hasOutput, undo, isUndone }) => [
  hasOutput && !session.readOnly && rowButton("Show", `the output of ${command}`, () => openCommand(id)),
  isUndone ? badge("neutral", "undone") : undo && rowButton("Undo", command, () => openUndo(undo)),
];

const COLUMNS = [
  { title: "Command", field: "command", cell: (row) => [el("code", {}, row.command), row.target && el("small", {}, "Target: ", row.target), row.summary.map((sentence) => el("small", {}, sentence)), el("small", { class: "narrow" }, `${row.user}, ${formatTime(row.time)}`)] },
  { title: "User", field: "user", cell: (row) => el("span", { class: "user", title: row.address }, row.user), wide: true },
  { title: "Time", field: "time", format: formatTime, number: true, wide: true },
  { title: "Result", field: "event", cell: (row) => badge(...(STATES[row.event] ?? STATES.unknown)) },
  actionColumn(buttons),
];

const JOURNALS = [
  ["topics", "topics"],
  ["configs", "configs and quotas"],
  ["acls", "ACLs"],
  ["consumer-groups", "offsets"],
  ["reassign-partitions", "replicas"],
  ["features", "features"],
];

const undoLast = () => ({
  confirm: "Undo",
  about: "This includes changes made in a terminal by the user who runs the monitor, on the same machine.",
  fields: { form: "undo" },
  inputs: [{ name: "journal", title: "The last change of", kind: "radio", choices: JOURNALS }],
});

export function changes(root) {
  const table = new Table("Commands that this page has run", COLUMNS, { pageSize: 50, stacked: true, empty: "Nothing has been changed from this page." });
  const file = el("div");
  root.append(heading("Changes", changeButton("Undo the last change", undoLast)), table.root, file);

  async function update() {
    const response = await table.load("changes");
    show(file, response && note("The whole audit log is in ", el("code", {}, response.file), "."));
  }
  return { update, isLocal: true };
}
