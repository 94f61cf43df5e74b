// One broker: its log directories, settings and log levels.
import { parameter } from "../shared/address.js";
import { openChange } from "../shared/change.js";
import { brokerState, diskUse } from "../shared/columns.js";
import { el, show } from "../shared/dom.js";
import { choicesOf } from "../shared/form.js";
import { formatBytes, formatCount } from "../shared/format.js";
import { RequestError } from "../shared/requests.js";
import { settingsTable } from "../shared/settings.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { heading, rowButton, tile } from "../shared/widgets.js";

const LEVELS = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

const DIRECTORY_COLUMNS = [
  { title: "Directory", field: "path" },
  { title: "Usage", field: "usedBytes", cell: diskUse },
  numberColumn("Disk size", "totalBytes", formatBytes, { wide: true }),
];

const scope = (setting) => [
  {
    name: "scope",
    title: "For",
    kind: "radio",
    choices: [["broker", "this broker"], ["cluster", "all brokers"]],
    value: { "this broker": "broker", "all brokers": "cluster" }[setting.source],
  },
];

function loggerColumns(id) {
  const change = (row) =>
    openChange({
      title: "Change log level",
      about: [el("b", { class: "name" }, row.name), " keeps the new level until the broker is restarted."],
      fields: { form: "log-level", broker: id, setting: row.name },
      inputs: [{ name: "value", title: "Level", kind: "radio", choices: choicesOf(LEVELS), value: row.value }],
    });
  return [
    { title: "Logger", field: "name" },
    { title: "Level", field: "value" },
    actionColumn((row) => rowButton("Change", `the level of ${row.name}`, () => change(row))),
  ];
}

const tiles = (row) => [
  tile("State", brokerState(row), row.address ?? ""),
  tile("Leader of", formatCount(row.leads), "partitions"),
  tile("Replicas", formatCount(row.replicas), `${formatCount(row.replicasOutOfSync)} out of sync`, row.replicasOutOfSync ? "warning" : ""),
  row.rack && tile("Rack", row.rack),
];

export function broker(root) {
  const id = parameter("name");
  const summary = el("div", { class: "tiles" });
  const directories = new Table("Log directories", DIRECTORY_COLUMNS, { id: "directories", empty: "The broker does not report them." });
  const settings = settingsTable({ form: "broker-setting", broker: id }, { scope });
  const loggers = new Table("Log levels", loggerColumns(id), { id: "loggers", pageSize: 8 });
  root.append(heading(`Broker ${id}`), summary, directories.root, settings.root, loggers.root);

  function update(state) {
    const row = state.brokers.find((candidate) => String(candidate.id) === id);
    if (!row) throw new RequestError(`There is no broker ${id}.`, 404);
    show(summary, tiles(row));
    directories.show(row.directories ?? []);
  }
  function load() {
    settings.load("settings", { kind: "broker", name: id });
    loggers.load("settings", { kind: "broker-logger", name: id });
  }
  return { update, load };
}
