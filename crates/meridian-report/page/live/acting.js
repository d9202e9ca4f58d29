// What somebody does with the cluster, and what became of it, in words.

import { element, mark, show } from "../dom.js";

/**
 * A function that carries out an action, such as `act("Rotate orders", () => api.kms(…))`, and tells
 * in this element how it ended. It resolves to what the action gave, or to nothing if that failed.
 */
export function acting(status) {
  return async (what, run) => {
    show(status, element("span", { class: "soft" }, `${what} …`));
    try {
      const given = await run();
      show(status, mark(true), `${what}. Done.`);
      return given;
    } catch (error) {
      const why = [error.code, error.message].filter(Boolean).join(": ");
      show(status, mark(false), `${what}: ${why}`);
      return undefined;
    }
  };
}
