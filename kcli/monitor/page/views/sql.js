// A field for kcli sql. The monitor runs the query read-only, and limits its time and its rows.
import { parameter, setParameters } from "../shared/address.js";
import { el, show } from "../shared/dom.js";
import { formFields } from "../shared/form.js";
import { countOf } from "../shared/format.js";
import { streamJson } from "../shared/requests.js";
import { Table } from "../shared/table.js";
import { TIME_ZONE } from "../shared/times.js";
import { button, heading, note, terminalLines } from "../shared/widgets.js";

const EXAMPLE = "SELECT value.status, count(*) FROM orders WHERE timestamp > now() - INTERVAL 1 HOUR GROUP BY 1";
const HELP =
  "Each topic is a table with the columns partition, offset, timestamp, key, value and headers. The cluster is in kcli.topics, " +
  "kcli.partitions, kcli.groups, kcli.lag, kcli.brokers, kcli.configs and kcli.acls. " +
  `Times are read and shown in your time zone, ${TIME_ZONE}. Ctrl-Enter runs the query.`;
const NUMBER = /^(-?\d+)(?:\.(\d+))?(?:e([-+]?\d{1,3}))?$/;

// Compares the texts of two numbers exactly. As doubles, ids above 2^53 would be equal.
function compareNumbers(...texts) {
  const numbers = texts.map((text) => {
    const [, whole, fraction = "", exponent = 0] = NUMBER.exec(text);
    return { digits: BigInt(whole + fraction), power: Number(exponent) - fraction.length };
  });
  const lowestPower = Math.min(...numbers.map(({ power }) => power));
  const [left, right] = numbers.map(({ digits, power }) => digits * 10n ** BigInt(power - lowestPower));
  return (left > right) - (left < right);
}

// Cells are shown as the text that kcli prints, and sorted as numbers if they all are.
function resultTable({ names, rows }, number, results) {
  const isNumber = names.map((_, column) => rows.every((row) => row[column] === null || NUMBER.test(row[column])));
  const columns = names.map((title, index) => ({
    title,
    field: `column${index}`,
    number: isNumber[index],
    compare: isNumber[index] ? compareNumbers : undefined,
    cell: ({ texts }) => texts[index] ?? el("i", { class: "quiet" }, "null"),
  }));
  const sortKeys = (texts) => texts.map((text, index) => [`column${index}`, text]);
  const table = new Table(results.length > 1 ? `Result ${number + 1}` : "Result", columns, { id: `result${number || ""}`, pageSize: 100, empty: "No rows." });
  table.show(rows.map((texts) => ({ texts, ...Object.fromEntries(sortKeys(texts)) })));
  return table.root;
}

export function sql(root) {
  const form = formFields([{ name: "query", title: "Query", kind: "lines", rows: 5, help: [HELP, " For example: ", el("code", {}, EXAMPLE)], value: parameter("query") }]);
  const [status, messages, result] = [el("span", { role: "status" }), el("div"), el("div", { class: "query-result" })];
  const stop = button("Stop", () => controller.abort(), { hidden: true });
  let controller = null;

  async function run() {
    controller?.abort();
    const own = (controller = new AbortController());
    const answer = { line: null, results: [], notices: [] };
    stop.hidden = false;
    show(status, "Running …");
    const error = await collect(answer, { ...form.values(), timeZone: TIME_ZONE }, own.signal).catch((failure) => failure);
    if (own !== controller) return;
    stop.hidden = true;
    const isStopped = error?.name === "AbortError";
    const count = answer.results.reduce((sum, { rows }) => sum + rows.length, 0);
    show(status, error ? `${isStopped ? "Stopped" : "Failed"}${count ? ": the rows are not complete" : ""}.` : `${countOf(count, "row")}.`);
    show(
      messages,
      error && !isStopped && el("pre", { class: "trouble", role: "alert" }, error.message),
      answer.notices.map((text) => note(text)),
      answer.line && terminalLines(answer.line),
    );
    result.replaceChildren(...answer.results.map(resultTable));
  }
  const onsubmit = (event) => {
    event.preventDefault();
    setParameters(form.values(), { remember: true, only: true }); // without the order and the filters of earlier results
    run();
  };
  const onkeydown = (event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && onsubmit(event);
  const bar = el("div", { class: "bar below" }, el("button", { type: "submit", class: "primary" }, "Run"), stop, status);
  root.append(heading("SQL"), el("section", {}, el("form", { onsubmit, onkeydown }, form.root, bar), messages), result);
  // Anybody can send a link, so the query in an address does not run by itself.
  if (parameter("query")) show(status, "Press Run to start this query.");
  return { close: () => controller?.abort() };
}

async function collect(answer, fields, signal) {
  for await (const { line, statement = null, columns, rows, notices = [] } of streamJson("sql", fields, signal)) {
    answer.line ??= line;
    answer.notices.push(...notices);
    if (statement === null) continue;
    answer.results[statement] ??= { names: columns ?? [], rows: [] };
    answer.results[statement].rows.push(...rows);
  }
}
