// Key material that this page makes and imports into the regions of a key.

import { subtle } from "#page/live/signing.js";
import { materialLength } from "#page/material.js";

const OAEP = { name: "RSA-OAEP", hash: "SHA-256" };
/** The smallest wrapping key is the one that a region makes fastest. */
const WRAPPING = { WrappingAlgorithm: "RSAES_OAEP_SHA_256", WrappingKeySpec: "RSA_2048" };

/**
 * Imports bytes into a key of one region, and answers with the ID of the material. `expires` is in
 * milliseconds since 1970, in the time of that region.
 */
export async function importMaterial(cluster, { region, account, key, bytes, isNew, expires }) {
  const call = (operation, input) => cluster.kms(region, operation, input, account);
  const parameters = { KeyId: key, ...WRAPPING };
  const given = await call("GetParametersForImport", parameters);
  const publicKey = await subtle().importKey("spki", decoded(given.PublicKey), OAEP, false, [
    "encrypt",
  ]);
  const wrapped = await subtle().encrypt(OAEP, publicKey, bytes);
  const imported = await call("ImportKeyMaterial", {
    KeyId: key,
    ImportToken: given.ImportToken,
    EncryptedKeyMaterial: encoded(wrapped),
    ImportType: isNew ? "NEW_KEY_MATERIAL" : "EXISTING_KEY_MATERIAL",
    ...(expires
      ? { ExpirationModel: "KEY_MATERIAL_EXPIRES", ValidTo: expires / 1000 }
      : { ExpirationModel: "KEY_MATERIAL_DOES_NOT_EXPIRE" }),
  });
  return imported.KeyMaterialId;
}

/** Keeps the bytes of material by its ID, so that the other regions can get the same ones. */
export function materials(cluster) {
  const kept = new Map();
  return {
    /** Imports new material where the key is primary. */
    async create(to) {
      const bytes = crypto.getRandomValues(new Uint8Array(materialLength(to.region)));
      const into = { ...to, bytes };
      try {
        const id = await importMaterial(cluster, { ...into, isNew: true });
        kept.set(id, bytes);
        return id;
      } catch (error) {
        bytes.fill(0);
        throw error;
      }
    },

    /** Was it made here, and not forgotten since? */
    has: (id) => kept.has(id),

    /** Imports material that is kept into another region, or again where it is gone. */
    repeat: (id, to) => importMaterial(cluster, { ...to, bytes: kept.get(id), isNew: false }),

    /** Wipes material that no region needs any more. */
    forget(id) {
      kept.get(id)?.fill(0);
      kept.delete(id);
    },
  };
}

function decoded(text) {
  return Uint8Array.from(atob(text), (char) => char.charCodeAt(0));
}

function encoded(buffer) {
  return btoa(String.fromCharCode(...new Uint8Array(buffer)));
}
