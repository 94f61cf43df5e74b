// The table of all views: it can be filtered, sorted and paged, with the keyboard too, and keeps this in the address.
import { parameter, setParameters } from "./address.js";
import { el, rememberFocus, show } from "./dom.js";
import { UNKNOWN, formatCount } from "./format.js";
import { getJson } from "./requests.js";
import { button, note, terminalLines } from "./widgets.js";

const SERVER_PAGE_SIZE = 100;
const FILTER_FROM = 6; // rows; fewer need no filter
const COLLATOR = new Intl.Collator("en", { numeric: true });
const isKnown = (value) => value !== null && value !== undefined;

// A column has a `title`, and:
//   field     of the row; the column can be sorted by it
//   cell      a function of the row; by default the field is shown, by `format` if there is one
//   compare   orders two known values of the field; by default as numbers or as text
//   number    aligned to the right, and sorted downwards first
//   wide      hidden on small screens
//   optional  hidden unless a row has a value in its field
//   about     an explanation
// The first column names its row for screen readers.
export class Table {
  // id        begins the names of its parameters in the address; empty for the main table of a view
  // endpoint  the monitor filters, sorts and pages the rows, because there may be very many
  // selection a function that returns more parameters for the endpoint
  // actions   buttons beside the filter
  // sortedBy  the field whose largest values come first, until the user chooses another order
  // stacked   on small screens the first column gets a line of its own
  constructor(title, columns, { id = "", empty = "None.", pageSize = 20, endpoint = null, selection = () => ({}), actions = [], sortedBy = "", stacked = false } = {}) {
    Object.assign(this, { title, columns, id, empty, endpoint, selection, sortedBy, rows: null, pageSize: endpoint ? SERVER_PAGE_SIZE : pageSize });
    const label = `Filter ${title.toLowerCase()}`;
    this.filter = el("input", { type: "search", value: this.query.find, placeholder: "Filter", "aria-label": label, hidden: !endpoint });
    this.filter.oninput = () => this.change({ find: this.filter.value, from: "" });
    this.pages = el("div", { class: "pages" });
    this.content = el("div", { class: stacked ? "table stacked" : "table" }, note("Loading …"));
    [this.notice, this.footer] = [el("div"), el("div")];
    const bar = el("div", { class: "bar" }, endpoint ? null : el("h2", {}, title), this.filter, actions, this.pages);
    this.root = el("section", { "aria-label": title, onkeydown: (event) => this.moveFocus(event) }, bar, this.notice, this.content, this.footer);
  }

  get query() {
    const value = (name) => parameter(this.parameterName(name));
    const order = value("sort") ? { sort: value("sort"), down: value("down") === "true" } : { sort: this.sortedBy, down: Boolean(this.sortedBy) };
    return { find: value("find"), ...order, from: Math.max(0, parseInt(value("from")) || 0) };
  }

  parameterName(name) {
    return this.id ? `${this.id}.${name}` : name;
  }

  change(changes) {
    setParameters(Object.fromEntries(Object.entries(changes).map(([name, value]) => [this.parameterName(name), value])));
    if (this.endpoint) this.changing = this.update().catch((error) => this.showReason(error.message));
    else if (this.rows) this.show(this.rows);
  }

  // Show the current page of the endpoint.
  async update() {
    const request = () => ({ ...this.query, ...this.selection() });
    const query = request();
    const { rows, total } = await getJson(this.endpoint, query);
    if (!this.root.isConnected || JSON.stringify(query) !== JSON.stringify(request())) return; // changed in the meantime
    if (!rows.length && query.from) this.change({ from: "" });
    else this.showPage(rows, total, query);
  }

  // Show the `rows` of an endpoint that asks the cluster, or why there are none. Returns its response; null after an error.
  async load(endpoint, parameters) {
    const request = (this.lastRequest = Symbol());
    try {
      const response = await getJson(endpoint, parameters);
      if (request !== this.lastRequest) return response;
      if (response.rows) this.show(response.rows);
      else this.showReason(response.refused);
      show(this.footer, response.line && response.rows ? terminalLines(response.line) : null);
      return response;
    } catch (error) {
      if (request === this.lastRequest) this.showReason(error.message);
      return null;
    }
  }

  // Why rows may be missing, or null. The next rows are shown with it, and the table is then not called empty.
  setGap(reason) {
    this.gap = reason;
  }

  showReason(reason) {
    this.rows = null;
    show(this.content, note(reason));
    show(this.pages);
  }

