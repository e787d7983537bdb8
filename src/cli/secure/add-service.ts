/**
 * `rollcall secure add-service`: creates a service's policy and token file, or rotates its token.
 *
 * A token exists before its secret reaches the file, because running instances read that file.
 */
import { parseQueryName, validateUuid } from "../../model/index.ts";
import type { Policy } from "../acl/policy-kind.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlags } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import { findClusterDirectory, readOptionalFile } from "./directory/index.ts";
import { createSecret } from "./cluster-files.ts";
import { descriptionOfService, writeServicePolicy, type ServiceAccess } from "./service-policy.ts";

/** With its `service-` prefix, such a name is also a valid policy name. */
const SERVICE_NAME = /^[a-z\d][\w-]{0,119}$/i;
/** `[TAG.]NAME.service[.DATACENTER].consul`. A rule with the whole name would grant nothing. */
const SERVICE_DNS_NAME = /([^.]+)\.service(?:\.[\w-]+)?\.consul\.?$/;
/** Text that stands for itself in an HCL string. It has no `*`, which rules take literally. */
const LITERAL = /^[^"\\$*\p{C}]*$/u;

type ListedToken = Awaited<ReturnType<AclConnection["listTokens"]>>[number];

export const secureAddService: Command = {
  name: "secure add-service",
  usage: `
Usage: rollcall secure add-service NAME [options]

  Creates a policy and a token for a service, and writes the token's secret to
  NAME.token. The token can register the service and its sidecar, read its
  settings, and look up other services and prepared queries. It can't write keys
  unless you pass -lock. Requires acl:write. The command refuses to replace a
  token file that it didn't create, or rules that someone has edited. Use
  -output or "rollcall acl policy update" instead.

      $ rollcall secure add-service orders -config=config/orders/

  The command is safe to rerun: the token stays the same, and the policy only
  changes to reflect the flags you pass. To rotate the token without a restart:

      $ rollcall secure add-service orders -rotate`,
  flags: [
    ...connectionFlags,
    flag(
      "list",
      "calls",
      "Limit lookups to these services and prepared queries, separated by commas. An empty value removes the limit. Default: no limit.",
      { value: "names" },
    ),
    flag(
      "list",
      "config",
      "Key prefix for the service's settings, as passed to rollcall run. Can be repeated.",
      {
        value: "prefix",
      },
    ),
    flag(
      "list",
      "lock",
      "Allow rollcall lock on this key prefix. This grants write access to the prefix and to all sessions. Can be repeated.",
      {
        value: "prefix",
      },
    ),
    flag("text", "output", "File to write the token's secret to. Default: NAME.token.", {
      value: "file",
    }),
    flag("bool", "rotate", "Create a new token and print the command that deletes the old one."),
  ],
  acceptsLateFlags: true,
  async run(context) {
    const service = readServiceName(context);
    const { flags, stdout } = context;
    const wanted = readAccess(flags);
    const path = flags.text("output") || `${service}.token`;

    const root = await findClusterDirectory(context);
    using acl = await AclConnection.open(context, { root, primary: "" });
    const all = await acl.retry("listing the tokens", () => acl.listTokens());
    const tokens = all
      .filter(({ Description }) => Description === descriptionOfService(service))
      .toSorted((a, b) => a.CreateIndex - b.CreateIndex);
    if (tokens.some(({ SecretID }) => validateUuid(SecretID) !== undefined)) {
      throw new Failure("The command needs a token with acl:write.");
    }
    const inFile = await findTokenInFile(context, all, { service, path });

    const policy = await acl.retry("writing the policy", async () =>
      writeServicePolicy(acl, service, await withQueryTargets(acl, wanted)),
    );
    stdout(`The ${policy.Name} policy allows:\n\n${indent(policy.Rules.trim().split("\n"))}\n`);

    const previous = inFile ?? tokens.at(-1);
    // A token refers to its policy by ID, so it does not get a policy that was created again.
    const hasPolicy = previous?.Policies?.some(({ ID }) => ID === policy.ID) === true;
    const isKept = previous !== undefined && hasPolicy && !flags.bool("rotate");
    const secret = isKept ? previous.SecretID : await createToken(context, acl, policy, previous);
    if (secret === inFile?.SecretID) stdout(`${path} already contains the token.\n`);
    else {
      const writing = context.platform.disk.replace(path, Buffer.from(`${secret}\n`));
      await prefixErrors(`Error writing ${path}`, writing);
      stdout(`Wrote ${isKept ? "the existing" : "a new"} token to ${path}.\n`);
    }

    const replaced = tokens.filter((one) => !isKept || one.CreateIndex < previous.CreateIndex);
    stdout(describeNextSteps(replaced));
    return 0;
  },
};

function readServiceName({ args: [service, ...rest] }: CommandContext): string {
  if (service === undefined || rest.length > 0) {
    throw new Failure("Specify one service, as in: rollcall secure add-service orders");
  }
  if (!SERVICE_NAME.test(service) || service.toLowerCase() === "consul") {
    throw new Failure(
      `Invalid service name ${JSON.stringify(service)}. Use up to 120 letters, digits, dashes and underscores. The name consul is reserved.`,
    );
  }
  return service;
}

function readAccess(flags: CommandFlags): Partial<ServiceAccess> {
  const calls = flags
    .list("calls")
    .flatMap((names) => names.match(/[^,\s]+/g) ?? [])
    .map((name) => parseQueryName(name)?.name ?? SERVICE_DNS_NAME.exec(name)?.[1] ?? name);
  calls.forEach(requireLiteral);
  return {
    ...(flags.has("config") && { configs: readPrefixes(flags, "config") }),
    ...(flags.has("lock") && { locks: readPrefixes(flags, "lock") }),
    ...(flags.has("calls") && { calls }),
  };
}

/** An empty value stands for no prefix, so it removes the earlier ones from the policy. */
function readPrefixes(flags: CommandFlags, name: "config" | "lock"): readonly string[] {
  const given = flags.list(name).filter((prefix) => prefix !== "");
  // Without the slash, `config/orders` would also cover another team's `config/orders-admin`.
  const prefixes = given.map((prefix) => prefix.replace(/[^/]$/, "$&/"));
  if (prefixes.every((prefix) => LITERAL.test(prefix) && !/^\/|\/\//.test(prefix))) return prefixes;
  throw new Failure(
    `-${name} must be a key prefix, such as ${name === "lock" ? "locks" : "config"}/orders/`,
  );
}

function requireLiteral(name: string): string {
  if (LITERAL.test(name)) return name;
  throw new Failure(`-calls requires exact names, but got ${JSON.stringify(name)}`);
}

/** Adds the service of each prepared query, which returns only what its caller may read. */
async function withQueryTargets(
  acl: AclConnection,
  access: Partial<ServiceAccess>,
): Promise<Partial<ServiceAccess>> {
  if (access.calls === undefined) return access;
  const calls = [...access.calls];
  for (const name of access.calls) calls.push((await acl.findQueryTarget(name)) || name);
  return { ...access, calls: calls.map(requireLiteral) };
}

/**
 * Returns the service's token that the file has, if any.
 *
 * @throws {Failure} if the file has something that the command must not overwrite
 */
async function findTokenInFile(
  { flags, platform }: CommandContext,
  tokens: readonly ListedToken[],
  { service, path }: Readonly<Record<"service" | "path", string>>,
): Promise<ListedToken | undefined> {
  const secret = (await readOptionalFile(platform.disk, path)).trim();
  if (secret === "") return undefined;

  const foreign = `${path} contains something other than this command's token for ${service}. Choose another file with -output.`;
  if (validateUuid(secret) !== undefined) throw new Failure(foreign);

  // A request with the secret would count as a use of the token that is about to be deleted.
  const token = tokens.find(({ SecretID }) => SecretID === secret);
  if (token !== undefined && token.Description !== descriptionOfService(service)) {
    throw new Failure(foreign);
  }

  if (token !== undefined || flags.bool("rotate")) return token;
  throw new Failure(
    `The token in ${path} was deleted or belongs to another cluster. Replace it with -rotate, or choose another file with -output.`,
  );
}

/** Returns the secret of a new token, which keeps the permissions that were added to `previous`. */
async function createToken(
  { platform }: CommandContext,
  acl: AclConnection,
  { ID, Name, Description }: Policy,
  previous: ListedToken | undefined,
): Promise<string> {
  const token = {
    SecretID: createSecret(platform),
    Description,
    Policies: [{ ID, Name }, ...(previous?.Policies ?? []).filter((link) => link.ID !== ID)],
    Roles: previous?.Roles ?? [],
    ServiceIdentities: previous?.ServiceIdentities ?? [],
    NodeIdentities: previous?.NodeIdentities ?? [],
    TemplatedPolicies: previous?.TemplatedPolicies ?? [],
  };
  await acl.retry("creating the token", async () => {
    if ((await acl.findToken(token.SecretID)) === undefined) await acl.createToken(token);
  });
  return token.SecretID;
}

const indent = (lines: readonly string[]): string => lines.map((line) => `    ${line}\n`).join("");

function describeNextSteps(replaced: readonly ListedToken[]): string {
  const copy = "Copy the file to the service's machines and make the service's user its owner.";
  if (replaced.length === 0) return `${copy}\nThen set CONSUL_HTTP_TOKEN_FILE to its path.\n`;

  const commands = replaced.map(
    (one) => `rollcall acl token delete -accessor-id=${one.AccessorID}`,
  );
  return `${copy}\nThen wait a minute for the instances to switch, and delete the old token:\n\n${indent(commands)}`;
}
