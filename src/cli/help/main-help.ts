/** The help of the program and of its groups of commands. The program's help is sorted by task. */
import { COMMANDS, GROUPS, listSubcommands, type Group } from "../registry.ts";
import type { Paint } from "../output/terminal.ts";

interface Task {
  readonly title: string;
  /** The names of commands and groups, with the most common first. */
  readonly names: readonly string[];
  readonly example: string;
}

/**
 * The groups in which the help lists commands. Each top-level command belongs to exactly one, which
 * a test checks.
 */
const TASKS: readonly Task[] = [
  {
    title: "Try Rollcall or run an agent",
    names: ["demo", "agent", "validate", "reload", "join", "leave"],
    example: "agent -dev",
  },
  {
    title: "Register and discover services",
    names: ["run", "forward", "services", "health", "catalog", "query", "maint", "watch"],
    example: "services register -name=web -port=8080",
  },
  {
    title: "Store settings and coordinate apps",
    names: ["kv", "lock", "event", "exec"],
    example: "kv put app/greeting hello",
  },
  {
    title: "Diagnose problems",
    names: ["status", "members", "monitor", "troubleshoot", "top", "rtt", "info", "debug"],
    example: "status",
  },
  {
    title: "Review and revert changes",
    names: ["history", "undo", "usage"],
    example: "history -since=1h",
  },
  {
    title: "Secure a cluster",
    names: ["secure", "acl", "login", "logout", "tls", "keygen", "keyring"],
    example: "secure init 10.0.0.1 10.0.0.2 10.0.0.3",
  },
  {
    title: "Connect services through the mesh",
    names: ["connect", "intention", "config", "peering"],
    example: "intention create -allow web db",
  },
  {
    title: "Back up and operate the servers",
    names: ["snapshot", "backup", "notify", "operator", "force-leave", "recover", "migrate"],
    example: "snapshot save backup.snap",
  },
  { title: "About Rollcall", names: ["version", "man", "licenses"], example: "version" },
];

export function formatMainHelp(paint: Paint): string {
  const sections = TASKS.map(({ title, names, example }) => {
    const command = paint("cyan", `rollcall ${example}`);
    return `${paint("bold", `${title}:`)}\n${formatSynopses("", names)}  Example: ${command}\n`;
  });
  return [
    "Usage: rollcall [--version] [--help] <command> [<args>]\n",
    ...sections,
    'Run "rollcall <command> -help" for details on a command.\n',
  ].join("\n");
}

export function formatGroupHelp(
  name: string,
  { usage, parameters = "[options] [args]" }: Group,
): string {
  const head = `Usage: rollcall ${name} <subcommand> ${parameters}`;
  return `${head}\n${usage}\n\nSubcommands:\n${formatSynopses(name, listSubcommands(name))}`;
}

function formatSynopses(group: string, names: readonly string[]): string {
  const width = Math.max(...listSubcommands(group).map((name) => name.length)) + 2;
  const rows = names.map((name) => {
    const path = `${group} ${name}`.trim();
    return `    ${name.padEnd(width)}${(GROUPS[path] ?? COMMANDS[path])?.synopsis ?? ""}\n`;
  });
  return rows.join("");
}
