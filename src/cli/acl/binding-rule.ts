/**
 * `rollcall acl binding-rule`: creates, reads, updates, lists and deletes the rules that give
 * permissions to logins.
 */
import { AclBindingRule } from "../../model/index.ts";
import { formatCommandUsage } from "../base/command-usage.ts";
import { Failure, type Command } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";
import {
  createDeleteCommand,
  createListCommand,
  createReadCommand,
  failWithHelp,
  requestFlags,
} from "./record-commands.ts";
import {
  defineKind,
  requireSelector,
  selectedId,
  updateRecord,
  writeRecord,
} from "./record-kind.ts";
import {
  formatField,
  formatMetadata,
  indent,
  openAclApi,
  outputFlags,
  printRecord,
  toText,
} from "./record-output.ts";
import { readVariables } from "./templated-policy-flags.ts";

const formatDetails = (rule: AclBindingRule, withMetadata: boolean): readonly string[] => [
  formatField("AuthMethod", rule.AuthMethod),
  formatField("Description", rule.Description),
  formatField("BindType", rule.BindType),
  formatField("BindName", rule.BindName),
  ...(rule.BindVars === null ? [] : [formatField("BindVars", `Name: ${rule.BindVars.Name}`)]),
  formatField("Selector", rule.Selector),
  ...(withMetadata ? formatMetadata(rule) : []),
];

const bindingRuleKind = defineKind({
  name: "binding rule",
  describeUnknownId: (prefix) => `no such rule ID with prefix: ${prefix}: ACL not found`,
  list: (api, query) => api.call("GET /v1/acl/binding-rules", { query }),
  read: (api, path, query) => api.callIfFound("GET /v1/acl/binding-rule/:rule", { path, query }),
  create: (api, body) => api.call("PUT /v1/acl/binding-rule", { body }),
  update: (api, path, body, query) =>
    api.call("PUT /v1/acl/binding-rule/:rule", { path, body, query }),
  remove: (api, path) => api.call("DELETE /v1/acl/binding-rule/:rule", { path }),
  schema: AclBindingRule,
  entry: AclBindingRule,
  selectors: ["id"],
  missing: {
    read: "Must specify the -id parameter.",
    update: "Cannot update a binding rule without specifying the -id parameter",
    delete: "Must specify the -id parameter",
  },
  idOf: ({ ID }) => ID,
  format: (rule, withMetadata) =>
    toText([formatField("ID", rule.ID), ...formatDetails(rule, withMetadata)]),
  formatList: (rules, withMetadata) =>
    toText(rules.flatMap((rule) => [`${rule.ID}:`, ...indent(formatDetails(rule, withMetadata))])),
});

const idFlag = flag("text", "id", "Binding rule ID, or a unique prefix of the ID.");
const methodFlag = flag("text", "method", "Unique name of the auth method, used when logging in.");
const contentFlags: readonly CommandFlag[] = [
  flag(
    "text",
    "bind-name",
    "Name of the service, node, role or policy. Can contain variables, such as ${value.name}.",
  ),
  flag(
    "text",
    "bind-type",
    "What to bind the login to: service or node (an identity), role, policy or templated-policy. Default: service.",
    { value: "type" },
  ),
  flag("list", "bind-vars", "Variable for the templated policy, as NAME:VALUE.", {
    value: "name:value",
  }),
  flag("text", "description", "Human-readable description of the binding rule."),
  flag(
    "text",
    "selector",
    "Filter expression that the caller's identity must match. Default: every login matches.",
    { value: "expression" },
  ),
];

const DEFAULT_TYPE = "service";
const bindTypeOf = (flags: CommandFlags): string =>
  flags.has("bind-type") ? flags.text("bind-type") : DEFAULT_TYPE;

const bindVarsOf = (flags: CommandFlags): AclBindingRule["BindVars"] =>
  flags.has("bind-vars") ? readVariables(flags.list("bind-vars"), "bind-vars") : null;

/** Returns the required flag that is missing. */
const missingFlag = (flags: CommandFlags): string | undefined =>
  flags.text("bind-name") === "" ? "bind-name" : bindTypeOf(flags) === "" ? "bind-type" : undefined;

