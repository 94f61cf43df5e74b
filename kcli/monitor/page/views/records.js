// The records of a topic: the newest, the oldest, or live; selected like the console consumer's, and shown as they are found.
import { parameter, setParameters } from "../shared/address.js";
import { el, show } from "../shared/dom.js";
import { formFields } from "../shared/form.js";
import { countOf, formatBytes, formatCount, formatTime, indentJson } from "../shared/format.js";
import { excerpt, highlighted, textPattern } from "../shared/matches.js";
import { getJson, reserveConnection, streamJson } from "../shared/requests.js";
import { openReplay } from "../shared/replay.js";
import { openRepair, openSend, openSendAgain, sendButton } from "../shared/send.js";
import { badge, button, copyButton, headerNames, heading, note, terminalLines, topicTabs } from "../shared/widgets.js";

const MAX_SHOWN = 500; // records; the page forgets those that were found first
const SUMMARY_CHARACTERS = 300;
const NAMED_PLACES = 3; // of values without a schema
const ORDERS = [["", "newest first"], ["oldest", "oldest first"], ["live", "live"]];
const isNotLive = ({ order }) => order !== "live";

const INPUTS = [
  { name: "text", title: "Text", help: "Anywhere in the record." },
  { name: "key", title: "Key", help: "The whole key." },
  { name: "header", title: "Header", help: "As name=value." },
  { name: "partition", title: "Partition", byDefault: "all" },
  { name: "offset", title: "From offset", help: "In that partition.", showIf: isNotLive },
  // From an offset, records are read forwards.
  { name: "order", title: "Show", kind: "select", choices: ({ offset }) => (offset.trim() ? ORDERS.slice(1) : ORDERS) },
  { name: "since", title: "Since", kind: "time", byDefault: "earliest", showIf: isNotLive },
  { name: "until", title: "Until", kind: "time", byDefault: "latest", start: "since", showIf: isNotLive },
  { name: "matchCase", title: "Match case", kind: "checkbox" },
  { name: "committed", title: "Read committed", kind: "checkbox" },
];

// A row of the dead letters links to the records of its cause.
const causeInput = (cause) => ({ name: "cause", title: "Cause", kind: "select", choices: [[cause, "that of the row"], ["", "any"]] });

export function records(root) {
  const name = parameter("name");
  const inputs = parameter("cause") ? [...INPUTS, causeInput(parameter("cause"))] : INPUTS;
  const form = formFields(inputs.map((input) => ({ ...input, value: parameter(input.name) })));
  const results = el("section", { "aria-label": "Records" });
  const hasSchema = getJson("schemas", { name }).then(({ rows }) => rows?.some(({ subject }) => subject === `${name}-value`), () => false);
  let search = null;
  const readForm = (options) => form.timesRead(options).then(form.values);
  let submitted = readForm();

  async function start() {
    const values = await submitted;
    if (listening.signal.aborted) return;
    search?.stop();
    search = new Search({ name, ...headerNames(), ...values });
    results.replaceChildren(search.root);
    search.run();
    hasSchema.then((isTrue) => isTrue && search.expectSchemas());
  }
  const onsubmit = (event) => {
    event?.preventDefault();
    setParameters({ ...Object.fromEntries(INPUTS.map((input) => [input.name, ""])), ...form.typedValues() }, { remember: true });
    submitted = readForm({ again: true });
    start();
  };
  form.root.append(el("button", { type: "submit", class: "primary" }, "Search"));
  form.root.querySelector("select").onchange = () => onsubmit();
  root.append(heading(name, sendButton(name)), topicTabs(), el("section", {}, el("form", { class: "inline", role: "search", onsubmit }, form.root)), results);
  // A record that was sent may belong among the results, but a search that the user has continued is not repeated.
  const load = () => !search?.isLive && !search?.isContinued && start();
  const resume = () => !document.hidden && search?.isPaused && search.run();
  const listening = new AbortController();
  for (const name of ["focus", "visibilitychange"]) addEventListener(name, resume, { signal: listening.signal });

  function close() {
    listening.abort();
    search?.stop();
  }
  return { load, retry: () => search?.error && search.run(), close };
}

