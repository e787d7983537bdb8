/** `rollcall troubleshoot SOURCE DESTINATION`: tells why one service cannot reach another. */
import type { TroubleshootingStep } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { formatCommandUsage } from "../base/command-usage.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatLines } from "../output/lines.ts";

/** The exit code for each result. The code 1 is left for errors. */
const EXIT_CODES = { passed: 0, failed: 2, partial: 2, unknown: 3 } as const;

export const troubleshootServices: Command = {
  name: "troubleshoot",
  usage: `
Usage: rollcall troubleshoot <subcommand> [options]
Usage: rollcall troubleshoot [options] SOURCE DESTINATION

  Shows why one service can't reach another. It checks the registration,
  sidecar, certificate, intention, route, instances and any node problems, then
  reports the first step that fails. No traffic is sent to the services. The
  exit code is 0 if all steps pass, 2 if some or all requests may fail, and 3 if
  a step can't be checked.

      $ rollcall troubleshoot web api

  If neither service is in the mesh, or the destination is NAME.query.consul,
  it checks that a lookup returns a healthy instance.

  If the source has the same name as a subcommand, put -- before it.

Subcommands:
    ports        Checks which of a server's TCP ports accept connections
    proxy        Checks whether Envoy can reach an upstream
    upstreams    Lists Envoy's upstreams`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag(
      "text",
      "peer",
      "Peer that the destination belongs to. Default: the peer set in the source's upstream.",
    ),
  ],
  async run(context) {
    const { args, flags, stdout, stderr } = context;
    const [source, destination] = args;
    if (source === undefined || destination === undefined || args.length > 2) {
      stderr(formatCommandUsage(troubleshootServices));
      return 1;
    }
    using api = await createApiClient(context);
    const query = { source, destination, peer: flags.text("peer") };
    const request = api.call("GET /v1/connect/troubleshoot", { query });
    const { Status, Summary, Steps } = await prefixErrors("Failed to trace the request", request);
    const lines = [`${Summary}.`, "", ...(Steps ?? []).flatMap(linesOf)];
    stdout(formatLines(lines.map((line) => line.trimEnd())));
    return EXIT_CODES[Status];
  },
};

function linesOf({ Name, Status, Findings }: TroubleshootingStep): readonly string[] {
  const head = `${Name.padEnd(14)}${Status.padEnd(9)}`;
  const [first = "", ...others] = (Findings ?? []).flatMap(({ Text, Advice }) =>
    Advice === "" ? [Text] : [Text, `-> ${Advice}`],
  );
  return [head + first, ...others.map((line) => " ".repeat(head.length) + line)];
}
