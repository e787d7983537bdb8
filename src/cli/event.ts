/** `rollcall event`: sends a user event to the agents of a datacenter. */
import type { QueryOf } from "../api/index.ts";
import { createApiClient, readSelfIfAllowed, type ApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { prefixErrors, Failure, type Command } from "./base/command.ts";
import { failWithUsage } from "./base/command-usage.ts";
import { flag, type CommandFlag, type CommandFlags } from "./base/flags.ts";
import { findPatternError } from "./base/status-pattern.ts";

type Query = QueryOf<"PUT /v1/event/fire/:name">;

const FILTERS = ["node", "service", "tag"] as const;

/** Flags that select the agents that receive an event. */
export const eventFilterFlags: readonly CommandFlag[] = [
  flag("text", "node", "Regular expression to match node names."),
  flag(
    "text",
    "service",
    "Regular expression to match service names. Only nodes with a matching service receive " +
      "the event.",
  ),
  flag("text", "tag", "Regular expression to match service tags. Requires -service."),
];

/**
 * Returns the filters as parameters of `/v1/event/fire`.
 *
 * @throws {Failure} if one is invalid
 */
export function readEventFilters(flags: CommandFlags): Query {
  for (const filter of FILTERS) {
    const error = findPatternError(flags.text(filter));
    if (error !== undefined) {
      throw new Failure(`Failed to compile ${filter} filter regexp: ${error}`);
    }
  }
  if (flags.text("tag") !== "" && flags.text("service") === "") {
    throw new Failure("Cannot provide tag filter without service filter.");
  }
  const [node, service, tag] = FILTERS.map((filter) => flags.text(filter) || undefined);
  return { node, service, tag };
}

/**
 * Fires a user event through the HTTP API.
 *
 * @returns the ID of the event.
 * @throws {RollcallError}
 */
export async function fireEvent(
  api: ApiClient,
  name: string,
  options: { readonly query: Query; readonly body: string },
): Promise<string> {
  return (await api.call("PUT /v1/event/fire/:name", { path: name, ...options })).ID;
}

export const event: Command = {
  name: "event",
  usage: `
Usage: rollcall event [options] [payload]

  Sends a user event with an optional payload to all agents in the datacenter,
  or to those that match the filters. Agents pass it to their "event" watches.
  Gossip delivers events quickly but doesn't guarantee delivery or ordering.

      $ rollcall event -name=deploy -service=web 1609030`,
  flags: [
    ...clientFlags,
    flag("text", "name", "Event name, such as deploy. Watches can filter on it. Required."),
    ...eventFilterFlags,
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const name = flags.text("name");
    if (name === "") return failWithUsage(context, event, "Event name must be specified");
    const query = readEventFilters(flags);
    if (args.length > 1) return failWithUsage(context, event, "Too many command line arguments.");
    using api = await createApiClient(context);
    await readSelfIfAllowed(api);
    const request = fireEvent(api, name, { query, body: args[0] ?? "" });
    stdout(`Event ID: ${await prefixErrors("Error firing event", request)}\n`);
    return 0;
  },
};
