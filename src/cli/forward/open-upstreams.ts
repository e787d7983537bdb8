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
import { SavedFile } from "../../platform/index.ts";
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
  /** Gets the error when saves of the instances begin to fail, and undefined once all work. */
  readonly onSaveProblem?: (problem: string | undefined) => void;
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
  { flags, platform }: CommandContext,
  { api, logger, onSaveProblem }: OpenOptions,
): (upstream: string) => StateFile | undefined {
  const warn = (error: string): void => {
    const problem = "Cannot save the instances, so a start during an outage will find none";
    logger.warn(`${problem}. Free some space, or set -state-dir to a writable directory`, {
      error,
    });
  };
  const stateDirectory = stateDirectoryFrom(flags, platform.host);
  if (stateDirectory === undefined) {
    warn("there is no home directory");
    return () => undefined;
  }

  // The files share a disk, so one line reports them all.
  let failingCount = 0;
  const onProblem = (error: string | undefined): void => {
    if (error !== undefined && failingCount === 0) warn(error);
    failingCount += error === undefined ? -1 : 1;
    if (failingCount === 0) logger.info("Saving the instances works again", { stateDirectory });
    if (error !== undefined || failingCount === 0) onSaveProblem?.(error);
  };

  return (upstream) => {
    // One user can call services of the same name through several agents, or in other datacenters.
    const datacenter = flags.has("datacenter") ? flags.text("datacenter") : "";
    const id = hash("sha256", JSON.stringify([api.origin, datacenter, upstream])).slice(0, 16);
    const name = `${upstream.replaceAll(/[^\w.-]/g, "_").slice(0, 64)}-${id}.json`;
    return new SavedFile(platform, join(stateDirectory, "upstreams", name), onProblem);
  };
}
