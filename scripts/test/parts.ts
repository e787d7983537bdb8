/**
 * The parts of the nightly suite. Together they run every test file at its full size, and each
 * takes at most 20 minutes on two cores. `npm run test:nightly NAME` runs one.
 */
import { readFileSync } from "node:fs";
import { INTEROP, listFiles, SIMULATIONS, UNIT, type Stage } from "./stages.ts";

const KEY_TABLE = new URL("../../src/config/key-effects/testkit.ts", import.meta.url);
const IMPORT_CRASHES = "src/server/import/crashes.test.ts";
const ROLLOUTS = "test/sim/run/";
const LONG_RUN = "test/sim/federation/long-run.test.ts";
const HISTORY = "test/sim/features/history.test.ts";
const WATCHED_INSTANCES = "test/sim/features/watched-instances.test.ts";
const REMOTE_WATCHERS = "test/sim/federation/remote-watchers.test.ts";
const NOTIFICATIONS = "test/sim/features/notifications.test.ts";
const EXPLORATION = "test/sim/cores/explore-pairs.test.ts";
const STEPPED_CLOCK = "test/interop/cluster/stepped-clock/";
const XDS = "test/interop/mesh/xds-comparison/";
const PROCEDURES = "test/interop/consul-1.16/operator-procedures/";
const MESH_ENTRIES = "test/interop/mesh/mesh-entries.test.ts";
/** Each platform needs both cores, so each has a part of its own. */
const PLATFORMS = [
  "docker",
  "systemd",
  "outages",
  "kubernetes",
  "game-day/changes",
  "game-day/failures",
  "game-day/guides",
];
const platformFiles = (prefix: string): string => `test/interop/platforms/${prefix}`;

/** A part of the suite, or several parts of the same kind. */
interface Row {
  readonly name: string;
  /** The prefixes of its test files. */
  readonly files: readonly string[];
  /** Prefixes that another row has. */
  readonly except?: readonly string[];
  /** The environment of its tests. */
  readonly env?: Readonly<Record<string, string>>;
  /** Divides the files among the parts NAME-1, NAME-2 …. */
  readonly fileShards?: number;
  /** Divides the inputs of the tests among such parts. */
  readonly inputShards?: number;
}

interface Part {
  readonly name: string;
  /** One stage for each kind of its test files. */
  readonly stages: readonly Stage[];
}

export const PART_ROWS: readonly Row[] = [
  {
    name: "sources",
    files: ["src/", "ui/src/", "test/sim/agent/", "scripts/", "bench/"],
    except: [IMPORT_CRASHES],
    fileShards: 2,
  },
  { name: "import-crashes", files: [IMPORT_CRASHES], inputShards: 4 },
  {
    name: "key-effects",
    files: [...new Set(readFileSync(KEY_TABLE, "utf8").match(/(?:src|test)\/[^"]*\.test\.ts/g))],
    env: { KEY_EFFECTS: "1", FULL_SIZE: "0" },
  },
  {
    name: "simulations",
    files: ["test/sim/"],
    except: [
      "test/sim/agent/",
      LONG_RUN,
      ROLLOUTS,
      HISTORY,
      WATCHED_INSTANCES,
      REMOTE_WATCHERS,
      NOTIFICATIONS,
      EXPLORATION,
    ],
  },
  { name: "exploration", files: [EXPLORATION] },
  { name: "notifications", files: [NOTIFICATIONS] },
  { name: "rollouts", files: [ROLLOUTS] },
  { name: "long-run", files: [LONG_RUN] },
  { name: "history", files: [HISTORY], inputShards: 2 },
  { name: "watched-instances", files: [WATCHED_INSTANCES], inputShards: 4 },
  { name: "remote-watchers", files: [REMOTE_WATCHERS] },
  { name: "cluster", files: ["test/interop/cluster/"], except: [STEPPED_CLOCK], fileShards: 4 },
  { name: "stepped-clock", files: [STEPPED_CLOCK] },
  { name: "agent", files: ["test/interop/agent/"] },
  { name: "forward", files: ["test/interop/forward/"] },
  { name: "security", files: ["test/interop/security/"], fileShards: 2 },
  { name: "mesh", files: ["test/interop/mesh/"], except: [XDS, MESH_ENTRIES], fileShards: 3 },
  { name: "mesh-entries", files: [MESH_ENTRIES], inputShards: 4 },
  { name: "xds", files: [XDS], inputShards: 5 },
  {
    name: "consul-1.16",
    files: ["test/interop/consul-1.16/"],
    except: [PROCEDURES],
    fileShards: 2,
  },
  { name: "operator-procedures", files: [PROCEDURES] },
  { name: "consul-1.8", files: ["test/interop/consul-1.8/"] },
  { name: "docs", files: ["test/interop/docs/"] },
  { name: "hosts", files: ["test/interop/hosts/"] },
  { name: "large-reads", files: ["test/interop/large-state/reads"] },
  { name: "large-writes", files: ["test/interop/large-state/write"] },
  { name: "packaging", files: ["test/interop/packaging/"] },
  ...PLATFORMS.map((name) => ({
    name: `platforms-${name.replace("/", "-")}`,
    files: [platformFiles(name)],
  })),
  { name: "platforms-other", files: [platformFiles("")], except: PLATFORMS.map(platformFiles) },
  { name: "programs", files: ["test/interop/programs/"] },
  { name: "ui", files: ["test/interop/ui/"] },
];

/** @param kinds the stages of all unit tests, simulations and interop tests, with plain paths */
function partsOf(row: Row, kinds: readonly Stage[]): Part[] {
  const { files, except = [], fileShards = 1, inputShards = 1 } = row;
  const isInRow = (file: string): boolean =>
    files.some((prefix) => file.startsWith(prefix)) &&
    !except.some((prefix) => file.startsWith(prefix));
  const count = Math.max(fileShards, inputShards);

  return Array.from({ length: count }, (_, shard) => {
    const name = count === 1 ? row.name : `${row.name}-${shard + 1}`;
    const env = { ...row.env, ...(inputShards > 1 && { SHARD: `${shard + 1}/${count}` }) };
    const isInShard = (_file: string, at: number) => at % fileShards === shard % fileShards;
    const stages = kinds.map(({ kind, include }) => ({
      name: `${name}:${kind}`,
      kind,
      include: include.filter(isInRow).filter(isInShard),
      env,
    }));
    return { name, stages: stages.filter(({ include }) => include.length > 0) };
  });
}

export function listParts(): Part[] {
  const kinds = [UNIT, SIMULATIONS, INTEROP].map((all) => ({ ...all, include: listFiles(all) }));
  return PART_ROWS.flatMap((row) => partsOf(row, kinds));
}
