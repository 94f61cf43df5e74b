// The dialogs that send a record: a new one, a changed copy of another one, or the same again.
import { openChange } from "./change.js";
import { getJson } from "./requests.js";
import { button } from "./widgets.js";

const ENCODINGS = [["text", "text"], ["schema", "JSON, encoded with the topic's schema"], ["base64", "bytes, in base64"], ["null", "null"]];
const SCHEMA_HEADER = /^__(key|value)_schema_id$/;

const contentInputs = (name, title, content, kind) => [
  { name, title, kind, rows: 6, value: content.text, hint: name === "key" && "none", showIf: (values) => values[`${name}As`] !== "null" },
  { name: `${name}As`, title: `${title} as`, kind: "select", choices: ENCODINGS, value: content.as },
];

// A field would change line breaks in a key, and carriage returns anywhere: such a text is edited in base64.
function editable(content, unsafe) {
  if (content.as !== "text" || !unsafe.test(content.text)) return content;
  const bytes = Array.from(new TextEncoder().encode(content.text), (byte) => String.fromCharCode(byte));
  return { as: "base64", text: btoa(bytes.join("")) };
}

function headerLines({ headers, json }) {
  const own = headers.filter(({ name }) => !SCHEMA_HEADER.test(name));
  const isPlain = ({ name, text, as }) => as === "text" && /^[^\s=[][^\s=]*$/.test(name) && /^(\S(.*\S)?)?$/.test(text);
  if (own.every(isPlain)) return own.map(({ name, text }) => `${name}=${text}`).join("\n");
  return JSON.stringify(JSON.parse(json).headers.filter(({ key }) => !SCHEMA_HEADER.test(key)));
}

// record: a row of the records' view, or only its `key` and `value`.
export function openSend(topic, record) {
  openChange({
    title: "Send record",
    fields: { form: "send", topic },
    inputs: [
      ...contentInputs("key", "Key", editable(record.key, /[\r\n]/), "text"),
      ...contentInputs("value", "Value", editable(record.value, /\r/), "lines"),
      { name: "headers", title: "Headers", kind: "lines", rows: 2, hint: "source=web", value: record.headers && headerLines(record) },
      { name: "partition", title: "Partition", hint: "by the key", value: record.partition },
    ],
  });
}

export const openSendAgain = (topic, record) =>
  openChange({
    title: "Send again",
    about: "The record is sent with the same bytes and headers, to the same partition, with the present time.",
    fields: { form: "send-again", topic, record: record.json },
  });

// If the topic has schemas, they are chosen, so that no record is sent that its consumers cannot read.
export const sendButton = (topic) =>
  button("Send record", async () => {
    const { rows } = await getJson("schemas", { name: topic }).catch(() => ({}));
    const content = (part) => ({ as: rows?.some(({ subject }) => subject === `${topic}-${part}`) ? "schema" : "text", text: "" });
    openSend(topic, { key: content("key"), value: content("value") });
  });
