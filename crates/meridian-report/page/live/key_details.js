// One key in full: its ARNs, aliases, policy, tags and grants in each region.

import { card, heading } from "#page/board.js";
import { button, element, show, tag, update } from "#page/dom.js";
import { copyable, errorText, facts, localTime, muted } from "#page/live/facts.js";
import { allPages } from "#page/live/key_index.js";
import { statusText } from "#page/live/keys_view.js";
import { link } from "#page/live/navigation.js";
import { roundTrip } from "#page/live/round_trip.js";

/** @import { KeyEntry, KeyIndex } from "#page/live/key_index.js" */
/** @import { Api, Look, View } from "#page/live/types.js" */

/** A key that changes constantly is read no more often than this. */
const RELOAD_MS = 1000;

/**
 * @param {Api} api
 * @param {KeyIndex} index
 * @param {Look} look
 * @returns {View}
 */
export function keyDetails(api, index, look) {
  const title = element("div");
  const test = roundTrip(api);
  const regions = element("div", { class: "key-regions" });
  /** @type {{ entry: KeyEntry, version: string, atMs: number, pending: number } | undefined} */
  let loaded;

  /**
   * @param {KeyEntry} entry
   * @param {string} version
   */
  function load(entry, version) {
    const names = [...entry.regions.keys()];
    if (
      entry.key !== loaded?.entry.key ||
      names.join() !== [...loaded.entry.regions.keys()].join()
    ) {
      show(
        regions,
        names.map((it) => card("", heading(it), muted("Loading…"))),
      );
    }
    const own = { entry, version, atMs: performance.now(), pending: names.length };
    loaded = own;
    // Each region is shown as it responds: one that is down does not hold back the others.
    names.forEach(async (region, at) => {
      const { metadata, content } = await regionDetails(api, entry.key, region);
      own.pending -= 1;
      if (loaded !== own) return;
      update(regions.children[at], content);
      if (metadata) test.describe(metadata);
    });
  }

  const refresh = () => loaded && load(loaded.entry, loaded.version);

  return {
    element: element("div", { class: "key-details" }, card("", title), test.element, regions),
    draw(cluster) {
      const key = look.key ?? "";
      const { entries, isLoading } = index.read(cluster, key.match(/^\d{12}/)?.[0]);
      const entry = entries.find((it) => it.key === key);
      test.element.hidden = regions.hidden = !entry;
      if (!entry) {
        loaded = undefined;
        const words = isLoading ? "Loading…" : `The key ${key} does not exist in any region.`;
        update(title, heading(link({ view: "keys" }, "Keys")), element("p", {}, words));
        return;
      }
      update(title, summary(entry, refresh));
      test.draw(key, [...entry.regions.keys()], cluster.regions);
      const version = [cluster.keys.get(key)?.changes, ...entry.regions.keys()].join();
      const isDue = loaded && !loaded.pending && performance.now() - loaded.atMs > RELOAD_MS;
      if (loaded?.entry.key !== key || (isDue && loaded?.version !== version)) load(entry, version);
    },
    leave() {
      loaded = undefined;
      index.forget();
    },
  };
}

/**
 * @param {KeyEntry} entry
 * @param {() => void} refresh
 */
function summary({ key, aliases, status, snapshot }, refresh) {
  const [account, id] = key.split("/");
  return [
    heading(
      [link({ view: "keys", key }, "Keys", "all-keys"), muted(" / "), [...aliases][0] ?? id],
      link({ view: "overview", key }, "Timeline and actions", "key-timeline"),
      link({ view: "requests", key, filter: id }, "Requests", "key-requests"),
      button("Refresh", refresh, { id: "refresh", class: "small" }),
    ),
    facts([
      ["Key ID", copyable(id)],
      ["Account", element("code", {}, account)],
      ["Status", snapshot && statusText(status)],
    ]),
  ];
}

/**
 * Each part fails on its own: a caller may be allowed to read the tags and not the policy.
 * @param {Api} api
 * @param {string} key
 * @param {string} region
 */
