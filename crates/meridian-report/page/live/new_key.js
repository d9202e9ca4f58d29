// Makes a key, with its name, its replicas and its first material.

import { keyAlias } from "../cluster_state.js";
import { element, show } from "../dom.js";

/** A form. `make(words, calls)` gets what it asks for. */
export function newKey(make) {
  const name = element("input", { id: "new-name", placeholder: "orders", autocomplete: "off" });
  const region = element("select", { id: "new-region" });
  const everywhere = element("input", { type: "checkbox", checked: true });
  const external = element("input", { type: "checkbox", checked: true });
  const form = element(
    "form",
    {},
    element("label", { class: "field" }, "Name ", name),
    element("label", { class: "field" }, "Primary region ", region),
    element("label", {}, everywhere, " with a replica in every other region"),
    element("label", {}, external, " with material that this page makes and imports"),
    element("button", { class: "main" }, "Create"),
  );
  const made = element("details", {}, element("summary", {}, "New key"), form);
  let regions = [];
  let cluster;

  const given = () => name.value.trim().replace(/^alias\//, "");

  function calls() {
    const home = region.value;
    const alias = given() && `alias/${given()}`;
    const others = everywhere.checked ? regions.filter((it) => it !== home) : [];
    const inRegion = (region) => [
      external.checked && { type: "ImportKeyMaterial", region, isNew: region === home },
      alias && { type: "CreateAlias", region, alias },
    ];
    return [
      { type: "CreateKey", region: home, external: external.checked, isMultiRegion: true },
      ...inRegion(home),
      ...others.map((to) => ({ type: "ReplicateKey", region: home, to })),
      ...others.flatMap(inRegion),
    ].filter(Boolean);
  }

  /** The key would be there before its name is refused. */
  function wrongWith(name) {
    if (!/^[\w/-]{0,250}$/.test(name)) return "A name has up to 250 letters, digits, /, _ and -.";
    if (name.startsWith("aws/")) return "Names that begin with aws/ belong to AWS.";
    const isTaken = [...cluster.keys.values()].some((life) => keyAlias(life) === name);
    return isTaken ? "There is a key with this name." : "";
  }

  name.addEventListener("input", () => name.setCustomValidity(wrongWith(given())));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    make(`Create ${given() || "a key"}`, calls());
    name.value = "";
    made.open = false;
  });

  return {
    element: made,
    draw(known) {
      if (!cluster && !known.keys.size) made.open = true;
      cluster = known;
      if (known.regions.length === regions.length) return;
      regions = [...known.regions];
      show(
        region,
        regions.map((it) => element("option", {}, it)),
      );
    },
  };
}
