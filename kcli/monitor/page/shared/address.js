// The address of a view, `#/VIEW?PARAMETERS`. Whatever the user chooses in a view is kept there: so it survives a reload
// and Back, and can be sent to somebody else.

export const currentCluster = new URLSearchParams(location.search).get("cluster");

export const currentView = () => location.hash.replace(/^#\/?/, "").split("?")[0];

const parameters = () => new URLSearchParams(location.hash.includes("?") ? location.hash.slice(location.hash.indexOf("?")) : "");

export const parameter = (name) => parameters().get(name) ?? "";

// Empty values are left out.
export function addressOf(view, values = {}) {
  const used = Object.entries(values).filter(([, value]) => value !== "" && value !== null && value !== false);
  return `#/${view}${used.length ? `?${new URLSearchParams(used)}` : ""}`;
}

// Change parameters of the current view. remember: whether Back returns to the address before this change.
// only: whether the other parameters are dropped.
export function setParameters(changes, { remember = false, only = false } = {}) {
  const address = addressOf(currentView(), { ...(only ? {} : Object.fromEntries(parameters())), ...changes });
  if (address !== location.hash) history[remember ? "pushState" : "replaceState"](null, "", address);
}
