/** `rollcall keyring`: lists and changes the gossip encryption keys of all members. */
import type { QueryOf, ValueOf } from "../api/index.ts";
import { sortedEntries } from "../collections/index.ts";
import { createApiClient, type ApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { Failure, type Command } from "./base/command.ts";
import { formatCommandUsage } from "./base/command-usage.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import { flag, type CommandFlags } from "./base/flags.ts";

type KeyringResponse = NonNullable<ValueOf<"GET /v1/operator/keyring">>[number];
type Query = QueryOf<"GET /v1/operator/keyring">;

const RELAY_FACTOR_MAX = 5;

/**
 * The actions of the command. Exactly one of their flags must be given. Actions without a `method`
 * list keys.
 */
const ACTIONS = [
  { flag: "list", announce: "Gathering installed encryption keys", keys: "Keys" },
  {
    flag: "list-primary",
    announce: "Gathering installed primary encryption keys",
    keys: "PrimaryKeys",
  },
  { flag: "install", announce: "Installing new gossip encryption key", method: "POST" },
  { flag: "use", announce: "Changing primary gossip encryption key", method: "PUT" },
  { flag: "remove", announce: "Removing gossip encryption key", method: "DELETE" },
] as const;

export const keyring: Command = {
  name: "keyring",
  usage: `
Usage: rollcall keyring [options]

  Manages the gossip encryption keys for the LAN and WAN pools through a server.
  To rotate a cluster's key, install the new key, make it the primary with -use,
  then remove the old one. Check that each step succeeded on all members before
  you move on. Run -list before -use or -remove, because neither checks that all
  members have the new key.

      $ rollcall keyring -list
      $ rollcall keyring -install=$(rollcall keygen)`,
  flags: [
    ...clientFlags,
    flag(
      "text",
      "install",
      "Install a new key on all members without using it for encryption yet.",
    ),
    flag("bool", "list", "List all keys and how many members have each one."),
    flag("bool", "list-primary", "List the primary keys, which members use for encryption."),
    flag(
      "bool",
      "local-only",
      "Query only the local datacenter. Used with -list and -list-primary.",
    ),
    flag(
      "int",
      "relay-factor",
      "Number of members that relay each response (0 to 5). Useful on networks with packet loss. Default: 0.",
    ),
    flag("text", "remove", "Remove this key from all members."),
    flag("text", "use", "Make this key the primary key. It must already be installed."),
  ],
  async run(context) {
    const { flags, stdout, stderr } = context;
    const requested = ACTIONS.filter(({ flag }) => flags.bool(flag) || flags.text(flag) !== "");
    const [action] = requested;
    if (action === undefined) {
      stderr(formatCommandUsage(keyring));
      return 1;
    }
    if (requested.length > 1) throw new Failure("Only a single action is allowed");
    const query = readQuery(flags, action);
    using api = await createApiClient(context);
    stdout(`==> ${action.announce}...\n`);
    try {
      if ("method" in action) {
        const body = `${JSON.stringify({ Key: flags.text(action.flag) })}\n`;
        await api.call(`${action.method} /v1/operator/keyring`, { query, body });
      } else {
        stdout(await listKeyrings(api, query, action.keys));
      }
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      throw new Failure(`error: ${messageOf(error)}`);
    }
    return 0;
  },
};

function readQuery(flags: CommandFlags, action: (typeof ACTIONS)[number]): Query {
  const relayFactor = flags.int("relay-factor");
  if (relayFactor < 0 || relayFactor > RELAY_FACTOR_MAX) {
    throw new Failure(
      `Error parsing relay factor: Relay factor must be in range: [0, ${RELAY_FACTOR_MAX}]`,
    );
  }
  const localOnly = flags.bool("local-only");
  if (localOnly && "method" in action) {
    throw new Failure("Error validating local-only: local-only can only be set for list requests");
  }
  return { "relay-factor": relayFactor || undefined, "local-only": localOnly && "true" };
}

async function listKeyrings(
  api: ApiClient,
  query: Query,
  field: "Keys" | "PrimaryKeys",
): Promise<string> {
  const responses = (await api.call("GET /v1/operator/keyring", { query })) ?? [];
  return responses
    .map((response) => {
      const messages = sortedEntries(response.Messages ?? {}).map(
        ([node, message]) => `  ${node}: ${message}\n`,
      );
      const keys = sortedEntries(response[field] ?? {}).map(
        ([key, count]) => `  ${key} [${count}/${response.NumNodes}]\n`,
      );
      return `\n${poolOf(response)}:\n${messages.join("")}${keys.join("")}`;
    })
    .join("");
}

function poolOf({ WAN, Datacenter, Segment }: KeyringResponse): string {
  if (WAN) return "WAN";
  return `${Datacenter} (LAN)${Segment === "" ? "" : ` [${Segment}]`}`;
}
