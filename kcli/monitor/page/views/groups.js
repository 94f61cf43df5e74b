// All consumer groups: their lag in records and in time, and whether it grows.
import { GROUP_COLUMNS, groupsGap } from "../shared/columns.js";
import { Table } from "../shared/table.js";
import { heading } from "../shared/widgets.js";

export function groups(root) {
  const table = new Table("Groups", GROUP_COLUMNS, { endpoint: "groups", empty: "No consumer groups are visible." });
  root.append(heading("Groups"), table.root);

  function update(state) {
    table.setGap(groupsGap(state));
    return table.update();
  }
  return { update };
}
