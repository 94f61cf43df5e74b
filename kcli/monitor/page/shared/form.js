// The fields of all forms.
import { el, newId, show } from "./dom.js";
import { formatTime } from "./format.js";
import { readTime, withZone } from "./times.js";

const HOUR_MS = 3600000;

// An input has a `name`, a `title`, and:
//   kind         text (the default), password, time, lines, checkbox, radio, checkboxes, or select
//   choices      for the last three: [value, title] each, or a function of the values that returns them
//   suggestions  for a text: a list, or a promise of one
//   value        at the start
//   byDefault    the gray text of an empty field. Typing it must have the same effect, so an example belongs in `help`
//   help         shown below the field; a text, or a function that returns one
//   start        for a time that ends a range: the name of the input with its start
//   valueFor     a function of the values: the text of the field, until the user edits it
//   showIf       a function of the values; a hidden field has no value
// Returns the element as `root`, and these functions:
//   values       returns the values to send: a time is the instant that its field shows
//   typedValues  returns them as they were typed, for the page's address
//   timesRead    resolves when every time field shows its instant. With `again`, a time such as -1h counts from now
//   adapt        evaluates the functions of the inputs again
export function formFields(inputs, onchange = () => {}) {
  const fields = inputs.map(field);
  const valuesOf = (some) => Object.fromEntries(some.map(({ input, value }) => [input.name, value()]));
  const shown = () => fields.filter(({ root }) => !root.hidden);
  const adapt = () => {
    for (const { input, root, setChoices, helpElement, follow, time } of fields) {
      follow?.(valuesOf(fields));
      time?.follow(valuesOf(fields), onchange);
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
    values: () => Object.fromEntries(shown().map(({ input, value, time }) => [input.name, time?.instant ?? value()])),
    typedValues: () => valuesOf(shown()),
    timesRead: ({ again } = {}) => Promise.all(fields.map(({ time }) => (again ? time?.read() : time?.reading))),
  };
}

function field(input) {
  const { kind = "text", title, help } = input;
  const helpElement = help ? el("small", { id: newId(), class: "quiet" }, help) : null;
  const isGroup = kind === "radio" || kind === "checkboxes";
  const { control, value, setChoices, extra, time } = (isGroup ? optionGroup : (CONTROLS[kind] ?? textInput))(input);
  if (helpElement) control.setAttribute("aria-describedby", helpElement.id);
  if (Array.isArray(input.choices)) setChoices(input.choices);
  control.id = newId();
  const label = isGroup ? el("legend", {}, title) : el("label", { for: control.id }, title);
  const username = kind === "password" && el("input", { type: "text", hidden: true, autocomplete: "username" }); // browsers expect one first
  const parts = kind === "checkbox" ? [control, label] : [label, username, control];
  return { input, value, setChoices, helpElement, time, follow: followValue(control, input), root: el(isGroup ? "fieldset" : "div", { class: `field ${kind}` }, parts, extra, helpElement) };
}

const TYPED = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

function followValue(control, { valueFor }) {
  if (!valueFor) return null;
  let isEdited = false;
  control.addEventListener("input", () => (isEdited = true));
  return (values) => isEdited || (control.value = valueFor(values));
}

function textInput({ kind = "text", name, value, byDefault, suggestions }) {
  const list = suggestions ? el("datalist", { id: newId() }) : null;
  if (list) Promise.resolve(suggestions).then((texts) => show(list, texts.map((text) => el("option", { value: text }))));
  const attributes = kind === "password" ? { type: kind, autocomplete: "new-password", required: true } : { type: "text", ...TYPED };
  const control = el("input", { ...attributes, name, value, placeholder: byDefault, list: list?.id });
  return { control, extra: list, value: () => control.value };
}

// The line below a time field, which shows how its text is read.
class TimeReading {
  instant = null;

  constructor(input, examples) {
    this.input = input;
    this.examples = examples;
    this.root = el("small", { id: newId(), class: "quiet reading" });
  }

  follow(values, onread) {
    const texts = [values[this.input.name], values[this.input.start]];
    if (JSON.stringify(texts) === JSON.stringify(this.texts)) return;
    this.texts = texts;
    this.read().then(() => this.instant && onread());
  }

  read() {
    this.instant = null;
    const reading = readTime(...this.texts).then(({ instant, sentence }) => {
      if (reading !== this.reading) return this.reading; // the user has typed more in the meantime
      this.instant = instant;
      show(this.root, this.texts[0] ? sentence : this.examples);
    });
    return (this.reading = reading);
  }
}

const CONTROLS = {
  time(input) {
    const suggestions = ["-15m", "-1h", "-1d", "-7d", formatTime(Date.now() - HOUR_MS).slice(0, 16)];
    const { control, extra } = textInput({ ...input, suggestions });
    const time = new TimeReading(input, `Such as -1h, or ${suggestions.at(-1)}.`);
    control.setAttribute("aria-describedby", time.root.id);
    return { control, extra: [extra, time.root], time, value: () => withZone(control.value) };
  },
  lines({ name, value, rows = 3 }) {
    const control = el("textarea", { ...TYPED, name, value, rows });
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
