/** `rollcall peering`: creates, shows and deletes the peerings with other clusters. */
import { formatTime, goQuote } from "../encoding/go/index.ts";
import { jsonEncoder, PeeringInfo } from "../model/index.ts";
import { createApiClient, type ApiClient } from "./api/api-client.ts";
import { clientFlags, partitionFlag } from "./base/client-flags.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "./base/command.ts";
import { flag } from "./base/flags.ts";
import { formatTable } from "./output/table.ts";

const encodePeering = jsonEncoder(PeeringInfo);

const COMMON_FLAGS = [...clientFlags, partitionFlag];
const NAME = flag("text", "name", "Local name for the peer cluster. Required.");
const META = flag("pairs", "meta", "Metadata for the peering, as key=value. Can be repeated.");
export const FORMAT = flag("text", "format", "Output format: pretty or json. Default: pretty.");

export function requireFlag({ flags, args }: CommandContext, name: string): string {
  checkArgumentCount(args, 0);
  if (flags.text(name) === "") throw new Failure(`Missing the required -${name} flag`);
  return flags.text(name);
}

export function wantsJson({ flags, args }: CommandContext): boolean {
  checkArgumentCount(args, 0);
  const format = flags.has("format") ? flags.text("format") : "pretty";
  if (format === "json" || format === "pretty") return format === "json";
  throw new Failure("Invalid format, valid formats are {json|pretty}");
}

const metaOf = ({ flags }: CommandContext): object | undefined =>
  flags.has("meta") ? Object.fromEntries(flags.pairs("meta")) : undefined;

export const peeringGenerateToken: Command = {
  name: "peering generate-token",
  usage: `
Usage: rollcall peering generate-token [options] -name=<peer>

  Creates a peering and prints a token that the other cluster uses to establish
  it. The token contains a secret and can only be used once. It replaces an
  unused token for the same name.

      $ rollcall peering generate-token -name=west`,
  flags: [
    ...COMMON_FLAGS,
    NAME,
    META,
    FORMAT,
    flag(
      "text",
      "server-external-addresses",
      "Comma-separated host:port addresses for the peer to dial instead of the servers' own, such as a load balancer's address.",
    ),
  ],
  async run(context) {
    const PeerName = requireFlag(context, "name");
    const isJson = wantsJson(context);
    const addresses = context.flags.text("server-external-addresses");
    const ServerExternalAddresses = addresses === "" ? undefined : addresses.split(",");
    const body = JSON.stringify({ PeerName, Meta: metaOf(context), ServerExternalAddresses });
    using api = await createApiClient(context);
    const { PeeringToken } = await prefixErrors(
      `Error generating peering token for ${PeerName}`,
      api.call("POST /v1/peering/token", { body }),
    );
    context.stdout(`${isJson ? JSON.stringify({ PeeringToken }) : PeeringToken}\n`);
    return 0;
  },
};

export const peeringEstablish: Command = {
  name: "peering establish",
  usage: `
Usage: rollcall peering establish [options] -name=<peer> -peering-token=<token>

  Establishes a peering with the cluster that generated the token. This
  cluster's servers dial the peer's servers. If a peering with this name exists,
  its addresses and secret are replaced.

      $ rollcall peering establish -name=east -peering-token="$TOKEN"`,
  flags: [
    ...COMMON_FLAGS,
    NAME,
    META,
    flag("text", "peering-token", "Peering token from the other cluster. Required."),
  ],
  async run(context) {
    const PeerName = requireFlag(context, "name");
    const PeeringToken = requireFlag(context, "peering-token");
    const body = JSON.stringify({ PeerName, PeeringToken, Meta: metaOf(context) });
    using api = await createApiClient(context);
    await prefixErrors(
      `Error establishing peering for ${PeerName}`,
      api.call("POST /v1/peering/establish", { body }),
    );
    context.stdout(`Successfully established peering connection with ${PeerName}\n`);
    return 0;
  },
};

const pairsOf = ({ Meta }: PeeringInfo): readonly string[] =>
  Object.entries(Meta ?? {}).map(([key, value]) => `${key}=${value}`);
const countOf = (items: readonly unknown[] | null): string => String(items?.length ?? 0);