async function regionDetails(api, key, region) {
  const [account, KeyId] = key.split("/");
  const call =
    (/** @type {string} */ operation) =>
    (input = {}) =>
      api.kms(region, operation, { KeyId, ...input }, account);
  const failure = (/** @type {unknown} */ error) =>
    element("span", { class: "bad" }, errorText(error));
  /** @type {(items: Promise<any[]>, format: (item: any) => unknown) => Promise<unknown>} */
  const listOf = (items, format) =>
    items.then(
      (all) =>
        all.length
          ? element(
              "ul",
              {},
              all.map((it) => element("li", {}, format(it))),
            )
          : muted("none"),
      failure,
    );
  const describing = call("DescribeKey")().catch((error) => ({ error }));
  const [described, pending, aliases, tags, grants, policy] = await Promise.all([
    describing,
    describing
      .then((it) => it.KeyMetadata?.CurrentKeyMaterialId && pendingMaterial(call("ListKeyRotations")))
      .catch(failure),
    listOf(allPages(call("ListAliases"), "Aliases", 100), (it) => copyable(it.AliasArn)),
    listOf(allPages(call("ListResourceTags"), "Tags", 50), (it) =>
      element("code", {}, `${it.TagKey}=${it.TagValue}`),
    ),
    listOf(allPages(call("ListGrants"), "Grants", 100), grant),
    call("GetKeyPolicy")({ PolicyName: "default" }).then((it) => policyText(it.Policy), failure),
  ]);
  const metadata = described.KeyMetadata;
  const content = [
    heading(region, metadata && stateTags(metadata)),
    facts([
      ...(metadata ? metadataFacts(metadata) : [fact("Key", failure(described.error))]),
      ["Pending material", pending],
      ["Aliases", aliases],
      ["Tags", tags],
      ["Grants", grants],
    ]),
    element("h3", {}, "Key policy"),
    policy,
  ];
  return { metadata, content };
}

/**
 * The key material that waits for a rotation, if there is one.
 * @param {(input: object) => Promise<any>} listRotations
 */
async function pendingMaterial(listRotations) {
  const IncludeKeyMaterial = "ALL_KEY_MATERIAL";
  const all = await allPages((it) => listRotations({ ...it, IncludeKeyMaterial }), "Rotations", 1000);
  const pending = all.find((it) => it.KeyMaterialState?.startsWith("PENDING"));
  if (!pending) return undefined;
  const { KeyMaterialId, KeyMaterialState, ImportState } = pending;
  return [
    copyable(KeyMaterialId),
    element("div", {}, element("code", {}, KeyMaterialState)),
    ImportState && (ImportState === "IMPORTED" ? tag("good", "imported") : tag("bad", "missing")),
  ];
}

/** @type {(name: string, value: unknown) => [string, unknown]} */
const fact = (name, value) => [name, value];

/** @param {Record<string, any>} metadata */
function stateTags({ KeyState, MultiRegionConfiguration }) {
  const role = MultiRegionConfiguration?.MultiRegionKeyType;
  return [
    role && tag("soft", `${role.toLowerCase()} key`),
    tag(KeyState === "Enabled" ? "good" : "bad", KeyState),
  ];
}

/**
 * @param {Record<string, any>} key
 * @returns {[string, unknown][]}
 */
function metadataFacts(key) {
  const date = (/** @type {number | undefined} */ seconds) =>
    seconds && localTime(seconds * 1000).slice(0, 19);
  return [
    ["ARN", copyable(key.Arn)],
    ["Description", key.Description],
    ["Type", element("code", {}, `${key.KeySpec}, ${key.KeyUsage}`)],
    ["Origin", element("code", {}, key.Origin)],
    ["Key material ID", copyable(key.CurrentKeyMaterialId)],
    ["Created", date(key.CreationDate)],
    ["Expires", date(key.ValidTo)],
    ["Deletion date", date(key.DeletionDate)],
  ];
}

/** @param {Record<string, any>} it */
function grant(it) {
  const line = (/** @type {string} */ name, /** @type {string | undefined} */ text) =>
    text && element("div", {}, muted(`${name} `), element("code", {}, text));
  return element(
    "div",
    { class: "grant" },
    element("b", {}, it.Name ? `${it.Name}: ` : ""),
    it.Operations?.join(", "),
    line("Grantee", it.GranteePrincipal ?? it.GranteeServicePrincipal),
    line("Retiring principal", it.RetiringPrincipal),
    line("Constraints", it.Constraints && JSON.stringify(it.Constraints)),
    line("ID", it.GrantId),
  );
}

/** @param {string} policy */
function policyText(policy) {
  let text = policy;
  try {
    text = JSON.stringify(JSON.parse(policy), null, 2);
  } catch {
    // A policy that this browser cannot parse is shown as it was stored.
  }
  return element("pre", { tabindex: 0 }, text);
}
