// What a hand does to an axis of time: it drags the moment along, pinches to zoom, and swipes aside.

/** A pointer that has moved less than so many pixels was only pressed. */
const DRAG_MIN = 4;

/** A wheel that turns by so many pixels doubles the time, or halves it. */
const WHEEL_DOUBLES = 100;

const GOES_ON = { goesOn: true };

/** `momentAt(event)` gives the moment at a pointer, and `isOnAxis(event)` whether it is near one. */
export function gestures(host, { momentAt, isOnAxis }, { choose, zoom, pan }) {
  let pressedAt;
  const isHeld = (event) => host.hasPointerCapture(event.pointerId);
  host.addEventListener("pointerdown", (event) => {
    if (event.button !== 0 || !isOnAxis(event)) return;
    pressedAt = event.clientX;
    // What is under the pointer will be drawn anew.
    host.setPointerCapture(event.pointerId);
  });
  host.addEventListener("pointermove", (event) => {
    if (!isHeld(event) || Math.abs(event.clientX - pressedAt) < DRAG_MIN) return;
    pressedAt = Infinity;
    choose(momentAt(event), event.shiftKey, GOES_ON);
  });
  host.addEventListener("pointerup", (event) => {
    if (isHeld(event)) choose(momentAt(event), event.shiftKey);
  });
  const turn = (event) => {
    const { deltaX, deltaY, ctrlKey, shiftKey } = event;
    const aside = Math.abs(deltaX) > Math.abs(deltaY) ? deltaX : shiftKey && deltaY;
    // The wheel alone scrolls the page.
    if (!isOnAxis(event) || !(ctrlKey || aside)) return;
    event.preventDefault();
    if (ctrlKey) zoom(2 ** (deltaY / WHEEL_DOUBLES), momentAt(event), GOES_ON);
    else pan(aside / host.clientWidth, GOES_ON);
  };
  host.addEventListener("wheel", turn, { passive: false });
}
