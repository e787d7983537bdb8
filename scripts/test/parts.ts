/**
 * The parts of the nightly suite. Together they run every test file at its full size, and each
 * takes at most 20 minutes on two cores, unless its row says otherwise.
 * `npm run test:nightly NAME` runs one.
 */
import { readFileSync } from "node:fs";
import { listTestFiles, stagesOf, type Stage, type TestFile } from "./stages.ts";

const KEY_TABLE = new URL("../../src/config/key-effects/testkit.ts", import.meta.url);
const IMPORT_CRASHES = "src/server/import/crashes.test.ts";
const ROLLOUTS = "test/sim/run/";
const LONG_RUN = "test/sim/federation/long-run.test.ts";
const HISTORY = "test/sim/features/history";
const WATCHED_INSTANCES = "test/sim/features/watched-instances";
const REMOTE_WATCHERS = "test/sim/federation/remote-watchers";
const NOTIFICATIONS = "test/sim/features/notifications";
const EXPLORATION = "test/sim/cores/explore-pairs.test.ts";
const STEPPED_CLOCK = "test/interop/cluster/stepped-clock/";
const XDS = "test/interop/mesh/xds-comparison/";
const PROCEDURES = "test/interop/consul-1.16/operator-procedures/";
const MESH_ENTRIES = "test/interop/mesh/mesh-entries.test.ts";

/** Returns the paths of folders in `src/`. */
const sources = (folders: string): string[] => folders.split(" ").map((name) => `src/${name}/`);

const CLUSTER = sources("agent gossip platform raft rpc server tls");
const APPS = sources("checks cli/run cli/forward forward run status");
const PACKAGES = ["Dockerfile", "bin/", "packaging/", "scripts/build/", "scripts/release/"];

const UI = "test/interop/ui/";
const UI_SUBJECTS = ["client/", "ui/", ...sources("http status")];

/**
 * Whether a browser test runs on the cluster that `UI_SETTING` selects. The other files build the
 * cluster that is their subject, such as the demo, a federation, or one with failing servers.
 */
