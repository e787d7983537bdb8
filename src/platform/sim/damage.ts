/** Random damage to a simulated file. */
import type { Damage } from "./disk.ts";
import type { SimRandom } from "./random.ts";

export const DAMAGE_KINDS = ["flipped bit", "zeroed block", "truncation", "loss"] as const;

/**
 * Returns damage of this kind. It usually hits data, and not the preallocated space at the end. An
 * empty file can only be lost.
 */
export function drawDamage(kind: Damage["kind"], content: Uint8Array, random: SimRandom): Damage {
  if (kind === "loss" || content.byteLength === 0) return { kind: "loss" };
  const offset = random.between(0, (random.chance(0.9) ? usedBytes(content) : content.length) - 1);
  const blockBytes = random.chance(0.5) ? 512 : 4096;
  const blockOffset = offset - (offset % blockBytes);
  switch (kind) {
    case "flipped bit":
      return { kind, offset, bit: random.between(0, 7) };
    case "zeroed block":
      return { kind, offset: blockOffset, sizeBytes: blockBytes };
    case "truncation":
      return { kind, sizeBytes: random.chance(0.5) ? blockOffset : offset };
  }
}

/** Returns the size without the run of equal bytes at the end; at least 1. */
function usedBytes(content: Uint8Array): number {
  const last = content.at(-1);
  return content.findLastIndex((byte) => byte !== last) + 2;
}
