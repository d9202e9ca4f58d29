// Carries out calls on a key one after the other, with the bytes of material that this page makes.

import { input } from "#page/operations.js";
import { list } from "#page/words.js";
import { materials } from "#page/live/importing.js";
import { withRetries } from "#page/live/retries.js";

/** Nobody is told of shorter waits. */
const LATE_MS = 700;

/**
 * `until(holds)` resolves once something holds of the cluster that is followed, and `tell(words)`
 * says what is waited for.
 */
export function performing(api, until, tell) {
  const retrying = withRetries(api, tell);
  const made = materials(retrying);

  const spanIn = (cluster, key, region) =>
    cluster.keys.get(key)?.spans[cluster.regions.indexOf(region)]?.at(-1);

  /** What a region says of a key now. */
  const heard =
    ({ region, key, material }) =>
    (cluster) => {
      const span = spanIn(cluster, key, region);
      if (span?.to_ms !== Infinity || span.state === "Creating") return false;
      return !material || span.snapshot.materials.some((it) => it.id === material);
    };

  async function waitFor(awaited, holds) {
    const timer = setTimeout(() => tell(`Waiting for ${awaited}…`), LATE_MS);
    await until(holds);
    clearTimeout(timer);
  }

  /** Resolves once no region encrypts with the old key material. */
  async function rotate(call, account) {
    const { type, region, key } = call;
    let old;
    await until((cluster) => (old = spanIn(cluster, key, region)));
    const hasSwitched = (cluster, name) => spanIn(cluster, key, name)?.current !== old.current;
    let hasRotated = false;
    const switched = until((cluster) => (hasRotated = hasSwitched(cluster, region)));
    await retrying.kms(region, type, input(call), account, () => hasRotated);
    tell(`Waiting for the rotation in ${region}…`);
    await switched;
    await waitFor("the rotation to reach every replica", (cluster) => {
      const replicas = spanIn(cluster, key, region)?.snapshot.replicas ?? {};
      return Object.keys(replicas).every((it) => hasSwitched(cluster, it));
    });
    return {};
  }

  async function perform(call) {
    const { type, region, key, material, isNew } = call;
    const [account, id] = key?.split("/") ?? [];
    if (type === "RotateKeyOnDemand") return rotate(call, account);
    if (type !== "ImportKeyMaterial") {
      return { answer: await retrying.kms(region, type, input(call), account) };
    }
    const to = { region, account, key: id };
    return { material: isNew ? await made.create(to) : await made.repeat(material, to) };
  }

  return {
    isMade: made.has,

    /**
     * The region of the first call comes first. The others hear from it, each in its time. Gives the
     * key that the calls are about.
     */
    async run(calls) {
      const known = { key: calls[0].key, material: calls[0].material };
      const fill = (call) => ({
        ...call,
        key: known.key,
        material: call.material ?? known.material,
      });
      const [{ region: home }] = calls;
      for (const call of calls.filter((it) => it.region === home)) {
        const { answer, material } = await perform(fill(call));
        known.material ??= material;
        const { AWSAccountId, KeyId } = answer?.KeyMetadata ?? {};
        known.key ??= `${AWSAccountId}/${KeyId}`;
      }
      const away = {};
      for (const it of calls) if (it.region !== home) (away[it.region] ??= []).push(it);
      const late = new Set();
      const tellOfLate = () => {
        const who = list([...late]);
        if (who) tell(`Waiting for replication from ${home} to ${who}…`);
      };
      await Promise.all(
        Object.entries(away).map(async ([region, calls]) => {
          const timer = setTimeout(() => tellOfLate(late.add(region)), LATE_MS);
          for (const call of calls.map(fill)) {
            await until(heard(call));
            clearTimeout(timer);
            if (late.delete(region)) tellOfLate();
            await perform(call);
          }
        }),
      );
      for (const { to } of calls.filter((it) => it.type === "ReplicateKey")) {
        await waitFor(`the replica in ${to}`, heard({ region: to, key: known.key }));
      }
      return known.key;
    },
  };
}
