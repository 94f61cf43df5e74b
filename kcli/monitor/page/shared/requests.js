// Requests to the monitor, for the current cluster.
import { currentCluster } from "./address.js";

const KEY = "kcli key"; // from the address that kcli monitor has printed; pages of other origins cannot read it
const NO_RESPONSE = "The monitor does not answer. If it has ended, start it again with kcli monitor.";

// `status` is 0 if the monitor does not answer.
export class RequestError extends Error {
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

// The clusters, the user, `readOnly`: why the user may not change anything, and the `mark` of a read-only or protected
// cluster; each of the last two may be null. `throttle` is that of a reassignment for which the user enters none.
export const session = { clusters: [], user: null, mark: null, readOnly: { message: "The monitor has not answered yet" } };

export const SESSION_CHANGED = "kcli-session-changed";

// The `description` and `id` of the cluster, as this page has first seen them. The monitor rejects requests for another.
const identity = new URLSearchParams();

export function pinCluster(name, value) {
  if (value && !identity.has(name)) identity.set(name, value);
}

export async function refreshSession() {
  const before = JSON.stringify(session);
  Object.assign(session, await getJson("session"));
  pinCluster("description", shownCluster().description);
  if (JSON.stringify(session) !== before) document.dispatchEvent(new Event(SESSION_CHANGED));
}

export const shownCluster = () => session.clusters.find(({ name }) => name === currentCluster) ?? session.clusters[0];

// Move the key from the address into the browser's storage, so that a copied address does not contain it.
export function storeKey() {
  const key = new URLSearchParams(location.hash.slice(1)).get("key");
  if (key === null) return;
  localStorage.setItem(KEY, key);
  history.replaceState(null, "", "#/");
}

export const failureText = ({ message, advice }) => [message.replace(/(?<![.?!])$/, "."), advice].filter(Boolean).join(" ");

const present = (fields) => Object.entries(fields).filter(([, value]) => ![null, undefined, "", false].includes(value));

function noResponse(error) {
  throw error.name === "AbortError" ? error : new RequestError(NO_RESPONSE, 0);
}

async function send(endpoint, query, options) {
  if (currentCluster !== null) query.set("cluster", currentCluster);
  const headers = { "x-kcli-key": localStorage.getItem(KEY) ?? "", "x-kcli-cluster": identity.toString(), "content-type": "application/json" };
  // With the origin: a page that was opened with a name and a password in its address may not fetch relative ones.
  const response = await fetch(`${location.origin}/api/${endpoint}?${query}`, { ...options, headers }).catch(noResponse);
  if (response.ok) return response;
  const isJson = response.headers.get("content-type")?.startsWith("application/json");
  throw new RequestError(isJson ? failureText(await response.json()) : await response.text(), response.status);
}

const sendForm = (endpoint, fields, signal) => {
  const texts = Object.fromEntries(present(fields).map(([name, value]) => [name, String(value)]));
  return send(endpoint, new URLSearchParams(), { method: "POST", body: JSON.stringify(texts), signal });
};

// These throw a RequestError.
export async function getJson(endpoint, parameters = {}) {
  const pairs = present(parameters).flatMap(([name, values]) => [values].flat().map((value) => [name, value]));
  return (await send(endpoint, new URLSearchParams(pairs))).json();
}

export const postJson = async (endpoint, fields) => (await sendForm(endpoint, fields)).json();

const MAX_LIVE_TABS = 4; // a browser opens six connections to a server, for all its tabs together

// Reserve a connection until `ended` is settled. If there are too many, the oldest reservation gets its `onEvicted` call.
export async function reserveConnection(ended, onEvicted) {
  const own = `${Date.now()} ${Math.random()}`;
  navigator.locks.request(own, () => ended).catch(onEvicted);
  const others = (await navigator.locks.query()).held.map(({ name }) => name).filter((name) => name !== own);
  for (const name of others.sort().slice(0, 1 - MAX_LIVE_TABS)) navigator.locks.request(name, { steal: true }, () => {});
}

// The lines of JSON in a response, as they arrive. A line with `failure` is thrown.
export async function* streamJson(endpoint, fields, signal) {
  const reader = (await sendForm(endpoint, fields, signal)).body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  const read = () => reader.read().catch(noResponse);
  for (let chunk = await read(); !chunk.done; chunk = await read()) {
    const lines = chunk.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop();
    for (const event of lines.map((line) => JSON.parse(line))) {
      if (event.failure) throw new RequestError(failureText(event.failure), 503);
      yield event;
    }
  }
}
