/** `rollcall secure install` on a machine that already has files. */
import { expect, test, vi } from "vitest";
import { writeFile } from "../../../agent/testkit.ts";
import { RollcallError } from "../../../errors/index.ts";
import type { Disk } from "../../../platform/index.ts";
import { simPlatform } from "../../../platform/sim/index.ts";
import { encodeMachineFiles } from "../machine-files.ts";
import { installOn } from "../testkit.ts";
import { describeDifference, hideSecretsInOutput } from "./settings-text.ts";

const DIR = "/etc/rollcall.d";
const AGENT = 'external_check_targets = []\nacl { tokens { agent = "s3cret" } }\n';
const EDITED = AGENT.replace("[]", '["10.0.0.0/8"]').replace("s3cret", "0ther");
const [KEY_A, KEY_B] = ["a".repeat(64), "b".repeat(64)];

function createMachine() {
  const platform = simPlatform({ seed: 2 });
  const install = (texts: Record<string, string>, flags: string[] = [], isComplete = true) => {
    const files = new Map(Object.entries(texts));
    return installOn(platform, encodeMachineFiles({ configDir: DIR, files, isComplete }), flags);
  };
  const write = (path: string, text: string) => writeFile(platform, `${DIR}/${path}`, text);
  const read = async (path: string) =>
    Buffer.from((await platform.disk.read(`${DIR}/${path}`)) ?? "").toString();
  const readAll = async () => {
    const files = (await platform.disk.list(DIR))?.filter(({ kind }) => kind === "file") ?? [];
    const texts = files.map(async ({ name }) => [name, await read(name)] as const);
    return Object.fromEntries(await Promise.all(texts));
  };
  return { platform, install, write, read, readAll };
}

test("refuses to replace an edited file without -force, and shows the edit", async () => {
  const { install, write, read, readAll } = createMachine();
  await install({ "agent.hcl": AGENT });
  await write("agent.hcl", EDITED);

  const next = { "agent.hcl": AGENT, "more.hcl": "" };
  const { exitCode, stderr } = await install(next);
  expect([exitCode, await readAll()]).toEqual([1, { "agent.hcl": EDITED }]);
  expect(stderr).toBe(`Changes to agent.hcl:
  - external_check_targets = "10.0.0.0/8"
  - acl.tokens.agent = (hidden)
  + acl.tokens.agent = (hidden)
/etc/rollcall.d/agent.hcl was edited on this machine. Move the change to the secure directory, or discard it. Then pass -force.
Nothing was installed.
`);

  expect((await install(next, ["-force"])).exitCode).toBe(0);
  expect([await readAll(), await read(".install/agent.hcl.replaced")]).toEqual([next, EDITED]);
});

test("accepts an edit that the directory has too", async () => {
  const { install, write } = createMachine();
  await install({ "agent.hcl": AGENT });
  await write("agent.hcl", EDITED);
  expect((await install({ "agent.hcl": EDITED })).exitCode).toBe(0);
  expect((await install({ "agent.hcl": AGENT })).exitCode).toBe(0);
});

test.each([
  ["delete an edited file", "old.hcl", {}],
  ["replace the machine's own file", "own.hcl", { "own.hcl": "" }],
])("refuses to %s", async (_, path, more) => {
  const { install, write, read } = createMachine();
  await install({ "agent.hcl": AGENT, "old.hcl": "" });
  await write(path, "ui = true");
  expect((await install({ "agent.hcl": AGENT, ...more })).exitCode).toBe(1);
  expect(await read(path)).toBe("ui = true");
});

test("on a machine from 3.0.0, shows and keeps what it replaces, and deletes bootstrap.hcl", async () => {
  const { install, write, read, readAll } = createMachine();
  await write("agent.hcl", EDITED);
  await write("bootstrap.hcl", "bootstrap_expect = 3\n");
  await write("web.hcl", "");
  const { stdout } = await install({ "agent.hcl": AGENT });
  expect(stdout).toMatch(/Deleted bootstrap.hcl\nKept web.hcl\n.*agent.hcl:\n.*10.0.0.0\/8/);
  expect(await readAll()).toEqual({ "agent.hcl": AGENT, "web.hcl": "" });
  expect(await read(".install/agent.hcl.replaced")).toBe(EDITED);
});

test("deletes the files that it installed earlier, unless the input is only a part", async () => {
  const { install, readAll } = createMachine();
  await install({ "agent.hcl": AGENT, "old.hcl": "" });
  await install({ "tls/ca.pem": "" }, [], false);
  expect(Object.keys(await readAll())).toEqual(["agent.hcl", "old.hcl"]);
  expect((await install({ "agent.hcl": AGENT })).stdout).toContain("Deleted old.hcl, tls/ca.pem");
});

