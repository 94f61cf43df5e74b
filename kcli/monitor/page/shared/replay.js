// The dialog that sends dead letters back to the topics that they came from.
import { openChange } from "./change.js";

const CHOICES = [
  { name: "origin", title: "Original topic", hint: "all" },
  { name: "reason", title: "Reason contains", hint: "all" },
  { name: "max", title: "At most", hint: "all; enter 1 for a trial" },
];

const OPTIONS = [
  { name: "again", title: "Even if already replayed", kind: "checkbox" },
  { name: "overwrite", title: "Even if a compacted topic has a newer value for the key", kind: "checkbox" },
];

// fields: the `topic`, and what chooses its letters; a `partition` and an `offset` choose a single one.
export function openReplay(fields) {
  const choices = fields.offset === undefined ? CHOICES.map((input) => ({ ...input, value: fields[input.name] })) : [];
  openChange({
    title: "Replay",
    about: "Each record is produced once, without its failure headers. It also stays in this topic.",
    fields: { form: "replay", ...fields },
    inputs: [...choices, ...OPTIONS],
  });
}
