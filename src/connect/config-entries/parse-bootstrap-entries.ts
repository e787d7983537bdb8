/** Reads the config entries in the configuration of an agent (`config_entries.bootstrap`). */
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { ConfigEntry } from "../../model/index.ts";
import { decodeConfigEntry } from "./decode-entry.ts";
import { normalizeConfigEntry } from "./validate-entry.ts";

/**
 * Returns the entries as servers store them. Validates each by itself: only the leader knows the other entries.
 * @throws {RollcallError} `config/invalid` with Consul's text
 */
export function parseBootstrapEntries(blocks: readonly object[]): readonly ConfigEntry[] {
  return blocks.map((block, index) => {
    try {
      return normalizeConfigEntry(decodeConfigEntry(JSON.stringify(block)));
    } catch (error) {
      const text = `config_entries.bootstrap[${index}]: ${messageOf(error)}`;
      throw new RollcallError("config/invalid", text, { cause: error });
    }
  });
}
