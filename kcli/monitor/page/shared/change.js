// The dialog of every change. Its form stands for a kcli command, which is shown while the user types. The monitor runs
// the command's preview, and the change only after the user has answered its question.
import { currentView } from "./address.js";
import { ButtonRow } from "./button-row.js";
import { el, newId, rememberFocus, show } from "./dom.js";
import { withFieldNames } from "./field-names.js";
import { formFields } from "./form.js";
import { SESSION_CHANGED, failureText, postJson, refreshSession, session, shownCluster } from "./requests.js";
import { badge, button, commandLine, note, withTables } from "./widgets.js";

const STATUS_INTERVAL_MS = 150;
const SLOW_AFTER_MS = 3000; // a command that takes longer is asked for its output less often
const SLOW_INTERVAL_MS = 1000;
export const CHANGED = "kcli-changed"; // the event after a command has ended
const DRY_RUN_END = /^Nothing was changed\.\n?$/m; // above a question, it would read like a result
export const STATES = {
  running: ["neutral", "Running"],
  asking: ["warning", "Awaiting confirmation"],
  done: ["good", "Done"],
  failed: ["critical", "Failed"],
  declined: ["neutral", "Cancelled"],
  unneeded: ["neutral", "Nothing to change"],
  stopped: ["warning", "Stopped"],
  unknown: ["warning", "Result unknown"],
};

// A change has a `title`, which is also that of the button that confirms it, and:
//   fields  the name of the form as `form`, and values that the user does not type
//   inputs  as for formFields; without any, the preview begins at once
//   derive  a function of the inputs' values and their first values, which returns fields that replace them
//   about   what the user should know first
//   danger  whether something is lost
//   reword  a function of the command's output: the text that is shown instead
//   warns   whether that text has only warnings
//   after   a function of the output: what else is shown when it is done
//   next    a function of the form's values: the address to go to when it is done and the dialog is closed
// Only one dialog is open at a time, also after a double click.
export const openChange = (change) => document.querySelector("dialog[open]") || new ChangeDialog(change).begin();

// A protected cluster is changed only by a user who types the name of its context.
const CONTEXT_NAME = {
  name: "contextName",
  title: "Context name",
  help: () => session.mark && `This cluster is protected. To change it, type ${session.mark.context}.`,
  showIf: () => session.mark && !session.readOnly,
};

// A button that opens a change. change: a function that returns it, when the button is pressed
export const changeButton = (title, change, attributes) => button(title, () => openChange({ title, ...change() }), attributes);

export const openUndo = (fields) => openChange({ title: "Undo", fields });

// Show a command that was started earlier.
export const openCommand = (id) => new ChangeDialog({ title: "Command", confirm: "Yes", fields: {} }).send("status", { id });

class ChangeDialog {
  constructor(change) {
    this.change = change;
    this.view = currentView(); // in which it was opened
    this.status = null; // of the command, once it was started
    this.restoreFocus = rememberFocus();
    const inputs = (change.inputs ?? []).map((input) => (input.kind === "password" ? { ...input, showIf: () => !session.readOnly } : input));
    this.form = formFields([...inputs, CONTEXT_NAME], () => this.showLine());
    this.firstValues = this.form.values();
    this.onSessionChange = () => this.buttonsState === "form" && !this.fieldset.disabled && this.showForm(...this.formResult);
    document.addEventListener(SESSION_CHANGED, this.onSessionChange);
    this.fieldset = el("fieldset", {}, this.form.root);
    this.line = el("div", { class: "command" });
    this.target = el("p", { class: "target" });
    this.meaning = el("div", { class: "meaning", "aria-live": "polite" });
    this.result = el("div", { role: "status" });
    this.buttons = new ButtonRow();
    const titleId = newId();
    const onsubmit = (event) => {
      event.preventDefault();
      if (!session.readOnly && !this.fieldset.disabled) this.start();
    };
    const title = el("h2", { id: titleId }, change.title, " ", el("span", { class: "cluster" }, "at ", shownCluster()?.description));
    const content = [title, change.about && el("p", {}, change.about), this.fieldset, this.line, this.target, this.meaning];
    this.dialog = el("dialog", { "aria-labelledby": titleId, onclose: () => this.closed() }, el("form", { onsubmit }, content, this.result, this.buttons.root));
    this.resizing = new ResizeObserver(() => this.buttons.avoidClickedPlace());
    this.resizing.observe(this.dialog.firstChild);
    document.body.append(this.dialog);
    this.dialog.showModal();
  }

