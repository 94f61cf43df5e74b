// Reads every time that is typed on the page. kcli takes a time without a zone as UTC, so it gets the browser's zone here.
import { formatTime, formatZone } from "./format.js";
import { getJson } from "./requests.js";

export const TIME_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

// The spellings of kcli/text/parse_timestamps.py that lack a zone or have a space before it, and an hour of one digit.
const CLOCK = String.raw`(?<hour>\d\d|\d(?=:|$))(?::?(?<minute>\d\d)(?::?(?<second>\d\d)(?<fraction>[.,]\d{1,9})?)?)?`;
const ZONE = String.raw`(?: ?(?<zone>Z|[-+]\d\d(?::?\d\d)?))?`;
const DATED = new RegExp(String.raw`^(?!\d+$)(?<year>\d{4})-?(?<month>\d\d)-?(?<day>\d\d)(?:[T ]\s*${CLOCK}${ZONE})?$`, "i");
const INFORMAL = /^(?:(?<word>today|yesterday)[ T]?)?(?:(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d))?)?$/i;

const clockOf = ({ hour = "0", minute = "00", second, fraction = "" }) => `${hour.padStart(2, "0")}:${minute}${second ? `:${second}${fraction}` : ""}`;
// The offset is that of the typed time, which differs from today's across a change to summer time.
// A time in the skipped hour gets the offset from before the change, as in SQL.
function zoneAt(date, clock) {
  const time = `${date}T${clock.slice(0, 5)}`;
  return formatZone(Math.round((Date.parse(`${time}Z`) - Date.parse(time)) / 60_000));
}

function dateOf(daysAgo) {
  const date = new Date();
  date.setDate(date.getDate() - daysAgo);
  return date.toLocaleDateString("sv");
}

// Other texts, such as -1h, stay as they are.
export function withZone(typed) {
  const text = typed.trim();
  const parts = (DATED.exec(text) ?? INFORMAL.exec(text))?.groups;
  if (!text || !parts) return text;
  const clock = clockOf(parts);
  const daysAgo = parts.word ? Number(parts.word.toLowerCase() === "yesterday") : Number(new Date(`${dateOf(0)}T${clock}`) > Date.now());
  const date = parts.year ? `${parts.year}-${parts.month}-${parts.day}` : dateOf(daysAgo);
  const zone = parts.zone?.toUpperCase() ?? zoneAt(date, clock);
  if (!zone) return text; // there is no such time
  // A time of day keeps its form: at the end of a range, it can mean the day after the start.
  return parts.year || parts.word ? `${date}T${clock}${zone}` : `${clock}${zone}`;
}

function exactTime(ms) {
  const fraction = ms % 1000 ? `.${String(ms % 1000).padStart(3, "0")}` : "";
  return formatTime(ms).replace(/:\d\d:\d\d/, `$&${fraction}`);
}

// The `instant` that a result of `withZone` means, as commands take it, and the `sentence` that shows it or says why there is none.
// start: that of the range that it ends
export async function readTime(value, start) {
  try {
    const { time, isMoved } = value ? await getJson("time", { value, start }) : { time: null };
    if (time === null) return {};
    return { instant: exactTime(time).replace(" ", "T"), sentence: `Read as ${exactTime(time)}${isMoved ? ": moved to the next day, after the start" : ""}.` };
  } catch (error) {
    return { sentence: error.message };
  }
}
