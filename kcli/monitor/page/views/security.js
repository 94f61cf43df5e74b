// Who may do what: the question "May X do Y?", ACLs, users, quotas and delegation tokens.
import { aclTable, words } from "../shared/acls.js";
import { addressOf, parameter, setParameters } from "../shared/address.js";
import { changeButton, openChange } from "../shared/change.js";
import { el, show } from "../shared/dom.js";
import { choicesOf, formFields } from "../shared/form.js";
import { formatBytes, formatCount, formatTime, withUnit } from "../shared/format.js";
import { getJson } from "../shared/requests.js";
import { Table, actionColumn, numberColumn } from "../shared/table.js";
import { badge, heading, note, rowButton, section, sentence, terminalLines } from "../shared/widgets.js";

const PASSWORD = { name: "password", title: "Password", kind: "password" };
const MECHANISM = { name: "mechanism", title: "Mechanism", kind: "select", choices: choicesOf(["SCRAM-SHA-512", "SCRAM-SHA-256"]) };
const PASSWORD_NOTE = "In a terminal, the command reads the password from the file secret.txt.";

const newUser = () => ({
  about: PASSWORD_NOTE,
  fields: { form: "add-user" },
  inputs: [{ name: "user", title: "Name" }, PASSWORD, MECHANISM],
});

// Both buttons apply to all passwords of the user, whichever row they are in.
function userButtons({ user, mechanisms }) {
  const both = mechanisms.includes(",") ? [[mechanisms, "both"]] : [];
  const inputs = [PASSWORD, { ...MECHANISM, choices: [...both, ...MECHANISM.choices], value: mechanisms }];
  return [
    rowButton("Change password", `of ${user}`, () => openChange({ title: "Change password", about: PASSWORD_NOTE, fields: { form: "set-password", user, mechanisms }, inputs })),
    rowButton("Delete", `the user ${user}`, () =>
      openChange({ title: "Delete user", about: "Its ACLs and quotas stay.", fields: { form: "delete-password", user, mechanisms }, danger: true })),
  ];
}

const USER_COLUMNS = [
  { title: "User", field: "user", cell: ({ user }) => el("a", { href: addressOf("security", { "acls.user": user }), title: "Its ACLs" }, user) },
  { title: "Mechanism", field: "mechanism" },
  numberColumn("Iterations", "iterations", formatCount, { wide: true }),
  actionColumn(userButtons),
];

const QUOTAS = {
  producer_byte_rate: ["Produce throughput", (bytes) => `${formatBytes(bytes)}/s on each broker`],
  consumer_byte_rate: ["Consume throughput", (bytes) => `${formatBytes(bytes)}/s on each broker`],
  request_percentage: ["Request time", (percent) => `${percent} % of a thread`],
  controller_mutation_rate: ["Creating and deleting partitions", (rate) => `${rate} /s`],
  connection_creation_rate: ["New connections per IP address", (rate) => `${rate} /s`],
};
const LIMIT = { name: "value", title: "Limit", help: "For throughput: bytes per second with a unit, such as 10MB." };
const isForAddress = ({ setting }) => setting === "connection_creation_rate";

const newQuota = () => ({
  about: "Enter (default) instead of a name to set the default quota.",
  fields: { form: "add-quota" },
  inputs: [
    { name: "setting", title: "Quota", kind: "select", choices: Object.entries(QUOTAS).map(([name, [title]]) => [name, title]) },
    { name: "user", title: "User", suggestions: ["(default)"], showIf: (values) => !isForAddress(values) },
    { name: "client", title: "Client id", suggestions: ["(default)"], showIf: (values) => !isForAddress(values) },
    { name: "ip", title: "Address", suggestions: ["(default)"], showIf: isForAddress },
    LIMIT,
  ],
});

const entity = (row) =>
  [["user", row.user], ["client", row.client], ["address", row.ip]]
    .filter(([, name]) => name !== undefined)
    .flatMap(([kind, name], index) => [`${index ? ", " : ""}${kind} `, name]);

function quotaButtons({ value, ...quota }) {
  const subject = `${quota.setting} of ${entity(quota).join("")}`;
  const open = (title, fields, inputs) => openChange({ title, about: sentence(entity(quota)), fields: { form: "quota", ...quota, ...fields }, inputs });
  return [
    rowButton("Change", subject, () => open("Change quota", {}, [{ ...LIMIT, value: quota.setting.endsWith("_byte_rate") ? withUnit(value, "bytes") : value }])),
    rowButton("Remove", subject, () => open("Remove quota", { reset: true })),
  ];
}

