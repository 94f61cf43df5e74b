// Numbers, sizes and times as text. An unknown value is never shown as 0.

export const UNKNOWN = "–";
const BYTE_UNITS = ["B", "kB", "MB", "GB", "TB", "PB"];
const TIME_UNITS = [[86400, "d"], [3600, "h"], [60, "m"], [1, "s"]];
const NUMBERS = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

const ifKnown = (value, format) => (value === null || value === undefined ? UNKNOWN : format(value));

export const formatCount = (value) => ifKnown(value, NUMBERS.format);
// Offsets are typed into commands, so they have no separators.
export const formatOffset = (value) => ifKnown(value, String);
export const countOf = (count, noun) => `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
export const formatRate = (value) => ifKnown(value, (rate) => (rate > 0 && rate < 100 ? rate.toFixed(1) : formatCount(rate)));
export const perSecond = (value) => ifKnown(value, (rate) => `${formatRate(rate)} /s`);
// A figure that leaves out a partition is a lower bound.
export const atLeast = (text, isAll) => (isAll || text === UNKNOWN ? text : `≥ ${text}`);
export const formatPercent = (value) => ifKnown(value, (share) => `${Math.round(100 * share)} %`);

// An offset from UTC, such as +02:00.
export function formatZone(minutes) {
  const parts = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60].map((part) => String(part).padStart(2, "0"));
  return Number.isNaN(minutes) ? "" : `${minutes < 0 ? "-" : "+"}${parts.join(":")}`;
}

const zoneOf = (time) => formatZone(-new Date(time).getTimezoneOffset());
export const formatTime = (ms) => ifKnown(ms, (time) => `${new Date(time).toLocaleString("sv")}${zoneOf(time)}`);
export const formatTimeOfDay = (ms) => ifKnown(ms, (time) => `${new Date(time).toLocaleTimeString("sv")}${zoneOf(time)}`);

export const formatBytes = (value) =>
  ifKnown(value, (size) => {
    let unit = 0;
    for (; size >= 1000 && unit < BYTE_UNITS.length - 1; unit++) size /= 1000;
    return `${unit && size < 100 ? size.toFixed(1) : Math.round(size)} ${BYTE_UNITS[unit]}`;
  });

// Bytes per second of a row or of totals; estimated ones begin with "about".
export const formatTraffic = (row, field) =>
  ifKnown(row[field], (bytes) => `${row.bytesAreCounted ? "" : "about "}${formatBytes(bytes)}/s`);

export const formatDuration = (seconds) =>
  ifKnown(seconds, (duration) => {
    if (duration < 60) return `${duration < 10 && duration % 1 ? duration.toFixed(1) : Math.round(duration)} s`;
    const index = TIME_UNITS.findIndex(([size]) => duration >= size);
    const [[size, unit], [nextSize, nextUnit]] = [TIME_UNITS[index], TIME_UNITS[index + 1]];
    const rest = Math.floor((duration % size) / nextSize);
    return `${Math.floor(duration / size)}${unit}${rest ? ` ${rest}${nextUnit}` : ""}`;
  });

// A number of milliseconds or bytes in the largest unit that keeps it exact, as the forms take it.
export function withUnit(number, unit) {
  const sizes = unit === "ms" ? [...TIME_UNITS.map(([seconds, name]) => [1000 * seconds, name]), [1, "ms"]] : [[1e9, "GB"], [2 ** 30, "GiB"], [1e6, "MB"], [2 ** 20, "MiB"], [1e3, "kB"], [1, "B"]];
  if (!/^[1-9]\d{0,14}$/.test(number)) return number;
  const [size, name] = sizes.find(([candidate]) => number % candidate === 0);
  return `${number / size}${name}`;
}

// JSON on several lines; other text unchanged. It is not parsed into values, because large numbers would be rounded.
export function indentJson(text) {
  try {
    if (typeof JSON.parse(text) !== "object") return text;
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = (change) => `\n${"  ".repeat(Math.min(20, (depth += change)))}`;
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    return { ",": `,${newLine(0)}`, ":": ": " }[token] ?? token.trim();
  });
}
