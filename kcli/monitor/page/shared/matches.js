// Marks the places at which a searched text occurs.
import { el } from "./dom.js";

const BEFORE_MATCH = 20; // characters of an excerpt
const MAX_MARKS = 200;

// null without a text. Blanks may be missing or added where JSON allows them, because values are shown with and without.
export function textPattern(text, matchCase) {
  if (!text) return null;
  const escaped = text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp(`(${escaped.replace(/\s*([:,])\s*/g, "$1\\s*")})`, matchCase ? "" : "i");
}

export function highlighted(text, pattern) {
  const parts = pattern ? text.split(pattern) : [text];
  const marked = parts.slice(0, 2 * MAX_MARKS).map((part, index) => (index % 2 ? el("mark", {}, part) : part));
  return [marked, parts.slice(2 * MAX_MARKS).join("")];
}

// The beginning of a text, or its part with the first match.
export function excerpt(text, pattern, length) {
  const position = pattern ? text.search(pattern) : 0;
  const start = position > 2 * BEFORE_MATCH ? position - BEFORE_MATCH : 0;
  return [start > 0 && "…", highlighted(text.slice(start, start + length), pattern)];
}