const QUOTA_COLUMNS = [
  { title: "For", field: "user", cell: (row) => sentence(entity(row)) },
  { title: "Quota", field: "setting", cell: ({ setting }) => QUOTAS[setting]?.[0] ?? setting },
  { title: "Limit", field: "value", cell: ({ setting, value }) => QUOTAS[setting]?.[1](value) ?? value },
  actionColumn(quotaButtons),
];

const newToken = () => ({
  fields: { form: "create-token" },
  inputs: [
    { name: "owner", title: "Owner", byDefault: "the monitor's own user" },
    { name: "renewer", title: "Renewer" },
    { name: "period", title: "Maximum lifetime", byDefault: "the brokers' limit", help: "With a unit, such as 7d." },
  ],
});

const tokenButtons = ({ token }) => [
  rowButton("Renew", `the token ${token}`, () =>
    openChange({ title: "Renew token", fields: { form: "renew-token", token }, inputs: [{ name: "period", title: "For", byDefault: "the brokers' limit", help: "With a unit, such as 1d." }] })),
  rowButton("Expire", `the token ${token}`, () => openChange({ title: "Expire token", fields: { form: "expire-token", token }, danger: true })),
];

const TOKEN_COLUMNS = [
  { title: "Token", field: "token" },
  { title: "Owner", field: "owner" },
  { title: "Renewers", field: "renewers", format: (renewers) => renewers.join(", ") || "–", wide: true },
  { title: "Expires", field: "expires", format: formatTime },
  { title: "Maximum expiry", field: "latest", format: formatTime, wide: true },
  actionColumn(tokenButtons),
];

const VERDICTS = { true: ["good", "yes"], false: ["critical", "no"], null: ["warning", "not certain"] };

// The question is kept in the address, so that its answer can be sent to somebody.
function accessForm(operations) {
  const inputs = [
    { name: "principal", title: "User" },
    { name: "kind", title: "Resource", kind: "select", choices: Object.keys(operations).map((kind) => [kind, words(kind)]) },
    { name: "name", title: "Name", showIf: ({ kind }) => kind !== "CLUSTER" },
    { name: "operation", title: "Operation", kind: "select", choices: ({ kind }) => operations[kind].map((name) => [name, words(name)]) },
    { name: "host", title: "Client address", byDefault: "any" },
  ];
  const form = formFields(inputs.map((input) => ({ ...input, value: parameter(`may.${input.name}`) })));
  const answer = el("div", { role: "status" });
  async function ask() {
    try {
      const { allowed, sentence: parts, line } = await getJson("access", form.values());
      show(answer, el("p", { class: "outcome" }, badge(...VERDICTS[allowed]), " ", sentence(parts)), terminalLines(line));
    } catch (error) {
      show(answer, note(error.message));
    }
  }
  const onsubmit = (event) => {
    event.preventDefault();
    setParameters(Object.fromEntries(Object.entries(form.values()).map(([name, value]) => [`may.${name}`, value])));
    ask();
  };
  form.root.append(el("button", { type: "submit", class: "primary" }, "Check"));
  return { root: el("div", {}, el("form", { class: "inline", onsubmit }, form.root), answer), refresh: () => parameter("may.principal") && ask() };
}

export function security(root) {
  const question = el("div", { class: "question" }, note("Loading …"));
  const acls = aclTable({ user: parameter("acls.user") });
  const table = (title, id, columns, empty, action) => new Table(title, columns, { id, empty, pageSize: 10, actions: [action], stacked: true });
  const users = table("Users", "users", USER_COLUMNS, "No user has a SCRAM password.", changeButton("Add user", newUser));
  const quotas = table("Quotas", "quotas", QUOTA_COLUMNS, "There are no quotas.", changeButton("Add quota", newQuota));
  const createToken = changeButton("Create token", newToken, { hidden: true });
  const tokens = table("Delegation tokens", "tokens", TOKEN_COLUMNS, "There are no tokens.", createToken);
  root.append(heading("Security"), section("Check permissions", question), acls.root, users.root, quotas.root, tokens.root);
  let access = null;

  async function load() {
    users.load("users");
    quotas.load("quotas");
    tokens.load("tokens").then((response) => (createToken.hidden = !response?.rows));
    const response = await acls.load();
    if (!response?.rows) return access || show(question, note(`The check needs the ACLs, which cannot be listed. ${response?.refused ?? ""}`));
    if (!access) question.replaceChildren((access = accessForm(response.operations)).root);
    access.refresh();
  }
  return { load };
}
