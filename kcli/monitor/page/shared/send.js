// The dialogs that send a record: a new one, a changed copy of another one, the same again, or a repaired dead letter.
import { addressOf } from "./address.js";
import { openChange } from "./change.js";
import { el } from "./dom.js";
import { indentJson } from "./format.js";
import { getJson } from "./requests.js";
import { button, headerNames } from "./widgets.js";

const TEXT_ENCODINGS = [["text", "text"], ["crlf", "text, with CRLF line ends"]];
const OTHER_ENCODINGS = [["schema", "JSON, encoded with a schema"], ["base64", "bytes, in base64"], ["null", "null"]];
const PARTITIONERS = [["", "the producer's default"], ["murmur2_random", "Java's (murmur2)"], ["consistent_random", "librdkafka's (CRC32)"], ["fnv1a_random", "Sarama's (FNV-1a)"]];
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

// The text that a field has for a content, in the chosen encoding.
function textAs(content, encoding, kind) {
  const text = content.text ?? "";
  if (content.as === "schema") return kind === "lines" ? indentJson(text) : text;
  if (content.as === "base64") return encoding === "base64" ? text : ""; // bytes that are not UTF-8 have no text
  return encoding === "base64" ? toBase64(text) : text;
}

// A field has only line feeds, and a key's field not even these. A text with other line ends is edited in base64.
function firstEncoding({ as, text }, kind) {
  if (as !== "text" || !(kind === "lines" ? /\r/ : /[\r\n]/).test(text)) return as;
  return kind === "lines" && !/\r(?!\n)|(?<!\r)\n/.test(text) ? "crlf" : "base64";
}

function contentInputs(name, title, content, kind, help) {
  const encoding = firstEncoding(content, kind);
  const value = textAs(content, encoding, kind);
  const valueFor = (values) => textAs(content, values[`${name}As`] || encoding, kind);
  const textEncodings = encoding === "base64" ? [] : TEXT_ENCODINGS.filter(([choice]) => choice !== "crlf" || kind === "lines");
  const encodings = [...textEncodings, ...OTHER_ENCODINGS];
  const rows = Math.min(MAX_ROWS, Math.max(MIN_ROWS, value.split("\n").length));
  const choices = schemaChoices(content);
  const hasChoice = (values) => values[`${name}As`] === "schema" && choices.length > 1;
  return [
    { name, title, kind, rows, value, valueFor, help, showIf: (values) => values[`${name}As`] !== "null" },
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

// A record keeps its partition in the same topic, as long as `hasSameKey` is true of the values.
const placeInputs = (topic, record, hasSameKey = () => true) => [
  topicInput("topic", "Topic", topic),
  { name: "partition", title: "Partition", byDefault: "automatic", valueFor: (values) => (values.topic.trim() === topic && hasSameKey(values) ? (record.partition ?? "") : "") },
  { name: "partitioner", title: "Partitioner", kind: "select", choices: PARTITIONERS, showIf: ({ partition }) => !/\d/.test(partition) },
];

// A key or value that was not edited keeps its bytes.
const keepUnedited = (record) => (values, first) => {
  const kept = ["key", "value"].filter((part) => [part, `${part}As`, `${part}Schema`].every((name) => values[name] === first[name]));
  const unsent = Object.fromEntries(kept.map((part) => [part, ""]));
  return { ...unsent, kept: kept.join(), record: kept.length > 0 && record.json };
};

// record: a row of the records' view, or only its `key` and `value`. `leftOut` has the names of headers to omit.
export function openSend(topic, record, about) {
  const keyInputs = contentInputs("key", "Key", record.key, "text", !record.json && "An empty key is sent as null.");
  const hasSameKey = (values) => keyInputs.every(({ name, value }) => values[name] === value);
  openChange({
    title: "Produce record",
    about,
    fields: { form: "send" },
    inputs: [
      ...keyInputs,
      ...contentInputs("value", "Value", record.value, "lines"),
      { name: "headers", title: "Headers", kind: "lines", rows: 2, help: "One on each line, such as source=web.", value: record.headers && headerLines(record) },
      ...placeInputs(topic, record, hasSameKey),
    ],
    derive: record.json && keepUnedited(record),
    after: recordLink,
  });
}

export const openSendAgain = (topic, record) =>
  openChange({
    title: "Produce again",
    about: "The record is produced with the same bytes and headers, and the current time.",
    fields: { form: "send-again", record: record.json },
    inputs: placeInputs(topic, record),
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
