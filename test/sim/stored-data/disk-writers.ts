/**
 * Every module of src/ that writes to a disk, with the files that it writes. `completeness.test.ts`
 * compares this table with the sources, so a new write needs a row, or a higher count in its
 * module's row. If the product reads the new file later, it needs a golden file.
 */

export interface DiskWriter {
  /** The path below src/, without `.ts`. */
  readonly module: string;
  /** The number of places at which the module writes, or opens a file for writing. */
  readonly writeCount: number;
  /** The golden file in whose replay a file of each pattern is read; undefined if none is read. */
  readonly golden: string | undefined;
  /** Glob patterns for the ends of paths. */
  readonly patterns: readonly string[];
}

const stored = (
  module: string,
  writeCount: number,
  golden: string,
  ...patterns: [string, ...string[]]
) => ({ module, writeCount, golden, patterns }) satisfies DiskWriter;

/** For a module whose files no later run of the product reads. */
const neverRead = (module: string, writeCount: number, ...patterns: readonly string[]) =>
  ({ module, writeCount, golden: undefined, patterns }) satisfies DiskWriter;

const SERVER = "3.0.0/server";
const CLIENTS = "3.0.0/clients";
const FOLLOWER = "3.0.0/follower";
const DAMAGED = "3.0.0/damaged-server";
const IMPORTED = "3.0.0/imported-from-consul";
const SECURE = "3.0.0/secure-directory";
const AUTHORITIES = "3.0.0/authorities";
const APPS = "3.0.0/apps";
const SEGMENTS = "raft/wal/*.wal";

