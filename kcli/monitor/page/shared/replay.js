// The dialog that sends dead letters back to the topics that they came from.
import { openChange } from "./change.js";

const CHOICES = [
  { name: "origin", title: "Original topic", byDefault: "all topics" },
  { name: "reason", title: "Reason contains" },
];

const OPTIONS = [
  { name: "again", title: "Even if already replayed", kind: "checkbox" },
  { name: "overwrite", title: "Even if a compacted topic has a newer value for the key", kind: "checkbox" },
];

const LIMIT = { name: "max", title: "At most", byDefault: "all", help: "Enter 1 for a trial." };

// fields: the `topic`, and what chooses its letters: a row's `cause`, or a `partition` and an `offset`.
export function openReplay(fields, subject) {
  const choices = fields.offset === undefined ? [...(fields.cause ? [] : CHOICES), LIMIT] : [];
  openChange({
    title: "Replay",
    about: [subject, "Each record is produced once, without its failure headers. It also stays in this topic."],
    fields: { form: "replay", ...fields },
    inputs: [...choices, ...OPTIONS],
  });
}
