/**
 * `rollcall connect expose`: adds a service to an ingress gateway, and allows the gateway to
 * connect to it.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { jsonDecoder, struct, text } from "../../model/index.ts";
import { createApiClient, unexpectedStatus, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

/** The fields that the command changes. It writes all others back as they are. */
interface IngressEntry {
  readonly ModifyIndex?: number;
  readonly Listeners?: readonly Listener[] | null;
}
interface Listener {
  readonly Port: number;
  readonly Protocol: string;
  readonly Services: readonly { readonly Name: string }[] | null;
}

const decodeIntention = jsonDecoder(struct("Intention", { Action: text() }), { unknown: "ignore" });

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
    await addService(context, api, gateway, service);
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
  gateway: string,
  Name: string,
): Promise<void> {
  const json = await prefixErrors(
    "Error fetching existing ingress gateway configuration",
    api.fetchIfFound(`/v1/config/ingress-gateway/${gateway}`),
  );
  const { Hash: _hash, ...entry } = JSON.parse(json ?? "{}") as IngressEntry & { Hash?: number };

  const Port = flags.int("port");
  const Protocol = flags.text("protocol") || "tcp";
  const existing = entry.Listeners?.find((listener) => listener.Port === Port);
  if (existing !== undefined && existing.Protocol !== Protocol) {
    throw new Failure(
      `Listener on port ${Port} already configured with conflicting protocol ${goQuote(existing.Protocol)}`,
    );
  }

  const previous = existing?.Services?.find((service) => service.Name === Name);
  if (previous !== undefined) {
    stdout(`Updating service definition for ${goQuote(Name)} on listener with port ${Port}\n`);
  }
  const service = { Name, Hosts: flags.has("host") ? flags.list("host") : null };
  const Services = replaceOrAppend(existing?.Services, previous, service);
  const Listeners = replaceOrAppend(entry.Listeners, existing, {
    ...existing,
    Port,
    Protocol,
    Services,
  });

  const writing = api.fetch("PUT", "/v1/config", {
    query: [["cas", String(entry.ModifyIndex ?? 0)]],
    body: JSON.stringify({ ...entry, Kind: "ingress-gateway", Name: gateway, Listeners }),
  });
  if ((await prefixErrors("Error writing ingress config entry", writing)).trim() !== "true") {
    throw new Failure(
      "Ingress config entry was changed while attempting to update, please try again.",
    );
  }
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
  const path = "/v1/connect/intentions/exact";
  const query = [
    ["source", source],
    ["destination", destination],
  ] as const;
  const reading = api.send({ method: "GET", path, query }).then(({ status, body }) => {
    if (status !== 200 && status !== 404) throw unexpectedStatus(status, body);
    return status === 200 && decodeIntention(body).Action === "allow";
  });
  if (await prefixErrors("Error looking up existing intention", reading)) return false;
  const body = JSON.stringify({ SourceType: "consul", Action: "allow" });
  await prefixErrors("Error upserting intention", api.fetch("PUT", path, { query, body }));
  return true;
}
