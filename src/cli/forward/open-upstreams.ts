/** Opens the local ports of `rollcall forward` and `rollcall run -upstream`. */
import { hash } from "node:crypto";
import { join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import {
  openLocalPorts,
  parseUpstream,
  type LocalPorts,
  type LocalPortsOptions,
  type StateFile,
  type UpstreamSettings,
} from "../../forward/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { stateDirectoryFrom } from "../base/state-directory.ts";

/** @throws {Failure} if an upstream is invalid */
export function parseUpstreams(given: readonly string[]): readonly UpstreamSettings[] {
  try {
    return given.map(parseUpstream);
  } catch (error) {
    throw new Failure(`Error: ${messageOf(error)}`);
  }
}

interface OpenOptions extends Omit<LocalPortsOptions, "platform" | "fileOf"> {
  readonly api: ApiClient;
}

/** @throws {Failure} if a port is in use */
export function openUpstreams(context: CommandContext, options: OpenOptions): Promise<LocalPorts> {
  const opening = openLocalPorts({
    ...options,
    platform: context.platform,
    fileOf: stateFiles(context, options),
  });
  return prefixErrors("Error opening a local port", opening);
}

/** Returns the function that gives each upstream a file in the state directory. */
function stateFiles(
  { flags, platform: { disk, host } }: CommandContext,
  { api, logger }: OpenOptions,
): (upstream: string) => StateFile {
  const stateDirectory = stateDirectoryFrom(flags, host);
  const directory = stateDirectory === undefined ? undefined : join(stateDirectory, "upstreams");
  let hasWarned = false;
  const warn = (error: unknown): void => {
    if (hasWarned) return;
    hasWarned = true;
    const problem = "Cannot save the instances, so a start during an outage will find none";
    logger.warn(`${problem}. Set -state-dir to a writable directory`, { error: messageOf(error) });
  };

  return (upstream) => {
    if (directory === undefined) {
      return { read: async () => undefined, write: async () => warn("there is no home directory") };
    }

    // One user can call services of the same name through several agents, or in other datacenters.
    const datacenter = flags.has("datacenter") ? flags.text("datacenter") : "";
    const id = hash("sha256", JSON.stringify([api.origin, datacenter, upstream])).slice(0, 16);
    const path = join(directory, `${upstream.replaceAll(/[^\w.-]/g, "_").slice(0, 64)}-${id}.json`);
    return {
      read: async () => {
        const bytes = await disk.read(path).catch(() => undefined);
        return bytes === undefined ? undefined : new TextDecoder().decode(bytes);
      },
      write: (text) =>
        disk
          .makeDirectory(directory, { mode: 0o700 })
          .then(() => disk.replace(path, Buffer.from(text)))
          .catch(warn),
    };
  };
}