  get values() {
    const values = this.form.values();
    return { ...this.change.fields, ...values, ...this.change.derive?.(values, this.firstValues) };
  }

  get hasInputs() {
    return Boolean(this.change.inputs?.length || CONTEXT_NAME.showIf());
  }

  begin() {
    this.showForm();
    this.showLine();
    refreshSession().catch(() => null); // the other requests show the error
    if (!session.readOnly && !this.hasInputs) this.start();
  }

  async showLine() {
    const values = this.values;
    const { line, missing, meaning = [] } = await postJson("line", { ...values, password: "" }).catch((error) => ({ missing: error.message }));
    if (JSON.stringify(values) !== JSON.stringify(this.values)) return; // the user has typed more in the meantime
    this.missing = missing;
    show(this.line, line ? commandLine(line) : !this.repeatsError && note(missing));
    if (!this.fieldset.disabled) this.showMeaning(meaning);
  }

  get repeatsError() {
    return Boolean(this.missing) && this.result.textContent.includes(this.missing);
  }

  showMeaning(sentences) {
    show(this.meaning, sentences.map((text) => el("p", {}, text)));
  }

  showForm(...result) {
    this.formResult = result;
    this.fieldset.disabled = false;
    this.form.adapt();
    this.result.replaceChildren();
    show(this.target);
    if (session.readOnly) show(this.result, note(`Copy the command to run it in a terminal. ${failureText(session.readOnly)}`));
    else show(this.result, result);
    if (this.repeatsError) show(this.line);
    const preview = el("button", { type: "submit", class: "primary" }, this.hasInputs ? "Preview" : "Try again");
    this.buttonsState = null;
    this.showButtons("form", this.closeButton(), !session.readOnly && preview);
    if (result.length) this.dialog.scrollTo(0, this.dialog.scrollHeight);
  }

  // The buttons are replaced, never changed: a second click must not land on another meaning. The first gets the focus.
  showButtons(state, ...buttons) {
    if (this.buttonsState === state) return;
    this.buttonsState = state;
    this.buttons.replace(buttons.filter(Boolean));
    ((state === "form" && this.fieldToFill) || this.buttons.root.firstChild).focus();
  }

  // The monitor checks the context's name before it runs a preview.
  get fieldToFill() {
    const isNameRejected = this.formResult.length && CONTEXT_NAME.showIf() && this.values.contextName.trim() !== session.mark.context;
    return this.fieldset.querySelector(isNameRejected ? "[name=contextName]" : ".field:not([hidden]) :is(input, select, textarea):not([hidden])");
  }

  closeButton() {
    return button("Close", () => this.dialog.close());
  }

  async start() {
    this.fieldset.disabled = true;
    await this.form.timesRead();
    this.startedValues = this.values;
    this.isOwn = true;
    this.send("run", this.startedValues);
  }

  async send(endpoint, fields) {
    clearTimeout(this.timer);
    const request = (this.lastRequest = Symbol());
    try {
      const status = await postJson(endpoint, fields);
      if (request !== this.lastRequest) return;
      if (endpoint === "stop" && status.id !== fields.id) this.showCancellation();
      this.showStatus(status);
    } catch (error) {
      if (request !== this.lastRequest) return;
      const message = el("p", { class: "trouble" }, this.inPageWords(error.message));
      if (endpoint === "run") {
        refreshSession().catch(() => null); // the context may have become protected
        return this.showForm(message);
      }
      show(this.result, message);
      this.showButtons("error", this.closeButton(), button("Show the command", () => this.send("status", { id: fields.id })));
    }
  }

