// The commands' messages name options. On the page, they name the fields that stand for these options.

const OVERWRITE = '"Even if a compacted topic has a newer value for the key"';
const REPLACEMENTS = [
  [/--\w[\w-]* (\S+) --resource-pattern-type prefixed/g, 'enter $1 and select "Match as prefix"'],
  [/--resource-pattern-type prefixed/g, '"Match as prefix"'],
  [/add --origin-header NAME/g, 'fill in "Original topic header"'],
  [/: --overwrite/g, `: select ${OVERWRITE}`],
  [/: --before latest/g, ': select "all records"'],
  [/--again\b/g, '"Even if already replayed"'],
  [/--origin-header\b/g, '"Original topic header"'],
  [/--reason-header\b/g, '"Reason header"'],
  [/--max(?![\w-])/g, '"At most"'],
  [/--since\b/g, '"Since"'],
  [/--until(?![\w-])/g, '"Until"'],
  [/--throttle\b/g, '"Replication throttle"'],
];

// A command that a message suggests is typed in a terminal, so it keeps its options.
export const withFieldNames = (text) =>
  text.replace(/^(.*?)(\bkcli [a-z].*)?$/gm, (_, message, command = "") => REPLACEMENTS.reduce((result, pair) => result.replace(...pair), message) + command);
