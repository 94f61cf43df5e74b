// Charts of the history, drawn by uPlot. Unknown values are gaps.
import { parameter, setParameters } from "./address.js";
import { el, show } from "./dom.js";
import { formatDuration, formatTime, formatTimeOfDay } from "./format.js";
import { getJson } from "./requests.js";
import { button } from "./widgets.js";

const HEIGHT = 170;
const GAP = 4; // times the usual distance between two samples: the monitor was not running in between
const USUAL_QUANTILE = 0.9; // of the distances; if two monitors write the history, some are very short
const SPANS = [[1, "Hour"], [24, "Day"], [168, "Week"], [8760, "Year"]];
const MIN_RANGE_MS = 300000; // so that a short history fills the chart
const DAY_S = 86400;
const WHOLE_STEPS = Array.from({ length: 18 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat(); // there is no half byte
const DURATION_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, ...WHOLE_STEPS.map((days) => days * DAY_S)];
const LOWER_BOUND = "≥";
const COLORS = ["--first", "--second", "--third"];

const hours = () => SPANS.find(([spanHours]) => String(spanHours) === parameter("hours"))?.[0] ?? 1;

// The charts of a cluster, topic, group or broker, with buttons that choose their time span.
// charts: {title, format, series: [[label, measure]], showIf: a function of what `draw` gets}.
// A series with the label "≥" has the lower bounds of the series before it. It is hidden while it is empty.
export function chartRow(kind, name, charts) {
  const figures = charts.map((definition) => ({ ...definition, ...chart(kind, name, definition) }));
  const buttons = el("div", { class: "switch", role: "group", "aria-label": "Time span of the charts" });
  let lastDetails;

  function draw(details = lastDetails) {
    lastDetails = details;
    const choose = (spanHours) => {
      setParameters({ hours: spanHours === 1 ? "" : spanHours });
      draw();
    };
    show(buttons, SPANS.map(([spanHours, title]) => button(title, () => choose(spanHours), { "aria-pressed": String(spanHours === hours()) })));
    for (const { root, showIf } of figures) root.hidden = showIf ? !showIf(details) : false;
    return Promise.all(figures.filter(({ root }) => !root.hidden).map((figure) => figure.draw()));
  }
  const root = el("div", {}, el("div", { class: "bar spans" }, buttons), el("div", { class: "charts" }, figures.map((figure) => figure.root)));
  return { root, draw };
}

function chart(kind, name, { title, series, format, showIf }) {
  const plotElement = el("div", { class: "plot" });
  const root = el("figure", { hidden: Boolean(showIf) }, el("figcaption", {}, title), plotElement);
  let plot = null;

  async function draw() {
    const history = await getJson("history", { kind, name, hours: hours(), measure: series.map(([, measure]) => measure) });
    const data = withGaps([history.times.map((ms) => ms / 1000), ...history.series]);
    const first = Math.min(history.times[0] ?? history.from, history.to - MIN_RANGE_MS);
    const range = { min: Math.max(history.from, first) / 1000, max: history.to / 1000 };
    if (plot) {
      plot.setData(data, false);
      plot.setScale("x", range);
      if (!plotElement.matches(":hover") && data[0].length) plot.setLegend({ idx: data[0].length - 1 });
    } else if (plotElement.isConnected) plot = createPlot(plotElement, series, data, range, format);
    plot?.root.querySelectorAll(".u-series").forEach((legend, index) => {
      legend.hidden = series[index - 1]?.[0] === LOWER_BOUND && data[index].every((value) => value === null);
    });
  }
  return { root, draw };
}

function createPlot(root, series, data, range, format) {
  const style = getComputedStyle(document.documentElement);
  const color = (name) => style.getPropertyValue(name).trim();
  const axis = { stroke: color("--quiet"), grid: { stroke: color("--rule"), width: 1 }, ticks: { show: false }, font: "11px system-ui" };
  const plot = new uPlot(
    {
      width: root.clientWidth,
      height: HEIGHT,
      scales: { x: { time: true }, y: { range: (_, low, high) => [Math.min(0, low ?? 0), Math.max(1, high ?? 1) * 1.05] } },
      axes: [{ ...axis, size: 30, space: 70, values: timeLabels }, { ...axis, size: 64, incrs: format === formatDuration ? DURATION_STEPS : WHOLE_STEPS, values: (_, values) => values.map(format) }],
      series: [
        { value: (_, seconds) => (hours() === 1 ? formatTimeOfDay : formatTime)(seconds && seconds * 1000) },
        ...series.map(([label], index) => ({
          label,
          stroke: color(COLORS[index]),
          fill: series.filter(([other]) => other !== LOWER_BOUND).length === 1 ? `${color(COLORS[index])}22` : undefined,
          width: 1.5,
          points: { show: data[0].length < 3 },
          value: (_, value) => format(value),
        })),
      ],
      hooks: { setLegend: [showNewestValue] },
      cursor: { y: false, drag: { x: false, y: false } },
    },
    data,
    root,
  );
  plot.setScale("x", range);
  root.querySelector("table").ariaLabel = "The newest values";
  const observer = new ResizeObserver(() => {
    if (root.isConnected) return plot.setSize({ width: root.clientWidth, height: HEIGHT });
    observer.disconnect();
    plot.destroy(); // uPlot listens to the window, which would keep the charts of every view that was visited
  });
  observer.observe(root);
  return plot;
}

// The legend shows the newest values unless the mouse points at others.
function showNewestValue(plot) {
  const last = plot.data[0].length - 1;
  if (last >= 0 && (plot.legend.idx ?? null) === null) plot.setLegend({ idx: last });
}

function timeLabels(plot, times) {
  const { min, max } = plot.scales.x;
  const isLong = max - min > 2 * DAY_S;
  const options = isLong ? { month: "short", day: "numeric" } : { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
  return times.map((seconds) => new Date(seconds * 1000).toLocaleString("en", options));
}

// Add an unknown value wherever samples are missing, so that no line is drawn there.
function withGaps([times, ...series]) {
  const distances = times.slice(1).map((time, index) => time - times[index]).sort((a, b) => a - b);
  const usualDistance = distances[Math.floor(USUAL_QUANTILE * distances.length)] ?? 0;
  const result = [[], ...series.map(() => [])];
  times.forEach((time, index) => {
    if (index && time - times[index - 1] > GAP * usualDistance) {
      result[0].push(times[index - 1] + usualDistance);
      series.forEach((_, number) => result[number + 1].push(null));
    }
    result[0].push(time);
    series.forEach((values, number) => result[number + 1].push(values[index]));
  });
  return result;
}
