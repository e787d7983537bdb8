/** `rollcall acl policy`: creates, reads, updates, lists and deletes policies. */
import { findCutInRules, requireUncutRules } from "../../acl/index.ts";
import { messageOf } from "../../errors/index.ts";
import { findIneffectiveDenials, findIneffectiveRules } from "../../status/index.ts";
import {
  Failure,
  prefixErrors,
  readText,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag, type CommandFlag } from "../base/flags.ts";
import { findPolicy, policyKind, type Policy } from "./policy-kind.ts";
import {
  createDeleteCommand,
  createListCommand,
  failWithHelp,
  requestFlags,
} from "./record-commands.ts";
import {
  readRecord,
  requireSelector,
  selectedId,
  updateRecord,
  writeRecord,
} from "./record-kind.ts";
import { openAclApi, outputFlags, printRecord } from "./record-output.ts";

const idFlag = flag("text", "id", "Policy ID, or a unique prefix of the ID.");
const nameFlag = flag(
  "text",
  "name",
  "Unique name that tokens and roles use to refer to the policy.",
);
const contentFlags: readonly CommandFlag[] = [
  flag("text", "description", "Human-readable description of the policy."),
  flag(
    "text",
    "rules",
    "Policy rules in HCL or JSON. Use @FILE to read them from a file, or - for standard input.",
  ),
  flag("list", "valid-datacenter", "Datacenter where the policy applies. May be repeated.", {
    value: "datacenter",
  }),
];

const datacentersIn = ({ flags }: CommandContext): readonly string[] | null =>
  flags.has("valid-datacenter") ? flags.list("valid-datacenter") : null;

const readRules = (context: CommandContext): Promise<string> =>
  readText(context.flags.text("rules"), context, "Error loading rules:");

/** The servers accept rules that they ignore, because existing policies contain such rules. */
function warnAboutRules({ stderr }: CommandContext, rules: string): void {
  const cut = findCutInRules(rules);
  if (cut !== undefined) stderr(`Warning: the rules are cut short. ${cut}\n`);
  for (const { line, text } of findIneffectiveRules(rules)) {
    stderr(`Warning: line ${line} of the rules: ${text}\n`);
  }
}

/**
 * Returns the rules, unless they would allow what their author means to deny. The servers of Consul
 * and of earlier releases accept rules that are cut short, so the command checks that too.
 *
 * @throws {Failure}
 */
function requireEffectiveDenials(rules: string, stored?: string): string {
  try {
    requireUncutRules(rules, stored);
  } catch (error) {
    throw new Failure(`The policy was not saved. ${messageOf(error)}`);
  }
  const lines = findIneffectiveDenials(rules).map(({ line, text }) => `  line ${line}: ${text}`);
  if (lines.length === 0) return rules;
  throw new Failure(
    `The policy was not saved, because a deny rule has no effect. Fix or remove it:\n${lines.join("\n")}`,
  );
}

export const aclPolicyCreate: Command = {
  name: "acl policy create",
  usage: `
Usage: rollcall acl policy create -name NAME [options]

  Creates a policy: a set of rules that you can attach to tokens and roles.

      $ rollcall acl policy create -name=read-keys \\
          -rules='key_prefix "" { policy = "read" }'
      $ rollcall acl policy create -name=web -rules=@web.hcl`,
  flags: [...requestFlags, ...outputFlags, nameFlag, ...contentFlags],
  async run(context) {
    const { flags } = context;
    const Name = flags.text("name");
    if (Name === "") return failWithHelp(context, aclPolicyCreate, "Missing require '-name' flag");
    using api = await openAclApi(context);
    const Rules = requireEffectiveDenials(await readRules(context));
    const policy = {
      ID: "",
      Name,
      Description: flags.text("description"),
      Rules,
      Datacenters: datacentersIn(context),
      Hash: null,
      CreateIndex: 0,
      ModifyIndex: 0,
    };
    const created = await writeRecord(api, policyKind, policy, "Failed to create new policy");
    printRecord(context, policyKind, created);
    warnAboutRules(context, Rules);
    return 0;
  },
};

export const aclPolicyUpdate: Command = {
  name: "acl policy update",
  usage: `
Usage: rollcall acl policy update [options]

  Updates a policy. Settings you omit keep their values unless you pass
  -no-merge.

      $ rollcall acl policy update -name=web -rules=@web.hcl

  Rename a policy:

      $ rollcall acl policy update -id=<id> -name=frontend`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    idFlag,
    flag("text", "name", "Name of the policy to update, or its new name if you pass -id."),
    ...contentFlags,
    flag("bool", "no-merge", "Replace all settings, clearing any that you omit."),
  ],
  async run(context) {
    const { flags } = context;
    requireSelector(policyKind, "update", context);
    using api = await openAclApi(context);
    const id = await selectedId(api, policyKind, flags);
    const rules = flags.has("rules")
      ? await readText(flags.text("rules"), context, "Error loading data source:")
      : undefined;
    const change = (current?: Policy): Policy => ({
      ID: id,
      Name: flags.has("name") ? flags.text("name") : (current?.Name ?? ""),
      Description: flags.has("description")
        ? flags.text("description")
        : (current?.Description ?? ""),
      Rules: requireEffectiveDenials(rules ?? current?.Rules ?? "", current?.Rules),
      Datacenters: datacentersIn(context) ?? current?.Datacenters ?? null,
      Hash: null,
      CreateIndex: 0,
      ModifyIndex: 0,
    });
    const writeError = `Error updating policy "${id}"`;
    const updated = await (flags.bool("no-merge")
      ? writeRecord(api, policyKind, change(), writeError, id)
      : updateRecord(context, api, policyKind, { key: id, writeError, change }));
    printRecord(context, policyKind, updated);
    warnAboutRules(context, updated.Rules);
    return 0;
  },
};

export const aclPolicyRead: Command = {
  name: "acl policy read",
  usage: `
Usage: rollcall acl policy read [options]

  Prints a policy and its rules.

      $ rollcall acl policy read -name=web`,
  flags: [...requestFlags, ...outputFlags, idFlag, nameFlag],
  async run(context) {
    const { flags } = context;
    requireSelector(policyKind, "read", context);
    using api = await openAclApi(context);
    const id = flags.text("id") === "" ? "" : await selectedId(api, policyKind, flags);
    const name = flags.text("name");
    const policy =
      id === ""
        ? await prefixErrors(`Error reading policy "name:${name}"`, findPolicy(api, name))
        : await readRecord(api, policyKind, id, "ID", `Error reading policy "id:${id}"`);
    if (policy === undefined) throw new Failure(`Error policy not found: ${name}`);
    printRecord(context, policyKind, policy);
    warnAboutRules(context, policy.Rules);
    return 0;
  },
};

export const aclPolicyList = createListCommand(policyKind, {
  name: "acl policy list",
  usage: `
Usage: rollcall acl policy list [options]

  Lists policies without their rules.`,
  flags: [],
});

export const aclPolicyDelete = createDeleteCommand(policyKind, {
  name: "acl policy delete",
  usage: `
Usage: rollcall acl policy delete [options]

  Deletes a policy. Tokens and roles that use it lose the permissions it
  granted. If you pass both -id and -name, the name is ignored. Built-in
  policies can't be deleted.

      $ rollcall acl policy delete -name=web`,
  flags: [idFlag, nameFlag],
});
