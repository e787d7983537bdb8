/** The output of commands for ACL records: text in Consul's layout, or JSON. */
import type { Static, TSchema } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";
import type { RecordKind } from "./record-kind.ts";
import { inline } from "../output/lines.ts";

export const formatFlag: CommandFlag = flag(
  "text",
  "format",
  'Output format: "pretty" or "json". Default: pretty.',
  { value: "pretty|json" },
);
export const outputFlags: readonly CommandFlag[] = [
  formatFlag,
  flag("bool", "meta", "Include the indexes and the content hash."),
];

/**
 * Connects to the agent, after a check of -format: a command must not create a token and then fail
 * to print its secret.
 *
 * @throws {Failure} `Unknown format: x`
 */
export async function openAclApi(context: CommandContext): Promise<ApiClient> {
  isJson(context.flags);
  return await createApiClient(context);
}

export function isJson(flags: CommandFlags): boolean {
  const format = flags.text("format");
  if (format !== "" && format !== "pretty" && format !== "json") {
    throw new Failure(`Unknown format: ${format}`);
  }
  return format === "json";
}

export function printRecord<T extends TSchema>(
  { flags, stdout }: CommandContext,
  kind: RecordKind<T>,
  record: Static<T>,
): void {
  stdout(`${isJson(flags) ? kind.toJson(record) : kind.format(record, flags.bool("meta"))}\n`);
}

export function printList<S extends TSchema>(
  { flags, stdout }: CommandContext,
  kind: RecordKind<TSchema, S>,
  entries: readonly Static<S>[],
): void {
  const text = isJson(flags)
    ? kind.listToJson(entries)
    : kind.formatList(entries, flags.bool("meta"));
  if (text !== "") stdout(`${text}\n`);
}

const LABEL_COLUMNS = 14;

/** Returns a line such as `Name: web`, with the value aligned at a column. */
export function formatField(
  label: string,
  value: string | number | boolean,
  columns = LABEL_COLUMNS,
): string {
  return `${`${label}:`.padEnd(columns)}${inline(String(value))}`;
}

interface Metadata {
  readonly Hash?: Uint8Array | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export function formatMetadata(
  { Hash, CreateIndex, ModifyIndex }: Metadata,
  columns = LABEL_COLUMNS,
): readonly string[] {
  const hash = Hash === undefined ? [] : [Buffer.from(Hash ?? []).toString("hex")];
  return [
    ...hash.map((hex) => formatField("Hash", hex, columns)),
    formatField("Create Index", CreateIndex, columns),
    formatField("Modify Index", ModifyIndex, columns),
  ];
}

export const INDENT = "   ";
export const indent = (lines: readonly string[]): readonly string[] =>
  lines.map((line) => `${INDENT}${line}`);

/** Returns the lines, each with a line break. */
export const toText = (lines: readonly string[]): string =>
  lines.map((line) => `${line}\n`).join("");
