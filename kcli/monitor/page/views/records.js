// The records of a topic: the newest, the oldest, or live; selected like the console consumer's, and shown as they are found.
import { parameter, setParameters } from "../shared/address.js";
import { el, show } from "../shared/dom.js";
import { formFields } from "../shared/form.js";
import { countOf, formatBytes, formatCount, formatTime, indentJson } from "../shared/format.js";
import { streamJson } from "../shared/requests.js";
import { openSend, openSendAgain, sendButton } from "../shared/send.js";
import { badge, button, copyButton, heading, note, terminalLines, topicTabs } from "../shared/widgets.js";

const MAX_SHOWN = 500; // records; the page forgets those that were found first
const SUMMARY_CHARACTERS = 300;
const isNotLive = ({ order }) => order !== "live";

const INPUTS = [
  { name: "text", title: "Text", hint: "anywhere" },
  { name: "key", title: "Key", hint: "exactly" },
  { name: "header", title: "Header", hint: "name=value" },
  { name: "partition", title: "Partition", hint: "all" },
  { name: "order", title: "Show", kind: "select", choices: [["", "newest first"], ["oldest", "oldest first"], ["live", "live"]] },
  { name: "since", title: "Since", kind: "time", hint: "-1h, or a date", showIf: isNotLive },
  { name: "until", title: "Until", kind: "time", hint: "now", showIf: isNotLive },
  { name: "offset", title: "From offset", showIf: (values) => isNotLive(values) && values.partition !== "" },
  { name: "matchCase", title: "Match case", kind: "checkbox" },
  { name: "committed", title: "Only committed", kind: "checkbox" },
];

export function records(root) {
  const name = parameter("name");
  const form = formFields(INPUTS.map((input) => ({ ...input, value: parameter(input.name) })));
  const results = el("section", { "aria-label": "Records" });
  let search = null;

  function start() {
    search?.stop();
    search = new Search({ name, ...form.values() });
    results.replaceChildren(search.root);
    search.run();
  }
  const onsubmit = (event) => {
    event?.preventDefault();
    setParameters({ ...Object.fromEntries(INPUTS.map((input) => [input.name, ""])), ...form.values() }, { remember: true });
    start();
  };
  form.root.append(el("button", { type: "submit", class: "primary" }, "Search"));
  form.root.querySelector("select").onchange = () => onsubmit();
  root.append(heading(name, sendButton(name)), topicTabs(), el("section", {}, el("form", { class: "inline", role: "search", onsubmit }, form.root)), results);
  // A record that was sent belongs at the top of the newest ones; other results stay as they are.
  const load = () => (!search || search.showsNewest) && start();
  return { load, close: () => search?.stop() };
}

class Search {
  constructor(selection) {
    Object.assign(this, { selection, progress: {}, found: 0, notices: new Set(), error: null, line: null, controller: null });
    this.isLive = selection.order === "live";
    this.isFiltered = Boolean(selection.text || selection.key || selection.header);
    this.showsNewest = !this.isFiltered && !selection.order && !selection.until && !selection.offset;
    this.list = el("ol", { class: "records" });
    [this.above, this.below] = [el("div"), el("div")];
    this.root = el("div", {}, this.above, this.list, this.below);
  }

  stop() {
    this.controller?.abort();
  }

  // Search until the monitor pauses, after a page of records; a later call continues there.
  async run() {
    this.controller = new AbortController();
    this.error = null;
    if (this.isLive) this.progress = {};
    this.showProgress();
    try {
      for await (const event of streamJson("records", { ...this.selection, cursor: this.progress.cursor }, this.controller.signal)) this.add(event);
    } catch (error) {
      if (error.name !== "AbortError") this.error = error.message;
    }
    this.controller = null;
    this.showProgress();
  }

  add({ records: rows, notices = [], line, partial, ...progress }) {
    this.isPartial ||= partial;
    this.line ??= line;
    for (const notice of notices) this.notices.add(notice);
    if (rows) {
      this.progress = progress;
      this.found += rows.length;
      for (const row of rows) this.list[this.isLive ? "prepend" : "append"](recordItem(this.selection.name, row));
      while (this.list.children.length > MAX_SHOWN) this.list[this.isLive ? "lastChild" : "firstChild"].remove();
    }
    this.showProgress();
  }

