/** `rollcall acl token`: creates, reads, updates, clones, lists and deletes tokens. */
import { MILLISECOND } from "../../encoding/go/index.ts";
import { jsonEncoder, struct, text, ZERO_TOKEN } from "../../model/index.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";
import { fetchLastUses } from "../usage.ts";
import { expandedTokenToJson, formatExpandedToken, readExpandedToken } from "./expanded-token.ts";
import {
  addLinks,
  appendFlags,
  completeLinks,
  hasLinks,
  permissionFlags,
  readLinks,
  roleFlags,
} from "./permission-flags.ts";
import type { PermissionLinks } from "./permission-links.ts";
import { createDeleteCommand, createListCommand, requestFlags } from "./record-commands.ts";
import {
  fetchList,
  readRecord,
  requireSelector,
  selectedId,
  updateRecord,
  writeRecord,
} from "./record-kind.ts";
import { isJson, openAclApi, outputFlags, printRecord } from "./record-output.ts";
import { replaceTemplatedPolicyFlags } from "./templated-policy-flags.ts";
import { formatListedToken, tokenKind } from "./token-kind.ts";

const idFlags: readonly CommandFlag[] = [
  flag(
    "text",
    "accessor-id",
    `The token's accessor ID, a unique prefix of the ID, or "anonymous".`,
  ),
  flag("text", "id", "Legacy alias for -accessor-id."),
];
const descriptionFlag = flag(
  "text",
  "description",
  "Description of who uses the token and what it's for.",
);

export const aclTokenCreate: Command = {
  name: "acl token create",
  usage: `
Usage: rollcall acl token create [options]

  Creates a token with the given permissions and prints its secret.

      $ rollcall acl token create -description=crawler -policy-name=read-keys
      $ rollcall acl token create -service-identity=web -expires-ttl=1h`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    descriptionFlag,
    ...permissionFlags,
    ...roleFlags,
    flag("text", "accessor", "Accessor ID (UUID) for the new token. Default: randomly generated.", {
      value: "uuid",
    }),
    flag("duration", "expires-ttl", "How long the token is valid. Default: unlimited.", {
      value: "1h",
    }),
    flag("bool", "local", "Make the token valid only in this datacenter."),
    flag("text", "secret", "Secret ID (UUID) for the new token. Default: randomly generated.", {
      value: "uuid",
    }),
  ],
  async run(context) {
    const { flags } = context;
    if (!hasLinks(flags)) {
      throw new Failure(
        "Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once",
      );
    }
    const given = await readLinks(context);
    using api = await openAclApi(context);
    const token = {
      ...ZERO_TOKEN,
      AccessorID: flags.text("accessor"),
      SecretID: flags.text("secret"),
      Description: flags.text("description"),
      ...(await completeLinks(api, given)),
      Local: flags.bool("local"),
      ExpirationTTL: flags.durationMs("expires-ttl") * MILLISECOND,
    };
    const created = await writeRecord(api, tokenKind, token, "Failed to create new token");
    printRecord(context, tokenKind, created);
    return 0;
  },
};

