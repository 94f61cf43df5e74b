// Shows the view that the address names, and refreshes it after each poll and after each change.
import { addressOf, currentView, parameter } from "./shared/address.js";
import { CHANGED } from "./shared/change.js";
import { ignoreSecondClicks } from "./shared/clicks.js";
import { el, show, visibleText } from "./shared/dom.js";
import { formatTimeOfDay } from "./shared/format.js";
import { markFreshness } from "./shared/freshness.js";
import { RequestError, SESSION_CHANGED, failureText, getJson, pinCluster, refreshSession, session, shownCluster, storeKey } from "./shared/requests.js";
import { badge, button, heading } from "./shared/widgets.js";
import { alerts } from "./views/alerts.js";
import { broker } from "./views/broker.js";
import { brokers } from "./views/brokers.js";
import { changes } from "./views/changes.js";
import { cluster } from "./views/cluster.js";
import { deadLetters } from "./views/dead-letters.js";
import { group } from "./views/group.js";
import { groups } from "./views/groups.js";
import { healthBanner, overview } from "./views/overview.js";
import { records } from "./views/records.js";
import { security } from "./views/security.js";
import { sql } from "./views/sql.js";
import { topic } from "./views/topic.js";
import { topics } from "./views/topics.js";

// A view adds its elements to a root element, and returns some of these functions:
//   update  shows the last poll; it gets the state of the overview
//   load    asks the cluster for more: at the start, after a change, and when a broker or the controller comes or goes
//   retry   replaces `load` in the last case
//   close   ends what it has started
// and `isLocal`, as `markFreshness` takes it.
const VIEWS = new Map(Object.entries({ "": overview, topics, topic, records, "dead-letters": deadLetters, groups, group, brokers, broker, cluster, security, sql, changes, alerts, moves: cluster }));
const MENU_ENTRY = { topic: "topics", records: "topics", "dead-letters": "topics", group: "groups", broker: "brokers", moves: "cluster" };
const WATCH_MS = 500; // between two requests for the version of the monitor's data
const RETRY_MS = 1000; // after a request has failed
const NOT_FOUND = 404;
const LASTING_ERRORS = [401, 403, NOT_FOUND, 409]; // of the overview: the page lacks the password or the key, or is for another cluster
const byId = (id) => document.getElementById(id);

let view = {};
let timer = 0;
let refreshCount = 0;
let hasState = false; // whether a poll has succeeded
let isLoaded = false;
let nodes = ""; // which of them answered in the last poll
let answers = { monitorAnswers: true, clusterAnswers: true };
let replacedBy = null; // "findings" or "missing", while that is shown in place of the view

function showView() {
  const name = currentView();
  for (const menuLink of document.querySelectorAll("header nav a")) {
    if (menuLink.hash === addressOf(MENU_ENTRY[name] ?? name)) menuLink.setAttribute("aria-current", "page");
    else menuLink.removeAttribute("aria-current");
  }
  view.close?.();
  const root = el("div", { class: "view" });
  byId("view").replaceChildren(root);
  replacedBy = null;
  isLoaded = false;
  view = VIEWS.get(name)?.(root) ?? {};
  markFreshness(root, view, answers);
  if (!VIEWS.has(name)) root.append(...missing("This page does not exist."));
  refresh();
}

const missing = (message) => [heading(message), el("a", { href: "#/" }, "Go to the overview")];

async function refresh() {
  clearTimeout(timer);
  const thisRefresh = ++refreshCount;
  let version = null;
  let state = null;
  try {
    ({ version } = await getJson("version")); // first, so that no later poll is missed
    await refreshSession();
    state = await getJson("overview");
    if (thisRefresh !== refreshCount) return;
    pinCluster("id", state.clusterId);
    hasState = true;
    if (replacedBy === "findings") return showView();
    showStatus(state);
    setAnswers({ monitorAnswers: true, clusterAnswers: !state.trouble });
    const earlierNodes = nodes;
    nodes = JSON.stringify([!state.trouble, state.controllersAnswer, state.brokers.map(({ alive }) => alive)]);
    if (!isLoaded) view.load?.();
    else if (nodes !== earlierNodes && !state.trouble) (view.retry ?? view.load)?.();
    isLoaded = true;
    await view.update?.(state);
    if (thisRefresh === refreshCount && replacedBy === "missing") return showView();
  } catch (error) {
    if (thisRefresh !== refreshCount) return;
    if (!state && LASTING_ERRORS.includes(error.status)) return showDeadEnd(error);
    if (error instanceof RequestError) await showFailure(error);
    else reportError(error);
    if (!state) version = null;
  }
  watch(version, thisRefresh);
}

// Refreshes when the monitor has other data than `shownVersion`, which is null if it has no overview.
// A request that waits for them would hold one of the six connections that all tabs share.
function watch(shownVersion, thisRefresh) {
  if (thisRefresh !== refreshCount || document.hidden) return;
  const check = async () => {
    const isCurrent = await getJson("version").then(({ version }) => version === shownVersion, () => false);
    if (isCurrent) watch(shownVersion, thisRefresh);
    else if (thisRefresh === refreshCount) refresh();
  };
  timer = setTimeout(check, shownVersion === null ? RETRY_MS : WATCH_MS);
}

// Asking again would not help.
function showDeadEnd({ message, status }) {
  view.close?.();
  showHealth("unknown");
  replaceView("missing", status === NOT_FOUND ? [heading(message), el("a", { href: "/" }, "Go to the overview")] : heading(message, button("Reload", () => location.reload())));
}

