// Creates and updates elements. Everything from the cluster gets onto the page here, as text and never as HTML.

// Control characters, and those that are invisible or change the direction of text: with them, a name could look like another.
const HIDDEN = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u00ad\u061c\u180e\u200b-\u200f\u2028-\u202f\u2060-\u206f\ufeff\ufff9-\ufffb]/g;

export const visibleText = (text) =>
  String(text).replace(HIDDEN, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

const isPresent = (value) => value !== null && value !== undefined && value !== false;

const nodes = (children) =>
  children
    .flat(Infinity)
    .filter(isPresent)
    .map((child) => (child instanceof Node ? child : document.createTextNode(visibleText(child))));

// Attributes and children that are null, undefined or false are left out. `value` is set unchanged, because it is sent back.
export function el(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (!isPresent(value)) continue;
    if (name.startsWith("on")) element[name] = (event) => void value(event); // a result of false would cancel the event
    else if (name === "value") element.value = value;
    else element.setAttribute(name, value === true ? "" : visibleText(value));
  }
  for (const child of nodes(children)) element.append(child);
  return element;
}

// Give an element new content by changing only what differs, so that the focus, selected text, scroll positions and open
// details survive a refresh. The content is plain elements with `onclick` at most: no inputs, no `Table`, no charts.
export function show(parent, ...children) {
  const fresh = nodes(children);
  const current = [...parent.childNodes];
  fresh.forEach((node, index) => {
    if (index >= current.length) parent.append(node);
    else if (current[index].nodeName !== node.nodeName) current[index].replaceWith(node);
    else update(current[index], node);
  });
  for (const node of current.slice(fresh.length)) node.remove();
}

function update(node, fresh) {
  if (node instanceof Text) {
    if (node.data !== fresh.data) node.data = fresh.data;
    return;
  }
  for (const name of node.getAttributeNames()) if (!fresh.hasAttribute(name) && name !== "open") node.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  node.onclick = fresh.onclick;
  show(node, [...fresh.childNodes]);
}

// `show` reuses a row's button for another row if their order changes. The function that this returns gives the focus
// back to the button that has the same label as the one that has it now, or else to the view's heading.
export function rememberFocus() {
  const control = document.activeElement;
  const label = control?.ariaLabel;
  return () => {
    if (!label || (control.isConnected && control.ariaLabel === label)) return;
    const same = [...document.querySelectorAll("main [aria-label]")].find((candidate) => candidate.ariaLabel === label);
    (same ?? document.querySelector("main h1"))?.focus({ preventScroll: !same });
  };
}

let lastId = 0;
export const newId = () => `id-${++lastId}`;
