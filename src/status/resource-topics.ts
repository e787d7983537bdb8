/**
 * The topics `Backups`, `Quota`, `Certificates` and `Disks` of `rollcall status`. The thresholds
 * are those of packaging/monitoring/prometheus-alerts.yml.
 */
import type { BackupStatus, ServerReport } from "@rollcall/client";
import { hasTemporaryData, isTrial, type Facts } from "./facts.ts";
import {
  gone,
  problem,
  unknown,
  UNKNOWN,
  unread,
  unreadFact,
  type Findings,
  type Problem,
} from "./findings.ts";
import { serversOf } from "./servers-topic.ts";
import { backupVerdict, predatesRestore, quotaVerdict, sizeText } from "./storage.ts";

export function judgeBackups(facts: Facts): Findings {
  const { backup } = facts;
  if (backup.error !== undefined) return unread("backups", backup);
  const { Location, Healthy } = backup.value;
  if (Location === "") {
    if (isTrial(facts)) return { Summary: "Not needed for temporary data", Problems: [] };
    const text = "No backups are scheduled on the leader";
    return {
      Summary: "",
      Problems: [problem("backups:none", "warning", text, "docs/operate/backups.md")],
    };
  }
  const Summary = backupVerdict(backup.value).text;
  if (!Healthy) return { Summary, Problems: [failedBackups("backups:failed", "", backup.value)] };
  return { Summary, Problems: judgeCopies(backup.value, facts) };
}

function failedBackups(id: string, prefix: string, status: BackupStatus): Problem {
  const missing = predatesRestore(status) ? "backup of the restored data" : "recent backup";
  const text = status.LastError || `${status.Location} has no ${missing}`;
  const level = status.IsBucketUnused ? "critical" : "warning";
  return problem(id, level, prefix + text, "docs/runbooks/failed-backups.md");
}

/** Finds out whether a recent backup outlives the loss of one disk, if the leader has one. */
function judgeCopies(ofLeader: BackupStatus, { reports }: Facts): Problem[] {
  const isSeparate = ofLeader.IsSeparate || ofLeader.Location.startsWith("s3:");
  if (reports.error !== undefined) {
    return isSeparate ? [] : [unreadFact("backups:unknown", reports)];
  }

  // An agent of Rollcall 3.0 sends no `Backup`.
  const writers = (reports.value.Servers ?? []).filter(
    ({ Backup }: Partial<ServerReport>) => Backup?.Location,
  );
  const failures = writers.flatMap(({ Name, Backup }) =>
    backupVerdict(Backup).isFailing
      ? failedBackups(`backups:failed/${Name}`, `${Name}: `, Backup)
      : [],
  );
  if (isSeparate || writers.filter(({ Backup }) => Backup.Healthy).length > 1) return failures;
  if (writers.length === 0) {
    const text =
      "The agent or the servers run Rollcall 3.0, which does not report where the copies are";
    return [unknown("backups:unknown", text)];
  }
  const text = `The only recent backups are in ${ofLeader.Location}, on the same disk as the data. Add servers, or store the backups on another disk or in a bucket`;
  return [
    ...failures,
    problem("backups:one-disk", "warning", text, "docs/operate/backups.md#where-backups-go"),
  ];
}

/** The share of the quota from which the servers refuse new keys: `DATA_SHARE` of model/. */
const REFUSED_SHARE = 0.9;

export function judgeQuota({ storage }: Facts): Findings {
  if (storage.error !== undefined) return unread("quota", storage);
  if (storage.value.QuotaBytes === 0) return { Summary: "The leader has no quota", Problems: [] };
  const { share, isNearlyFull, text } = quotaVerdict(storage.value);
  const runbook = "docs/runbooks/full-cluster.md";
  const full =
    share >= REFUSED_SHARE
      ? problem("quota:full", "critical", "The servers are rejecting new keys", runbook)
      : problem("quota:full", "warning", "The servers start rejecting new keys at 90%", runbook);
  return { Summary: text, Problems: isNearlyFull ? [full] : [] };
}

/** Matches the IDs that end with the name of a server. */
const OF_ONE_SERVER = /^(?:disks|certificates:agent|\w+:unknown)\//;

/**
 * Judges the reports of the servers. A server that runs, but gave no report, makes the topic
 * unknown.
 */
function judgeReports(
  topic: string,
  facts: Facts,
  judge: (reports: readonly ServerReport[]) => Findings,
): Findings {
  if (facts.reports.error !== undefined) return unread(topic, facts.reports);
  const reports = facts.reports.value.Servers ?? [];
  const errors = new Map(reports.map(({ Name, Error }) => [Name, Error]));
  for (const { Name, Condition } of serversOf(facts)) {
    if (Condition === "unreachable") errors.delete(Name);
    else if (!errors.has(Name)) errors.set(Name, "it is unknown to the other servers");
  }
  const missing = [...errors].flatMap(([name, why]) =>
    why === "" ? [] : unknown(`${topic}:unknown/${name}`, `${name} did not report: ${why}`),
  );
  const { Summary, Problems } = judge(reports.filter(({ Error }) => Error === ""));
  // A server that is down gives no report, but its disk is still full when it returns.
  const isDown = (name: string): boolean =>
    serversOf(facts).some(({ Name, Condition }) => Name === name && Condition === "unreachable");
  return {
    Summary,
    Problems: [...Problems, ...missing],
    outcomeOf(name, id) {
      if (isDown(name)) return UNKNOWN;
      const isRemoved = OF_ONE_SERVER.test(id) && !errors.has(name);
      return isRemoved ? gone(`${name} is no longer a server`) : undefined;
    },
  };
}