  show(rows) {
    const query = this.query;
    this.rows = rows;
    this.filter.hidden &&= rows.length < FILTER_FROM && !query.find;
    const words = query.find.toLowerCase().split(/\s+/).filter(Boolean);
    const matching = words.length ? rows.filter((row) => hasWords(row, words)) : [...rows];
    if (query.sort) matching.sort(comparison(query, this.columns.find(({ field }) => field === query.sort)?.compare));
    const from = query.from < matching.length ? query.from : 0;
    this.showPage(matching.slice(from, from + this.pageSize), matching.length, { ...query, from });
  }

  showPage(rows, total, query) {
    const last = query.from + rows.length;
    const pageButton = (title, from, isPossible) =>
      button(title, () => isPossible && this.change({ from: Math.max(0, from) || "" }), { class: "small", "aria-disabled": String(!isPossible) });
    const range = `${formatCount(query.from + 1)}–${formatCount(last)} of ${formatCount(total)}`;
    show(
      this.pages,
      el("span", { class: "quiet", role: "status" }, total && !this.filter.hidden ? range : ""),
      total > this.pageSize && [pageButton("Previous", query.from - this.pageSize, query.from > 0), pageButton("Next", last, last < total)],
    );
    show(this.notice, this.gap && el("p", { class: "notice" }, this.gap));
    if (!rows.length) return show(this.content, !this.gap && note(query.find ? "Nothing matches the filter." : this.empty));
    const columns = this.columns.filter(({ optional, field }) => !optional || (this.rows ?? rows).some((row) => isKnown(row[field])));
    const head = el("thead", {}, el("tr", {}, columns.map((column) => this.columnHeader(column, query))));
    const body = el("tbody", {}, rows.map((row) => el("tr", {}, columns.map((column, index) => cell(column, row, index === 0)))));
    const restoreFocus = rememberFocus();
    show(this.content, el("table", { "aria-label": this.title }, head, body));
    restoreFocus();
  }

  columnHeader(column, { sort, down }) {
    const isSorted = Boolean(column.field) && column.field === sort;
    const onclick = () => this.change({ sort: column.field, down: isSorted ? !down : Boolean(column.number), from: "" });
    const attributes = { scope: "col", class: cellClass(column), title: column.about, "aria-sort": isSorted && (down ? "descending" : "ascending") };
    const title = column.title || el("span", { class: "unseen" }, "Actions");
    return el("th", attributes, column.field ? button(title, onclick) : title);
  }

  rowControls() {
    return [...this.content.querySelectorAll("tbody tr")].map((row) => row.querySelector("a, button")).filter(Boolean);
  }

  async openFirstRow() {
    const changing = this.changing;
    await changing; // until then, the rows are those of an earlier filter
    const [first] = this.rowControls();
    if (changing === this.changing && this.root.isConnected && first instanceof HTMLAnchorElement) first.click();
  }

  // Enter in the filter follows the first row's link. The arrow keys lead from the filter through the rows.
  moveFocus(event) {
    const controls = this.rowControls();
    const isInFilter = event.target === this.filter;
    if (isInFilter && event.key === "Enter") return this.openFirstRow();
    const position = controls.findIndex((control) => control.closest("tr").contains(event.target));
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step || (position < 0 && !isInFilter)) return;
    event.preventDefault();
    (position + step < 0 ? this.filter : controls[position + step])?.focus();
  }
}

// The column for the buttons of each row.
export const actionColumn = (buttons) => ({ cell: (row) => el("div", { class: "row-actions" }, buttons(row)) });

export const numberColumn = (title, field, format = formatCount, more = {}) => ({ title, field, format, number: true, ...more });

const cellClass = ({ number, wide }) => [number && "number", wide && "wide"].filter(Boolean).join(" ") || null;

function cell(column, row, namesRow) {
  const content = column.cell ? column.cell(row) : (column.format?.(row[column.field]) ?? row[column.field] ?? UNKNOWN);
  return el(namesRow ? "th" : "td", { class: cellClass(column), scope: namesRow && "row" }, content);
}

function hasWords(row, words) {
  const text = Object.values(row).flat().filter((value) => typeof value === "string" || typeof value === "number").join(" ").toLowerCase();
  return words.every((word) => text.includes(word));
}

const compareValues = (left, right) => (typeof left === "number" ? left - right : COLLATOR.compare(String(left), String(right)));

// Unknown values come last in both directions.
const comparison = ({ sort, down }, compare = compareValues) => ({ [sort]: left }, { [sort]: right }) => {
  if (!isKnown(left) || !isKnown(right)) return isKnown(right) - isKnown(left);
  const order = compare(left, right);
  return down ? -order : order;
};
