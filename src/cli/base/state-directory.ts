/** The directory in which a long-running command saves what it needs to start during an outage. */
import { posix, win32 } from "node:path";
import type { Host } from "../../platform/index.ts";
import { flag, type CommandFlag, type CommandFlags } from "./flags.ts";

/** @param content what the command saves, such as "the app's settings" */
export const stateDirectoryFlag = (content: string): CommandFlag =>
  flag(
    "text",
    "state-dir",
    `Where to save ${content}, for starts while the agent or the servers are down. Default: $STATE_DIRECTORY, or else rollcall in the user's state directory.`,
    { value: "directory" },
  );

/**
 * Returns the directory that `-state-dir` or the environment selects. It may not exist yet.
 *
 * @returns undefined if the user has no home directory
 * @see systemd.exec(5), `StateDirectory=`, and the XDG Base Directory Specification
 */
export function stateDirectoryFrom(flags: CommandFlags, host: Host): string | undefined {
  if (flags.text("state-dir") !== "") return flags.text("state-dir");

  const paths = host.os === "windows" ? win32 : posix;
  const below = (variable: string, ...names: string[]): string | undefined => {
    const base = host.env(variable);
    return base ? paths.join(base, ...names, "rollcall") : undefined;
  };
  if (host.os === "windows") return host.env("STATE_DIRECTORY") || below("LOCALAPPDATA");

  // systemd joins a unit's state directories with colons.
  const [ofUnit] = (host.env("STATE_DIRECTORY") ?? "").split(":");
  return ofUnit || below("XDG_STATE_HOME") || below("HOME", ".local", "state");
}
