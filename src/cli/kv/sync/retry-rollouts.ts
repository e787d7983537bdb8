/** `rollcall kv sync -retry`: gives unchanged settings a new revision, and so a fresh trial. */
import { RollcallError } from "../../../errors/index.ts";
import { deadlineSignal } from "../../../platform/index.ts";
import { RETRY_KEY } from "../../../status/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../../base/command.ts";
import { printable } from "../../output/difference.ts";
import { putKey } from "../../api/kv-api.ts";
import { overlaps, RolloutReader } from "../rollout-reader.ts";
import { READ_TIMEOUT_MS } from "./wait-for-rollouts.ts";

/**
 * Changes the retry key of each prefix at, above or below `synced` that an instance reads. If the
 * token sees no such instance, it changes the retry key of `synced`.
 *
 * @throws {Failure} if a request fails
 */
export async function retryRollouts(
  context: CommandContext,
  api: ApiClient,
  synced: string,
): Promise<void> {
  const { platform, stdout } = context;
  const finding = findPrefixes(context, api, synced);
  const found = await prefixErrors("Error! Could not find the rollouts to retry", finding);
  if (found.length === 0 && synced === "") {
    throw new Failure("Error! No visible instance reads any keys, so there is nothing to retry.");
  }

  // Writing the same value again would leave the key's modify index unchanged.
  const value = Buffer.from(Buffer.from(platform.random.bytes(8)).toString("hex"));

  // Any service can name a prefix that this token may not write, which must not block the others.
  const problems: string[] = [];
  for (const prefix of found.length > 0 ? found : [synced]) {
    const key = prefix + RETRY_KEY;
    try {
      await putKey(api, key, value);
      stdout(`${printable(`Requested a fresh trial of the settings under ${prefix}`)}\n`);
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      problems.push(printable(`Error! Could not write ${key}: ${error.message}`));
    }
  }
  if (problems.length > 0) throw new Failure(problems.join("\n"));
}

async function findPrefixes(
  { platform }: CommandContext,
  api: ApiClient,
  synced: string,
): Promise<readonly string[]> {
  using deadline = deadlineSignal(platform.clock, READ_TIMEOUT_MS);
  const reader = new RolloutReader(api, { signal: deadline.signal, consistent: true });
  const found = new Set<string>();
  for (const service of await reader.findServices(synced)) {
    const targets = (await reader.findTargets(service, synced)) ?? [];
    for (const prefix of targets.flatMap(({ prefixes }) => prefixes)) found.add(prefix);
  }
  return [...found].filter((prefix) => overlaps(prefix, synced)).toSorted();
}
