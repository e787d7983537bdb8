/** The listeners of terminating and mesh gateways, one for each address (Consul docs: "Gateway Options"). */
import { hostPort } from "../../platform/index.ts";
import { listenerLog } from "./access-logs.ts";
import { socketAddress } from "./clusters.ts";
import { LISTENER, TLS_INSPECTOR } from "./listeners.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import { blockIn, numberIn, textIn } from "./proxy-settings.ts";
import type { ProxySnapshot } from "./proxy-snapshot.ts";

interface BoundAddress {
  readonly name: string;
  readonly address: string;
  readonly port: number;
}

function boundAddresses(service: ProxySnapshot["service"]): readonly BoundAddress[] {
  const { Address, Port, Proxy, TaggedAddresses } = service;
  const { Config } = Proxy;
  const additional = Object.keys(blockIn(Config, "envoy_gateway_bind_addresses") ?? {}).map(
    (name) => {
      const block = blockIn(blockIn(Config, "envoy_gateway_bind_addresses"), name);
      const address = textIn(block, "Address") || textIn(block, "address");
      return { name, address, port: numberIn(block, "Port") ?? numberIn(block, "port") ?? Port };
    },
  );
  const tagged =
    Config?.["envoy_gateway_bind_tagged_addresses"] === true
      ? Object.entries(TaggedAddresses ?? {}).map(([name, one]) => ({
          name,
          address: one.Address,
          port: one.Port,
        }))
      : [];
  const own = { name: "default", address: Address || "0.0.0.0", port: Port };
  const hasOwn = Config?.["envoy_gateway_no_default_bind"] !== true;
  const all = [...(hasOwn ? [own] : []), ...tagged, ...additional];
  // A tagged address is often the default one.
  const seen = new Set<string>();
  return all.filter(({ address, port }) => seen.size < seen.add(`${port} ${address}`).size);
}

/** Returns a listener for each address. They choose a filter chain by the name in the TLS handshake. */
export const gatewayListeners = (
  gateway: ProxySnapshot,
  chains: Message,
): readonly TypedMessage[] =>
  boundAddresses(gateway.service).map(({ name, address, port }) =>
    typed(LISTENER, {
      name: `${name}:${hostPort({ host: address, port })}`,
      address: socketAddress(address, port),
      traffic_direction: "INBOUND",
      listener_filters: [TLS_INSPECTOR],
      ...listenerLog(gateway),
      ...chains,
    }),
  );
