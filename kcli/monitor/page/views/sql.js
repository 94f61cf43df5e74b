// A field for kcli sql. The monitor runs the query read-only, and limits its time and its rows.
import { parameter, setParameters } from "../shared/address.js";
import { el, show } from "../shared/dom.js";
import { formFields } from "../shared/form.js";
import { countOf } from "../shared/format.js";
import { streamJson } from "../shared/requests.js";
import { Table } from "../shared/table.js";
import { button, heading, note, terminalLines } from "../shared/widgets.js";

const EXAMPLE = "SELECT value.status, count(*) FROM orders WHERE timestamp > now() - INTERVAL 1 HOUR GROUP BY 1";
const HELP =
  "Each topic is a table with the columns partition, offset, timestamp, key, value and headers. The cluster is in kcli.topics, " +
  "kcli.partitions, kcli.groups, kcli.lag, kcli.brokers, kcli.configs and kcli.acls. Ctrl-Enter runs the query.";
const NUMBER = /^-?\d+(\.\d+)?(e[-+]?\d+)?$/;

// Cells are shown as the text that kcli prints, and sorted as numbers if they all are.
function resultTable(names, rows) {
  const isNumber = names.map((_, index) => rows.every((row) => row[index] === null || NUMBER.test(row[index])));
  const columns = names.map((title, index) => ({
    title,
    field: `column${index}`,
    number: isNumber[index],
    cell: ({ texts }) => texts[index] ?? el("i", { class: "quiet" }, "null"),
  }));
  const sortKeys = (texts) => texts.map((text, index) => [`column${index}`, isNumber[index] && text !== null ? Number(text) : text]);
  const table = new Table("Result", columns, { id: "result", pageSize: 100 });
  table.show(rows.map((texts) => ({ texts, ...Object.fromEntries(sortKeys(texts)) })));
  return table.root;
}

export function sql(root) {
  const form = formFields([{ name: "query", title: "Query", kind: "lines", rows: 5, hint: EXAMPLE, help: HELP, value: parameter("query") }]);
  const [status, messages, result] = [el("span", { role: "status" }), el("div"), el("div", { class: "query-result" })];
  const stop = button("Stop", () => controller.abort(), { hidden: true });
  let controller = null;

  async function run() {
    controller?.abort();
    const own = (controller = new AbortController());
    const answer = { line: null, columns: null, rows: [], notices: [] };
    stop.hidden = false;
    show(status, "Running …");
    const error = await collect(answer, form.values(), own.signal).catch((failure) => failure);
    if (own !== controller) return;
    stop.hidden = true;
    const isStopped = error?.name === "AbortError";
    show(status, error ? `${isStopped ? "Stopped" : "Failed"}${answer.rows.length ? ": the rows are not complete" : ""}.` : `${countOf(answer.rows.length, "row")}.`);
    show(
      messages,
      error && !isStopped && el("pre", { class: "trouble", role: "alert" }, error.message),
      answer.notices.map((text) => note(text)),
      answer.line && terminalLines(answer.line),
    );
    result.replaceChildren(answer.columns ? resultTable(answer.columns, answer.rows) : "");
  }
  const onsubmit = (event) => {
    event.preventDefault();
    setParameters({ ...form.values(), "result.find": "", "result.sort": "", "result.down": "", "result.from": "" }, { remember: true });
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
  for await (const { line, columns, rows = [], notices = [] } of streamJson("sql", fields, signal)) {
    answer.line ??= line;
    answer.columns ??= columns;
    answer.rows.push(...rows);
    answer.notices.push(...notices);
  }
}