  showProgress() {
    const isRunning = this.controller !== null;
    const canContinue = this.isLive || Boolean(this.progress.cursor);
    const title = this.isLive ? "Follow again" : this.isFiltered ? "Search on" : "Show more";
    const control = () => (isRunning ? button("Stop", () => this.stop()) : canContinue && button(title, () => this.run()));
    const account = this.isLive ? this.liveAccount(isRunning) : this.account(isRunning);
    const forgotten = this.found > MAX_SHOWN ? ` The ${MAX_SHOWN} that were found last are shown.` : "";
    show(
      this.above,
      el("div", { class: "bar" }, el("span", { role: "status", "aria-busy": String(isRunning) }, account, forgotten), control()),
      el("div", {}, this.error && el("p", { class: "trouble", role: "alert" }, this.error), [...this.notices].map((text) => el("p", { class: "notice" }, text))),
    );
    show(this.below, el("div", { class: "bar" }, !this.isLive && this.found > 0 && control()), this.line && terminalLines(this.line));
  }

  // What was searched and what was not: the user has to be able to rely on "none matches".
  account(isRunning) {
    const { searched, total, reached, cursor } = this.progress;
    if (total === undefined) return isRunning ? "Reading …" : "Nothing was searched.";
    const where = this.isPartial ? "the partitions that have a leader" : "this selection";
    if (!total) return `There are no records in ${where}.`;
    const isBackwards = !this.selection.order && !this.selection.offset;
    const time = reached === null || reached < 0 ? "" : `, ${isBackwards ? "back" : "up"} to ${formatTime(reached)}`;
    const scope = cursor ? `${formatCount(searched)} of ${countOf(total, "record")}${time}` : `all ${countOf(total, "record")}${this.isPartial ? ` of ${where}` : ""}`;
    if (!this.isFiltered) return cursor ? `Read ${scope}.` : `${countOf(this.found, "record")}; there are no more in ${where}.`;
    const matches = `${this.found ? formatCount(this.found) : "none"} ${this.found > 1 ? "match" : "matches"}`;
    return `${isRunning ? "Searching" : "Searched"} ${scope}: ${matches}${cursor ? " so far" : ""}.`;
  }

  liveAccount(isRunning) {
    const { searched, skipped } = this.progress;
    if (searched === undefined) return isRunning ? "Connecting …" : "Stopped.";
    const tooFast = skipped ? `; ${formatCount(skipped)} came too fast to be shown` : "";
    const counts = `${countOf(searched, "new record")}${this.isFiltered ? `, ${formatCount(this.found + skipped)} matching` : ""}${tooFast}.`;
    return [isRunning ? badge("good", "live") : "Stopped.", " ", counts];
  }
}

const textOf = ({ text, readable }) => readable ?? text;
const shortened = (content) => (content.text === null ? el("i", { class: "quiet" }, "null") : textOf(content).slice(0, SUMMARY_CHARACTERS));

// One line for each record. Its details are made when it is opened, because most never are.
function recordItem(topic, record) {
  const summary = el(
    "summary",
    {},
    el("time", {}, formatTime(record.time)),
    el("span", { class: "place", title: "Partition and offset" }, `${record.partition}:${record.offset}`),
    el("span", { class: "key" }, shortened(record.key)),
    el("span", { class: "value" }, shortened(record.value)),
  );
  const details = el("details", {}, summary);
  details.addEventListener("toggle", () => details.append(recordDetails(topic, record)), { once: true });
  return el("li", {}, details);
}

// A large record has arrived with the beginnings of its texts only.
async function wholeRecord(topic, record) {
  if (record.json) return record;
  for await (const { records: rows } of streamJson("records", { name: topic, partition: record.partition, offset: record.offset, single: true })) {
    if (rows?.[0]?.offset === record.offset) return rows[0];
  }
  throw new Error("The record has been deleted.");
}

function recordDetails(topic, record) {
  const root = el("div", { class: "record" });
  const withWhole = (use) => () => wholeRecord(topic, record).then(use, (error) => root.append(el("p", { class: "trouble" }, error.message)));
  const encoding = ({ as, schema }) => (as === "base64" ? " (not UTF-8)" : schema ? ` (${Object.values(schema).join(" ")})` : "");
  const part = (title, content) =>
    content.text !== null && [el("h3", {}, title, encoding(content)), el("pre", { tabindex: 0 }, indentJson(textOf(content)))];
  const header = (row) => el("div", {}, el("b", {}, row.name), ": ", textOf(row) ?? "null");
  show(
    root,
    part("Key", record.key),
    part("Value", record.value),
    record.headers.length > 0 && [el("h3", {}, "Headers"), el("pre", {}, record.headers.map(header))],
    note(`Partition ${record.partition}, offset ${record.offset}, ${formatBytes(record.bytes)}.`),
    el(
      "div",
      { class: "bar" },
      !record.json && button("Show all of it", withWhole((whole) => root.replaceWith(recordDetails(topic, whole)))),
      copyButton("Copy as JSON", async () => (await wholeRecord(topic, record)).json),
      copyButton("Copy the kcli line", record.line),
      button("Send again", withWhole((whole) => openSendAgain(topic, whole))),
      button("Edit and send", withWhole((whole) => openSend(topic, whole))),
    ),
  );
  return root;
}
