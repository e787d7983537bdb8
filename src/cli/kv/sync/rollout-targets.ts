/** Finds the rollouts that `kv sync -wait` must follow, or the reason why it can't follow all. */
import { RollcallError } from "../../../errors/index.ts";
import { deadlineSignal } from "../../../platform/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import type { CommandContext } from "../../base/command.ts";
import { RolloutReader, type RolloutTarget } from "../rollout-reader.ts";
import { refusal } from "./key-folder.ts";

/** Longer than the 7 s for which an agent holds a request while the cluster has no leader. */
export const READ_TIMEOUT_MS = 15_000;

/** An obstacle that waiting won't remove. */
export class CannotFollow extends Error {}

type Read<T> = (reader: RolloutReader) => Promise<T>;

/** Runs consistent reads, which fail after `READ_TIMEOUT_MS`. */
export async function readInTime<T>(
  { platform }: CommandContext,
  api: ApiClient,
  read: Read<T>,
  signal?: AbortSignal,
): Promise<T> {
  using deadline = deadlineSignal(platform.clock, READ_TIMEOUT_MS, signal && { signal });
  return await read(new RolloutReader(api, { signal: deadline.signal, consistent: true }));
}

/**
 * Returns the rollouts of all services that read from, above or below a prefix.
 *
 * @throws {CannotFollow} if there is none, or the token can't see all of them
 */
export async function findTargets(
  read: <T>(read: Read<T>) => Promise<T>,
  prefix: string,
): Promise<readonly RolloutTarget[]> {
  if (await read((reader) => reader.hasHiddenReaders(prefix))) {
    throw new CannotFollow(
      `The token can't see every instance that may read "${prefix}". It needs service:read on their services and node:read on all nodes`,
    );
  }

  const targets: RolloutTarget[] = [];
  for (const service of await read((reader) => reader.findServices(prefix))) {
    const found = await read((reader) => reader.findTargets(service, prefix));
    targets.push(...(found ?? refuseHiddenService(service)));
  }
  if (targets.length > 0) return targets;
  throw new CannotFollow(
    `No instance reads "${prefix}" through "rollcall run -config", so nothing would try these settings first. To publish them anyway, omit -wait`,
  );
}

/**
 * Checks before the first write that `-wait` will be able to follow the rollouts.
 *
 * @throws {Failure} otherwise
 */
export async function requireFollowable(
  context: CommandContext,
  api: ApiClient,
  prefix: string,
): Promise<void> {
  const read = <T>(one: Read<T>): Promise<T> => readInTime(context, api, one);
  try {
    for (const target of await findTargets(read, prefix)) {
      const folders = await read((reader) => reader.readFolders(target.prefixes));
      if (folders === undefined) refuseHiddenKeys(target);
    }
  } catch (error) {
    if (error instanceof CannotFollow) throw refusal([error.message]);
    if (!(error instanceof RollcallError)) throw error;
    throw refusal([`Cannot read the rollout: ${error.message}`]);
  }
}

export function refuseHiddenService(service: string): never {
  throw new CannotFollow(
    `To follow ${service}, the token needs service:read on ${service} and node:read on all nodes`,
  );
}

export function refuseHiddenKeys({ service, prefixes }: RolloutTarget): never {
  throw new CannotFollow(
    `To follow ${service}, the token needs key:read on all keys under ${prefixes.join(" and ")}`,
  );
}
