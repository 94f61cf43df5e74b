// The fields of all forms.
import { el, newId, show } from "./dom.js";
import { formatTime } from "./format.js";
import { readingOf, withZone } from "./times.js";

const HOUR_MS = 3600000;

// An input has a `name`, a `title`, and:
//   kind         text (the default), password, time, lines, checkbox, radio, checkboxes, or select
//   choices      for the last three: [value, title] each, or a function of the values that returns them
//   suggestions  for a text: a list, or a promise of one
//   value        at the start
//   hint         shown in an empty field
//   help         shown below the field; a text, or a function that returns one
//   start        for a time that ends a range: the name of the input with its start
//   valueFor     a function of the values: the text of the field, until the user edits it
//   showIf       a function of the values; a hidden field has no value
// Returns the element, a function that returns the values, and `adapt`, which evaluates the functions above again.
export function formFields(inputs, onchange = () => {}) {
  const fields = inputs.map(field);
  const valuesOf = (some) => Object.fromEntries(some.map(({ input, value }) => [input.name, value()]));
  const adapt = () => {
    for (const { input, root, setChoices, helpElement, follow } of fields) {
      follow?.(valuesOf(fields));
      if (typeof input.help === "function") show(helpElement, input.help());
      root.hidden = input.showIf ? !input.showIf(valuesOf(fields)) : false;
      if (typeof input.choices === "function") setChoices(input.choices(valuesOf(fields)));
    }
  };
  const oninput = () => {
    adapt();
    onchange();
  };
  adapt();
  return {
    root: el("div", { class: "fields", oninput }, fields.map(({ root }) => root)),
    adapt,
    values: () => valuesOf(fields.filter(({ root }) => !root.hidden)),
  };
}

function field(input) {
  const { kind = "text", title, help } = input;
  const helpElement = help ? el("small", { id: newId(), class: "quiet" }, help) : null;
  const isGroup = kind === "radio" || kind === "checkboxes";
  const { control, value, setChoices, extra, follow = followValue(control, input) } = (isGroup ? optionGroup : (CONTROLS[kind] ?? textInput))(input);
  if (helpElement) control.setAttribute("aria-describedby", helpElement.id);
  if (Array.isArray(input.choices)) setChoices(input.choices);
  control.id = newId();
  const label = isGroup ? el("legend", {}, title) : el("label", { for: control.id }, title);
  const username = kind === "password" && el("input", { type: "text", hidden: true, autocomplete: "username" }); // browsers expect one first
  const parts = kind === "checkbox" ? [control, label] : [label, username, control];
  return { input, value, setChoices, helpElement, follow, root: el(isGroup ? "fieldset" : "div", { class: `field ${kind}` }, parts, extra, helpElement) };
}

const TYPED = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

function followValue(control, { valueFor }) {
  if (!valueFor) return null;
  let isEdited = false;
  control.addEventListener("input", () => (isEdited = true));
  return (values) => isEdited || (control.value = valueFor(values));
}

function textInput({ kind = "text", name, value, hint, suggestions }) {
  const list = suggestions ? el("datalist", { id: newId() }) : null;
  if (list) Promise.resolve(suggestions).then((texts) => show(list, texts.map((text) => el("option", { value: text }))));
  const attributes = kind === "password" ? { type: kind, autocomplete: "new-password", required: true } : { type: "text", ...TYPED };
  const control = el("input", { ...attributes, name, value, placeholder: hint, list: list?.id });
  return { control, extra: list, value: () => control.value };
}

const CONTROLS = {
  // The line below the field shows how its text is read.
  time({ name, value, hint, start }) {
    const suggestions = ["-15m", "-1h", "-1d", "-7d", formatTime(Date.now() - HOUR_MS).slice(0, 16)];
    const { control, extra } = textInput({ name, value, suggestions, hint: hint ?? `-1h, or ${suggestions.at(-1)}` });
    const reading = el("small", { id: newId(), class: "quiet reading" });
    control.setAttribute("aria-describedby", reading.id);
    let latest = null;
    async function follow(values) {
      const typed = JSON.stringify([values[name], values[start]]);
      if (latest === (latest = typed)) return;
      const text = await readingOf(values[name], values[start]);
      if (typed === latest) show(reading, text);
    }
    return { control, extra: [extra, reading], follow, value: () => withZone(control.value) };
  },
  lines({ name, value, hint, rows = 3 }) {
    const control = el("textarea", { ...TYPED, name, value, rows, placeholder: hint });
    return { control, value: () => control.value };
  },
  checkbox({ name, value }) {
    const control = el("input", { type: "checkbox", name, checked: Boolean(value) });
    return { control, value: () => (control.checked ? "yes" : "") };
  },
  select({ name, value: first }) {
    const control = el("select", { name });
    const setChoices = onlyIfChanged((choices) => {
      const chosen = control.options.length ? control.value : String(first ?? "");
      control.replaceChildren(...choices.map(([value, title]) => el("option", { value, selected: String(value) === chosen }, title)));
    });
    return { control, setChoices, value: () => control.value };
  },
};

// Nothing is chosen unless the input has a value. The value of checkboxes is a list with commas.
function optionGroup({ kind, name, value: first }) {
  const control = el("div", { class: "options" });
  const option = ([value, title]) =>
    el("label", {}, el("input", { type: kind === "radio" ? kind : "checkbox", name, value, checked: value === first }), title);
  return {
    control,
    setChoices: onlyIfChanged((choices) => control.replaceChildren(...choices.map(option))),
    value: () => [...control.querySelectorAll(":checked")].map((input) => input.value).join(","),
  };
}

function onlyIfChanged(setChoices) {
  let current = "";
  return (choices) => {
    if (current !== (current = JSON.stringify(choices))) setChoices(choices);
  };
}

export const choicesOf = (values) => values.map((value) => [value, value]);