  // Stop has started a second command, which cancels the reassignments of the first.
  showCancellation() {
    this.notice = el("p", { class: "notice" }, "The command is stopped. Its reassignments continue unless kcli reassign stop succeeds.");
    this.meaning.before(this.notice);
    this.change = { ...this.change, confirm: "Stop reassignments", danger: true };
    this.startedValues = null;
    this.isOwn = true;
  }

  showStatus(status) {
    const { id, state, output, question, line, target, meaning, summary } = (this.status = status);
    const isOver = state !== "running" && state !== "asking";
    if (isOver && state !== "declined") document.dispatchEvent(new Event(CHANGED));
    if (!this.dialog.open) return state === "running" ? this.askAgain() : this.declineIfOwn();
    if (isOver) this.notice?.remove();
    else this.askAgain();
    if (!this.startedValues) show(this.line, commandLine(line));
    show(this.target, "Target: ", el("b", { class: "name" }, target));
    this.showMeaning(meaning);
    const shown = isOver ? output : output.replace(DRY_RUN_END, "");
    const printed = this.inPageWords(this.change.reword?.(shown) ?? shown).trimEnd().replaceAll("\t", "  ");
    const style = [state !== "running" && "preview", this.change.warns && "notice"].filter(Boolean).join(" ");
    const text = printed ? el("pre", { tabindex: 0, class: style }, withTables(printed)) : null;
    const sentences = summary.filter((sentence) => !output.includes(sentence)).map((sentence) => el("p", {}, this.inPageWords(sentence)));
    const outcome = [sentences, el("p", { class: "outcome" }, question ?? badge(...STATES[state]))];
    const canEdit = this.startedValues && this.hasInputs;
    if (state === "declined" && this.startedValues) return canEdit ? this.showForm() : this.dialog.close();
    if (["failed", "unneeded"].includes(state) && this.startedValues && !status.undo) return this.showForm(text, outcome);
    show(this.result, text, state === "done" && this.change.after?.(output), outcome);
    if (state === "running") this.result.querySelector("pre")?.scrollTo(0, 1e9);
    // In a long form, a new question or result would be out of sight.
    const buttonsState = `${id} ${state} ${question}`;
    if (this.buttonsState !== buttonsState) this.dialog.scrollTo(0, this.dialog.scrollHeight);
    this.showButtons(buttonsState, ...this.commandButtons(status, id));
  }

  inPageWords(text) {
    return withFieldNames(text, this.change.inputs ?? []);
  }

  commandButtons({ state, undo }, id) {
    if (state === "running") return [this.closeButton(), button("Stop", () => this.send("stop", { id }))];
    if (state === "asking") {
      const confirm = () => this.send("answer", { id, yes: true });
      const style = { class: this.change.danger ? "primary danger" : "primary" };
      return [button("Cancel", () => this.send("stop", { id })), button(this.change.confirm ?? this.change.title, confirm, style)];
    }
    const undoChange = () => {
      this.startedValues = null; // the user stays in this view
      this.dialog.close();
      openUndo(undo);
    };
    return [this.closeButton(), undo && button("Undo", undoChange)];
  }

  askAgain() {
    const isQuick = this.status.state === "running" && Date.now() - (this.runningSince ??= Date.now()) < SLOW_AFTER_MS;
    if (this.status.state !== "running") this.runningSince = null;
    this.timer = setTimeout(() => this.send("status", { id: this.status.id }), isQuick ? STATUS_INTERVAL_MS : SLOW_INTERVAL_MS);
  }

  // Closing the dialog answers a question with no. A command that is running goes on; the view "Changes" shows it.
  declineIfOwn() {
    if (this.status?.state === "asking" && this.isOwn) this.send("answer", { id: this.status.id, yes: false });
    this.startedValues = null;
    this.isOwn = false;
  }

  closed() {
    this.dialog.remove();
    this.resizing.disconnect();
    document.removeEventListener(SESSION_CHANGED, this.onSessionChange);
    if (!document.querySelector("dialog")) this.restoreFocus();
    const isInSameView = currentView() === this.view;
    if (this.status?.state === "done" && this.startedValues && this.change.next && isInSameView) location.hash = this.change.next(this.startedValues);
    if (this.status?.state === "asking") this.declineIfOwn();
  }
}
