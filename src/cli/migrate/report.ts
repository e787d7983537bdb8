/** The result of `migrate check`: progress, findings, and the remaining steps. Pure. */
import { formatTable } from "../output/table.ts";
import { isSingleServer, type Facts } from "./facts.ts";
import { runDetectors, type Finding, type Severity, type Unchecked } from "./findings.ts";
import type { Cluster, ClusterAgent } from "./read-cluster.ts";

/** The output of `-format=json`. Without a cluster, the datacenter and the agents are empty. */
export interface Report {
  /** Whether the migration can proceed, because no finding is a blocker or requires a wait. */
  readonly Ready: boolean;
  readonly Datacenter: string;
  readonly Servers: readonly (AgentRow & { readonly Role: string; readonly Healthy: boolean })[];
  readonly Clients: readonly AgentRow[];
  /** The server to replace now; "" if there is none, or none may stop. */
  readonly NextServer: string;
  /** The number of records in the snapshot. */
  readonly Records: number;
  readonly Findings: readonly Finding[];
  /** The sources that the check could not read. */
  readonly Unchecked: readonly Unchecked[];
  readonly Steps: readonly string[];
}

interface AgentRow {
  readonly Name: string;
  /** The program that the agent runs: `Rollcall`, or `Consul` with its version. */
  readonly Program: string;
}

const ROLLCALL = "Rollcall";

function programOf(agent: ClusterAgent | undefined): string {
  if (agent === undefined) return "unknown";
  return agent.isRollcall ? ROLLCALL : `Consul ${agent.version}`;
}

export function createReport(facts: Facts, accepted: readonly string[]): Report {
  const { cluster, snapshot } = facts;
  const { Findings, Unchecked } = runDetectors(facts, accepted);
  const Ready = Findings.every(({ Severity }) => Severity === "difference");
  const isBlocked = Findings.some(({ Severity }) => Severity === "blocker");
  return {
    Ready,
    Datacenter: cluster?.datacenter ?? "",
    Servers: (cluster?.servers ?? []).map(({ name, agent, role, isHealthy }) => {
      return { Name: name, Program: programOf(agent), Role: role, Healthy: isHealthy };
    }),
    Clients: (cluster?.agents ?? [])
      .filter(({ isServer }) => !isServer)
      .map((agent) => ({ Name: agent.name, Program: programOf(agent) })),
    NextServer: (Ready && cluster !== undefined ? remainingServers(cluster)[0] : undefined) ?? "",
    Records: [...snapshot.counts.values()].reduce((sum, count) => sum + count, 0),
    Findings,
    Unchecked,
    Steps: isBlocked ? [] : stepsOf(facts),
  };
}

/**
 * Returns the names of the servers that still run Consul, in the order in which to replace them.
 * The leader is last, so that there is only one election.
 */
const remainingServers = ({ servers }: Cluster): readonly string[] =>
  servers
    .filter(({ agent }) => agent?.isRollcall === false)
    .toSorted((a, b) => Number(a.role === "leader") - Number(b.role === "leader"))
    .map(({ name }) => name);

const REPLACE =
  'stop Consul with SIGTERM, then start "rollcall agent" with the same arguments and data ' +
  "directory";

function stepsOf(facts: Facts): readonly string[] {
  const { cluster, config } = facts;
  const servers = cluster === undefined ? undefined : remainingServers(cluster);
  const remaining = cluster?.agents.filter(({ isRollcall }) => !isRollcall);
  const hasStarted = cluster?.agents.some(({ isRollcall }) => isRollcall) === true;
  const isSingle =
    cluster === undefined ? facts.snapshot.serverNames.size === 1 : isSingleServer(cluster);
  const hasServers = servers?.length !== 0;
  const steps: readonly (readonly [applies: boolean, text: string])[] = [
    [
      config === undefined && !hasStarted,
      'Check the configuration of each kind of agent: "rollcall migrate check /etc/consul.d".',
    ],
    [!hasStarted || (isSingle && hasServers), 'Save a backup: "consul snapshot save before.snap".'],
    [
      hasServers && isSingle,
      `Replace ${servers?.[0] ?? "the server"}: ${REPLACE}. It imports the data. Requests fail until it has started.`,
    ],
    [
      hasServers && !isSingle,
      `Replace ${servers?.join(", then ") ?? "the servers, one at a time"}: ${REPLACE}. It imports the data. Rerun this check before each server.`,
    ],
    [
      remaining?.some(({ isServer }) => !isServer) !== false,
      `Replace the clients: stop Consul with SIGKILL so that it doesn't leave the cluster, then immediately start "rollcall agent" with the same arguments.`,
    ],
  ];
  return steps.filter(([applies]) => applies).map(([, text]) => text);
}

