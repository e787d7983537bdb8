/** The commands `read`, `list` and `delete`, which all kinds of ACL records have. */
import type { TSchema } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { formatCommandUsage } from "../base/command-usage.ts";
import { prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { confirmTargetFlag } from "../api/confirm-target.ts";
import type { CommandFlag } from "../base/flags.ts";
import { confirmDeletion } from "./recent-users.ts";
import {
  capitalize,
  fetchList,
  readRecord,
  requireSelector,
  selectedId,
  type ListQuery,
  type RecordKind,
} from "./record-kind.ts";
import { openAclApi, outputFlags, printList, printRecord } from "./record-output.ts";

export const requestFlags: readonly CommandFlag[] = [...clientFlags, ...serverFlags, ...scopeFlags];

/**
 * Prints an error and the help.
 *
 * @returns the exit code
 */
export function failWithHelp(
  { stderr }: CommandContext,
  command: Command,
  message: string,
): number {
  stderr(`${message}\n${formatCommandUsage(command)}`);
  return 1;
}

type CommandTexts = Pick<Command, "name" | "usage" | "flags">;

export function createReadCommand<T extends TSchema, S extends TSchema>(
  kind: RecordKind<T, S>,
  { name, usage, flags }: CommandTexts,
): Command {
  return {
    name,
    usage,
    flags: [...requestFlags, ...outputFlags, ...flags],
    async run(context) {
      requireSelector(kind, "read", context);
      using api = await openAclApi(context);
      const isNamed = kind.selectors.every(
        (selector) => selector === "name" || context.flags.text(selector) === "",
      );
      const record =
        isNamed && kind.readByName !== undefined
          ? await readRecord(api, kind, context.flags.text("name"), "name")
          : await readRecord(api, kind, await selectedId(api, kind, context.flags));
      printRecord(context, kind, record);
      return 0;
    },
  };
}

export function createListCommand<T extends TSchema, S extends TSchema>(
  kind: RecordKind<T, S>,
  { name, usage, flags }: CommandTexts,
  /** Parameters of the request, by flag. */
  parameters: Readonly<Record<string, keyof ListQuery>> = {},
): Command {
  return {
    name,
    usage,
    flags: [...requestFlags, ...outputFlags, ...flags],
    async run(context) {
      using api = await openAclApi(context);
      const query = Object.fromEntries(
        Object.entries(parameters).map(([option, name]) => [
          name,
          context.flags.text(option) || undefined,
        ]),
      );
      const entries = await prefixErrors(
        `Failed to retrieve the ${kind.name} list`,
        fetchList(api, kind, query),
      );
      printList(context, kind, entries);
      return 0;
    },
  };
}

export function createDeleteCommand<T extends TSchema, S extends TSchema>(
  kind: RecordKind<T, S>,
  { name, usage, flags }: CommandTexts,
): Command {
  return {
    name,
    usage,
    flags: [...requestFlags, ...flags, confirmTargetFlag],
    async run(context) {
      requireSelector(kind, "delete", context);
      using api = await createApiClient(context);
      const id = await selectedId(api, kind, context.flags);
      await confirmDeletion(context, api, { kind: kind.name, id });

      await prefixErrors(`Error deleting ${kind.name} "${id}"`, kind.remove(api, id));
      context.stdout(`${capitalize(kind.name)} "${id}" deleted successfully\n`);
      return 0;
    },
  };
}
