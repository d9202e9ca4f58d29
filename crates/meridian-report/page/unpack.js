// Unpacks the document of a long report. src/pack.rs describes the format.

/**
 * The document, from what the page holds: the document itself, or a string if it is packed.
 * @param {unknown} held
 * @returns {Promise<unknown>}
 */
export async function unpack(held) {
  if (typeof held !== "string") return held;
  const deflated = Uint8Array.from(atob(held), (byte) => byte.charCodeAt(0));
  const inflated = new Blob([deflated]).stream().pipeThrough(new DecompressionStream("deflate"));
  const lines = (await new Response(inflated).text()).split("\n");
  const pieces = lines.filter((line) => line.startsWith("{"));
  const text = lines.map((line) => {
    if (line.startsWith("{")) return line;
    return line.startsWith(" ") ? line.slice(1) : pieces[Number(line)];
  });
  return JSON.parse(text.join(""));
}
