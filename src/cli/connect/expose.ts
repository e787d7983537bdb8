/**
 * `rollcall connect expose`: adds a service to an ingress gateway, and allows the gateway to
 * connect to it.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { createApiClient, readSelfIfAllowed, type ApiClient } from "../api/api-client.ts";
import { retryEdit, type Edit } from "../api/retry-edit.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

export const connectExpose: Command = {
  name: "connect expose",
  usage: `
Usage: rollcall connect expose [options]

  Exposes a mesh service through an ingress gateway. This adds the service to
  the gateway's config entry and creates an intention that allows the gateway to
  connect.

      $ rollcall connect expose -ingress-gateway=edge -service=web -port=8080`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("list", "host", "Additional hostname for an HTTP service. May be repeated."),
    flag("text", "ingress-gateway", "Name of the gateway. Required."),
    flag("int", "port", "Port for the gateway to listen on. Required."),
    flag("text", "protocol", "Listener protocol. Default: tcp."),
    flag("text", "service", "Name of the service. Required."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    using api = await createApiClient(context);
    const service = readName(context, "service", "service", "A service name");
    const gateway = readName(
      context,
      "ingress-gateway",
      "ingress gateway",
      "An ingress gateway service",
    );
    if (flags.int("port") === 0) throw new Failure("A port must be provided via the -port flag.");
    const failure =
      "Ingress config entry was changed while attempting to update, please try again.";
    await retryEdit(context, failure, (edit) =>
      addService(context, api, edit, { gateway, service }),
    );
    stdout(`Successfully updated config entry for ingress service ${goQuote(gateway)}\n`);
    const isNew = await allow(api, gateway, service);
    const result = isNew ? "Successfully set up intention" : "Intention already exists";
    stdout(`${result} for ${goQuote(gateway)} -> ${goQuote(service)}\n`);
    return 0;
  },
};

/**
 * Accepts the prefixes `default/` for the partition and the namespace.
 *
 * @throws {Failure}
 */
function readName({ flags }: CommandContext, name: string, noun: string, subject: string): string {
  const parts = flags.text(name).split("/");
  const last = parts.pop() ?? "";
  if (last === "") throw new Failure(`${subject} must be given via the -${name} flag.`);
  if (parts.length > 2) {
    throw new Failure(`Invalid ${noun} name: input can contain at most two '/'`);
  }
  if (parts.some((part) => part !== "default")) {
    throw new Failure(`Invalid ${noun} name: namespaces and partitions are not supported`);
  }
  return last;
}

async function addService(
  { flags, stdout }: CommandContext,
  api: ApiClient,
  edit: Edit,
  { gateway, service: Name }: Readonly<Record<"gateway" | "service", string>>,
): Promise<void> {
  // In a secondary datacenter, the first write fails, because the replica has another index.
  const needsPrimary = edit.isRetry && flags.text("datacenter") === "";
  const self = needsPrimary ? await readSelfIfAllowed(api) : undefined;
  const dc = self?.Config.PrimaryDatacenter || undefined;
  const entry = await prefixErrors(
    "Error fetching existing ingress gateway configuration",
    api
      .request("GET /v1/config/ingress-gateway/:name", { path: gateway, query: { dc } })
      .then((response) => (response.status === 404 ? undefined : response.json())),
  );

  const Port = flags.int("port");
  const Protocol = flags.text("protocol") || "tcp";
  const existing = entry?.Listeners?.find((listener) => listener.Port === Port);
  if (existing !== undefined && existing.Protocol !== Protocol) {
    throw new Failure(
      `Listener on port ${Port} already configured with conflicting protocol ${goQuote(existing.Protocol)}`,
    );
  }

  const previous = existing?.Services?.find((service) => service.Name === Name);
  if (previous !== undefined && !edit.isRetry) {
    stdout(`Updating service definition for ${goQuote(Name)} on listener with port ${Port}\n`);
  }
  const service = { Name, Hosts: flags.has("host") ? flags.list("host") : null };
  const Services = replaceOrAppend(existing?.Services, previous, service);
  const Listeners = replaceOrAppend(entry?.Listeners, existing, {
    ...existing,
    Port,
    Protocol,
    Services,
  });

  const next = { ...entry, Kind: "ingress-gateway", Name: gateway, Listeners, Hash: undefined };
  const writing = edit.write(entry?.ModifyIndex ?? 0, ({ cas }) =>
    api.call("PUT /v1/config", { query: { dc, cas }, body: JSON.stringify(next) }),
  );
  await prefixErrors("Error writing ingress config entry", writing);
}

const replaceOrAppend = <T>(
  items: readonly T[] | null | undefined,
  old: T | undefined,
  item: T,
): T[] =>
  old === undefined
    ? [...(items ?? []), item]
    : (items ?? []).map((one) => (one === old ? item : one));

/**
 * Writes an intention that allows `source` to connect to `destination`.
 *
 * @returns false if an intention for these two services already allows the connection
 */
async function allow(api: ApiClient, source: string, destination: string): Promise<boolean> {
  const query = { source, destination };
  const reading = api.callIfFound("GET /v1/connect/intentions/exact", { query });
  const existing = await prefixErrors("Error looking up existing intention", reading);
  if (existing?.Action === "allow") return false;
  const body = JSON.stringify({ SourceType: "consul", Action: "allow" });
  await prefixErrors(
    "Error upserting intention",
    api.call("PUT /v1/connect/intentions/exact", { query, body }),
  );
  return true;
}