class Search {
  constructor(selection) {
    Object.assign(this, { selection, progress: {}, earlier: { searched: 0, skipped: 0 }, found: 0, notices: new Set(), error: null, line: null, controller: null });
    this.isLive = selection.order === "live";
    this.isFiltered = Boolean(selection.text || selection.key || selection.header || selection.cause);
    this.pattern = textPattern(selection.text, selection.matchCase);
    this.withoutSchema = { count: 0, places: [] };
    this.list = el("ol", { class: "records" });
    const titles = [["time", "Time"], ["partition", "Partition"], ["offset", "Offset"], ["key", "Key"], ["content", "Value"]];
    this.head = el("div", { class: "records-head", "aria-hidden": "true", hidden: true }, titles.map(([name, title]) => el("span", { class: name }, title)));
    [this.above, this.below] = [el("div"), el("div")];
    this.root = el("div", {}, this.above, this.head, this.list, this.below);
  }

  // Among values with a schema, those without one are marked: consumers often fail at them.
  expectSchemas() {
    this.expectsSchemas = true;
    this.list.classList.add("with-schemas");
    this.showProgress();
  }

  stop() {
    this.controller?.abort();
  }

  // Search until the monitor pauses, after a page of records; a later call continues there.
  async run() {
    this.controller = new AbortController();
    this.error = null;
    this.isPaused = false;
    this.isContinued = Boolean(this.progress.cursor);
    if (this.isLive) {
      this.earlier = this.liveCounts();
      this.progress = { cursor: this.progress.cursor };
    }
    this.showProgress();
    const reading = this.read();
    if (this.isLive) reserveConnection(reading, () => this.pause());
    await reading;
    this.controller = null;
    this.showProgress();
  }

  async read() {
    try {
      for await (const event of streamJson("records", { ...this.selection, cursor: this.progress.cursor }, this.controller.signal)) this.add(event);
    } catch (error) {
      if (error.name !== "AbortError") this.error = error.message;
    }
  }

  // Another tab needs the connection. This one catches up when the user returns to it.
  pause() {
    this.isPaused = true;
    this.stop();
  }

  liveCounts() {
    const { searched = 0, skipped = 0 } = this.progress;
    return { searched: this.earlier.searched + searched, skipped: this.earlier.skipped + skipped };
  }

  add({ records: rows, notices = [], line, partial, ...progress }) {
    // Live records are inserted above an opened one, which must stay where it is on the screen.
    const opened = [...this.list.querySelectorAll("details[open]")].find(isOnScreen);
    const top = opened?.getBoundingClientRect().top;
    this.isPartial ||= partial;
    this.line ??= line;
    for (const notice of notices) this.notices.add(notice);
    if (rows) {
      this.progress = progress;
      this.found += rows.length;
      for (const row of rows) this.addRow(row);
      this.forgetOldest();
    }
    this.showProgress();
    if (opened && this.isLive) scrollBy(0, opened.getBoundingClientRect().top - top);
  }

  // A record that the user has opened is kept.
  forgetOldest() {
    const closed = [...this.list.children].filter((item) => !item.firstChild.open);
    const surplus = Math.max(0, this.list.children.length - MAX_SHOWN);
    for (const item of (this.isLive ? closed.reverse() : closed).slice(0, surplus)) item.remove();
  }

  addRow(row) {
    this.head.hidden = false;
    this.list[this.isLive ? "prepend" : "append"](recordItem(this.selection.name, row, this.pattern));
    if (row.value.schema && !this.expectsSchemas) this.expectSchemas();
    if (lacksSchema(row.value) && this.withoutSchema.count++ < NAMED_PLACES) this.withoutSchema.places.push(`partition ${row.partition}, offset ${row.offset}`);
  }

