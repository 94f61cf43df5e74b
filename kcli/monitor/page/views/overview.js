// The overview: the cluster's health with commands that fix problems, its traffic, and the groups that lag the most.
import { openChange } from "../shared/change.js";
import { chartRow } from "../shared/charts.js";
import { BROKER_COLUMNS, GROUP_COLUMNS, groupsGap, lagText, recordsInText } from "../shared/columns.js";
import { el, show } from "../shared/dom.js";
import { countOf, formatBytes, formatCount, formatRate, formatTimeOfDay, formatTraffic, perSecond } from "../shared/format.js";
import { session } from "../shared/requests.js";
import { Table } from "../shared/table.js";
import { badge, button, commandLine, note, section, sentence, terminalLines, tile } from "../shared/widgets.js";

const VISIBLE_FINDINGS = 3; // below the headline; the others are collapsed
const SMALL_SCREEN = matchMedia("(max-width: 760px)");

const CHARTS = [
  { title: "Records per second", format: formatRate, series: [["in", "records in"], ["out", "records out"]] },
  { title: "Bytes per second", format: formatBytes, series: [["in", "bytes in"], ["out", "bytes out"]] },
  { title: "Consumer lag in records", format: formatCount, series: [["lag", "lag"], ["≥", "lag at least"]] },
];

export function overview(root) {
  const [health, recent, unknown] = [el("div", { class: "health" }), el("div"), el("div")];
  const charts = chartRow("cluster", "", CHARTS);
  const groups = new Table("Groups with the largest lag", GROUP_COLUMNS, { id: "groups", empty: "No group has lag." });
  const brokers = new Table("Brokers", BROKER_COLUMNS, { id: "brokers" });
  root.append(health, charts.root, groups.root, section("Events of the last hour", recent), brokers.root, unknown);

  function update(state) {
    show(health, healthBanner(state), tiles(state));
    groups.setGap(groupsGap(state));
    groups.show(state.worst);
    show(recent, events(state.changes));
    brokers.show(state.brokers);
    show(unknown, state.unknown.length > 0 && section("Unknown", el("ul", {}, state.unknown.map((text) => el("li", {}, text)))));
    return charts.draw();
  }
  return { update };
}

// The headline is the cause: brokers that are down, or else the most serious finding.
export function healthBanner({ health, outage, findings, doctor }) {
  const notes = findings.filter((finding) => finding.severity === "note");
  const others = findings.filter((finding) => finding.severity !== "note");
  const worst = outage ? null : others.shift();
  const list = (rows) => el("ul", { class: "findings" }, rows.map(findingItem));
  const collapsed = (title, rows) => el("details", { hidden: !rows.length }, el("summary", { class: "quiet" }, title), list(rows));
  const visibleCount = SMALL_SCREEN.matches ? 0 : VISIBLE_FINDINGS;
  const hidden = others.slice(visibleCount);
  return el(
    "div",
    { class: `banner ${outage && health.level !== "critical" ? "warning" : health.level}` },
    el("h1", { tabindex: -1 }, worst ? findingText(worst) : (outage ?? health.sentence)),
    worst && SMALL_SCREEN.matches ? el("details", {}, el("summary", {}, "What to do"), solution(worst)) : el("div", {}, worst && solution(worst)),
    list(others.slice(0, visibleCount)),
    collapsed(`Also: ${[...new Set(hidden.map((finding) => finding.check))].join(", ")}`, hidden),
    collapsed(countOf(notes.length, "note"), notes),
    findings.length > 0 && terminalLines(doctor),
  );
}

const findingText = (finding) => [badge(finding.severity, finding.severity), " ", sentence(finding.sentence)];
const findingItem = (finding) => el("li", {}, findingText(finding), solution(finding));

const fixButton = (finding, line) =>
  button("Fix", () => openChange({ title: "Fix", about: sentence(finding.sentence), fields: { form: "fix", line } }));

const solution = (finding) => [
  finding.advice && el("p", { class: "advice" }, finding.advice),
  finding.lines.map((line) => commandLine(line, finding.mends && !session.readOnly && fixButton(finding, line))),
  finding.moreLines > 0 && note(`and ${countOf(finding.moreLines, "more such command")}`),
];

const delay = (ms) => (ms === null ? "" : `delayed by up to ${formatCount(ms)} ms`);

function tiles({ totals, brokers }) {
  const up = brokers.some(({ alive }) => alive === null) ? null : brokers.filter(({ alive }) => alive).length;
  const inSync = totals.partitionsOutOfSync === null ? null : totals.partitions - totals.partitionsWithoutLeader - totals.partitionsOutOfSync;
  const all = `of ${formatCount(totals.partitions)} in ${countOf(totals.topics, "topic")}`;
  return el(
    "div",
    { class: "tiles" },
    tile("Brokers up", `${formatCount(up)} of ${brokers.length}`, "", up < brokers.length ? "critical" : ""),
    tile("Partitions in sync", formatCount(inSync), all, inSync === totals.partitions ? "" : "warning"),
    tile("Records in", recordsInText(totals, perSecond), formatTraffic(totals, "bytesInPerSecond")),
    tile("Records out", perSecond(totals.recordsOutPerSecond), formatTraffic(totals, "bytesOutPerSecond")),
    totals.requestsPerSecond !== null && tile("Requests", perSecond(totals.requestsPerSecond), delay(totals.loopDelayMs)),
    tile("Lag", lagText(totals), totals.groups === null ? "unknown" : `records, in ${countOf(totals.groups, "group")}`),
  );
}

function events(rows) {
  if (!rows.length) return note("None.");
  const item = (change) => el("li", { class: change.tone }, el("time", {}, formatTimeOfDay(change.time)), " ", change.text);
  return el("ol", { class: "events", tabindex: 0 }, rows.map(item));
}
