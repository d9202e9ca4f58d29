// Draws a page part by part, so that no frame has to wait for all of it.

/** A frame takes one more part only if it will probably be done after this time. */
const FRAME_MS = 3;

/**
 * A function that has everything drawn once more, soon. `drawing()` is a generator that yields the
 * name of each part before it draws it. While `waits()`, nothing is drawn.
 */
export function inFrames(drawing, waits) {
  const tookMs = new Map();
  /** What is being drawn, and its next part. */
  let parts;
  let next;
  let isDue = false;
  let isAsked = false;

  function ask() {
    if (!isAsked) requestAnimationFrame(frame);
    isAsked = true;
  }

  function frame() {
    isAsked = false;
    if (waits()) return;
    if (!next) {
      parts = drawing();
      isDue = false;
    }
    const until = performance.now() + FRAME_MS;
    do {
      const [part, began] = [next, performance.now()];
      next = parts.next().value;
      tookMs.set(part, performance.now() - began);
    } while (next && performance.now() + (tookMs.get(next) ?? Infinity) < until);
    if (next || isDue) ask();
  }

  return () => {
    isDue = true;
    ask();
  };
}
