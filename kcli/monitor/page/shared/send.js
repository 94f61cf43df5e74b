// The dialogs that send a record: a new one, a changed copy of another one, the same again, or a repaired dead letter.
import { addressOf } from "./address.js";
import { openChange } from "./change.js";
import { el } from "./dom.js";
import { indentJson } from "./format.js";
import { getJson } from "./requests.js";
import { button, headerNames } from "./widgets.js";

const ENCODINGS = [["text", "text"], ["crlf", "text, with CRLF line ends"], ["schema", "JSON, encoded with a schema"], ["base64", "bytes, in base64"], ["null", "null"]];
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

const toBase64 = (text) => btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(""));
const fromBase64 = (text) => new TextDecoder().decode(Uint8Array.from(atob(text), (character) => character.charCodeAt(0)));

// The text that a field has for a content, in the chosen encoding.
function textAs(content, encoding, kind) {
  const text = content.text ?? "";
  if (content.as === "schema") return kind === "lines" ? indentJson(text) : text;
  if ((content.as === "base64") === (encoding === "base64")) return text;
  return encoding === "base64" ? toBase64(text) : fromBase64(text);
}

// A field has only line feeds, and a key's field not even these. A text with other line ends is edited in base64.
function firstEncoding({ as, text }, kind) {
  if (as !== "text" || !(kind === "lines" ? /\r/ : /[\r\n]/).test(text)) return as;
  return kind === "lines" && !/\r(?!\n)|(?<!\r)\n/.test(text) ? "crlf" : "base64";
}

function contentInputs(name, title, content, kind, hint) {
  const encoding = firstEncoding(content, kind);
  const value = textAs(content, encoding, kind);
  const valueFor = (values) => textAs(content, values[`${name}As`] || encoding, kind);
  const encodings = ENCODINGS.filter(([choice]) => choice !== "crlf" || kind === "lines");
  const rows = Math.min(MAX_ROWS, Math.max(MIN_ROWS, value.split("\n").length));
  const choices = schemaChoices(content);
  const hasChoice = (values) => values[`${name}As`] === "schema" && choices.length > 1;
  return [
    { name, title, kind, rows, value, valueFor, hint, showIf: (values) => values[`${name}As`] !== "null" },
    { name: `${name}As`, title: `${title} as`, kind: "select", choices: encodings, value: encoding },
    { name: `${name}Schema`, title: `Schema of the ${name}`, kind: "select", choices, value: choices[0][0], showIf: hasChoice },
  ];
}

function recordLink(output) {
  const [, name, partition, offset] = SENT.exec(output) ?? [];
  const onclick = ({ target }) => target.closest("dialog").close();
  return name && el("a", { href: addressOf("records", { name, partition, offset }), onclick }, "Show the record");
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
      ...contentInputs("key", "Key", record.key, "text", record.json ? null : "none"),
      ...contentInputs("value", "Value", record.value, "lines"),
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

const NOT_REPLAYED = "The dead-letter record stays in its topic and does not count as replayed, so a later replay produces the original.";

// The form for a dead letter: to where it came from, without the headers that describe its failure. If it has no value,
// the form has the record that has failed, which a replay would fetch too.
export async function openRepair(topic, record) {
  const { origin, partition, errorHeaders } = record.letter;
  const place = { name: topic, partition: record.partition, offset: record.offset, ...headerNames() };
  let [source, about] = [record, NOT_REPLAYED];
  if (record.value.text === null) {
    const { record: original, reason } = await getJson("original", place).catch((error) => ({ reason: error.message }));
    source = original ?? record;
    const finding = original ? `This is the original record from ${origin}.` : `Its original was not found in ${origin}, so enter a value. ${reason ?? ""}`;
    about = `The dead-letter record has no value. ${finding} ${NOT_REPLAYED}`;
  }
  openSend(origin, { ...source, partition, leftOut: errorHeaders }, about);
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
