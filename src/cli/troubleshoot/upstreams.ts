/** `rollcall troubleshoot upstreams`: lists the upstreams that an Envoy has. */
import { prefixErrors, type Command } from "../base/command.ts";
import { adminFlags, EnvoyAdmin } from "./envoy-admin.ts";

/** Listeners that belong to no single upstream. */
const OTHER_LISTENERS = new Set(["", "public_listener", "inbound_listener", "outbound_listener"]);

export const troubleshootUpstreams: Command = {
  name: "troubleshoot upstreams",
  usage: `
Usage: rollcall troubleshoot upstreams [options]

  Lists the local Envoy proxy's upstreams: explicit upstreams by ID and
  transparent proxy upstreams by address. Use "rollcall troubleshoot proxy" to
  inspect one.`,
  flags: adminFlags,
  async run(context) {
    using admin = new EnvoyAdmin(context);
    const { listeners, chains } = await prefixErrors(
      "error calling GetUpstreams",
      admin.readConfig(),
    );
    const ids = listeners.filter((id) => !OTHER_LISTENERS.has(id));
    const rows = chains
      .filter(({ listener, addresses }) => listener === "outbound_listener" && addresses.length > 0)
      .map(({ addresses, isHttp, clusters = [] }) => [
        addresses.join(", "),
        String(isHttp),
        clusters.join(", "),
      ]);
    const lines = [
      `==> Upstreams (explicit upstreams only) (${ids.length})\n`,
      ...ids.map((id) => `  ${id}`),
      `==> Upstream IPs (transparent proxy only) (${rows.length})`,
      ...padColumns([["IPs ", "Virtual ", "Cluster Names"], ...rows]),
      "  \nIf you cannot find the upstream address or cluster for a transparent proxy upstream:",
      "  -> A transparent proxy only receives the upstreams that intentions allow.",
      "  -> Compare the addresses with the one that DNS returns for the upstream.",
    ];
    context.stdout(`${lines.join("\n")}\n`);
    return 0;
  },
};

function padColumns(rows: readonly (readonly string[])[]): string[] {
  const widthOf = (column: number): number =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const [head = "", ...lines] = rows.map((row) =>
    row.map((cell, column) => `${cell.padEnd(widthOf(column))}\t`).join(""),
  );
  return [head.replace(/\t$/, " "), ...lines];
}