  schemaNotices() {
    const { count, places } = this.withoutSchema;
    if (!count || !this.expectsSchemas) return [];
    return [`${formatCount(count)} of ${countOf(this.found, "value")} ${count === 1 ? "has" : "have"} no schema: ${places.join("; ")}${count > places.length ? "; …" : "."}`];
  }

  showProgress() {
    const isRunning = this.controller !== null;
    const canContinue = this.isLive || Boolean(this.progress.cursor);
    const title = this.isLive ? "Follow again" : this.isFiltered ? "Continue" : "Show more";
    // Each button has a place of its own, before the text that changes its length.
    const proceed = () => button(title, () => this.controller || this.run(), { "aria-disabled": String(isRunning) });
    const controls = () => el("span", { class: "actions", hidden: !isRunning && !canContinue }, proceed(), isRunning && button("Stop", () => this.stop()));
    const account = this.isLive ? this.liveAccount(isRunning) : this.account(isRunning);
    const forgotten = this.found > MAX_SHOWN ? ` The ${MAX_SHOWN} that were found last are shown.` : "";
    show(
      this.above,
      el("div", { class: "bar" }, controls(), el("span", { role: "status", "aria-busy": String(isRunning) }, account, forgotten)),
      el("div", {}, this.error && el("p", { class: "trouble", role: "alert" }, this.error), [...this.schemaNotices(), ...this.notices, ...((isRunning && this.progress.troubles) || [])].map((text) => el("p", { class: "notice" }, text))),
    );
    show(this.below, el("div", { class: "bar" }, !this.isLive && this.found > 0 && controls()), this.line && terminalLines(this.line));
  }

  // What was searched and what was not: the user has to be able to rely on "none matches".
  account(isRunning) {
    const { searched, total, reached, cursor } = this.progress;
    if (total === undefined) return isRunning ? "Reading …" : "Nothing was searched.";
    const where = this.isPartial ? "the partitions that have a leader" : "this selection";
    if (!total) return `There are no records in ${where}.`;
    const isBackwards = !this.selection.order && !this.selection.offset;
    const time = reached === null || reached < 0 ? "" : `, ${isBackwards ? "back" : "up"} to ${formatTime(reached)}`;
    const scope = cursor ? `${formatCount(searched)} of ${countOf(total, "record")}${time}` : `${total > 1 ? "all " : ""}${countOf(total, "record")}${this.isPartial ? ` of ${where}` : ""}`;
    if (!this.isFiltered) return cursor ? `Read ${scope}.` : `${countOf(this.found, "record")}; there are no more in ${where}.`;
    const matches = `${this.found ? formatCount(this.found) : "no"} ${this.found === 1 ? "match" : "matches"}`;
    return `${isRunning ? "Searching" : "Searched"} ${scope}: ${matches}${cursor ? " so far" : ""}.`;
  }

  liveAccount(isRunning) {
    const { searched, skipped } = this.liveCounts();
    const stopped = this.isPaused ? "Paused while other tabs are live." : "Stopped.";
    if (this.progress.searched === undefined) return isRunning ? "Connecting …" : stopped;
    const tooFast = skipped ? `; ${formatCount(skipped)} came too fast to be shown` : "";
    const counts = `${countOf(searched, "new record")}${this.isFiltered ? `, ${formatCount(this.found + skipped)} matching` : ""}${tooFast}.`;
    return [isRunning ? badge("good", "live") : stopped, " ", counts];
  }
}

function isOnScreen(element) {
  const { top, bottom } = element.getBoundingClientRect();
  return bottom > 0 && top < innerHeight;
}

const textOf = ({ text, readable }) => readable ?? text;
// Tabs and CRLF, as in a stack trace, would be shown as escapes.
const withIndents = (text) => text.replaceAll("\t", "    ").replaceAll("\r\n", "\n");
const lacksSchema = ({ text, namesSchema }) => text !== null && !namesSchema;