const newRule = (flags: CommandFlags): AclBindingRule => ({
  ID: "",
  Description: flags.text("description"),
  AuthMethod: flags.text("method"),
  Selector: flags.text("selector"),
  BindType: bindTypeOf(flags),
  BindName: flags.text("bind-name"),
  BindVars: bindVarsOf(flags),
  CreateIndex: 0,
  ModifyIndex: 0,
});

export const aclBindingRuleCreate: Command = {
  name: "acl binding-rule create",
  usage: `
Usage: rollcall acl binding-rule create [options]

  Creates a binding rule, which grants permissions to callers who log in through
  an auth method.

      $ rollcall acl binding-rule create -method=minikube \\
          -bind-type=service -bind-name='\${serviceaccount.name}' \\
          -selector='serviceaccount.namespace==default'`,
  flags: [...requestFlags, ...outputFlags, methodFlag, ...contentFlags],
  async run(context) {
    const { flags } = context;
    const missing = flags.text("method") === "" ? "method" : missingFlag(flags);
    if (missing !== undefined) {
      return failWithHelp(context, aclBindingRuleCreate, `Missing required '-${missing}' flag`);
    }
    const rule = newRule(flags);
    using api = await openAclApi(context);
    const prefix = "Failed to create new binding rule";
    printRecord(context, bindingRuleKind, await writeRecord(api, bindingRuleKind, rule, prefix));
    return 0;
  },
};

export const aclBindingRuleUpdate: Command = {
  name: "acl binding-rule update",
  usage: `
Usage: rollcall acl binding-rule update -id ID [options]

  Updates a binding rule. Settings you omit keep their values unless you pass
  -no-merge.

      $ rollcall acl binding-rule update -id=<id> -bind-name=web`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    idFlag,
    ...contentFlags,
    flag("bool", "no-merge", "Replace all settings, clearing any that you omit."),
  ],
  async run(context) {
    const { flags } = context;
    requireSelector(bindingRuleKind, "update", context);
    const given = newRule(flags);
    using api = await openAclApi(context);
    const id = await selectedId(api, bindingRuleKind, flags);
    const updated = await updateRecord(context, api, bindingRuleKind, {
      key: id,
      writeError: `Error updating binding rule "${id}"`,
      change(current) {
        if (flags.bool("no-merge")) {
          const missing = missingFlag(flags);
          if (missing === undefined) return { ...given, ID: id, AuthMethod: current.AuthMethod };
          const usage = formatCommandUsage(aclBindingRuleUpdate).replace(/\n$/, "");
          throw new Failure(`Missing required '-${missing}' flag\n${usage}`);
        }
        return {
          ...current,
          Description: given.Description || current.Description,
          // Without the flag, the rule keeps its type instead of getting the default.
          BindType: flags.text("bind-type") || current.BindType,
          BindName: given.BindName || current.BindName,
          BindVars: given.BindVars ?? current.BindVars,
          Selector: flags.has("selector") ? given.Selector : current.Selector,
        };
      },
    });
    printRecord(context, bindingRuleKind, updated);
    return 0;
  },
};

export const aclBindingRuleRead = createReadCommand(bindingRuleKind, {
  name: "acl binding-rule read",
  usage: `
Usage: rollcall acl binding-rule read -id ID [options]

  Prints a binding rule.`,
  flags: [idFlag],
});

export const aclBindingRuleList = createListCommand(
  bindingRuleKind,
  {
    name: "acl binding-rule list",
    usage: `
Usage: rollcall acl binding-rule list [options]

  Lists all binding rules.`,
    flags: [flag("text", "method", "List only the rules for this auth method.")],
  },
  { method: "authmethod" },
);

export const aclBindingRuleDelete = createDeleteCommand(bindingRuleKind, {
  name: "acl binding-rule delete",
  usage: `
Usage: rollcall acl binding-rule delete -id ID [options]

  Deletes a binding rule. Tokens that were already issued keep their
  permissions.`,
  flags: [idFlag],
});
