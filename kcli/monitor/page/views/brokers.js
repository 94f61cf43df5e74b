// All brokers, how evenly they are loaded, and the settings that differ between them.
import { addressOf } from "../shared/address.js";
import { BALANCE_COLUMNS } from "../shared/balance.js";
import { BROKER_COLUMNS } from "../shared/columns.js";
import { el, show } from "../shared/dom.js";
import { countOf } from "../shared/format.js";
import { Table } from "../shared/table.js";
import { heading, note } from "../shared/widgets.js";

const brokerValue = (name, { broker, value }) =>
  el("div", {}, el("a", { href: addressOf("broker", { name: broker, "settings.find": name }) }, `Broker ${broker}`), `: ${value ?? "not set"}`);

const DIFFERENCE_COLUMNS = [
  { title: "Config", field: "name" },
  { title: "Values", cell: (row) => row.values.map((value) => brokerValue(row.name, value)) },
];

export function brokers(root) {
  const table = new Table("All brokers", BROKER_COLUMNS, { pageSize: 50 });
  const balance = new Table("Balance", BALANCE_COLUMNS, { id: "balance", pageSize: 50 });
  const differences = new Table("Configs that differ between brokers", DIFFERENCE_COLUMNS, { id: "differences" });
  root.append(heading("Brokers"), table.root, balance.root, differences.root);
  let rows = [];
  let versions = {};
  const showBrokers = () => table.show(rows.map((row) => ({ ...row, version: versions[row.id] })));

  async function update(state) {
    rows = state.brokers;
    showBrokers();
    await balance.load("balance");
  }
  async function load() {
    const response = await differences.load("alike");
    if (!response) return;
    versions = response.versions;
    showBrokers();
    show(differences.footer, response.silent > 0 && note(`The configs of ${countOf(response.silent, "broker")} are unknown.`));
  }
  return { update, load };
}
