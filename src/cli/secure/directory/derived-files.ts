/** The settings that follow from the list of servers and from the record. Nobody edits them. */
import { quote } from "../cluster-files.ts";
import { serversOf, type ClusterDirectory } from "./cluster-directory.ts";
import { revokedKeysOf } from "./cluster-record.ts";

export const DERIVED_FILE = "cluster.hcl";

/** @param role "automatic" is a client that joins with a JWT */
export function derivedConfig(
  directory: ClusterDirectory,
  datacenter: string,
  role: "server" | "client" | "automatic",
): string {
  const { primary, datacenters, record } = directory;
  const addressesIn = (name: string): readonly string[] =>
    serversOf(directory, name).map(({ address }) => address);
  const own = listOf(addressesIn(datacenter));
  const others = datacenter === primary ? datacenters.slice(1) : [primary];
  const remote = role === "server" ? others.flatMap(addressesIn) : [];
  // No push reaches automatic clients, so their list would be out of date.
  const revoked = role === "automatic" ? [] : revokedKeysOf(record);
  const lines = [
    "# The rollcall secure commands overwrite this file. Put your own settings in another one.",
    `retry_join = ${own}`,
    ...(remote.length > 0 ? [`retry_join_wan = ${listOf(remote)}`] : []),
    ...(role === "automatic" ? [`auto_config { server_addresses = ${own} }`] : []),
    ...(revoked.length > 0
      ? ["revoked_keys = [", ...revoked.map((key) => `  ${quote(key)},`), "]"]
      : []),
  ];
  return `${lines.join("\n")}\n`;
}

const listOf = (texts: readonly string[]): string => `[${texts.map(quote).join(", ")}]`;
