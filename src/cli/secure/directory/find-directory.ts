/** The flags with which commands select the cluster's directory and one of its datacenters. */
import type { CommandContext } from "../../base/command.ts";
import { flag } from "../../base/flags.ts";

export const directoryFlag = flag(
  "text",
  "directory",
  'Directory created by rollcall secure init. Default: "secure", falling back to the directory whose environment.sh you sourced.',
  { value: "directory" },
);

export const datacenterFlag = flag(
  "text",
  "datacenter",
  "Datacenter for the new agent. Default: the primary datacenter.",
  { value: "name" },
);

/**
 * Returns the path of the cluster's directory.
 *
 * @param argument the path, for the commands that also accept it as their last argument
 */
export async function findClusterDirectory(
  { flags, platform: { disk, host } }: CommandContext,
  argument?: string,
): Promise<string> {
  const given = argument ?? flags.text("directory");
  if (given !== "") return given;
  if ((await disk.list("secure")) !== undefined) return "secure";
  return /^(.+)\/operator\/ca\.pem$/.exec(host.env("CONSUL_CACERT") ?? "")?.[1] ?? "secure";
}
