/** Generates the reference of the configuration keys from the table in config/keys/. */
import { agentFlags } from "../../src/config/index.ts";
import { type KeyRow, type KeyType } from "../../src/config/keys/key-row.ts";
import { KEYS, SUBJECTS } from "../../src/config/keys/table.ts";
import { CONFIG_BLOCKS } from "./config-blocks.ts";
import { anchorOf, markdownTable } from "./markdown-table.ts";

const TYPE_NAMES: Readonly<Record<KeyType, string>> = {
  text: "string",
  flag: "true, false",
  int: "number",
  uint: "number",
  uint32: "number",
  uint64: "number",
  float: "number",
  port: "port",
  duration: "duration",
  texts: "list of strings",
  names: "string, or list of strings",
  ints: "list of numbers",
  map: "map of strings",
  durations: "map of durations",
  counts: "map of numbers",
  replications: "list of blocks",
  receivers: "named blocks",
  block: "block",
  blocks: "list of blocks",
  check: "block",
  checks: "list of blocks",
  service: "block",
  services: "list of blocks",
};

export function configurationReference(): string {
  const sections = Object.entries(SUBJECTS).map(([title, keys]) => {
    const rows = keys.map((row) => {
      const { key, type, meaning = "" } = row;
      return [
        `\`${key}\``,
        TYPE_NAMES[type],
        defaultOf(row),
        `${meaning}${blockLinkOf(key)}${flagOf(key)}`,
      ];
    });
    return `### ${title}\n\n${markdownTable(["Key", "Value", "Default", "Description"], rows)}`;
  });
  return [...sections, ...blockTables(), reloadableKeys(), refusedKeys(), keysWithoutEffect()].join(
    "\n\n",
  );
}

function defaultOf({ default: value }: KeyRow): string {
  if (value === undefined || value === "") return "";
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text === "[]" || text === "{}" ? "" : `\`${text}\``;
}

function blockLinkOf(key: string): string {
  const block = CONFIG_BLOCKS.find(({ keys }) => keys.includes(key));
  return block === undefined ? "" : ` [Its fields](#${anchorOf(block.title)}) are listed below.`;
}

const blockTables = (): readonly string[] =>
  CONFIG_BLOCKS.map(({ title, keys, fields }) => {
    const rows = fields.map(({ name, type, meaning }) => [
      `\`${name}\``,
      TYPE_NAMES[type],
      meaning,
    ]);
    const where = keys.map((key) => `\`${key}\``).join(" and ");
    return `### ${title}\n\nThese fields go inside ${where}.\n\n${markdownTable(["Field", "Value", "Description"], rows)}`;
  });

function flagOf(key: string): string {
  const flag = agentFlags.find((one) => one.key === key);
  return flag === undefined ? "" : ` Flag: \`-${flag.name}\``;
}

function reloadableKeys(): string {
  const keys = KEYS.filter((row) => row.reloads !== undefined);
  return `### Reloadable keys

\`rollcall reload\` and SIGHUP apply changes to these keys. All other keys require a restart; if you change any, the agent lists them in a warning.

${formatKeys(keys.toSorted((a, b) => (a.key < b.key ? -1 : 1)))}`;
}

function refusedKeys(): string {
  return `### Keys that prevent startup

Rollcall doesn't support these keys, and either [ignoring them would be unsafe](../migrate/differences.md#rejected-input-configuration) or Consul rejects them too. If you set one to anything other than Consul's default, the agent won't start and \`rollcall validate\` fails.

${reasonTable("refused")}`;
}

function keysWithoutEffect(): string {
  return `### Keys that have no effect

The agent accepts these keys so that existing Consul configurations keep working, but logs a warning for each one you set.

${reasonTable("unsupported", "enterprise")}

The agent ignores these keys without a warning.

${reasonTable("ignored")}`;
}

/** Returns one row for each reason. */
function reasonTable(...kinds: readonly KeyRow["effect"]["kind"][]): string {
  const rows = KEYS.filter(({ effect }) => kinds.includes(effect.kind));
  const reasonOf = ({ effect }: KeyRow): string =>
    "reason" in effect ? effect.reason : "it needs Consul Enterprise";
  const table = [...new Set(rows.map(reasonOf))].map((reason) => [
    formatKeys(rows.filter((row) => reasonOf(row) === reason)),
    reason,
  ]);
  return markdownTable(["Keys", "Reason"], table);
}

const formatKeys = (rows: readonly KeyRow[]): string =>
  rows.map(({ key }) => `\`${key}\``).join(", ");