export const aclTokenUpdate: Command = {
  name: "acl token update",
  usage: `
Usage: rollcall acl token update -accessor-id ID [options]

  Updates a token, changing only what you specify. Any policies, roles or
  identities that you pass replace the existing ones of the same kind. Use the
  -append flags to add to them instead:

      $ rollcall acl token update -accessor-id=<id> -append-policy-name=read-keys

  Remove a token's node identities:

      $ rollcall acl token update -accessor-id=<id> -remove-node-identities`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    ...idFlags,
    descriptionFlag,
    ...permissionFlags,
    ...roleFlags,
    ...appendFlags,
    ...replaceTemplatedPolicyFlags,
    flag("bool", "merge-node-identities", "Keep the existing node identities."),
    flag("bool", "merge-policies", "Keep the existing policies and templated policies."),
    flag("bool", "merge-roles", "Keep the existing roles."),
    flag("bool", "merge-service-identities", "Keep the existing service identities."),
    flag("bool", "remove-node-identities", "Remove the existing node identities."),
    flag("bool", "remove-service-identities", "Remove the existing service identities."),
  ],
  async run(context) {
    const { flags } = context;
    requireSelector(tokenKind, "update", context);
    const given = await readLinks(context);
    const appended = await readLinks(context, "append-");
    using api = await openAclApi(context);
    const id = await selectedId(api, tokenKind, flags);
    const updated = await updateRecord(context, api, tokenKind, {
      key: id,
      readError: "Error when retrieving current token",
      writeError: `Failed to update token ${id}`,
      async change(current) {
        checkLinkFlags(context);
        const kept = keptLinks(flags, current, given);
        return {
          ...current,
          Description: flags.text("description") || current.Description,
          ...addLinks(
            addLinks(kept, await completeLinks(api, given)),
            await completeLinks(api, appended),
          ),
        };
      },
    });
    printRecord(context, tokenKind, updated);
    return 0;
  },
};

/** The flags that replace each kind of link, and the deprecated flag that makes them add. */
const LINK_FLAGS = [
  { names: ["service-identity"], plural: "service identities" },
  { names: ["node-identity"], plural: "node identities" },
  { names: ["policy-id", "policy-name"], plural: "policies", merge: "merge-policies" },
  { names: ["role-id", "role-name"], plural: "roles", merge: "merge-roles" },
];

/**
 * Checks the flags that change a token's links, and prints Consul's warnings about the deprecated
 * ones.
 *
 * @throws {Failure} if flags both replace links and add to them, or both keep and remove them
 */
function checkLinkFlags({ flags, stderr }: CommandContext): void {
  for (const kind of ["node-identities", "service-identities"]) {
    if (flags.bool(`merge-${kind}`) && flags.bool(`remove-${kind}`)) {
      throw new Failure(`Cannot use both -merge-${kind} and -remove-${kind}`);
    }
  }

  for (const { names, plural, merge } of LINK_FLAGS) {
    const appending = names.map((name) => `append-${name}`);
    if (merge !== undefined && flags.bool(merge)) {
      const advice = `Use \`${appending.toReversed().join("` or `")}\` instead.`;
      stderr(`${merge} is deprecated and will be removed in a future Consul version. ${advice}\n`);
    } else if ([names, appending].every((group) => group.some((name) => flags.has(name)))) {
      throw new Failure(
        `Cannot both replace and append ${plural}: use either -${names.join(", -")} or -${appending.join(", -")}`,
      );
    }
  }
}

function keptLinks(
  flags: CommandFlags,
  current: PermissionLinks,
  given: PermissionLinks,
): PermissionLinks {
  const has = (links: readonly unknown[] | null): boolean => (links ?? []).length > 0;
  const keep = <K extends keyof PermissionLinks>(kind: K, merge: string, isKept: boolean) =>
    flags.bool(merge) || isKept ? current[kind] : null;
  return {
    Policies: keep("Policies", "merge-policies", !has(given.Policies)),
    Roles: keep("Roles", "merge-roles", !has(given.Roles)),
    ServiceIdentities: keep(
      "ServiceIdentities",
      "merge-service-identities",
      !flags.bool("remove-service-identities") && !has(given.ServiceIdentities),
    ),
    NodeIdentities: keep(
      "NodeIdentities",
      "merge-node-identities",
      !flags.bool("remove-node-identities") && !has(given.NodeIdentities),
    ),
    TemplatedPolicies: keep("TemplatedPolicies", "merge-policies", !has(given.TemplatedPolicies)),
  };
}

const encodeClone = jsonEncoder(struct("ACLTokenClone", { Description: text() }));

