// The buttons of a dialog. None of them takes the place of the button that was clicked last, so that a second click
// cannot stop, confirm or undo what the first has begun, even if it comes too late for clicks.js.
import { el } from "./dom.js";

const GAP_PX = 8;
let clicked = null; // that button, and where it was

document.addEventListener(
  "click",
  ({ target, detail }) => {
    const button = detail ? target.closest("button") : null; // a click by a key has no place
    clicked = button && { button, place: button.getBoundingClientRect() };
  },
  { capture: true },
);

const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

export class ButtonRow {
  root = el("div", { class: "buttons" });

  replace(buttons) {
    this.root.replaceChildren(...buttons);
    this.root.style.paddingInline = "";
    this.avoidClickedPlace();
  }

  // Move the buttons to the side of that place that has more room. The row moves up and down with the dialog's content.
  avoidClickedPlace() {
    if (!clicked || this.root.contains(clicked.button)) return;
    const { place } = clicked;
    if (![...this.root.children].some((button) => overlap(button.getBoundingClientRect(), place))) return;
    const row = this.root.getBoundingClientRect();
    const hasRoomAtLeft = place.left - row.left > row.right - place.right;
    this.root.style.paddingInline = hasRoomAtLeft ? `0 ${row.right - place.left + GAP_PX}px` : `${place.right - row.left + GAP_PX}px 0`;
  }
}
