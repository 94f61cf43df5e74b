// The tables that several views have: groups and brokers.
import { el } from "./dom.js";
import { atLeast, formatBytes, formatCount, formatDuration, formatRate } from "./format.js";
import { numberColumn } from "./table.js";
import { badge, link } from "./widgets.js";

const WIDE = { wide: true };
const OPTIONAL = { wide: true, optional: true };
const TRENDS = { growing: ["critical", "↗ growing"], shrinking: ["good", "↘ shrinking"], steady: ["neutral", "→ steady"] };

const trend = (row) => (row.trend && !row.keepsUp && (row.lag || row.trend !== "steady") ? badge(...TRENDS[row.trend]) : "");
export const lagText = (row) => (row.lagIsAll && row.lagIsEstimate ? `about ${formatCount(row.lag)}` : atLeast(formatCount(row.lag), row.lagIsAll));
export const behindText = (row) => atLeast(formatDuration(row.lagSeconds), row.lagSecondsIsAll);
export const recordsInText = (row, format = formatRate) => atLeast(format(row.recordsInPerSecond), row.recordsInIsAll);
export const catchUpTime = (row) => {
  if (row.stuck) return badge("critical", "never");
  return row.keepsUp ? "keeps up" : formatDuration(row.catchUpSeconds);
};

function stuckBadge({ stuckAt = [] }) {
  if (!stuckAt.length) return null;
  return [" ", stuckAt.some((partition) => partition.isCertain) ? badge("critical", "stuck") : badge("warning", "may be stuck")];
}

// state: that of the overview
export const groupsGap = (state) => (state.totals.groups === null ? "A coordinator does not respond: groups may be missing, and their lag is unknown." : null);

export const GROUP_COLUMNS = [
  { title: "Group", field: "group", cell: (row) => [row.isPolled === false ? row.group : link("group", row.group), stuckBadge(row)] },
  { title: "State", field: "state", wide: true },
  numberColumn("Members", "members", formatCount, WIDE),
  { title: "Lag", field: "lag", cell: lagText, number: true, about: "Records not yet consumed" },
  { title: "Behind", field: "lagSeconds", cell: behindText, number: true, about: "The age of the oldest unconsumed record" },
  { title: "Trend", field: "trend", cell: trend, about: "Over ten minutes" },
  { title: "In /s", field: "recordsInPerSecond", cell: recordsInText, number: true, wide: true },
  numberColumn("Out /s", "recordsOutPerSecond", formatRate, WIDE),
  { title: "Caught up in", field: "catchUpSeconds", cell: catchUpTime, number: true, wide: true },
];

export function diskUse(directory) {
  if (!directory.online) return badge("critical", "offline");
  const used = directory.totalBytes ? 1 - directory.freeBytes / directory.totalBytes : null;
  return el(
    "div",
    { class: "disk", title: directory.path },
    used !== null && el("meter", { min: 0, max: 1, high: 0.9, value: used, "aria-label": `Use of ${directory.path}` }),
    ` ${formatBytes(directory.usedBytes)} of logs`,
    directory.freeBytes !== null && `, ${formatBytes(directory.freeBytes)} free`,
  );
}

const BROKER_STATES = { true: ["good", "up"], false: ["critical", "down"], null: ["warning", "unknown"] };
export const brokerState = (row) => badge(...BROKER_STATES[row.alive]);
const outOfSync = (count) => (count ? badge("warning", formatCount(count)) : formatCount(count));

export const BROKER_COLUMNS = [
  { title: "Broker", field: "id", cell: (row) => link("broker", row.id) },
  { title: "State", field: "alive", cell: brokerState },
  { title: "Address", field: "address", wide: true },
  { title: "Rack", field: "rack", ...OPTIONAL },
  { title: "Version", field: "version", ...OPTIONAL, about: "The newest metadata version that it supports" },
  numberColumn("Leaders", "leads"),
  numberColumn("Replicas", "replicas", formatCount, WIDE),
  numberColumn("Out of sync", "replicasOutOfSync", outOfSync),
  { title: "Disks", cell: (row) => row.directories?.map(diskUse) ?? "–", wide: true },
  numberColumn("In /s", "bytesInPerSecond", formatBytes, OPTIONAL),
  numberColumn("Out /s", "bytesOutPerSecond", formatBytes, OPTIONAL),
  numberColumn("Requests /s", "requestsPerSecond", formatRate, OPTIONAL),
  numberColumn("Delay, ms", "loopDelayMs", formatCount, { ...OPTIONAL, about: "The longest delay in the broker's event loop during the last minutes" }),
];
