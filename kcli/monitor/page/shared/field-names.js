// The commands write for a terminal. On the page, their messages name fields instead of options, and advice that only a
// terminal can follow is left out. A whole command that they suggest keeps its options, because it can be copied.

// How to say an option with the title of its field: [the field's name, the option, the words that replace it].
const FIELDS = [
  ["prefixed", /--\w[\w-]* (\S+) --resource-pattern-type prefixed/g, "enter $1 and select TITLE"],
  ["prefixed", /--resource-pattern-type prefixed/g, "TITLE"],
  ["originHeader", /add --origin-header NAME/g, "fill in TITLE"],
  ["originHeader", /--origin-header\b/g, "TITLE"],
  ["reasonHeader", /--reason-header\b/g, "TITLE"],
  ["overwrite", /: --overwrite/g, ": select TITLE"],
  ["which", /: --before latest/g, ': select "all records"'],
  ["again", /--again\b/g, "TITLE"],
  ["max", /--max(?![\w-])/g, "TITLE"],
  ["since", /--since\b/g, "TITLE"],
  ["until", /--until(?![\w-])/g, "TITLE"],
  ["partition", /add --partition N/g, "fill in TITLE"],
  ["topic", /(?<=specify (it with )?|A reset with )--topic(?![\w-])/g, "TITLE"],
  ["throttle", /run the plan with --throttle (\w+)/g, "enter $1 as TITLE"],
  ["throttle", /--throttle\b/g, "TITLE"],
];
const REWORDINGS = [
  [/\b(java|org\.apache\.kafka)\.[\w.]+(Exception|Error): /g, ""],
  [/Error while executing \w+ command : /g, ""],
  [/Press Ctrl-C to give up/g, 'Click "Stop" again to give up'],
  [/Start one with 'kcli cluster up'.*/g, ""],
  [/'drain --end' or a rollback removes/g, '"Undo" removes'],
  [/add --origin-header NAME/g, 'fill in "Original topic header" in the tab Dead letters'],
  [/(?<=within |above )--max-disk/g, "the disk limit"],
];

// A planner wraps long sentences with a hanging indent. Rows of tables differ: they have wider gaps.
const WRAPPED = /^(?!.* {2}).{60,}(?<!:)(\n {2}(?!.* {2})\S.*)+/gm;
const COMMAND = /(?<=^\s*|: |['`])kcli (?!cluster up')[a-z].*$/;
const SENTENCE_END = /(?<=\.) (?=[A-Z-])/;
const OPTION = /(?<![\w=-])--[a-z]/;
// Other sentences state facts, which the user needs even if they have an option.
const ADVICE = /^\s*(To|For|Or|Only|With|Without|Add|Check|Filter|Generate|Leave|Move|Omit|Remove|Repeat|Specify|Start|Use|Wait|Write)\b/;
const ALTERNATIVE = /(, or|;) [^,;]*(?<![\w=-])--[a-z].*\.$/;

function forPage(sentence) {
  const introducesCommand = sentence.endsWith(": ");
  if (introducesCommand || !OPTION.test(sentence)) return sentence;
  const shortened = sentence.replace(ALTERNATIVE, ".");
  return OPTION.test(shortened) && ADVICE.test(shortened) ? "" : shortened;
}

// inputs: the fields that the user has, as for formFields
export function withFieldNames(text, inputs) {
  const titles = new Map(inputs.map(({ name, title }) => [name, `"${title}"`]));
  const fields = FIELDS.filter(([name]) => titles.has(name)).map(([name, option, words]) => [option, words.replace("TITLE", titles.get(name))]);
  const reword = (line) => {
    const [command = ""] = COMMAND.exec(line) ?? [];
    const message = [...fields, ...REWORDINGS].reduce((result, pair) => result.replace(...pair), line.slice(0, line.length - command.length));
    const reworded = message.split(SENTENCE_END).map(forPage).filter(Boolean).join(" ") + command;
    return reworded || !line ? [reworded] : [];
  };
  const unwrapped = text.replace(WRAPPED, (lines) => (OPTION.test(lines) ? lines.replaceAll("\n ", "") : lines));
  return unwrapped.split("\n").flatMap(reword).join("\n");
}
