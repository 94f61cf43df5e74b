// Alerts: active ones, those that were sent, and the rules.
import { el, show } from "../shared/dom.js";
import { UNKNOWN, formatTime } from "../shared/format.js";
import { getJson } from "../shared/requests.js";
import { Table, numberColumn } from "../shared/table.js";
import { badge, commandLine, heading, section } from "../shared/widgets.js";

const ACTIVE_COLUMNS = [
  { title: "Alert", field: "text" },
  { title: "Since", field: "since", format: formatTime },
  { title: "Sent", field: "told", format: (told) => (told ? "yes" : "not yet") },
];

const SENT_COLUMNS = [
  { title: "Alert", field: "text" },
  { title: "Time", field: "time", format: formatTime },
  { title: "State", field: "state", format: (state) => badge(state === "begun" ? "critical" : "good", state) },
];

const filter = (row) => {
  if (row.when === "silent") return row.topic;
  return ["lag", "behind"].includes(row.when) ? row.group : "–";
};

const RULE_COLUMNS = [
  { title: "Condition", field: "when" },
  numberColumn("Above", "above", (above) => (above ? above.toLocaleString("en", { maximumFractionDigits: 20 }) : UNKNOWN)),
  { title: "For", cell: filter },
  { title: "Duration", field: "lasting", format: (seconds) => (seconds === null ? "default" : `${seconds} s`), wide: true },
];

const EXAMPLE = `rules:
  - { when: lag, above: 10000, group: ".*" }  # records that a group has not read yet
  - { when: behind, above: 300 }              # seconds that the oldest unread record has been waiting
  - { when: without leader }                  # partitions; also: out of sync, disk, silent, no controller
  - { when: no answer }                       # the cluster cannot be reached
lasting: 30                                   # seconds that a condition must last before an alert is sent
webhook: https://hooks.example/kafka          # or command: [PROGRAM, ARGUMENT], or mail: { from: ..., to: [...] }
`;

const introduction = (command) =>
  section(
    "No rules",
    el("p", {}, "The monitor can send alerts when a condition persists. Save this file, edit it, and start the monitor with it:"),
    el("pre", { tabindex: 0 }, EXAMPLE),
    commandLine(command),
  );

export function alerts(root) {
  const active = new Table("Active alerts", ACTIVE_COLUMNS, { id: "active" });
  const sent = new Table("Sent since the monitor started", SENT_COLUMNS, { id: "sent" });
  const rules = new Table("Rules", RULE_COLUMNS, { id: "rules" });
  const [help, tables] = [el("div"), el("div", { hidden: true }, active.root, sent.root, rules.root)];
  root.append(heading("Alerts"), help, tables);

  async function update() {
    const response = await getJson("alerts");
    if (response.rules === null) return show(help, introduction(response.start));
    tables.hidden = false;
    active.show(response.standing);
    sent.show(response.told);
    rules.show(response.rules);
  }
  return { update, isLocal: true };
}
