/** Registers a gateway with the agent, for `rollcall connect envoy -gateway=… -register`. */
import { messageOf } from "../../errors/index.ts";
import { ipVersion, splitHostPort } from "../../encoding/go/index.ts";
import { WAN_FEDERATION_KEY } from "../../model/index.ts";
import { hostPort } from "../../platform/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { readProxySelection } from "./proxy-selection.ts";

/** Kinds of gateways by the values of `-gateway`. */
export const GATEWAYS: Readonly<Record<string, string>> = {
  api: "api-gateway",
  ingress: "ingress-gateway",
  terminating: "terminating-gateway",
  mesh: "mesh-gateway",
};
const DEFAULT_PORT = 8443;
const DEREGISTER_AFTER = "6h";

interface ServiceAddress {
  readonly Address: string;
  readonly Port: number;
}

/**
 * Registers the gateway that the flags describe with the agent.
 *
 * @returns the gateway's ID
 */
export async function registerGateway(
  context: CommandContext,
  api: ApiClient,
  kind: string,
): Promise<string> {
  const { flags, platform } = context;
  const name = flags.text("service") || kind;
  const id = readProxySelection(context).proxyId || name;
  const lan = await parseGatewayAddress(context, flags.text("address"));
  const wan = await parseGatewayAddress(context, flags.text("wan-address"));
  const bound: (readonly [string, ServiceAddress])[] = [];
  for (const given of flags.list("bind-address")) {
    const [, label = "", address = ""] = /^([^=]+)=(.+)$/s.exec(given) ?? [];
    if (label === "") throw new Failure(`Invalid -bind-address ${given}: expected name=host:port`);
    bound.push([label, await parseGatewayAddress(context, address)]);
  }

  const tagged = { ...(lan.Address !== "" && { lan }), ...(wan.Address !== "" && { wan }) };
  const isOwn = (given: ServiceAddress | undefined): boolean =>
    platform.network.interfaces().some(({ address }) => address === given?.Address);
  const binding =
    bound.length > 0
      ? { envoy_gateway_bind_addresses: Object.fromEntries(bound) }
      : isOwn(tagged.lan) && isOwn(tagged.wan) && { envoy_gateway_bind_tagged_addresses: true };

  const host = lan.Address || (platform.host.env("HOST_IP") ?? "127.0.0.1");
  const body = JSON.stringify({
    Kind: kind,
    ID: id,
    Name: name,
    Address: lan.Address,
    Port: lan.Port,
    TaggedAddresses: tagged,
    ...(flags.bool("expose-servers") && { Meta: { [WAN_FEDERATION_KEY]: "1" } }),
    Proxy: { Config: binding === false ? {} : { ...binding, envoy_gateway_no_default_bind: true } },
    // An API gateway listens only at the ports of its config entry.
    Check:
      kind === "api-gateway"
        ? undefined
        : {
            Name: `${kind} listening`,
            TCP: hostPort({ host, port: lan.Port }),
            Interval: "10s",
            DeregisterCriticalServiceAfter:
              flags.text("deregister-after-critical") || DEREGISTER_AFTER,
          },
  });

  const registered = api.call("PUT /v1/agent/service/register", { body });
  await prefixErrors(`Error registering service "${name}"`, registered);
  return id;
}

/**
 * Parses `host:port`, where each part is optional, after expanding its address templates.
 *
 * @throws {Failure}
 */
export async function parseGatewayAddress(
  context: CommandContext,
  given: string,
): Promise<ServiceAddress> {
  const text = given.includes("{{") ? await expandTemplate(context, given) : given;
  if (!text.includes(":") || ipVersion(text) !== 0) return { Address: text, Port: DEFAULT_PORT };
  const parsed = splitHostPort(text);
  if (typeof parsed === "string") throw new Failure(`Invalid address ${given}: ${parsed}`);
  return { Address: parsed.host, Port: Number(parsed.port || DEFAULT_PORT) };
}

async function expandTemplate(
  { platform, stderr }: CommandContext,
  given: string,
): Promise<string> {
  const { expandAddressTemplate } = await import("../../config/address-template/index.ts");
  try {
    const { text, warning } = expandAddressTemplate(given, platform.network);
    if (warning !== undefined) stderr(`Warning: ${warning}\n`);
    return text;
  } catch (error) {
    throw new Failure(`Invalid address: ${messageOf(error)}`);
  }
}
