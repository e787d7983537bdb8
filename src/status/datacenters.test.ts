import type { ACLReplicationStatus, KvReplicationState } from "@rollcall/client";
import { expect, test } from "vitest";
import { aclReplicationVerdict, replicationVerdict, type LinkVerdict } from "./datacenters.ts";

const NEVER = "0001-01-01T00:00:00Z";
const [EARLY, LATE] = ["2026-05-01T10:00:00Z", "2026-05-01T11:00:00Z"];
const LATE_WALL_MS = 1_777_633_200_000;
const format = (verdict?: LinkVerdict): string =>
  verdict ? `${verdict.level}: ${verdict.text}` : "none";

const ACLS: ACLReplicationStatus = {
  Enabled: true,
  Running: true,
  SourceDatacenter: "dc1",
  ReplicationType: "tokens",
  ReplicatedIndex: 5,
  ReplicatedRoleIndex: 5,
  ReplicatedTokenIndex: 5,
  LastSuccess: LATE,
  LastError: NEVER,
  LastErrorMessage: "denied",
};
const FAILS = "critical: dc2 cannot replicate ACLs from dc1: denied.";

test.for<[Partial<ACLReplicationStatus>, string]>([
  [{ Enabled: false }, "none"],
  [{ LastError: EARLY }, "ok: dc2 replicates ACLs from dc1"],
  [{ LastSuccess: NEVER }, "unknown: dc2 has not replicated ACLs from dc1 yet"],
  [{ LastSuccess: EARLY, LastError: LATE }, `${FAILS} Last success: ${EARLY}`],
  [{ LastError: LATE }, `${FAILS} Last success: ${LATE}`],
  [{ LastSuccess: NEVER, LastError: LATE }, `${FAILS} No success since its leader was elected`],
  [
    { LastError: EARLY, ReplicatedTokenIndex: 0 },
    `${FAILS} No success since its leader was elected`,
  ],
])("ACL replication with %j is %s", ([fields, expected]) => {
  expect(format(aclReplicationVerdict("dc2", { ...ACLS, ...fields }))).toBe(expected);
});

const INTENTIONS: KvReplicationState = {
  Type: "intentions",
  Prefix: "",
  From: "dc1",
  Writable: false,
  Index: 5,
  Written: 0,
  Lag: "0s",
  LastError: "",
};

test.for<[Partial<KvReplicationState>, string]>([
  [{ Lag: "900ms" }, "ok: dc2 replicates intentions from dc1"],
  [{ Lag: "3s", LastError: "No cluster leader" }, "ok: dc2 replicates intentions from dc1"],
  [
    { Lag: "1h0m0s" },
    `warning: dc2 is behind on replicating intentions from dc1. Last success: ${EARLY}`,
  ],
  [
    { Lag: "59m59.5s", Index: 0, LastError: "denied" },
    `warning: dc2 cannot replicate intentions from dc1: denied. No success since ${EARLY}`,
  ],
  [{ LastError: "Connect must be enabled in order to use this endpoint" }, "none"],
])("a replication with %j is %s", ([fields, expected]) => {
  const verdict = replicationVerdict("dc2", { ...INTENTIONS, ...fields }, LATE_WALL_MS);
  expect(format(verdict)).toBe(expected);
});
