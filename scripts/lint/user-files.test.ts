/** Keeps new code from reading a user's file without the size limit and the decoder. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** The code that reads a disk directly, by the reason why it may. */
const DIRECT_READERS = {
  "implements the reader": ["platform/", "limits/user-files.ts", "cli/base/command.ts"],
  "reads what the agent has stored": [
    "agent/auto-config/stored-",
    "agent/calls/cache-file.ts",
    "agent/identity/",
    "agent/local/disk-registration-store.ts",
    "agent/pools/keyring-file.ts",
    "agent/start/last-seen.ts",
    "config/data-format.ts",
    "gossip/serf/snapshot.ts",
    "raft/wal/",
    "server/history/",
    "server/usage/server-usage.ts",
    "server/voters/disaster-recovery.ts",
  ],
  "reads what a command has written": [
    "cli/run/settings-directory.ts",
    "cli/secure/machine/install-record.ts",
    "cli/secure/machine/local-machine.ts",
    "cli/secure/machine/set-up-service.ts",
  ],
  "only checks whether a file exists": [
    "agent/start/validate-start.ts",
    "cli/agent/pid-file.ts",
    "cli/secure/directory/cluster-directory.ts",
    "cli/secure/old-layout.ts",
    "cli/secure/rotate-backup-keys.ts",
    "cli/tls/certificate-files.ts",
  ],
  "reads the system's files": ["cli/help/autocomplete.ts", "http/routes/agent-host.ts"],
  "serves the web UI's files as they are": ["embed/embedded-agent.ts", "http/web-ui.ts"],
};

test("a file that a user supplies is read through src/limits/user-files.ts", () => {
  const allowed = Object.values(DIRECT_READERS).flat();
  const readers = globSync("**/*.ts", { cwd: join(root, "src") })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => !/\.test\.ts$|testkit/.test(path))
    .filter((path) =>
      /disk\s*\.read\(|\breadStdin\(/i.test(readFileSync(join(root, "src", path), "utf8")),
    );

  expect(readers.filter((path) => !allowed.some((start) => path.startsWith(start)))).toEqual([]);
  expect(allowed.filter((start) => !readers.some((path) => path.startsWith(start)))).toEqual([]);
});
