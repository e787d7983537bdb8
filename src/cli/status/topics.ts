/**
 * Turns the facts about a cluster into the topics of `rollcall status`. The verdicts that the web
 * UI also shows come from `health-rules`, and the thresholds are those of
 * packaging/monitoring/prometheus-alerts.yml.
 */
import * as rules from "../../health-rules/index.ts";
import { DATA_SHARE, hasTemporaryData, type ServerReport } from "../../model/index.ts";
import {
  LEVELS,
  problem,
  unknown,
  unread,
  worstLevel,
  type Findings,
  type Level,
  type Problem,
} from "./findings.ts";
import {
  judgeDatacenters,
  judgePeers,
  judgeReplication,
  UNREACHABLE_RUNBOOK,
} from "./link-topics.ts";
import type { Fact, Facts } from "./read-facts.ts";

export type Topic = Findings & Readonly<{ Name: string; Status: Level }>;

const hidden = ({ isPartial }: Fact<unknown>, what: string, needs: string): Problem[] =>
  isPartial ? [unknown(`The token may not see all ${what}: it needs ${needs}`)] : [];

/** Whether all servers run under `-dev` or in the demo. Advice for production is then omitted. */
function isTrial({ reports }: Facts): boolean {
  const servers = reports.value?.Servers ?? [];
  return servers.length > 0 && servers.every(hasTemporaryData);
}

/** The function that judges each topic. It returns undefined if the cluster lacks the topic. */
const JUDGES: Readonly<Record<string, (facts: Facts) => Findings | undefined>> = {
  Servers: (facts) => withOtherClusters(facts, judgeServers(facts)),
  Members: judgeMembers,
  Services: judgeServices,
  Backups: judgeBackups,
  Certificates: (facts) => judgeReports(facts, judgeCertificates),
  Quota: judgeQuota,
  Disks: (facts) => judgeReports(facts, judgeDisks),
  Datacenters: judgeDatacenters,
  Peers: judgePeers,
  Replication: judgeReplication,
};
export const TOPIC_NAMES: readonly string[] = Object.keys(JUDGES);

export function topicsOf(facts: Facts): readonly Topic[] {
  return Object.entries(JUDGES).flatMap(([Name, judge]) => {
    const findings = judge(facts);
    if (findings === undefined) return [];
    const { Summary, Problems } = findings;
    return {
      Name,
      Status: worstLevel(Problems),
      Summary,
      Problems: LEVELS.flatMap((level) => Problems.filter(({ Status }) => Status === level)),
    };
  });
}

export type Server = Record<"Name" | "Address" | "Role" | "Condition" | "Reason", string>;

/** Returns the servers that the leader knows; without its response, those that gossip knows. */
export function serversOf({ health, members, reports }: Facts): readonly Server[] {
  const ofLeader = health.value?.Servers?.map((server) => ({
    ...server,
    Address: server.Address.replace(/:\d+$/, ""),
    Role: server.Leader ? "leader" : server.Voter ? "voter" : "non-voter",
    Condition:
      server.SerfStatus === "alive"
        ? (server.Condition ?? (server.Healthy ? "current" : "unhealthy"))
        : "unreachable",
  }));
  const ofGossip = gossipServers(members).map(({ name, address, isReachable }) => {
    const report = reports.value?.Servers?.find(({ Name }) => Name === name);
    const Condition = isReachable ? report?.Condition || "unknown" : "unreachable";
    return { Name: name, Address: address, Role: "unknown", Condition, Reason: report?.Reason };
  });
  return (ofLeader ?? ofGossip)
    .map(({ Name, Address, Role, Condition, Reason = "" }) => ({
      Name,
      Address,
      Role,
      Condition,
      Reason,
    }))
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
}

const gossipServers = ({ value = [] }: Facts["members"]) =>
  rules.serverMembers(value, value[0]?.Tags?.["dc"] ?? "");

const SERVER_RUNBOOKS: Readonly<Record<string, string>> = {
  behind: "docs/runbooks/server-conditions.md#a-server-is-behind",
  stalled: "docs/runbooks/server-conditions.md#a-server-is-stalled",
  damaged: "docs/runbooks/server-conditions.md#a-server-is-damaged",
  full: "docs/runbooks/full-cluster.md",
  different: "docs/runbooks/different-data.md#a-server-differs",
};