export const judgeCertificates = (facts: Facts): Findings =>
  judgeReports("certificates", facts, judgeExpiries);
export const judgeDisks = (facts: Facts): Findings => judgeReports("disks", facts, judgeFreeSpace);

const DAY_S = 86_400;
/**
 * For each kind of certificate: its name, the days before its expiry from which it is a problem,
 * and its runbook.
 */
const CERTIFICATES = {
  agent: ["certificate", 14, "docs/runbooks/renew-certificates.md"],
  "agent-ca": ["authority", 30, "docs/runbooks/renew-certificates.md#rotate-the-agent-ca"],
  "mesh-root": ["mesh root certificate", 30, "docs/runbooks/replace-mesh-ca.md#replace-the-root"],
  "mesh-signing": [
    "mesh signing certificate",
    4,
    "docs/runbooks/replace-mesh-ca.md#the-signing-certificate-expires",
  ],
} as const;

/**
 * A certificate that lasts for years is a problem this many days before it expires, because nobody
 * is used to renewing it. A shorter one is a problem in the last quarter of its lifetime.
 */
const EARLY_WARNING_DAYS = 90;

function judgeExpiries(reports: readonly ServerReport[]): Findings {
  const expiries = reports
    .flatMap(({ Name, Expiries }) => (Expiries ?? []).map((expiry) => ({ ...expiry, Name })))
    .toSorted((a, b) => a.SecondsLeft - b.SecondsLeft)
    .map(({ Kind, Subject, SecondsLeft, LifetimeSeconds, Name }) => {
      const [noun, leastDays, runbook] = CERTIFICATES[Kind as keyof typeof CERTIFICATES];
      const warningDays = Math.max(
        leastDays,
        // An agent of Rollcall 3.0 sends no `LifetimeSeconds`.
        Math.min(EARLY_WARNING_DAYS, (LifetimeSeconds || 0) / DAY_S / 4),
      );
      const days = Math.floor(SecondsLeft / DAY_S);
      const when = ["within a day", "in 1 day"][days] ?? `in ${days} days`;
      const subject = `The ${noun}${Kind === "agent" ? ` for ${Name}` : Subject && ` ${Subject}`}`;
      const level = days < 2 ? "critical" : days < warningDays ? "warning" : "ok";
      const id = `certificates:${Kind}/${Kind === "agent" ? Name : Subject}`;
      return problem(
        id,
        level,
        `${subject} ${days < 0 ? "has expired" : `expires ${when}`}`,
        runbook,
      );
    });
  // The servers share their authorities, so several of them report the same one.
  const distinct = expiries.filter(
    ({ ID }, at) => expiries.findIndex((one) => one.ID === ID) === at,
  );
  return {
    Summary: distinct[0]?.Text ?? "The servers do not use certificates",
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

function judgeFreeSpace(reports: readonly ServerReport[]): Findings {
  const disks = reports
    .filter(({ DataDir }) => DataDir !== "")
    .toSorted((a, b) => a.DiskFreeBytes - b.DiskFreeBytes);
  const reserveBytes = reports.every(hasTemporaryData) ? DEMO_RESERVE_BYTES : DISK_RESERVE_BYTES;
  const Problems = disks.flatMap(({ Name, DataDir, DiskFreeBytes, StateSizeBytes }) => {
    if (DiskFreeBytes < 0) {
      return unknown(
        `disks:unknown/${Name}`,
        `${Name} cannot measure the free space in ${DataDir}`,
      );
    }
    const neededBytes = reserveBytes + 2 * StateSizeBytes;
    if (DiskFreeBytes >= neededBytes) return [];
    return problem(
      `disks/${Name}`,
      DiskFreeBytes < neededBytes / 4 ? "critical" : "warning",
      `${Name} has ${sizeText(DiskFreeBytes)} free in ${DataDir} but should have ${sizeText(neededBytes)}`,
      "docs/runbooks/server-conditions.md#a-disk-is-nearly-full",
    );
  });
  if (disks.length === 0) return { Summary: "The servers keep their data in memory", Problems };
  const fullest = disks.find(({ DiskFreeBytes }) => DiskFreeBytes >= 0);
  const Summary =
    fullest && `${fullest.Name} has the least free space: ${sizeText(fullest.DiskFreeBytes)}`;
  return { Summary: Summary ?? "", Problems };
}