function schemaBadge(content) {
  if (lacksSchema(content)) return el("span", { class: "badge warning no-schema" }, "no schema");
  return content.namesSchema && !content.schema && badge("critical", "not decoded");
}

// One line for each record. Its details are made when it is opened, because most never are.
function recordItem(topic, record, pattern) {
  const shortened = (content) => (content.text === null ? el("i", { class: "quiet" }, "null") : excerpt(textOf(content), pattern, SUMMARY_CHARACTERS));
  const matches = (...texts) => texts.some((text) => pattern?.test(text ?? ""));
  // If only a header has the text, the line shows that header.
  const header = !matches(textOf(record.key), textOf(record.value)) && record.headers.find((row) => matches(row.name, textOf(row)));
  const summary = el(
    "summary",
    {},
    el("time", {}, formatTime(record.time)),
    el("span", { class: "partition" }, record.partition),
    el("span", { class: "offset" }, record.offset),
    el("span", { class: "key" }, shortened(record.key)),
    el(
      "span",
      { class: "content" },
      schemaBadge(record.value),
      header && el("span", { class: "badge" }, "header ", highlighted(header.name, pattern), ": ", shortened(header)),
      el("span", { class: "value" }, shortened(record.value)),
    ),
  );
  const details = el("details", {}, summary);
  details.addEventListener("toggle", () => details.append(recordDetails(topic, record, pattern)), { once: true });
  return el("li", {}, details);
}

// A large record has arrived with the beginnings of its texts only.
async function wholeRecord(topic, record) {
  if (record.json) return record;
  for await (const { records: rows } of streamJson("records", { name: topic, partition: record.partition, offset: record.offset, single: true, ...headerNames() })) {
    if (rows?.[0]?.offset === record.offset) return rows[0];
  }
  throw new Error("The record has been deleted.");
}

function recordDetails(topic, record, pattern) {
  const root = el("div", { class: "record" });
  const withWhole = (use) => () => wholeRecord(topic, record).then(use, (error) => root.append(el("p", { class: "trouble" }, error.message)));
  const encoding = ({ as, schema }) => (as === "base64" ? " (not UTF-8)" : schema ? ` (${Object.values(schema).join(" ")})` : "");
  const part = (title, content, mark) =>
    content.text !== null && [el("h3", {}, title, encoding(content), " ", mark), el("pre", { tabindex: 0 }, highlighted(withIndents(indentJson(textOf(content))), pattern))];
  const header = (row) => el("div", {}, el("b", {}, highlighted(row.name, pattern)), ": ", highlighted(withIndents(textOf(row) ?? "null"), pattern));
  const letter = { topic, partition: record.partition, offset: record.offset, ...headerNames() };
  show(
    root,
    part("Key", record.key),
    part("Value", record.value, schemaBadge(record.value)),
    record.headers.length > 0 && [el("h3", {}, "Headers"), el("pre", {}, record.headers.map(header))],
    note(`Partition ${record.partition}, offset ${record.offset}, ${formatBytes(record.bytes)}.`),
    el(
      "div",
      { class: "bar" },
      !record.json && button("Show full record", withWhole((whole) => root.replaceWith(recordDetails(topic, whole, pattern)))),
      copyButton("Copy as JSON", async () => (await wholeRecord(topic, record)).json),
      copyButton("Copy as command", record.line),
      button("Produce again", withWhole((whole) => openSendAgain(topic, whole))),
      button("Edit and produce", withWhole((whole) => openSend(topic, whole))),
      record.letter && [
        button(`Replay to ${record.letter.origin}`, () => openReplay(letter)),
        button(`Repair and produce to ${record.letter.origin}`, withWhole((whole) => openRepair(topic, whole))),
      ],
    ),
  );
  return root;
}