const followsSetting = (path: string): boolean =>
  path.startsWith(UI) &&
  /\b(?:startUiAgents?|startUiCluster|LargeCluster\.start)\(/.test(
    readFileSync(new URL(`../../${path}`, import.meta.url), "utf8"),
  );

/** Each platform needs both cores, so each has a part of its own. */
const PLATFORMS: Readonly<Record<string, readonly string[]>> = {
  docker: [...PACKAGES, ...sources("agent platform")],
  systemd: [...PACKAGES, ...sources("cli/secure platform")],
  "cluster-life": ["docs/", "packaging/", ...sources("cli/secure server/consensus tls")],
  outages: APPS,
  kubernetes: [...PACKAGES, ...sources("agent/auto-join server/login server/voters")],
  "game-day/changes": ["examples/", "ui/", ...APPS],
  "game-day/failures": ["examples/", "ui/", ...APPS, ...CLUSTER],
  "game-day/guides": ["examples/", "docs/", ...APPS],
};
const platformFiles = (prefix: string): string => `test/interop/platforms/${prefix}`;

/** A part of the suite, or several parts of the same kind. */
interface Row {
  readonly name: string;
  /** The prefixes of its test files. */
  readonly files: readonly string[];
  /** Prefixes that another row has. */
  readonly except?: readonly string[];
  /** The folders that it tests. A release repeats the part if they or its tests have changed. */
  readonly subjects: readonly string[];
  /** How long each of its tests with random seeds tries new ones. Default: one batch. */
  readonly seedMinutes?: number;
  /** The environment of its tests. */
  readonly env?: Readonly<Record<string, string>>;
  readonly tagFilters?: readonly string[];
  /** Divides the files among the parts NAME-1, NAME-2 …. */
  readonly fileShards?: number;
}

interface Part {
  readonly name: string;
  /** One stage for each kind of its test files. */
  readonly stages: readonly Stage[];
  /** Whether a change of this file calls for a new run. */
  readonly dependsOn: (path: string) => boolean;
}

export const PART_ROWS: readonly Row[] = [
  {
    name: "sources",
    files: ["src/", "ui/src/", "test/sim/agent/", "scripts/", "bench/"],
    except: [IMPORT_CRASHES],
    subjects: ["client/"],
    fileShards: 2,
  },
  // It tries every pair of crashes, which takes about an hour.
  { name: "import-crashes", files: [IMPORT_CRASHES], subjects: sources("server/import raft/wal") },
  {
    name: "key-effects",
    files: [...new Set(readFileSync(KEY_TABLE, "utf8").match(/(?:src|test)\/[^"]*\.test\.ts/g))],
    subjects: sources("config"),
    env: { KEY_EFFECTS: "1", FULL_SIZE: "0" },
    tagFilters: ["!nightly"],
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
    subjects: CLUSTER,
  },
  { name: "exploration", files: [EXPLORATION], subjects: sources("raft/core") },
  {
    name: "notifications",
    files: [NOTIFICATIONS],
    subjects: sources("agent/notify server/reports status"),
  },
  // With the scenarios for 60 instances, it takes about an hour.
  { name: "rollouts", files: [ROLLOUTS], subjects: sources("run") },
  { name: "long-run", files: [LONG_RUN], subjects: sources("agent server tls") },
  {
    name: "history",
    files: [HISTORY],
    subjects: sources("server/history server/state"),
    seedMinutes: 15,
  },
  {
    name: "watched-instances",
    files: [WATCHED_INSTANCES],
    subjects: sources("rpc server/endpoints"),
    seedMinutes: 15,
  },
  { name: "remote-watchers", files: [REMOTE_WATCHERS], subjects: sources("rpc server/routing") },
  {
    name: "cluster",
    files: ["test/interop/cluster/", "test/interop/serf/"],
    except: [STEPPED_CLOCK],
    subjects: [...CLUSTER, ...APPS],
    fileShards: 4,
  },
  { name: "stepped-clock", files: [STEPPED_CLOCK], subjects: sources("agent server tls") },
  {
    name: "agent",
    files: ["test/interop/agent/"],
    subjects: ["client/", ...sources("agent demo embed http limits platform")],
  },
  { name: "forward", files: ["test/interop/forward/"], subjects: sources("cli/forward forward") },
  {
    name: "security",
    files: ["test/interop/security/"],
    subjects: sources("acl agent cli/secure http limits rpc server tls"),
    fileShards: 2,
  },
  {
    name: "mesh",
    files: ["test/interop/mesh/"],
    except: [XDS, MESH_ENTRIES],
    subjects: sources("agent/mesh cli/connect grpc mesh server/ca server/dataplane server/peering"),
    fileShards: 3,
  },
  {
    name: "mesh-entries",
    files: [MESH_ENTRIES],
    subjects: sources("mesh model/mesh server/state/mesh"),
    seedMinutes: 7,
  },
  { name: "xds", files: [XDS], subjects: sources("agent/mesh mesh model/mesh"), seedMinutes: 10 },
  {
    name: "consul-1.16",
    files: ["test/interop/consul-1.16/"],
    except: [PROCEDURES],
    subjects: ["src/"],
    fileShards: 2,
  },
  { name: "operator-procedures", files: [PROCEDURES], subjects: CLUSTER },
  {
    name: "docs",
    files: ["test/interop/docs/"],
    subjects: ["README.md", "docs/", "site/", "src/"],
  },
  {
    name: "hosts",
    files: ["test/interop/hosts/"],
    subjects: sources("checks config http-client platform"),
  },
  {
    name: "large-reads",
    files: ["test/interop/large-state/reads"],
    subjects: sources("dns encoding http rpc server"),
  },
  {
    name: "large-writes",
    files: ["test/interop/large-state/write"],
    subjects: sources("raft server"),
  },
  {
    name: "packaging",
    files: ["test/interop/packaging/"],
    subjects: [...PACKAGES, "client/", ...sources("embed platform")],
  },
  ...Object.entries(PLATFORMS).map(([name, subjects]) => ({
    name: `platforms-${name.replace("/", "-")}`,
    files: [platformFiles(name)],
    subjects,
  })),
  {
    name: "platforms-other",
    files: [platformFiles("")],
    except: Object.keys(PLATFORMS).map(platformFiles),
    subjects: [...PACKAGES, ...sources("limits platform server/backup")],
  },
  {
    name: "programs",
    files: ["test/interop/programs/"],
    subjects: [
      "docs/develop/",
      "examples/clients/",
      ...sources("dns http server/endpoints"),
      ...APPS,
    ],
  },
  { name: "ui", files: [UI], subjects: UI_SUBJECTS },
  ...["secure", "consul", "week"].map((setting) => ({
    name: `ui-${setting}`,
    files: listTestFiles()
      .map(({ path }) => path)
      .filter(followsSetting),
    // Consul's servers record neither a history nor usage.
    except: setting === "consul" ? [`${UI}web-ui-history`, `${UI}web-ui-usage`] : [],
    subjects: [UI, ...UI_SUBJECTS],
    env: { UI_SETTING: setting },
  })),
];

/** Every part runs on the pinned release of Node, and uses a harness. */
const COMMON_SUBJECTS = [
  "scripts/build/node-hashes.txt",
  "test/interop/harness/",
  "test/sim/harness/",
];

const startsWithAny = (path: string, prefixes: readonly string[]): boolean =>
  prefixes.some((prefix) => path.startsWith(prefix));

function partsOf(row: Row, allFiles: readonly TestFile[]): Part[] {
  const { files, except = [], subjects, seedMinutes = 0, tagFilters = [], fileShards = 1 } = row;
  const isInRow = (path: string) => startsWithAny(path, files) && !startsWithAny(path, except);
  const env = { SEED_MINUTES: String(seedMinutes), ...row.env };

  return Array.from({ length: fileShards }, (_, shard) => {
    const name = fileShards === 1 ? row.name : `${row.name}-${shard + 1}`;
    const own = allFiles
      .filter(({ path }) => isInRow(path))
      .filter((_file, at) => at % fileShards === shard);
    return {
      name,
      stages: stagesOf(own, { env, tagFilters }).map((stage) => ({
        ...stage,
        name: `${name}:${stage.kind}`,
      })),
      dependsOn: (path) => isInRow(path) || startsWithAny(path, [...subjects, ...COMMON_SUBJECTS]),
    };
  });
}

export function listParts(): Part[] {
  const files = listTestFiles();
  return PART_ROWS.flatMap((row) => partsOf(row, files));
}
