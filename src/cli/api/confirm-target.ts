/** Lets a person check the cluster before a command destroys data there that no undo restores. */
import type { ApiClient } from "./api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

export const confirmTargetFlag = flag(
  "bool",
  "yes",
  "Skip the confirmation prompt, which only appears in a terminal.",
);

/** Returns the datacenter that the command's requests reach. The token needs no permission. */
export async function readTargetDatacenter(
  { flags }: CommandContext,
  api: ApiClient,
): Promise<string> {
  if (flags.text("datacenter") !== "") return flags.text("datacenter");

  const request = api.call("GET /v1/catalog/datacenters");
  const [own = ""] = (await prefixErrors("Error querying Consul agent", request)) ?? [];
  return own;
}

/**
 * Prints what the command destroys and where, and waits for "yes". The address often comes from the
 * environment, where it is easy to overlook. It asks only if stdout is a terminal.
 *
 * @param effect a sentence without its period, such as "This deletes the history"
 * @throws {Failure} after any other answer
 */
export async function confirmTarget(
  context: CommandContext,
  api: ApiClient,
  effect: string,
): Promise<void> {
  if (context.flags.bool("yes") || context.terminalSize?.("stdout") === undefined) return;

  const datacenter = await readTargetDatacenter(context, api);
  context.stdout(
    `${effect}.\nTarget: datacenter ${datacenter}, through the agent at ${api.origin}\nType "yes" to continue: `,
  );
  if ((await context.readLine()).trim() !== "yes") {
    throw new Failure("\nNothing was changed. In a script, pass -yes to skip the prompt.");
  }
}
