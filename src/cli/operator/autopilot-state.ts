/** `rollcall operator autopilot state`: prints what Autopilot knows about the servers. */
import type { ApiResponse } from "../../api/index.ts";
import { sortedEntries } from "../../collections/index.ts";
import { formatDuration, goQuote } from "../../encoding/go/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";

type Response = ApiResponse<"GET /v1/operator/autopilot/state">;
type State = ReturnType<Response["value"]>;

export const operatorAutopilotState: Command = {
  name: "operator autopilot state",
  usage: `
Usage: rollcall operator autopilot state [options]

  Prints Autopilot's view of the servers.`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("text", "format", 'Output format: "pretty" or "json". Default: "pretty".'),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const format = flags.has("format") ? flags.text("format") : "pretty";
    const print = FORMATS[format];
    if (print === undefined) throw new Failure(`Unknown format: ${format}`);
    using api = await createApiClient(context);
    const request = api.request("GET /v1/operator/autopilot/state").then(print);
    stdout(`${await prefixErrors("Error querying Autopilot state", request)}\n`);
    return 0;
  },
};

/** The function that formats the body of the response, for each value of -format. */
const FORMATS: Readonly<Record<string, (response: Response) => string>> = {
  pretty: (response) => describeState(response.value()),
  json: (response) => JSON.stringify(response.json(), undefined, 4),
};

function describeState(state: State): string {
  const servers = sortedEntries(state.Servers ?? {});
  const replicas = (state.ReadReplicas ?? []).map((id) => `   ${id}`);
  return [
    `Healthy:                      ${state.Healthy}`,
    `Failure Tolerance:            ${state.FailureTolerance}`,
    `Optimistic Failure Tolerance: ${state.OptimisticFailureTolerance}`,
    `Leader:                       ${state.Leader}`,
    "Voters:",
    ...(state.Voters ?? []).map((id) => `   ${id}`),
    ...(replicas.length > 0 ? ["Read Replicas:", ...replicas] : []),
    "Servers:",
    ...servers.flatMap(([id, server]) => [`   ${id}`, ...describeServer(server), ""]),
  ].join("\n");
}

const describeServer = (server: NonNullable<State["Servers"]>[string]): readonly string[] => [
  `      Name:            ${server.Name}`,
  `      Address:         ${server.Address}`,
  `      Version:         ${server.Version}`,
  `      Status:          ${server.Status}`,
  `      Node Type:       ${server.NodeType}`,
  `      Node Status:     ${server.NodeStatus}`,
  `      Healthy:         ${server.Healthy}`,
  ...(server.Condition === ""
    ? []
    : [`      Condition:       ${server.Condition}: ${server.Reason}`]),
  `      Last Contact:    ${formatDuration(server.LastContact)}`,
  `      Last Term:       ${server.LastTerm}`,
  `      Last Index:      ${server.LastIndex}`,
  ...(server.ReadReplica ? ["      Read Replica:    true"] : []),
  "      Meta",
  ...Object.entries(server.Meta ?? {}).map(
    ([key, value]) => `         ${goQuote(key)}: ${goQuote(value)}`,
  ),
];
