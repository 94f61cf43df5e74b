// The table of ACLs as sentences, with the dialogs that add and remove them.
import { addressOf } from "./address.js";
import { changeButton, openChange } from "./change.js";
import { el } from "./dom.js";
import { Table, actionColumn } from "./table.js";
import { badge, note, rowButton, sentence } from "./widgets.js";

export const words = (name) => name.toLowerCase().replaceAll("_", " ");

const PURPOSES = [["produce", "produce to a topic"], ["consume", "consume a topic"], ["ALLOW", "do something else"], ["DENY", "not do something"]];
// The lines that repeat the dialog's sentences in Kafka's technical words. All others are shown.
const REPEATED = /^(These would be \w+:|ResourcePattern\(.*| ?\t\(principal=.*|Adding ACLs for .*|Acl \(.* already exists\.|Nothing (was changed|would be \w+)\.|To name these: .*|)\n/gm;
const ONLY_WARNINGS = { reword: (output) => output.replace(REPEATED, ""), warns: true };
const isClient = ({ may }) => may === "produce" || may === "consume";
const isOther = ({ may }) => may === "ALLOW" || may === "DENY";
const hasName = (values) => isClient(values) || (isOther(values) && values.kind !== "CLUSTER");

const inputs = (operations, { kind, name }) => [
  { name: "principal", title: "User", help: "A name, or * for all users." },
  { name: "may", title: "May", kind: "radio", choices: PURPOSES },
  { name: "kind", title: "Resource", kind: "select", value: kind, choices: Object.keys(operations).map((key) => [key, words(key)]), showIf: isOther },
  { name: "name", title: "Name", help: "Enter * for all.", value: name, showIf: hasName },
  { name: "group", title: "Consumer group", help: "Enter * for all.", showIf: ({ may }) => may === "consume" },
  { name: "prefixed", title: "Match as prefix", kind: "checkbox", showIf: hasName },
  {
    name: "operations",
    title: "Operations",
    kind: "checkboxes",
    choices: (values) => [...operations[values.kind], "ALL"].map((operation) => [operation, words(operation)]),
    showIf: isOther,
  },
  { name: "host", title: "Client address", byDefault: "any" },
];

function remove({ sentence: parts, matchesNothing, ...acl }) {
  openChange({ title: "Remove ACL", about: sentence(parts), fields: { form: "remove-acl", ...acl }, ...ONLY_WARNINGS, danger: true });
}

function effect({ may, matchesNothing }) {
  if (matchesNothing) return badge("warning", "matches nothing");
  return may === "ALLOW" ? badge("accent", "allows") : badge("critical", "denies");
}

const COLUMNS = [
  { title: "ACL", field: "principal", cell: (row) => sentence(row.sentence) },
  { title: "Effect", field: "may", cell: effect, wide: true },
  actionColumn((row) => rowButton("Remove", `the ACL: ${row.sentence.join("")}`, () => remove(row))),
];

// resource: the `kind` and `name` that the ACLs apply to, or their `user`; without it, all. `load` returns the endpoint's response.
export function aclTable(resource = {}) {
  let operations = null;
  const add = changeButton("Add ACL", () => ({ fields: { form: "add-acl" }, inputs: inputs(operations, resource), ...ONLY_WARNINGS }), { hidden: true });
  const empty = resource.name || resource.user ? "No ACL applies to it." : "There are no ACLs.";
  const table = new Table("ACLs", COLUMNS, { id: "acls", empty, actions: [add] });
  const scope = resource.user && note("Only the ACLs that apply to ", el("b", { class: "name" }, resource.user), ". ", el("a", { href: addressOf("security") }, "Show all"));
  if (scope) table.notice.before(scope);
  async function load() {
    const response = await table.load("acls", resource);
    operations = response?.operations;
    add.hidden = !response?.rows;
    return response;
  }
  return { root: table.root, load };
}
