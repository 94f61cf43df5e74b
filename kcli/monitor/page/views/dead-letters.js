// The records of a dead letter topic, grouped by where they came from and why they failed, and their replay.
import { addressOf, parameter, setParameters } from "../shared/address.js";
import { el, show } from "../shared/dom.js";
import { withFieldNames } from "../shared/field-names.js";
import { formFields } from "../shared/form.js";
import { countOf, formatCount, formatTime } from "../shared/format.js";
import { openReplay } from "../shared/replay.js";
import { streamJson } from "../shared/requests.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { button, heading, link, note, rowButton, terminalLines, topicTabs } from "../shared/widgets.js";

const MESSAGE_CHARACTERS = 300;

const INPUTS = [
  { name: "since", title: "Since", kind: "time", byDefault: "earliest" },
  { name: "originHeader", title: "Original topic header", help: "If it is not detected." },
  { name: "reasonHeader", title: "Reason header", help: "If it is not detected." },
];

const reason = ({ exception, stage, example }) => [exception ?? "No reason header.", stage && ` (${stage})`, el("small", {}, example.message?.slice(0, MESSAGE_CHARACTERS))];

// selection: a function that returns the topic and the form's values for which the table is shown.
function columns(selection) {
  function buttons({ origin, exception, stage, cause }) {
    const { topic, ...values } = selection();
    const subject = `${exception ?? "records without a reason"}${stage ? ` (${stage})` : ""} from ${origin}`;
    return [
      el("a", { href: addressOf("records", { name: topic, ...values, cause, committed: "yes" }) }, "Records"),
      origin && rowButton("Replay", subject, () => openReplay({ topic, ...values, origin, cause }, `Only ${subject}. `)),
    ];
  }
  return [
    { title: "Reason", field: "exception", cell: reason },
    { title: "From", field: "origin", cell: ({ origin }) => (origin ? link("topic", origin) : "unknown") },
    numberColumn("Count", "count"),
    numberColumn("Replayed", "replayed", formatCount, { wide: true, about: "From the monitor's machine" }),
    numberColumn("Newest", "newestMs", formatTime, { wide: true }),
    actionColumn(buttons),
  ];
}

export function deadLetters(root) {
  const name = parameter("name");
  const form = formFields(INPUTS.map((input) => ({ ...input, value: parameter(input.name) })));
  const readForm = (options) => form.timesRead(options).then(() => ({ topic: name, ...form.values() }));
  let submitted = readForm();
  let selection = null; // of the table that is shown
  const tabs = el("div", {}, topicTabs());
  let controller = null;
  let hasFailed = false;
  const replayAll = button("Replay all", () => openReplay(selection), { hidden: true });
  const table = new Table("Dead letters", columns(() => selection), { empty: "There are none.", actions: [replayAll], stacked: true });

  async function load() {
    controller?.abort();
    const { signal } = (controller = new AbortController());
    replayAll.hidden = true;
    table.showReason("Reading …");
    show(table.footer);
    hasFailed = false;
    const result = {};
    selection = await submitted;
    try {
      for await (const event of streamJson("dead-letters", selection, signal)) Object.assign(result, event);
    } catch (error) {
      if (error.name === "AbortError") return;
      hasFailed = true;
      return table.showReason(withFieldNames(error.message, INPUTS));
    }
    const hasLetters = result.groups.some(({ origin, exception }) => origin || exception);
    if (hasLetters || !result.count) table.show(result.groups);
    else table.showReason(`None of its ${countOf(result.count, "record")} has dead-letter headers. If they use custom headers, enter the names.`);
    replayAll.hidden = !result.groups.some(({ origin }) => origin);
    show(table.footer, hasLetters && result.notices.map((text) => note(withFieldNames(text, INPUTS))), terminalLines(result.line));
  }
  const onsubmit = (event) => {
    event.preventDefault();
    setParameters(form.typedValues(), { remember: true });
    submitted = readForm({ again: true });
    show(tabs, topicTabs());
    load();
  };
  form.root.append(el("button", { type: "submit", class: "primary" }, "Read"));
  root.append(heading(name), tabs, el("section", {}, el("form", { class: "inline", onsubmit }, form.root)), table.root);
  return { load, retry: () => hasFailed && load(), close: () => controller?.abort() };
}