/**
 * Adds the live servers that follow another leader, and so accept writes that this cluster lacks.
 */
function withOtherClusters({ reports }: Facts, findings: Findings): Findings {
  const problems = (reports.value?.Servers ?? []).flatMap(({ Name, Address, OtherLeader }) => {
    if (!OtherLeader) return [];
    const text =
      Address === OtherLeader
        ? `${Name} leads another cluster`
        : `${Name} follows ${OtherLeader}, the leader of another cluster`;
    return problem(
      "critical",
      text,
      "docs/runbooks/servers.md#a-server-belongs-to-another-cluster",
    );
  });
  if (problems.length === 0) return findings;

  const critical = findings.Problems.filter(({ Status }) => Status === "critical");
  return { Summary: "The servers have different leaders", Problems: [...problems, ...critical] };
}

function judgeServers(facts: Facts): Findings {
  const { leader, health, members, remoteDatacenter } = facts;
  if (remoteDatacenter !== undefined && leader.error !== undefined && leader.httpStatus === 500) {
    const { text } = rules.datacenterVerdict(remoteDatacenter, leader);
    return { Summary: "", Problems: [problem("critical", text, UNREACHABLE_RUNBOOK)] };
  }

  const isAtRisk = health.value?.FailureTolerance === 0;
  const faults = serversOf(facts)
    .filter(({ Condition }) => Condition !== "current" && Condition !== "unknown")
    .map(({ Name, Condition, Reason }) =>
      problem(
        isAtRisk || ["stalled", "damaged", "different"].includes(Condition)
          ? "critical"
          : "warning",
        `${Name} is ${Condition}${Reason && `: ${Reason}`}`,
        SERVER_RUNBOOKS[Condition] ?? "docs/runbooks/servers.md#a-server-has-failed",
      ),
    );
  if (health.value !== undefined) {
    const text = "The cluster stops if one server fails";
    const single = problem("warning", text, "docs/runbooks/servers.md#add-a-server");
    const Problems = isAtRisk && faults.length === 0 && !isTrial(facts) ? [single] : faults;
    return { Summary: rules.serversTitle(health.value), Problems };
  }
  const servers = members.isPartial === false ? gossipServers(members) : undefined;
  const areAllDown = servers?.every(({ isReachable }) => !isReachable) === true;
  const hasNoLeader =
    leader.error === undefined ? leader.value === "" : leader.httpStatus === 500 || areAllDown;
  if (!hasNoLeader) return { Summary: "", Problems: [unknown(health.error), ...faults] };
  const text = leader.error === undefined ? "Writes fail" : "This agent reaches no server";
  return {
    Summary: servers === undefined ? "No leader" : rules.noLeaderTitle(servers),
    Problems: [problem("critical", text, "docs/runbooks/loss-of-quorum.md"), ...faults],
  };
}

const [ALIVE, FAILED] = [1, 4];
const FAULT_RUNBOOKS: Record<Exclude<keyof rules.MemberFaults, "services">, string> = {
  conflicts: "docs/runbooks/hidden-failures.md#two-agents-have-the-same-name",
  unsynced: "docs/runbooks/hidden-failures.md#the-catalog-shows-a-broken-instance-as-healthy",
  clocks: "docs/runbooks/hidden-failures.md#the-clock-of-a-server-is-wrong",
  dns: "docs/runbooks/tokens.md#a-deleted-policy",
  indirect: "docs/runbooks/hidden-failures.md#some-requests-between-two-nodes-fail",
};
/** A failed member keeps its last tags, so only those of live members count. */
const faultsOf = ({ value = [] }: Facts["members"]): rules.MemberFaults =>
  rules.memberFaultsOf(value.filter(({ Status }) => Status === ALIVE));

