/** `rollcall query create`, `update` and `delete`. */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import {
  any,
  jsonDecoder,
  jsonEncoder,
  parseQueryName,
  PreparedQuery,
  REDACTED_SECRET,
  struct,
  ZERO_QUERY,
} from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  Failure,
  prefixErrors,
  readText,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { unmarshalJson } from "../base/unmarshal-json.ts";
import { confirmTarget, confirmTargetFlag } from "../api/confirm-target.ts";
import { retryEdit } from "../api/retry-edit.ts";
import { applyQueryFlags, queryFlags } from "./query-flags.ts";
import { findQuery, nameArgument } from "./stored-queries.ts";
import { inline } from "../output/lines.ts";

const decodeQuery = jsonDecoder(PreparedQuery, { unknown: "refuse" });
const decodeToken = jsonDecoder(struct("Query", { Token: any() }), { unknown: "ignore" });
const encodeQuery = jsonEncoder(PreparedQuery);

export const queryCreate: Command = {
  name: "query create",
  usage: `
Usage: rollcall query create NAME [options]

  Creates a prepared query in one datacenter. To use it, callers look up
  NAME.query.consul instead of the service. Requires query:write.

      $ rollcall query create payments -failover=dc2
      $ rollcall query create db-primary -service=db -tag=primary`,
  flags: [...clientFlags, ...serverFlags, ...queryFlags],
  acceptsLateFlags: true,
  async run(context) {
    const Name = nameArgument(context);
    if (!/^\w[\w.-]*$/.test(Name) || parseQueryName(Name) !== undefined) {
      throw new Failure('NAME must be a short name that works in DNS, such as "payments"');
    }

    const Service = { ...ZERO_QUERY.Service, Service: Name };
    const query = await defineQuery(context, { ...ZERO_QUERY, Name, Service });

    using api = await createApiClient(context);
    const body = encodeQuery(query);
    const creation = api.call("POST /v1/query", { body }).catch((error: unknown) => {
      if (reasonOf(error) !== "query-name-taken") throw error;
      throw new Failure(
        `The ${Name} query already exists. Change it with "rollcall query update".`,
      );
    });
    await prefixErrors("Error creating the query", creation);

    const pattern = query.Template.Type === "" ? Name : `${Name}*`;
    context.stdout(`Created query: ${Name}\nCallers look it up as ${pattern}.query.consul\n`);
    await warnOfUnusableTargets(context, api, query);
    return 0;
  },
};

export const queryUpdate: Command = {
  name: "query update",
  usage: `
Usage: rollcall query update NAME [options]

  Updates a prepared query. Settings you omit keep their values. An empty
  -failover or -tag clears that list, and -file replaces all settings. The query
  keeps its service and token unless the file sets them. NAME can also be the
  query's ID. Requires query:write.

      $ rollcall query update payments -failover=dc2,dc3`,
  flags: [...clientFlags, ...serverFlags, ...queryFlags],
  acceptsLateFlags: true,
  async run(context) {
    const name = nameArgument(context);
    if (!queryFlags.some((one) => context.flags.has(one.name))) {
      throw new Failure("Nothing to change. Pass a flag such as -failover=dc2.");
    }
    if (context.flags.bool("stale")) {
      throw new Failure("Remove -stale, because the update could write outdated settings back.");
    }

    using api = await createApiClient(context);
    let reading: Promise<string> | undefined;
    const failure = "Error updating the query: other clients keep changing it. Try again.";
    const query = await retryEdit(context, failure, async (edit) => {
      const stored = await findQuery(api, name);
      const next = await defineQuery(context, stored, () => (reading ??= readFile(context)));
      if (next.Token === REDACTED_SECRET) {
        throw new Failure(
          'The query runs with its own token, and keeping that token requires acl:write. To replace it, pass -file with a "Token" field. An empty value removes it.',
        );
      }

      const request = { path: next.ID, body: encodeQuery(next) };
      const update = edit.write(stored.ModifyIndex, (query) =>
        api.call("PUT /v1/query/:query", { ...request, query }),
      );
      await prefixErrors("Error updating the query", update);
      return next;
    });
    context.stdout(`Updated query: ${name}\n`);
    await warnOfUnusableTargets(context, api, query);
    return 0;
  },
};

