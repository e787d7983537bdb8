/**
 * Term and vote. The file is replaced atomically and contains two copies, so that a single flipped
 * bit cannot lose a vote.
 *
 *     copy     0             8        16                20              20 + length
 *              +-------------+--------+-----------------+---------------+----------+
 *              | "ROLLVOT" 01| term   | length of vote  | vote, UTF-8   | checksum |     two copies in a row
 *              +-------------+--------+-----------------+---------------+----------+
 */
import { readReplaceable, type Disk } from "../../platform/index.ts";
import { crc32c } from "./crc32c.ts";
import type { HardState } from "./wal.ts";

const MAGIC = Buffer.from("ROLLVOT\x01", "latin1");
const FIXED_BYTES = MAGIC.length + 8 + 4;
const SUM_BYTES = 4;
const NAME = "hard-state";

export const NO_HARD_STATE: HardState = { term: 0, vote: "" };

/**
 * Reads the stored term and vote.
 *
 * @returns undefined if the file is missing, or both copies are corrupt
 */
export async function readHardState(disk: Disk, directory: string): Promise<HardState | undefined> {
  const bytes = await readReplaceable(disk, `${directory}/${NAME}`);
  if (bytes === undefined) return undefined;
  const half = Math.floor(bytes.length / 2);
  return decodeCopy(bytes.subarray(0, half)) ?? decodeCopy(bytes.subarray(half));
}

export function writeHardState(disk: Disk, directory: string, state: HardState): Promise<void> {
  const copy = encodeCopy(state);
  return disk.replace(`${directory}/${NAME}`, Buffer.concat([copy, copy]));
}

function encodeCopy({ term, vote }: HardState): Buffer {
  const text = Buffer.from(vote, "utf8");
  const copy = Buffer.alloc(FIXED_BYTES + text.length + SUM_BYTES);
  copy.set(MAGIC);
  copy.writeBigUInt64LE(BigInt(term), MAGIC.length);
  copy.writeUInt32LE(text.length, MAGIC.length + 8);
  copy.set(text, FIXED_BYTES);
  copy.writeUInt32LE(crc32c(copy, 0, FIXED_BYTES + text.length), FIXED_BYTES + text.length);
  return copy;
}

function decodeCopy(bytes: Uint8Array): HardState | undefined {
  const copy = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const sumAt = copy.length - SUM_BYTES;
  if (sumAt < FIXED_BYTES || !copy.subarray(0, MAGIC.length).equals(MAGIC)) return undefined;
  if (copy.readUInt32LE(MAGIC.length + 8) !== sumAt - FIXED_BYTES) return undefined;
  if (crc32c(copy, 0, sumAt) !== copy.readUInt32LE(sumAt)) return undefined;
  return {
    term: Number(copy.readBigUInt64LE(MAGIC.length)),
    vote: copy.toString("utf8", FIXED_BYTES, sumAt),
  };
}