async function showFailure(error) {
  if (error.status === NOT_FOUND) return replaceView("missing", missing(error.message));
  // If no poll has ever succeeded, the findings of kcli doctor say why.
  const checks = hasState || !error.status ? null : await getJson("findings").catch(() => null);
  showHealth("unknown");
  if (hasState) setAnswers({ monitorAnswers: false, clusterAnswers: false });
  if (!checks?.findings.length) return showError(error.message);
  replaceView("findings", healthBanner({ ...checks, health: { level: "critical" }, outage: "The cluster does not answer." }));
}

function replaceView(reason, content) {
  if (replacedBy !== reason) byId("view").replaceChildren();
  replacedBy = reason;
  byId("trouble").hidden = true;
  show(byId("view"), content);
}

function setAnswers(newAnswers) {
  answers = newAnswers;
  if (!replacedBy) markFreshness(byId("view").firstChild, view, answers);
}

function showHealth(level) {
  byId("light").className = `light ${level}`;
  byId("light").ariaLabel = `Health: ${level}`;
}

function showStatus(state) {
  const { health, trouble, notKept, notTold } = state;
  const level = trouble ? "critical" : health.level;
  showHealth(level);
  byId("looked").textContent = `${formatTimeOfDay(state.time)}, every ${state.intervalSeconds} s`;
  const subject = parameter("name") || document.querySelector("header [aria-current]")?.textContent;
  document.title = visibleText(`${level === "good" ? "" : "⚠ "}${subject ? `${subject} · ` : ""}${shownCluster()?.title ?? ""} · kcli monitor`);
  if (trouble) showError(`The cluster has not answered since ${formatTimeOfDay(state.troubleSince)}: ${trouble.message}. The outdated figures below are from ${formatTimeOfDay(state.time)}.`);
  else if (!state.controllersAnswer) showError("No active controller responds. Leaders and in-sync replicas are unknown, and changes may time out.");
  else if (notKept) showError(`The history cannot be written: ${notKept.message}`);
  else if (notTold) showError(notTold.message);
  else byId("trouble").hidden = true;
}

function showError(text) {
  show(byId("trouble"), text);
  byId("trouble").hidden = false;
}

// Each cluster has a colour that follows from its name, so that two tabs are not confused. Red is for production.
const PRODUCTION_HUES = [0, 330, 25];
const OTHER_HUES = [60, 100, 140, 180, 220, 260, 300];

function preferredHues(title) {
  if (/^prod/i.test(title)) return PRODUCTION_HUES;
  const first = [...title].reduce((sum, character) => (31 * sum + character.codePointAt(0)) % OTHER_HUES.length, 0);
  return [...OTHER_HUES.slice(first), ...OTHER_HUES.slice(0, first)];
}

// The hue of each cluster. If an earlier cluster has taken it, a cluster gets the next free one.
function huesOf(clusters) {
  const hues = [];
  for (const preferred of clusters.map(({ title }) => preferredHues(title))) hues.push(preferred.find((hue) => !hues.includes(hue)) ?? preferred[0]);
  return hues;
}

// Keys also change a closed menu, so a choice that they have made needs Enter.
function clusterMenu(clusters) {
  const current = shownCluster().name;
  const menu = el("select", { class: "cluster", "aria-label": "Cluster" }, clusters.map(({ name, title }) => el("option", { value: name, selected: name === current }, title)));
  const open = () => menu.value !== current && location.assign(`/?${new URLSearchParams({ cluster: menu.value })}${addressOf(MENU_ENTRY[currentView()] ?? currentView())}`);
  let isBrowsing = false;
  menu.addEventListener("keydown", ({ key, altKey }) => {
    isBrowsing = key !== "Enter" && key !== " " && !altKey; // these open the list
    if (key === "Enter") open();
  });
  menu.addEventListener("pointerdown", () => (isBrowsing = false));
  menu.addEventListener("change", () => isBrowsing || open());
  menu.addEventListener("blur", () => (menu.value = current));
  return menu;
}

const keepView = ({ target }) => (target.href = `/api/sign-in${location.search}${location.hash}`);

// The cluster, with a menu if the monitor shows several, and what the user may do.
function showSession() {
  const { clusters, user, readOnly, mark, canSignIn } = session;
  document.documentElement.style.setProperty("--cluster-hue", huesOf(clusters)[clusters.indexOf(shownCluster())]);
  byId("session").replaceChildren(
    clusters.length > 1 ? clusterMenu(clusters) : el("b", { class: "cluster", title: clusters[0].description }, clusters[0].title),
    mark ? el("b", { class: `mark ${mark.level}`, title: mark.level === "protected" ? "Changes need the name of the context." : failureText(readOnly) }, mark.level) : "",
    el("span", { title: readOnly && failureText(readOnly) }, user?.name, " ", readOnly && mark?.level !== "read-only" && badge("neutral", "read-only")),
    canSignIn ? el("a", { href: "/api/sign-in", onclick: keepView }, "Sign in as editor") : "",
  );
}

function focusFilter(event) {
  if (event.key !== "/" || event.target.closest("input, textarea, select, dialog")) return;
  event.preventDefault();
  document.querySelector("main input:not([hidden])")?.focus();
}

addEventListener("hashchange", () => {
  if (location.hash.startsWith("#key=")) return location.reload();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  showView();
  scrollTo(0, 0);
  byId("view").querySelector("h1")?.focus({ preventScroll: true }); // screen readers announce the new view
});
addEventListener("keydown", focusFilter);
ignoreSecondClicks();
document.addEventListener(CHANGED, () => {
  isLoaded = false;
  refresh();
});
document.addEventListener("visibilitychange", () => (document.hidden ? clearTimeout(timer) : refresh()));
byId("skip").onclick = () => byId("view").focus();
storeKey();
document.addEventListener(SESSION_CHANGED, showSession);
await refreshSession().catch(() => null); // `refresh` shows why, and tries again
showView();