function judgeMembers({ members }: Facts): Findings {
  if (members.error !== undefined) return unread(members.error);
  const faults = faultsOf(members);
  const reported = Object.entries(FAULT_RUNBOOKS).flatMap(([kind, runbook]) => {
    const nodes = faults[kind as keyof typeof FAULT_RUNBOOKS];
    const ofKind = { ...rules.NO_FAULTS, [kind]: nodes };
    return [...nodes.keys()]
      .toSorted()
      .map((node) => problem("warning", `${node}: ${rules.faultReason(ofKind, node)}`, runbook));
  });
  const failed = members.value.filter(({ Status }) => Status === FAILED);
  const aliveCount = members.value.filter(({ Status }) => Status === ALIVE).length;
  const runbook = "docs/runbooks/servers.md#a-client-agent-has-failed";
  return {
    Summary: `${aliveCount} alive, ${failed.length} failed`,
    Problems: [
      ...hidden(members, "members", "node:read for all nodes"),
      ...reported,
      // Omit failed servers, because the topic about the servers lists them.
      ...failed
        .filter(({ Tags }) => Tags?.["role"] !== "consul")
        .map(({ Name, Addr }) => problem("warning", `${Name} (${Addr}) is unreachable`, runbook)),
    ],
  };
}

function judgeServices({ catalog, leader, members }: Facts): Findings {
  if (catalog.error !== undefined) return unread(catalog.error);
  const overview = rules.overviewOf(catalog.value);
  const runbook = "docs/runbooks/bad-check.md#find-the-check";
  const failing = [...overview.attention, ...overview.onFailingNodes]
    .toSorted(rules.worstFirst)
    .map(({ name, passing, counts, total, reason }) =>
      problem(
        passing + counts.warning === 0 ? "critical" : "warning",
        `${name}: ${passing} of ${total} healthy${reason && `. ${reason}`}`,
        runbook,
      ),
    );
  const withdrawn = overview.maintenance
    .filter(({ passing }) => passing === 0)
    .map(({ name }) =>
      problem(
        "warning",
        `${name}: all instances are in maintenance mode, so clients get none`,
        "docs/operate/troubleshooting.md#a-service-is-missing",
      ),
    );
  const faults = faultsOf(members);
  const doubts = [
    ...hidden(catalog, "services", "service:read and node:read for all names"),
    ...(leader.value ? [] : [unknown("Without a leader, the checks may be outdated")]),
    ...rules
      .unsyncedTexts(faults, [...faults.unsynced.keys()])
      .map((text) => problem("warning", text, FAULT_RUNBOOKS.unsynced)),
  ];
  // A title such as "All 3 services are healthy" would contradict the other problems.
  const isMisleading = doubts.length + withdrawn.length > 0 && failing.length === 0;
  const Summary = isMisleading ? "" : rules.overviewTitle(overview);
  return { Summary, Problems: [...doubts, ...failing, ...withdrawn] };
}

function judgeBackups(facts: Facts): Findings {
  const { backup } = facts;
  if (backup.error !== undefined) return unread(backup.error);
  const { Location, Healthy, LastError } = backup.value;
  if (Location === "") {
    if (isTrial(facts)) return { Summary: "Temporary data needs no backups", Problems: [] };
    const text = "The leader makes no scheduled backups";
    return { Summary: "", Problems: [problem("warning", text, "docs/operate/backups.md")] };
  }
  const text = LastError || `${Location} has no recent backup`;
  const Problems = Healthy ? [] : [problem("warning", text, "docs/runbooks/failed-backups.md")];
  return { Summary: rules.backupVerdict(backup.value).text, Problems };
}

function judgeQuota({ storage }: Facts): Findings {
  if (storage.error !== undefined) return unread(storage.error);
  if (storage.value.QuotaBytes === 0) return { Summary: "The leader has no quota", Problems: [] };
  const { share, isNearlyFull, text } = rules.quotaVerdict(storage.value);
  const runbook = "docs/runbooks/full-cluster.md";
  const full =
    share >= DATA_SHARE
      ? problem("critical", "The servers refuse new keys", runbook)
      : problem("warning", "The servers refuse new keys from 90% on", runbook);
  return { Summary: text, Problems: isNearlyFull ? [full] : [] };
}

/**
 * Judges the reports of the servers. A server that runs, but gave no report, makes the topic
 * unknown.
 */