// oxfmt-ignore
export const DISK_WRITERS: readonly DiskWriter[] = [
  // The data directory of any agent.
  stored("config/data-format", 1, SERVER, "data-format"),
  stored("agent/identity/node-info", 1, CLIENTS, "c1/node-id"),
  stored("agent/identity/tokens", 1, SERVER, "acl-tokens.json"),
  stored("agent/identity/expected-file", 1, SERVER, "expected/{raft,*.keyring,*.json}"),
  stored("agent/local/disk-registration-store", 8, SERVER, "services/*", "services/configs/*", "checks/*",
    "checks/state/*", "expected/checks/*", "exposed-ports.json", "sidecar-ports.json"),
  stored("agent/pools/keyring-file", 2, SERVER, "serf/unconfirmed.keyring"),
  stored("gossip/serf/internal-queries", 1, SERVER, "serf/local.keyring", "serf/remote.keyring"),
  stored("gossip/serf/snapshot", 3, FOLLOWER, "serf/local.snapshot", "serf/remote.snapshot"),

  // The data directory of a client agent.
  stored("agent/auto-config/stored-certificate", 1, CLIENTS, "auto-encrypt.json"),
  stored("agent/auto-config/stored-response", 1, CLIENTS, "auto-config.json"),
  stored("agent/pools/restored-cluster-file", 1, "4.0.0/restored", "serf/restored-cluster"),
  stored("agent/calls/cache-file", 1, CLIENTS, "agent-cache.json"),
  stored("platform/saved-file", 2, "4.0.0/lookups", "lookups.json"),

  // The data directory of a server.
  stored("agent/start/last-seen", 1, SERVER, "server_metadata.json"),
  stored("agent/pools/cluster-file", 3, FOLLOWER, "raft/cluster-id"),
  stored("config/raft-node-id", 1, SERVER, "raft/node-id"),
  stored("raft/last-contact", 1, FOLLOWER, "raft/last-contact.json"),
  stored("raft/repair/damage-mark", 1, DAMAGED, "raft/damage{,-copy}.json"),
  stored("raft/repair/known-voters", 1, DAMAGED, "raft/voters.json"),
  stored("raft/repair/voting-partner", 1, DAMAGED, "raft/partner.json"),
  stored("raft/snapshots/snapshot-store", 6, SERVER, "raft/snapshots/*/meta.json", "raft/snapshots/*/state.bin"),
  stored("raft/wal/hard-state", 1, SERVER, "raft/wal/hard-state"),
  stored("raft/wal/manifest", 1, SERVER, "raft/wal/manifest"),
  stored("raft/wal/recover-segments", 1, SERVER, SEGMENTS),
  stored("raft/wal/segment-chain", 2, SERVER, SEGMENTS),
  stored("server/history/journal-files", 2, SERVER, "history/catalog-*.journal", "history/keys-*.journal",
    "history/configuration-*.journal"),
  stored("server/history/purger", 1, "4.0.0/purged", "purges.json"),
  stored("server/usage/server-usage", 1, SERVER, "usage.jsonl"),
  stored("server/import/consul-data-dir", 2, IMPORTED, "raft/raft.db"),

  // Snapshots and backups.
  stored("cli/snapshot/save", 1, SERVER, "saved.snap"),
  stored("server/backup/backup-storage", 1, SERVER, "backups/*.snap"),
  stored("cli/secure/push/save-backup", 2, SERVER, "backups/*.snap"),
  stored("server/backup/backup-storage", 1, "4.0.0/encrypted-backup", "backups/*.snap.age", "{operator,authority}/backup-key.txt"),

  // The files of `run` and `forward`.
  stored("cli/run/settings-directory", 4, APPS, "settings/.rollcall-run", "settings/{mode,db/password}"),
  stored("platform/saved-file", 2, APPS, "run-*.json", "upstreams/db-*.json", "upstreams/*.query-*.json"),

  // The files of `secure` and `tls`.
  // These files are empty, and only their names, sizes and identities are read.
  neverRead("cli/secure/directory/change-directory", 3, ".awaits-tokens", ".new-*"),
  neverRead("cli/secure/directory/new-datacenter", 1, ".new-*"),
  stored("cli/secure/directory/change-directory", 3, "4.0.0/secure-record", "cluster.json", "cluster.hcl",
    "intermediate-ca-key.pem", "server/*.hcl", "nodes/*/tls/*.pem", "users/*/*"),
  stored("cli/secure/directory/change-directory", 3, SECURE, "authority/*.pem", "operator/*.pem",
    "operator/environment.sh", "{server-*,client}/agent.hcl", "tls/*.pem", "*nodes/*/node.hcl", "dc2-*/agent.hcl",
    "server-*/join-*.hcl", "auto-config/agent.hcl", "auto-config/signing-key.pem", "auto-config.hcl"),
  stored("cli/secure/add-service", 1, SECURE, "*.token"),
  stored("cli/secure/create-record", 1, SECURE, "operator/created-tokens"),
  stored("cli/secure/management-token", 1, SECURE, "operator/replaced-tokens"),
  stored("cli/secure/replace-management-token", 3, SECURE, "operator/next-token"),
  stored("cli/secure/machine/install-files", 3, CLIENTS, "web-1.d/*"),
  stored("cli/secure/machine/install-record", 1, "4.0.0/installed", "rollcall.d/.install/record", "rollcall.d/*.hcl"),
  stored("cli/tls/certificate-files", 2, AUTHORITIES, "consul-agent-ca{,-key}.pem"),

  // Copies and notes for people.
  neverRead("raft/repair/peers-json", 1, "raft/peers.info"),
  neverRead("raft/wal/segmented-wal", 1, "raft/**/damaged*/**"),
  neverRead("server/import/data-dir-import", 3, "raft/consul-backup/**"),
  neverRead("platform/log/log-file", 2, "audit/*"),
  neverRead("cli/debug", 2),
  // Output for other programs. A token file has only the secret, and exported keys only the values.
  neverRead("cli/acl/login", 1),
  neverRead("cli/agent/pid-file", 2),
  neverRead("cli/connect/envoy", 1),
  neverRead("cli/help/autocomplete", 1),
  neverRead("cli/kv/sync/export-files", 1),
  neverRead("cli/secure/machine/executable", 3),
  neverRead("cli/secure/machine/set-up-service", 1),
  // Temporary files.
  neverRead("cli/secure/machine/validate-files", 1),
  neverRead("agent/events/remote-exec", 1),
  neverRead("server/rpc-port/snapshot-endpoint", 1),
  // These modules write for the others, or only read what they open.
  neverRead("agent/local/tracked-files", 1),
  neverRead("platform/file-slices", 3),
  neverRead("platform/tracked-disk", 6),
  neverRead("raft/wal/wal-writer", 1),
  neverRead("server/import/consul-log", 1),
];