export const aclTokenClone: Command = {
  name: "acl token clone",
  usage: `
Usage: rollcall acl token clone -accessor-id ID [options]

  Creates a token with the same permissions as an existing token.

      $ rollcall acl token clone -accessor-id=<id> -description=replica`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    ...idFlags,
    flag(
      "text",
      "description",
      "Description of the new token. Default: the original token's description.",
    ),
  ],
  async run(context) {
    const { flags } = context;
    if (flags.text("id") !== "") {
      context.stderr("The -id parameter is deprecated. Use the -accessor-id parameter instead.\n");
    } else requireSelector(tokenKind, "update", context);
    using api = await openAclApi(context);
    const id = await selectedId(api, tokenKind, flags, "Error determining token Accessor ID");
    const body = `${encodeClone({ Description: flags.text("description") })}\n`;
    const cloning = api.call("PUT /v1/acl/token/:accessor/clone", { path: id, body });
    const clone = await prefixErrors("Error cloning token", cloning);
    printRecord(context, tokenKind, clone);
    return 0;
  },
};

export const aclTokenRead: Command = {
  name: "acl token read",
  usage: `
Usage: rollcall acl token read [options]

  Prints a token.

      $ rollcall acl token read -accessor-id=<id>
      $ rollcall acl token read -accessor-id=<id> -expanded

  Print your own token, as set by -token or CONSUL_HTTP_TOKEN:

      $ rollcall acl token read -self`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    ...idFlags,
    flag("bool", "expanded", "Include the contents of the token's policies and roles."),
    flag("bool", "self", "Print the token you're currently using."),
  ],
  async run(context) {
    const { flags } = context;
    const isSelf = flags.bool("self");
    if (!isSelf) requireSelector(tokenKind, "read", context);
    using api = await openAclApi(context);
    if (isSelf && flags.bool("expanded")) {
      throw new Failure(
        "Cannot use both -expanded and -self. Instead, use -expanded and -accessor-id=<accessor id>.",
      );
    }
    const id = isSelf ? "self" : await selectedId(api, tokenKind, flags);
    if (!flags.bool("expanded")) {
      const errorPrefix = isSelf ? "Error reading token" : undefined;
      printRecord(context, tokenKind, await readRecord(api, tokenKind, id, "ID", errorPrefix));
      return 0;
    }
    const expanded = await readExpandedToken(api, id);
    const output = isJson(flags)
      ? expandedTokenToJson(expanded)
      : formatExpandedToken(expanded, flags.bool("meta"));
    context.stdout(`${output}\n`);
    return 0;
  },
};

const plainList = createListCommand(tokenKind, {
  name: "acl token list",
  usage: `
Usage: rollcall acl token list [options]

  Lists all tokens. Secrets are hidden unless your own token has acl:write. Pass
  -last-use to see when each token was last used, and from which node.`,
  flags: [flag("bool", "last-use", "Show when each token was last used, and from which node.")],
});

/**
 * `rollcall acl token list`. It prints the time at which each token was last used only with
 * `-last-use`, because scripts read the lines that Consul prints by their position.
 */
export const aclTokenList: Command = {
  ...plainList,
  async run(context) {
    if (!context.flags.bool("last-use")) return plainList.run(context);
    if (isJson(context.flags)) {
      throw new Failure("For JSON, use: rollcall usage unused -kind=token -format=json");
    }
    using api = await openAclApi(context);
    const tokens = await prefixErrors(
      "Failed to retrieve the token list",
      fetchList(api, tokenKind),
    );
    const lastUses = await fetchLastUses(api);
    for (const token of tokens) {
      const lastUse = lastUses.get(token.AccessorID) ?? "none recorded";
      context.stdout(`${formatListedToken(token, context.flags.bool("meta"), lastUse)}\n`);
    }
    return 0;
  },
};

export const aclTokenDelete = createDeleteCommand(tokenKind, {
  name: "acl token delete",
  usage: `
Usage: rollcall acl token delete -accessor-id ID [options]

  Deletes a token. Any later request that uses it is rejected. You can't delete
  the anonymous token, or the token that makes the request.`,
  flags: idFlags,
});
