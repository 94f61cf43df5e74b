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
// cluster; each of the last two may be null.
export const session = { clusters: [], user: null, mark: null, readOnly: { message: "The monitor has not answered yet" } };

export const shownCluster = () => session.clusters.find(({ name }) => name === currentCluster) ?? session.clusters[0];

// Move the key from the address into the browser's storage, so that a copied address does not contain it.
export function storeKey() {
  const key = new URLSearchParams(location.hash.slice(1)).get("key");
  if (key === null) return;
  localStorage.setItem(KEY, key);
  history.replaceState(null, "", "#/");
}

export const failureText = ({ message, advice }) => [message.replace(/\.?$/, "."), advice].filter(Boolean).join(" ");

const present = (fields) => Object.entries(fields).filter(([, value]) => ![null, undefined, "", false].includes(value));

function noResponse(error) {
  throw error.name === "AbortError" ? error : new RequestError(NO_RESPONSE, 0);
}

async function send(endpoint, query, options) {
  if (currentCluster !== null) query.set("cluster", currentCluster);
  const headers = { "x-kcli-key": localStorage.getItem(KEY) ?? "", "content-type": "application/json" };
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
