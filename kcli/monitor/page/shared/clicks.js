// A double click does one action. Its first click may open a dialog or load records, and so put another control under the pointer.

const CONTROLS = "a, button, input, label, select, summary";
const STEPPING = ".pages button, thead button"; // users click these in quick succession on purpose

export function ignoreSecondClicks() {
  let clicked = null;
  function controlOf({ target }) {
    const element = target.closest(CONTROLS) ?? target;
    return element.control ?? element; // a label passes its click on
  }
  const isUnintended = (event) => event.detail > 1 && (controlOf(event) !== clicked || clicked.matches(`button:not(${STEPPING})`));
  function ignoreIfUnintended(event) {
    if (event.type === "mousedown" && event.detail === 1) clicked = controlOf(event);
    if (!isUnintended(event)) return;
    event.preventDefault();
    event.stopPropagation();
  }
  for (const type of ["mousedown", "click"]) addEventListener(type, ignoreIfUnintended, { capture: true });
}
