// The dialogs that send a record: a new one, a changed copy of another one, the same again, or a repaired dead letter.
import { addressOf } from "./address.js";
import { openChange } from "./change.js";
import { el } from "./dom.js";
import { indentJson } from "./format.js";
import { getJson } from "./requests.js";
import { button } from "./widgets.js";

const ENCODINGS = [["text", "text"], ["schema", "JSON, encoded with a schema"], ["base64", "bytes, in base64"], ["null", "null"]];
const SCHEMA_HEADER = /^__(key|value)_schema_id$/;
const SENT = /^Sent to (\S+)-(\d+), offset (\d+)\.$/m;
const MIN_ROWS = 6;
const MAX_ROWS = 14;

export const topicInput = (name, title, value) => ({ name, title, value, suggestions: getJson("topic-names").then(({ names }) => names, () => []) });

// The record's own schema comes first: the topic may have another one, or none.
function schemaChoices({ schema }) {
  const own = schema?.id ? [[[schema.id, schema.message].filter(Boolean).join(" "), `this record's: ${Object.values(schema).join(" ")}`]] : [];
  return [...own, ["", "the topic's latest"]];
}

function contentInputs(name, title, content, kind, hint) {
  const value = content.as === "schema" && kind === "lines" ? indentJson(content.text) : content.text;
  const rows = Math.min(MAX_ROWS, Math.max(MIN_ROWS, (value ?? "").split("\n").length));
  const choices = schemaChoices(content);
  const hasChoice = (values) => values[`${name}As`] === "schema" && choices.length > 1;
  return [
    { name, title, kind, rows, value, hint, showIf: (values) => values[`${name}As`] !== "null" },
    { name: `${name}As`, title: `${title} as`, kind: "select", choices: ENCODINGS, value: content.as },
    { name: `${name}Schema`, title: `Schema of the ${name}`, kind: "select", choices, value: choices[0][0], showIf: hasChoice },
  ];
}

function recordLink(output) {
  const [, name, partition, offset] = SENT.exec(output) ?? [];
  const onclick = ({ target }) => target.closest("dialog").close();
  return name && el("a", { href: addressOf("records", { name, partition, offset }), onclick }, "Show the record");
}

// A field would change line breaks in a key, and carriage returns anywhere: such a text is edited in base64.
function editable(content, unsafe) {
  if (content.as !== "text" || !unsafe.test(content.text)) return content;
  const bytes = Array.from(new TextEncoder().encode(content.text), (byte) => String.fromCharCode(byte));
  return { as: "base64", text: btoa(bytes.join("")) };
}

function headerLines({ headers, json, leftOut = [] }) {
  const isOwn = (name) => !SCHEMA_HEADER.test(name) && !leftOut.includes(name);
  const own = headers.filter(({ name }) => isOwn(name));
  const isPlain = ({ name, text, as }) => as === "text" && /^[^\s=[\\][^\s=\\]*$/.test(name) && /^(\S(.*\S)?)?$/.test(text) && !/\p{Cc}/u.test(name + text);
  if (own.every(isPlain)) return own.map(({ name, text }) => `${name}=${text}`).join("\n");
  return JSON.stringify(JSON.parse(json).headers.filter(({ key }) => isOwn(key)));
}

// A key or value that was not edited keeps its bytes. Such a key also keeps its partition, in the same topic.
const keepUnedited = (topic, record) => (values, first) => {
  const kept = ["key", "value"].filter((part) => [part, `${part}As`, `${part}Schema`].every((name) => values[name] === first[name]));
  const keepsPartition = kept.includes("key") && values.topic.trim() === topic && !values.partition.trim();
  const unsent = Object.fromEntries(kept.map((part) => [part, ""]));
  return { ...unsent, kept: kept.join(), record: kept.length > 0 && record.json, partition: keepsPartition ? record.partition : values.partition };
};

// record: a row of the records' view, or only its `key` and `value`. `leftOut` has the names of headers to omit.
export function openSend(topic, record, about) {
  const ownPartition = Number.isInteger(record.partition) && `An unedited key stays in partition ${record.partition} of ${topic}.`;
  openChange({
    title: "Produce record",
    about,
    fields: { form: "send" },
    inputs: [
      ...contentInputs("key", "Key", editable(record.key, /[\r\n]/), "text", record.json ? null : "none"),
      ...contentInputs("value", "Value", editable(record.value, /\r/), "lines"),
      { name: "headers", title: "Headers", kind: "lines", rows: 2, hint: "source=web", value: record.headers && headerLines(record) },
      topicInput("topic", "Topic", topic),
      { name: "partition", title: "Partition", hint: "by the key", help: ownPartition },
    ],
    derive: record.json && keepUnedited(topic, record),
    after: recordLink,
  });
}

export const openSendAgain = (topic, record) =>
  openChange({
    title: "Produce again",
    about: "The record is produced with the same bytes and headers, and the current time. It keeps its partition in this topic; in another topic, it is partitioned by key.",
    fields: { form: "send-again", record: record.json },
    inputs: [topicInput("topic", "Topic", topic)],
    after: recordLink,
  });

// The form for a dead letter: to where it came from, without the headers that describe its failure.
export function openRepair(record) {
  const { origin, partition, errorHeaders } = record.letter;
  openSend(origin, { ...record, partition, leftOut: errorHeaders }, "The dead-letter record stays in its topic and does not count as replayed, so a later replay produces the original.");
}

// If the topic has schemas, they are chosen, so that no record is sent that its consumers cannot read.
export const sendButton = (topic) =>
  button("Produce record", async () => {
    const { rows } = await getJson("schemas", { name: topic }).catch(() => ({}));
    const content = (part) => {
      const schema = rows?.find(({ subject }) => subject === `${topic}-${part}`);
      return { as: schema ? "schema" : "text", text: schema?.example ?? "" };
    };
    openSend(topic, { key: content("key"), value: content("value") });
  });