function judgeReports(
  facts: Facts,
  judge: (reports: readonly ServerReport[]) => Findings,
): Findings {
  if (facts.reports.error !== undefined) return unread(facts.reports.error);
  const reports = facts.reports.value.Servers ?? [];
  const errors = new Map(reports.map(({ Name, Error }) => [Name, Error]));
  for (const { Name, Condition } of serversOf(facts)) {
    if (Condition === "unreachable") errors.delete(Name);
    else if (!errors.has(Name)) errors.set(Name, "the other servers do not know it");
  }
  const missing = [...errors].flatMap(([name, why]) =>
    why === "" ? [] : unknown(`${name} gave no report: ${why}`),
  );
  const { Summary, Problems } = judge(reports.filter(({ Error }) => Error === ""));
  return { Summary, Problems: [...Problems, ...missing] };
}

const DAY_S = 86_400;
/**
 * For each kind of certificate: its name, the days before its expiry from which it is a problem,
 * and its runbook.
 */
const CERTIFICATES = {
  agent: ["certificate", 14, "docs/runbooks/renew-certificates.md"],
  "agent-ca": ["authority", 30, "docs/runbooks/replace-agent-ca.md"],
  "mesh-root": [
    "root certificate of the mesh",
    30,
    "docs/runbooks/replace-mesh-ca.md#replace-the-root",
  ],
  "mesh-signing": [
    "signing certificate of the mesh",
    4,
    "docs/runbooks/replace-mesh-ca.md#the-signing-certificate-expires",
  ],
} as const;

function judgeCertificates(reports: readonly ServerReport[]): Findings {
  const expiries = reports
    .flatMap(({ Name, Expiries }) => (Expiries ?? []).map((expiry) => ({ ...expiry, Name })))
    .toSorted((a, b) => a.SecondsLeft - b.SecondsLeft)
    .map(({ Kind, Subject, SecondsLeft, Name }) => {
      const [noun, warningDays, runbook] = CERTIFICATES[Kind];
      const days = Math.floor(SecondsLeft / DAY_S);
      const when = ["within a day", "in 1 day"][days] ?? `in ${days} days`;
      const subject = `The ${noun}${Kind === "agent" ? ` of ${Name}` : Subject && ` ${Subject}`}`;
      const level = days < 2 ? "critical" : days < warningDays ? "warning" : "ok";
      return problem(level, `${subject} ${days < 0 ? "has expired" : `expires ${when}`}`, runbook);
    });
  // The servers share their authorities, so several of them report the same one.
  const distinct = [...new Map(expiries.map((one) => [one.Text, one])).values()];
  return {
    Summary: distinct[0]?.Text ?? "The servers use no certificates",
    Problems: distinct.filter(({ Status }) => Status !== "ok"),
  };
}

/**
 * The free disk space that a server needs for its log. It also needs room for two more copies of
 * its data, for a snapshot and a backup.
 */
const DISK_RESERVE_BYTES = 1e9;
/**
 * The reserve of free disk space for the demo. It is smaller, because the demo's log stays small,
 * and the file system for temporary files may be small too.
 */
const DEMO_RESERVE_BYTES = 1e8;

function judgeDisks(reports: readonly ServerReport[]): Findings {
  const disks = reports
    .filter(({ DataDir }) => DataDir !== "")
    .toSorted((a, b) => a.DiskFreeBytes - b.DiskFreeBytes);
  const reserveBytes = reports.every(hasTemporaryData) ? DEMO_RESERVE_BYTES : DISK_RESERVE_BYTES;
  const Problems = disks.flatMap(({ Name, DataDir, DiskFreeBytes, StateSizeBytes }) => {
    if (DiskFreeBytes < 0) return unknown(`${Name} cannot measure the free space in ${DataDir}`);
    const neededBytes = reserveBytes + 2 * StateSizeBytes;
    if (DiskFreeBytes >= neededBytes) return [];
    return problem(
      DiskFreeBytes < neededBytes / 4 ? "critical" : "warning",
      `${Name} has ${rules.sizeText(DiskFreeBytes)} free in ${DataDir}, and should have ${rules.sizeText(neededBytes)}`,
      "docs/runbooks/server-conditions.md#a-disk-is-nearly-full",
    );
  });
  if (disks.length === 0) return { Summary: "The servers keep their data in memory", Problems };
  const fullest = disks.find(({ DiskFreeBytes }) => DiskFreeBytes >= 0);
  const Summary =
    fullest && `${fullest.Name} has the least free space: ${rules.sizeText(fullest.DiskFreeBytes)}`;
  return { Summary: Summary ?? "", Problems };
}
