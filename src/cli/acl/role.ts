/** `rollcall acl role`: creates, reads, updates, lists and deletes roles. */
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  addLinks,
  completeLinks,
  hasLinks,
  permissionFlags,
  readLinks,
} from "./permission-flags.ts";
import {
  createDeleteCommand,
  createListCommand,
  createReadCommand,
  failWithHelp,
  requestFlags,
} from "./record-commands.ts";
import { completeId, updateRecord, writeRecord } from "./record-kind.ts";
import { openAclApi, outputFlags, printRecord } from "./record-output.ts";
import { roleKind } from "./role-kind.ts";
import {
  appendTemplatedPolicyFlags,
  replaceTemplatedPolicyFlags,
} from "./templated-policy-flags.ts";

const idFlag = flag("text", "id", "Role ID, or a unique prefix of the ID.");
const nameFlag = flag(
  "text",
  "name",
  "Unique name that tokens and binding rules use to refer to the role.",
);
const descriptionFlag = flag("text", "description", "Human-readable description of the role.");

const NEW = { ID: "", Name: "", Description: "", Hash: null, CreateIndex: 0, ModifyIndex: 0 };

export const aclRoleCreate: Command = {
  name: "acl role create",
  usage: `
Usage: rollcall acl role create -name NAME [options]

  Creates a role: a set of permissions that tokens can share.

      $ rollcall acl role create -name=crawler -policy-name=read-keys \\
          -service-identity=crawler`,
  flags: [...requestFlags, ...outputFlags, nameFlag, descriptionFlag, ...permissionFlags],
  async run(context) {
    const { flags } = context;
    const Name = flags.text("name");
    if (Name === "") return failWithHelp(context, aclRoleCreate, "Missing require '-name' flag");
    if (!hasLinks(flags)) {
      throw new Failure(
        "Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once",
      );
    }
    const given = await readLinks(context);
    using api = await openAclApi(context);
    const links = await completeLinks(api, given);
    const role = { ...NEW, Name, Description: flags.text("description"), ...links };
    const created = await writeRecord(api, roleKind, role, "Failed to create new role");
    printRecord(context, roleKind, created);
    return 0;
  },
};

export const aclRoleUpdate: Command = {
  name: "acl role update",
  usage: `
Usage: rollcall acl role update -id ID [options]

  Updates a role's name or description, or adds permissions to it. Pass
  -no-merge to replace all of its settings instead.

      $ rollcall acl role update -id=<id> -policy-name=read-keys`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    idFlag,
    flag("text", "name", "New name for the role."),
    descriptionFlag,
    ...permissionFlags,
    ...appendTemplatedPolicyFlags,
    ...replaceTemplatedPolicyFlags,
    flag("bool", "no-merge", "Replace all settings, clearing any that you omit."),
  ],
  async run(context) {
    const { flags } = context;
    if (flags.text("id") === "") throw new Failure(roleKind.missing.update);
    const given = await readLinks(context);
    const { TemplatedPolicies: appended } = await readLinks(context, "append-");
    using api = await openAclApi(context);
    const id = await prefixErrors(
      "Error determining role ID",
      completeId(api, roleKind, flags.text("id")),
    );
    const TemplatedPolicies = [...(given.TemplatedPolicies ?? []), ...(appended ?? [])];
    const isReplacing = replaceTemplatedPolicyFlags.some(({ name }) => flags.has(name));
    const [Name, Description] = [flags.text("name"), flags.text("description")];
    const updated = await updateRecord(context, api, roleKind, {
      key: id,
      writeError: `Error updating role "${id}"`,
      async change(current) {
        const links = { ...(await completeLinks(api, given)), TemplatedPolicies };
        if (flags.bool("no-merge")) return { ...NEW, ID: id, Name, Description, ...links };
        const kept = isReplacing ? null : current.TemplatedPolicies;
        return {
          ...current,
          Name: Name || current.Name,
          Description: Description || current.Description,
          ...addLinks({ ...current, Roles: null, TemplatedPolicies: kept }, links),
        };
      },
    });
    printRecord(context, roleKind, updated);
    return 0;
  },
};

export const aclRoleRead = createReadCommand(roleKind, {
  name: "acl role read",
  usage: `
Usage: rollcall acl role read [options]

  Prints a role.

      $ rollcall acl role read -name=crawler`,
  flags: [idFlag, nameFlag],
});

export const aclRoleList = createListCommand(roleKind, {
  name: "acl role list",
  usage: `
Usage: rollcall acl role list [options]

  Lists all roles.`,
  flags: [],
});

export const aclRoleDelete = createDeleteCommand(roleKind, {
  name: "acl role delete",
  usage: `
Usage: rollcall acl role delete [options]

  Deletes a role. Tokens that use it lose the permissions it granted. If you
  pass both -id and -name, the name is ignored.

      $ rollcall acl role delete -name=crawler`,
  flags: [idFlag, nameFlag],
});