export const queryDelete: Command = {
  name: "query delete",
  usage: `
Usage: rollcall query delete NAME [options]

  Deletes a prepared query, so callers can no longer look it up. NAME can also
  be the query's ID. Requires query:write.

      $ rollcall query delete payments`,
  flags: [...clientFlags, ...serverFlags, confirmTargetFlag],
  acceptsLateFlags: true,
  async run(context) {
    const name = nameArgument(context);
    using api = await createApiClient(context);
    const { ID } = await findQuery(api, name);

    await confirmTarget(context, api, `This deletes the ${name} query, even if callers use it`);
    await prefixErrors(
      "Error deleting the query",
      api.call("DELETE /v1/query/:query", { path: ID }),
    );
    context.stdout(`Deleted query: ${name}\n`);
    return 0;
  },
};

const readFile = (context: CommandContext): Promise<string> =>
  readText(context.flags.text("file") === "-" ? "-" : `@${context.flags.text("file")}`, context);

/** Returns `base` with the changes from `-file` and the other flags. */
async function defineQuery(
  context: CommandContext,
  base: PreparedQuery,
  read = readFile,
): Promise<PreparedQuery> {
  const { flags } = context;
  if (!flags.has("file")) return applyQueryFlags(base, flags);

  const path = flags.text("file");
  const reading = read(context);
  const decoding = reading.then((json) => unmarshalJson(json, decodeQuery));
  const file = await prefixErrors(`Error reading ${path}`, decoding);
  const { ID, Name } = base;
  if (file.Name !== "" && file.Name !== Name) {
    throw new Failure(`The file defines the "${file.Name}" query, not "${Name}"`);
  }

  // Files rarely hold secrets. Dropping the token would leave callers without instances.
  const given = decodeToken(await reading).Token ?? null;
  const keepsToken = given === null || (given === REDACTED_SECRET && base.Token !== "");
  const Token = keepsToken ? base.Token : file.Token;
  const Service = { ...file.Service, Service: file.Service.Service || base.Service.Service };
  return applyQueryFlags({ ...file, ID, Name, Token, Service }, flags);
}

/**
 * Warns about failover targets that the servers would skip silently, so that a typo shows before an
 * outage. They are not refused, because a datacenter or peer can be added later.
 */
async function warnOfUnusableTargets(
  { flags, stderr }: CommandContext,
  api: ApiClient,
  { Service: { Failover } }: PreparedQuery,
): Promise<void> {
  const warn = (message: string): void => stderr(`Warning: ${inline(message)}\n`);
  const targets = [
    ...(Failover.Datacenters ?? []).map((Datacenter) => ({ Datacenter, Peer: "" })),
    ...(Failover.Targets ?? []),
  ];
  if (targets.length === 0) return;

  try {
    // The agent's own datacenter is first.
    const all = (await api.call("GET /v1/catalog/datacenters")) ?? [];
    const others = all.filter((name) => name !== (flags.text("datacenter") || all[0]));
    for (const { Datacenter, Peer } of targets) {
      if (Peer === "" && !others.includes(Datacenter.toLowerCase())) {
        warn(
          `failover will skip ${Datacenter} because it is not a known remote datacenter (known: ${others.join(", ") || "none"})`,
        );
      } else if (
        Peer !== "" &&
        (await api.callIfFound("GET /v1/peering/:name", { path: Peer })) === undefined
      ) {
        warn(`failover will skip ${Peer} because there is no peering with that name`);
      }
    }
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    warn(`could not verify the failover targets: ${error.message}`);
  }
}
