/** The keys that a reload changes, and its warning about the others. */
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent, writeFile } from "../testkit.ts";

async function startWithFile(hcl: string) {
  const platform = simPlatform({ seed: "reload", hostname: "n1" });
  await writeFile(platform, "/etc/a.hcl", hcl);
  const running = await startTestAgent("", { platform, argv: ["-dev", "-config-file=/etc/a.hcl"] });
  /** Returns the keys that the warning of the reload names. */
  const reload = async (next: string): Promise<string | undefined> => {
    await writeFile(platform, "/etc/a.hcl", next);
    const before = running.lines.length;
    await platform.clock.until(running.agent.reload());
    return /\[WARN\].* require an agent restart.*: keys=(.*)/.exec(
      running.lines.slice(before).join("\n"),
    )?.[1];
  };
  return Object.assign(running, { reload });
}

test("warns about the keys that need a restart, until they have their first values again", async () => {
  const first = 'domain = "a"';
  await using running = await startWithFile(first);
  const changed = 'backup { path = "/backups" } ports { grpc = 9502 } node_meta { a = "b" }';
  expect(await running.reload(changed)).toBe('"ports.grpc, backup.path, domain"');
  expect(await running.reload(changed)).toBe('"ports.grpc, backup.path, domain"');
  expect(await running.reload(first)).toBeUndefined();
});

test.each([
  ["leave_on_terminate = true", "leave_on_terminate"],
  ["raft_trailing_logs = 5", "raft_trailing_logs"],
  ['acl { tokens { initial_management = "a" } }', "acl.tokens.initial_management"],
  ['auto_encrypt { dns_san = ["a"] }', "auto_encrypt.dns_san"],
  ['datacenter = "dc1"', undefined],
  ["disable_update_check = true", undefined],
  ['acl { default_policy = "deny" tokens { agent = "a" } } log_level = "info"', undefined],
  ['tls { https { tls_min_version = "TLSv1_3" } } dns_config { node_ttl = "1s" }', undefined],
])("a reload with %s warns about: %s", async (hcl, keys) => {
  await using running = await startWithFile("");
  expect(await running.reload(hcl)).toBe(keys);
});

test("a reload changes enable_debug", async () => {
  await using running = await startWithFile("");
  const status = async () => (await running.send({ path: "/debug/pprof/cmdline" })).status;
  expect(await status()).toBe(200);
  expect(await running.reload("enable_debug = false")).toBeUndefined();
  expect(await status()).toBe(401);
});
