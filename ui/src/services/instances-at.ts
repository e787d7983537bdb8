/** Finds instances by their address, which the catalog summary doesn't have. */
import type { CallOptions, Client, NodeInfo } from "@rollcall/client";
import { instanceOf, type Instance } from "../../../src/status/index.ts";

export interface Address {
  readonly host: string;
  /** Undefined matches every port. */
  readonly port: number | undefined;
}

const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/;
const IPV6 = /^[\da-f]*(:[\da-f.]*){2,}$/i;
const HOSTNAME = /^(?=.*[a-z])[\w-]+(\.[\w-]+)*$/i;

/**
 * Parses a whole address such as `10.0.3.7`, `[::1]:80` or `db.example.com:5432`. The start of an
 * IP address doesn't count, because the servers would return most of the catalog for it.
 */
export function parseAddress(text: string): Address | undefined {
  const trimmed = text.trim();
  if (IPV6.test(trimmed)) return { host: trimmed, port: undefined };
  const [, bracketed, plain = "", digits] = /^(?:\[(.*)\]|([^:]*))(?::(\d*))?$/.exec(trimmed) ?? [];
  const isHost =
    bracketed === undefined
      ? IPV4.test(plain) || (HOSTNAME.test(plain) && /[.:]/.test(trimmed))
      : IPV6.test(bracketed);
  return isHost
    ? { host: bracketed ?? plain, port: digits ? Number(digits) : undefined }
    : undefined;
}

/** Returns a node's instances, each with its own checks and those of the node. */
export const instancesOn = ({ Services, Checks, ...Node }: NodeInfo): readonly Instance[] =>
  (Services ?? []).map((Service) =>
    instanceOf({
      Node: { ...Node, Datacenter: "", CreateIndex: 0, ModifyIndex: 0 },
      Service,
      Checks: (Checks ?? []).filter(({ ServiceID }) => ["", Service.ID].includes(ServiceID)),
    }),
  );

export async function readInstancesAt(
  api: Client,
  { host, port }: Address,
  options: CallOptions,
): Promise<readonly Instance[]> {
  const filter = `Address == "${host}" or Services.Address == "${host}"`;
  const { value } = await api.call("GET /v1/internal/ui/nodes", { ...options, filter });
  return (value ?? [])
    .filter(({ PeerName }) => !PeerName)
    .flatMap(instancesOn)
    .filter(({ record: { Node, Service } }) => {
      const ports = [Service.Port, ...(Service.Ports ?? []).map(({ Port }) => Port)];
      return (Service.Address || Node.Address) === host && (!port || ports.includes(port));
    });
}