test("an outdated directory revokes no fewer keys, even with -force", async () => {
  const { install, readAll } = createMachine();
  const revoking = (...keys: string[]) => ({ "a.hcl": `revoked_keys = ${JSON.stringify(keys)}` });
  await install(revoking(KEY_A, KEY_B));
  for (const files of [revoking(KEY_A), { "b.hcl": "" }]) {
    await install(files, ["-force"]);
    const texts = Object.values(await readAll()).join("");
    expect(texts.match(/\w{64}/g)?.toSorted()).toEqual([KEY_A, KEY_B]);
  }
  await install(revoking(KEY_A, KEY_B));
  expect(await readAll()).toEqual(revoking(KEY_A, KEY_B));
});

test("after a power loss at any step, an install of other files needs no -force", async () => {
  for (let step = 1, isInterrupted = true; isInterrupted; step += 1) {
    const { platform, install, readAll } = createMachine();
    await install({ "a.hcl": "# 1", "b.hcl": "# 1", "old.hcl": "" });
    let count = 0;
    const failure = new RollcallError("disk/failed", "interrupted");
    platform.disk.pace = () => (++count >= step ? Promise.reject(failure) : Promise.resolve());
    isInterrupted = (await install({ "a.hcl": "# 2", "b.hcl": "# 2", "new.hcl": "" })).exitCode > 0;
    platform.disk.pace = () => Promise.resolve();
    platform.disk.crash();

    const last = { "a.hcl": "# 3", "b.hcl": "# 1" };
    expect([step, (await install(last)).stderr, await readAll()]).toEqual([step, "", last]);
  }
});

test("waits for the disk only after both the certificate and its key have their names", async () => {
  const { platform, install } = createMachine();
  const rename = vi.spyOn(platform.disk as Disk, "rename");
  await install({ "tls/certificate.pem": "", "a.hcl": "", "tls/key.pem": "" });
  expect(rename.mock.calls.map(([, to, options]) => [to, options?.isDurable])).toEqual([
    [`${DIR}/a.hcl`, true],
    [`${DIR}/tls/certificate.pem`, false],
    [`${DIR}/tls/key.pem`, true],
  ]);
});

test("prints no control characters from the machine's files", async () => {
  const { install, write } = createMachine();
  await write("\u001b[2J.txt", "");
  expect((await install({ "a.hcl": "" })).stdout).toContain("Kept \\u001b[2J.txt\n");
  await write("agent.hcl", "node_name = \u001b[2J");
  expect((await install({ "agent.hcl": "" })).stderr).toContain("node_name = \\u001b[2J");
});

test("deletes no file outside of the directory that a record names", async () => {
  const { install, write, read } = createMachine();
  await write("../passwd", "root");
  await write(".install/record", '{"hashes":{"../passwd":[]}}');
  expect((await install({ "a.hcl": "" }, ["-force"])).stderr).toContain("is damaged");
  expect(await read("../passwd")).toBe("root");
});

test.each([
  ["a.hcl", 'encrypt = "s3cret"'],
  ["a.hcl", 'acl { tokens { master = "s3cret" } }'],
  ["a.hcl", 'backup { secret_key = "s3cret" }'],
  ["a.hcl", 'notify { receiver "a" { url = "https://example.com/s3cret" } }'],
  ["a.hcl", 'retry_join = ["provider=aws secret_access_key=s3cret"]'],
  ["a.hcl", 'watches = [{ args = ["curl", "s3cret"] }]'],
  ["a.hcl", "connect { ca_config { private_key = <<END\ns3cret\nEND\n} }"],
  ["a.hcl", "# s3cret"],
  ["a.hcl", 'token = "s3cret'],
  ["a.json", '{"service": {"check": {"header": {"X": ["s3cret"]}}}}'],
  ["tls/key.pem", "s3cret"],
])("a difference in %s hides the secret in %s", (path, text) => {
  expect(describeDifference(path, "", text).join("\n")).not.toContain("s3cret");
});

test.each([
  "0b5f3c1e-8a41-4c7e-9d52-6e1f0a9b7c33",
  "pUqJrVyVRj5jsiYEkM/tFQ==",
  "AGE-SECRET-KEY-1QQPQ",
])("hides %s in a program's output", (secret) => {
  expect(hideSecretsInOutput(`invalid value "${secret}"`, new Map())).toBe(
    'invalid value "(hidden)"',
  );
});

test("a difference shows the values that are no secrets", () => {
  const text = 'node_meta { rack = "a" } dns_config { service_ttl { "*" = "5s" } }';
  expect(describeDifference("a.hcl", "", text)).toEqual([
    '+ node_meta.rack = "a"',
    '+ dns_config.service_ttl.* = "5s"',
  ]);
});
