// Small parts that many views have.
import { addressOf, currentView, parameter } from "./address.js";
import { el } from "./dom.js";

const COPIED_MS = 1500;

export const link = (view, name) => el("a", { href: addressOf(view, { name }) }, name);
export const badge = (level, text) => el("span", { class: `badge ${level}` }, text);
export const note = (...text) => el("p", { class: "quiet" }, text);
export const button = (title, onclick, attributes = {}) => el("button", { type: "button", onclick, ...attributes }, title);

// A button in a row of a table. `subject` tells users of screen readers which row it is for.
export const rowButton = (title, subject, onclick) => button(title, onclick, { class: "small", "aria-label": `${title} ${subject}` });

// Texts and names in turn, as the monitor sends them.
export const sentence = (parts) => parts.map((part, index) => (index % 2 ? el("b", { class: "name" }, part) : part));

export const section = (title, ...children) => el("section", {}, el("h2", {}, title), children);

export const heading = (title, ...actions) =>
  el("div", { class: "heading" }, el("h1", { tabindex: -1 }, title), el("div", { class: "actions" }, actions));

export const tile = (title, value, details = "", level = "") =>
  el("div", { class: `tile ${level}` }, el("span", {}, title), el("strong", {}, value), el("small", {}, details));

export const headerNames = () => ({ originHeader: parameter("originHeader"), reasonHeader: parameter("reasonHeader") });

// Links between the views of one topic. They keep the custom names of its dead-letter headers.
export const topicTabs = () =>
  el(
    "nav",
    { class: "tabs", "aria-label": "Views of this topic" },
    [["topic", "Overview"], ["records", "Records"], ["dead-letters", "Dead letters"]].map(([view, title]) =>
      el("a", { href: addressOf(view, { name: parameter("name"), ...headerNames() }), "aria-current": view === currentView() && "page" }, title)),
  );

// text: what is copied, or a function that returns it, possibly later.
export function copyButton(title, text, attributes = {}) {
  const copy = async ({ currentTarget }) => {
    try {
      await navigator.clipboard.writeText(typeof text === "function" ? await text() : text);
      currentTarget.textContent = "Copied";
    } catch (error) {
      currentTarget.textContent = "Not copied";
      currentTarget.title = error.message;
    }
    setTimeout(() => (currentTarget.textContent = title), COPIED_MS);
  };
  return button(title, copy, attributes);
}

// Headings in capitals, and the rows below them.
const TEXT_TABLE = /(^ *[A-Z]+ {2}[A-Z -]+(?:\n.* {2}.*)+\n?)/m;

// A command's output. On a narrow screen its sentences wrap, but its tables scroll, so that they keep their columns.
export const withTables = (output) => output.split(TEXT_TABLE).map((part, index) => (index % 2 ? el("span", { class: "columns" }, part) : part));

// A command with a button that copies it, and possibly other buttons.
export const commandLine = (command, ...buttons) =>
  el("div", { class: "line" }, el("code", {}, command), copyButton("Copy", command), buttons);

export const terminalLines = (...commands) =>
  el("details", {}, el("summary", { class: "quiet" }, "Equivalent commands"), commands.map((command) => commandLine(command)));
