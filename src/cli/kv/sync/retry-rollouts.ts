/** `rollcall kv sync -retry`: gives unchanged settings a new revision, and so a fresh trial. */
import { RollcallError } from "../../../errors/index.ts";
import { RETRY_KEY } from "../../../status/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../../base/command.ts";
import { putKey } from "../../api/kv-api.ts";
import { overlaps, type RolloutReader } from "../rollout-reader.ts";
import { refusal } from "./key-folder.ts";
import { readInTime } from "./rollout-targets.ts";
import { inline } from "../../output/lines.ts";

/**
 * Returns each prefix at, above or below `synced` that an instance reads, or `synced` if the token
 * sees no such instance.
 *
 * @throws {Failure} if a request fails, or there is nothing to retry
 */
export async function findRetryPrefixes(
  context: CommandContext,
  api: ApiClient,
  synced: string,
): Promise<readonly string[]> {
  const finding = readInTime(context, api, (reader) => findPrefixes(reader, synced));
  const found = await prefixErrors("Error! Could not find the rollouts to retry", finding);
  if (found.length > 0) return found;
  if (synced !== "") return [synced];
  throw refusal(["no visible instance reads any keys, so there is nothing to retry"]);
}

/**
 * Changes the retry key of each prefix.
 *
 * @throws {Failure} if a request fails
 */
export async function retryRollouts(
  { platform, stdout }: CommandContext,
  api: ApiClient,
  prefixes: readonly string[],
): Promise<void> {
  // Writing the same value again would leave the key's modify index unchanged.
  const value = Buffer.from(Buffer.from(platform.random.bytes(8)).toString("hex"));

  // Any service can name a prefix that this token may not write, which must not block the others.
  const problems: string[] = [];
  for (const prefix of prefixes) {
    const key = prefix + RETRY_KEY;
    try {
      await putKey(api, key, value);
      stdout(`Requested a fresh trial of the settings under ${prefix}\n`);
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      problems.push(inline(`Error! Could not write ${key}: ${error.message}`));
    }
  }
  if (problems.length > 0) throw new Failure(problems.join("\n"));
}

async function findPrefixes(reader: RolloutReader, synced: string): Promise<readonly string[]> {
  const found = new Set<string>();
  for (const service of await reader.findServices(synced)) {
    const targets = (await reader.findTargets(service, synced)) ?? [];
    for (const prefix of targets.flatMap(({ prefixes }) => prefixes)) found.add(prefix);
  }
  return [...found].filter((prefix) => overlaps(prefix, synced)).toSorted();
}