const TITLES: Readonly<Record<Severity, string>> = {
  blocker: "Blocks the migration",
  wait: "Not ready for the next server",
  difference: "Good to know",
};
const UNDETECTABLE =
  "Differences that depend on clients, load or outages. See docs/migrate/differences.md.";
const SHOWN_SUBJECTS = 10;
const COLUMNS = 80;

export function formatReport(report: Report): string {
  const { Findings, Steps } = report;
  const sections = [formatProgress(report)];
  for (const [severity, title] of Object.entries(TITLES)) {
    const found = Findings.filter(({ Severity }) => Severity === severity);
    if (found.length > 0) sections.push([`${title}:`, ...found.flatMap(formatFinding)].join("\n"));
  }
  if (Steps.length > 0) {
    sections.push(["Steps:", ...Steps.map((step, at) => wrap(`  ${at + 1}. `, step))].join("\n"));
  }
  const unchecked = [...report.Unchecked.map(({ Text }) => Text), UNDETECTABLE];
  sections.push(["Not checked:", ...unchecked.map((text) => wrap("  * ", text))].join("\n"));
  return `${[...sections, conclusionOf(report)].join("\n\n")}\n`;
}

function formatProgress({ Datacenter, Servers, Clients, Records }: Report): string {
  if (Servers.length === 0) return `The snapshot contains ${Records} records.`;
  const moved = (rows: readonly AgentRow[]): string =>
    `${rows.filter(({ Program }) => Program === ROLLCALL).length} of ${rows.length}`;
  const rows = Servers.map(({ Name, Program, Role, Healthy }) => {
    return [Name, Program, Role, Healthy ? "healthy" : "unhealthy"];
  });
  const head = `Datacenter ${Datacenter}: ${moved(Servers)} servers and ${moved(Clients)} clients run Rollcall.`;
  return `${head}\n${formatTable(rows).replaceAll(/^/gm, "  ")}`;
}

function formatFinding({ ID, Text, Subjects }: Finding): readonly string[] {
  const more = Subjects.length - SHOWN_SUBJECTS;
  const shown = [
    ...Subjects.slice(0, SHOWN_SUBJECTS),
    ...(more > 0 ? [`and ${more} more (use -format=json to list them)`] : []),
  ];
  return [wrap("  * ", `${Text} [${ID}]`), ...shown.map((subject) => wrap("      ", subject))];
}

function conclusionOf({ Ready, NextServer, Findings, Steps }: Report): string {
  if (Findings.some(({ Severity }) => Severity === "blocker")) return "The migration is blocked.";
  if (!Ready) return "Do not stop a server now. Rerun this check in a few seconds.";
  if (Steps.length === 0) return "The migration is complete.";
  return `Nothing blocks the migration.${NextServer === "" ? "" : ` The next server is ${NextServer}.`}`;
}

/**
 * Breaks a text into lines. It does not break a command in quotes, so that the command can be
 * copied.
 */
function wrap(prefix: string, text: string): string {
  const lines: string[] = [];
  for (const [word] of text.matchAll(/(?:"[^"\n]*"|\S)+/g)) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(prefix + word);
    else if (last.length + 1 + word.length <= COLUMNS) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(" ".repeat(prefix.length) + word);
  }
  return lines.join("\n");
}
