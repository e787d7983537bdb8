/**
 * Compares with Consul 1.16 in which roles each kind of certificate works, and checks that
 * `validate` and `migrate check` predict each failure of an agent.
 *
 * To record Consul again, set `CONSUL_1_16`, `FULL_SIZE=1` and `RECORD=1`.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Report } from "../../../../src/cli/migrate/report.ts";
import { SNAPSHOT } from "../../../../src/cli/migrate/testkit.ts";
import { createDirectory, tagsOf } from "../../harness/index.ts";
import { consul, rollcall } from "./runners.ts";
import { KIND_NAMES, tryRoles, writeConfig, writeFiles, type Role } from "./try-roles.ts";

const RECORDING = new URL("testdata/consul-1.16.json", import.meta.url);
const recorded = JSON.parse(readFileSync(RECORDING, "utf8")) as Record<string, readonly Role[]>;

/** The kinds that only OpenSSL refuses. docs/migrate/differences.md lists them. */
const DIFFERENCES: Readonly<Record<string, readonly [cause: string, ...working: Role[]]>> = {
  "Go: anyExtendedKeyUsage": ["it has an extendedKeyUsage without"],
  "Go: CA renewed with another key ID": ['another version of the CA "Root"'],
  "Go: expired intermediate in the CA file": ['its CA "Middle" is valid only from'],
  "OpenSSL: CA renewed with another serial number": ['another version of the CA "Root"'],
  "OpenSSL: CA with anyExtendedKeyUsage": ['its CA "Special" has an extendedKeyUsage without'],
  "OpenSSL: CA with RSA 1024": ['its CA "Special" has a 1024-bit RSA key', "check"],
  "OpenSSL: keyUsage nonRepudiation": ["without digitalSignature"],
  "OpenSSL: keyUsage without signatures": ["without digitalSignature", "server", "check"],
  "OpenSSL: nsCertType client": ['nsCertType without "server"', "client", "command"],
  "OpenSSL: nsCertType server": ['nsCertType without "client"', "server", "check"],
  "OpenSSL: RSA 1024": ["it has a 1024-bit RSA key", "check"],
  "OpenSSL: same subject as the CA": ["same subject as its CA"],
  "OpenSSL: two CAs with one name": ['several CAs named "Root"'],
};

const NO_CHAIN = "has no chain to a CA";
/** The reported causes for the kinds that fail with Consul too. */
const SHARED_CAUSES: Readonly<Record<string, string>> = {
  "Go: expired": "it is valid only from",
  "Go: name constraint violated": "permitted subtree violation",
  "OpenSSL: CA without keyCertSign": "without keyCertSign",
  "OpenSSL: missing intermediate": NO_CHAIN,
  "OpenSSL: only a common name": "wanted to match server.dc1.consul",
  "OpenSSL: signed with SHA-1": "SHA-1",
  "OpenSSL: unknown critical extension": "unhandled critical extension",
  "PEM: commented-out issuer": NO_CHAIN,
  "PEM: encrypted key": "failed to parse private key",
  "PEM: headers": NO_CHAIN,
  "Vault: only for clients": "without serverAuth",
  "Vault: only for servers": "without clientAuth",
  "Vault: P-224": "has a P-224 key",
};

const rolesOf = (kind: string): readonly string[] => DIFFERENCES[kind]?.slice(1) ?? recorded[kind]!;

test.concurrent.for(KIND_NAMES)(
  "Consul accepts the recorded roles of %s",
  { tags: [...tagsOf("consul-1.16"), "nightly"] },
  async (kind) => {
    const roles = await tryRoles(consul, kind);
    if (process.env["RECORD"] === "1") {
      recorded[kind] = roles;
      writeFileSync(RECORDING, `${JSON.stringify(recorded, KIND_NAMES, 2)}\n`);
    }
    expect(roles).toEqual(recorded[kind]);
  },
);

test("Rollcall accepts no certificate in a role in which Consul refuses it", () => {
  for (const kind of Object.keys(DIFFERENCES)) {
    expect(recorded[kind]).toEqual(["server", "client", "command", "check"]);
  }
});

test.concurrent.for(KIND_NAMES)("Rollcall accepts the expected roles of %s", async (kind) => {
  expect(await tryRoles(rollcall, kind)).toEqual(rolesOf(kind));
});

test.for(KIND_NAMES)("validate and migrate check predict the result of %s", async (kind) => {
  const snapshot = join(createDirectory(), "backup.snap");
  writeFileSync(snapshot, SNAPSHOT);
  const files = writeFiles(kind);

  for (const role of ["server", "client"] as const) {
    const config = writeConfig(role, files);
    const validated = await rollcall.runCommand(["validate", config]);
    const args = ["migrate", "check", "-format=json", `-snapshot=${snapshot}`, config];
    const checked = await rollcall.runCommand(args);
    const reported = (JSON.parse(checked.stdout) as Report).Findings.flatMap(({ ID, Subjects }) =>
      ID === "strict-certificates" || ID === "config-errors" ? Subjects : [],
    );

    // A server is also a client of the other servers.
    if (rolesOf(kind).includes(role) && rolesOf(kind).includes("client")) {
      expect([checked.code, reported]).toEqual([0, []]);
      expect(validated.stdout).toBe("Configuration is valid!\n");
      continue;
    }

    const cause = DIFFERENCES[kind]?.[0] ?? SHARED_CAUSES[kind];
    expect(reported).not.toEqual([]);
    for (const text of reported) {
      expect(text).toContain(cause);
      expect(validated.stderr).toContain(text);
      if (kind in DIFFERENCES) expect(text).toContain(files.cert);
    }
    // Only the servers' files show whether they trust a separate CA for client agents.
    expect(checked.code).toBe(role === "client" && cause === NO_CHAIN ? 0 : 2);
  }
});
