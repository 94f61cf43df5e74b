// Marks the places at which a searched text occurs, and colours JSON.
import { el } from "./dom.js";

const BEFORE_MATCH = 20; // characters of an excerpt
const MAX_MARKS = 200;
const MAX_COLOURED = 50_000; // characters: each token becomes an element
// A string may lack its end, where a long value was cut.
const JSON_TOKEN = /(?<name>"[^"\\]*(?:\\.[^"\\]*)*"(?=\s*:))|(?<string>"[^"\\]*(?:\\.[^"\\]*)*"?)|(?<literal>-?\d[\d.eE+-]*|\b(?:true|false|null)\b)/g;

// null without a text. Blanks may be missing or added where JSON allows them, because values are shown with and without.
export function textPattern(text, matchCase) {
  if (!text) return null;
  const escaped = text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp(`(${escaped.replace(/\s*([:,])\s*/g, "$1\\s*")})`, matchCase ? "" : "i");
}

// The characters from `start` to `end`, with marks. If the text looks like JSON, its tokens have colours.
export function highlighted(text, pattern, start = 0, end = text.length) {
  const tokens = /^\s*[{[]/.test(text) ? jsonTokens(text.slice(0, Math.min(end, MAX_COLOURED))) : [];
  const withColours = (from, to) => {
    const nodes = [];
    for (const token of tokens.filter((candidate) => candidate.end > from && candidate.start < to)) {
      const [first, last] = [Math.max(token.start, from), Math.min(token.end, to)];
      nodes.push(text.slice(from, first), el("span", { class: `json-${token.kind}` }, text.slice(first, last)));
      from = last;
    }
    return [nodes, text.slice(from, to)];
  };
  const parts = pattern ? text.slice(start, end).split(pattern).slice(0, 2 * MAX_MARKS) : [];
  let position = start;
  const marked = parts.map((part, index) => {
    position += part.length;
    return index % 2 ? el("mark", {}, part) : withColours(position - part.length, position);
  });
  return [marked, withColours(position, end)];
}

const jsonTokens = (text) =>
  [...text.matchAll(JSON_TOKEN)].map((match) => ({
    start: match.index,
    end: match.index + match[0].length,
    kind: Object.keys(match.groups).find((kind) => match.groups[kind] !== undefined),
  }));

// The beginning of a text, or its part with the first match.
export function excerpt(text, pattern, length) {
  const position = pattern ? text.search(pattern) : 0;
  const start = position > 2 * BEFORE_MATCH ? position - BEFORE_MATCH : 0;
  return [start > 0 && "…", highlighted(text, pattern, start, start + length)];
}