export const peeringList: Command = {
  name: "peering list",
  usage: `
Usage: rollcall peering list [options]

  Lists all peerings with their state and service counts.`,
  flags: [...COMMON_FLAGS, FORMAT],
  async run(context) {
    const isJson = wantsJson(context);
    using api = await createApiClient(context);
    const request = api.call("GET /v1/peerings");
    const peerings = (await prefixErrors("Error listing peerings", request)) ?? [];
    const rows = peerings.map((peering) => {
      const { ImportedServices, ExportedServices } = peering.StreamStatus;
      const counts = [ImportedServices, ExportedServices].map(countOf);
      return [peering.Name, peering.State, ...counts, pairsOf(peering).join()];
    });
    const table = formatTable([
      ["Name", "State", "Imported Svcs", "Exported Svcs", "Meta"],
      ...rows,
    ]);
    const pretty = rows.length === 0 ? "There are no peering connections." : table;
    context.stdout(`${isJson ? `[${peerings.map(encodePeering).join()}]` : pretty}\n`);
    return 0;
  },
};

async function readPeering(api: ApiClient, name: string): Promise<PeeringInfo> {
  const peering = await prefixErrors(
    "Error reading peering",
    api.callIfFound("GET /v1/peering/:name", { path: name }),
  );
  if (peering === undefined) throw new Failure(`No peering with name ${name} found.`);
  return peering;
}

export const peeringRead: Command = {
  name: "peering read",
  usage: `
Usage: rollcall peering read [options] -name=<peer>

  Prints a peering and its stream status.`,
  flags: [...COMMON_FLAGS, NAME, FORMAT],
  async run(context) {
    const name = requireFlag(context, "name");
    const isJson = wantsJson(context);
    using api = await createApiClient(context);
    const peering = await readPeering(api, name);
    context.stdout(`${isJson ? encodePeering(peering) : describe(peering)}\n`);
    return 0;
  },
};

/** Formats a time as Go's `Time.String` does. */
const timeText = (time: PeeringInfo["DeletedAt"]): string =>
  time === null ? "<nil>" : formatTime(time).replace("T", " ").replace("Z", " +0000 UTC");

function describe(peering: PeeringInfo): string {
  const { DeletedAt, PeerServerAddresses, StreamStatus: stream } = peering;
  const section = (title: string, items: readonly string[]): readonly string[] =>
    items.length === 0 ? [] : [title, ...items.map((item) => `    ${item}`)];
  return [
    `Name:         ${peering.Name}`,
    `ID:           ${peering.ID}`,
    ...(DeletedAt ? [`DeletedAt:    ${formatTime({ ...DeletedAt, nanoseconds: 0 })}`] : []),
    `State:        ${peering.State}`,
    ...section("Meta:", pairsOf(peering)),
    "",
    `Peer ID:               ${peering.PeerID}`,
    `Peer Server Name:      ${peering.PeerServerName}`,
    `Peer CA Pems:          ${countOf(peering.PeerCAPems)}`,
    ...section("Peer Server Addresses:", PeerServerAddresses ?? []),
    "",
    `Imported Services: ${countOf(stream.ImportedServices)}`,
    `Exported Services: ${countOf(stream.ExportedServices)}`,
    "",
    `Last Heartbeat:    ${timeText(stream.LastHeartbeat)}`,
    `Last Send:         ${timeText(stream.LastSend)}`,
    `Last Receive:      ${timeText(stream.LastReceive)}`,
    "",
    `Create Index: ${peering.CreateIndex}`,
    `Modify Index: ${peering.ModifyIndex}`,
    "",
  ].join("\n");
}

export const peeringExportedServices: Command = {
  name: "peering exported-services",
  usage: `
Usage: rollcall peering exported-services [options] -name=<peer>

  Lists the services being exported to a peer.`,
  flags: [...COMMON_FLAGS, NAME, FORMAT],
  async run(context) {
    const name = requireFlag(context, "name");
    const isJson = wantsJson(context);
    using api = await createApiClient(context);
    const services = (await readPeering(api, name)).StreamStatus.ExportedServices ?? [];
    const pretty = services.join("\n") || `No services are exported to ${goQuote(name)}.`;
    context.stdout(`${isJson ? JSON.stringify(services) : pretty}\n`);
    return 0;
  },
};

export const peeringDelete: Command = {
  name: "peering delete",
  usage: `
Usage: rollcall peering delete [options] -name=<peer>

  Deletes a peering. Both clusters then delete the services they imported from
  each other. To reconnect, you need a new peering token.`,
  flags: [...COMMON_FLAGS, NAME],
  async run(context) {
    const name = requireFlag(context, "name");
    using api = await createApiClient(context);
    const request = api.call("DELETE /v1/peering/:name", { path: name });
    await prefixErrors(`Error deleting peering for ${name}`, request);
    context.stdout(`Successfully submitted peering connection, ${name}, for deletion\n`);
    return 0;
  },
};
