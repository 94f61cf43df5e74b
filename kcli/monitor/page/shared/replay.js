// The dialog that sends dead letters back to the topics that they came from.
import { openChange } from "./change.js";

const CHOICES = [
  { name: "origin", title: "Only from the topic", hint: "all" },
  { name: "reason", title: "Only with this text in the reason", hint: "all" },
  { name: "max", title: "At most", hint: "all; 1 tries one first" },
];

const OPTIONS = [
  { name: "again", title: "Also if it was replayed before", kind: "checkbox" },
  { name: "overwrite", title: "Also if its key has changed since in a compacted topic", kind: "checkbox" },
];

// fields: the `topic`, and what chooses its letters; a `partition` and an `offset` choose a single one.
export function openReplay(fields) {
  const choices = fields.offset === undefined ? CHOICES.map((input) => ({ ...input, value: fields[input.name] })) : [];
  openChange({
    title: "Replay",
    about: "Each letter is sent once, without the headers of its failure. It stays in this topic.",
    fields: { form: "replay", ...fields },
    inputs: [...choices, ...OPTIONS],
  });
}
