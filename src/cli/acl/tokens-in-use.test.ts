/**
 * Rotates and deletes tokens that are in use, with a complete agent in virtual time.
 *
 * @module-tag ci
 */
import { generateKeyPairSync, sign } from "node:crypto";
import { expect, test } from "vitest";
import type { ChildEnd, CliHost } from "../base/command.ts";
import { ACLS, startSyncLab } from "../kv/sync/testkit.ts";
import { COMMANDS } from "../registry.ts";
import { runScripted } from "../testkit.ts";
import "../../server/login/jwt.ts";

// Loading a command takes real time, during which virtual time would run out.
for (const [name, row] of Object.entries(COMMANDS)) {
  if (/^(acl .* delete|lock|watch|health|status|connect proxy)$/.test(name)) await row.load();
}

type Lab = Awaited<ReturnType<typeof startSyncLab>>;
type Created = Record<"ID" | "AccessorID" | "SecretID" | "CreateIndex", string>;

async function startLab(): Promise<Lab> {
  const lab = await startSyncLab({ hcl: ACLS });
  await lab.call("PUT", "agent/token/agent", { Token: "root" });
  return lab;
}

const answering = (answer: string): Partial<CliHost> => ({
  isInteractive: () => true,
  readLine: () => Promise.resolve(answer),
});

/** Creates a token that depends on every kind of record, and uses it. */
async function logIn({ call }: Lab) {
  const put = (kind: string, body: object) => call<Created>("PUT", `acl/${kind}`, body);
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const Config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
  const policy = await put("policy", { Name: "p", Rules: 'key "a" { policy = "read" }' });
  await put("role", { Name: "r", Policies: [{ Name: "p" }] });
  await put("auth-method", { Name: "m", Type: "jwt", Config });
  const rule = await put("binding-rule", { AuthMethod: "m", BindType: "role", BindName: "r" });

  const parts = [{ alg: "RS256" }, { iat: 1, exp: 2 ** 32 }];
  const signed = parts
    .map((one) => Buffer.from(JSON.stringify(one)).toString("base64url"))
    .join(".");
  const BearerToken = `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}`;
  const token = await call<Created>("POST", "acl/login", { AuthMethod: "m", BearerToken });
  await call("GET", `kv/a?token=${token.SecretID}`);
  return { policy, rule, token };
}

test.each([
  "token delete -accessor-id=TOKEN",
  "policy delete -name=p",
  "role delete -name=r",
  "auth-method delete -name=m",
  "binding-rule delete -id=RULE",
])("acl %s shows the users, asks a person, and only warns a script", async (given) => {
  await using lab = await startLab();
  const { rule, token } = await logIn(lab);
  const line = `acl ${given.replace("TOKEN", token.AccessorID).replace("RULE", rule.ID)} -token=root`;

  const declined = await lab.run(line, answering("no"));
  expect(declined.output).toMatch(/^Warning: .*just now.*Type "yes".*Nothing was changed/s);
  expect(declined.exitCode).toBe(1);

  let warning = "";
  const scripted = await lab.run(line, { stderr: (text) => void (warning += text) });
  expect(scripted).toEqual({ exitCode: 0, output: expect.stringMatching(/^.* successfully\n$/) });
  expect(warning).toContain("just now");
});

test("a deletion goes ahead without users, after a yes, and with -yes", async () => {
  await using lab = await startLab();
  await logIn(lab);
  await lab.call("PUT", "acl/role", { Name: "idle" });
  for (const [line, answer] of [
    ["role delete -name=idle", "no"],
    ["policy delete -name=p", "yes"],
    ["role delete -name=r -yes", "no"],
  ] as const) {
    expect((await lab.run(`acl ${line} -token=root`, answering(answer))).exitCode, line).toBe(0);
  }
});

test("an undo that deletes a policy shows its users", async () => {
  await using lab = await startLab();
  const { policy } = await logIn(lab);
  const { output } = await lab.run(`undo -token=root ${policy.CreateIndex}`);
  expect(output).toContain("Warning: this policy was used");
});

test.each([404, 500])("a script deletes a token if its usage has the status %i", async (status) => {
  const args = ["acl", "token", "delete", `-accessor-id=${"1".repeat(36)}`];
  const responses = [
    { status, body: "" },
    { status: 200, body: "true" },
  ];
  expect(await runScripted({ args, responses })).toMatchObject({ exitCode: 0, stderr: "" });
});

test("a denied token affects only its own service, and status names it", async () => {
  await using lab = await startLab();
  const register = async (Name: string) => {
    const secret = await lab.createToken(
      `node_prefix "" { policy = "read" } service "${Name}" { policy = "write" }`,
    );
    const service = { Name, Check: { TTL: "24h", Status: "passing" } };
    await lab.call("PUT", `agent/service/register?token=${secret}`, service);
    return lab.call<Created>("GET", `acl/token/self?token=${secret}`);
  };
  const [orders, payments] = [await register("orders"), await register("payments")];
  await lab.call("DELETE", `acl/token/${orders.AccessorID}`);

  // A warning leaves the outdated instance in the catalog, and a failure removes it.
  for (const change of ["warn", "fail"]) {
    await lab.call("PUT", `agent/check/${change}/service:orders`);
    await lab.platform.clock.run(180_000);

    const { output } = await lab.run("status -token=root");
    expect(output).toContain("orders: Its token is denied on");
    expect(output).not.toMatch(/payments|cannot update the catalog/);
    expect((await lab.run("health -token=root")).output).not.toContain("cannot update");
    expect((await lab.run("health -token=root payments")).exitCode).toBe(0);
    expect(await lab.call("GET", "health/service/payments?explain")).not.toHaveProperty("Unsynced");
    if (change === "fail") continue;
    expect((await lab.run("health -token=root")).output).toMatch(/orders.*token is denied/);
    expect((await lab.run("health -token=root orders")).output).toContain("orders is denied");
    expect(await lab.call("GET", "health/service/orders?explain")).toHaveProperty("Unsynced");
  }

  const members = await lab.call("GET", `agent/members?token=${payments.SecretID}`);
  expect(members).toMatchObject([{ Tags: { sync_error: "token-denied:" } }]);
});

test("lock, watch and connect proxy survive a token rotation", async () => {
  await using lab = await startLab();
  const { clock, disk } = lab.platform;
  const rotate = async () => {
    const token = await lab.call<Created>("PUT", "acl/token", {
      Policies: [{ Name: "global-management" }],
    });
    await disk.replace("/token", Buffer.from(token.SecretID));
    return token.AccessorID;
  };
  const events: string[] = [];
  const interrupts: (() => void)[] = [];
  const host: Partial<CliHost> = {
    onSignal(name, fire) {
      if (name === "SIGINT") interrupts.push(fire);
      return { [Symbol.dispose]() {} };
    },
    async startChild({ argv }) {
      let end: (result: ChildEnd) => void = () => {};
      const ended = new Promise<ChildEnd>((resolve) => (end = resolve));
      const exit = () => end({ kind: "exit", code: 0 });
      events.push(argv.at(-1) ?? "");
      if (argv.at(-1) === "handler") exit();
      const kill = () => (events.push("killed"), exit());
      return { pid: 1, ended, kill, write() {}, endInput() {}, unref() {} };
    },
  };
  const old = await rotate();
  const commands = [
    "lock -token-file=/token jobs job",
    "watch -token-file=/token -type=key -key=a handler",
    "connect proxy -token-file=/token -service=web -listen=:9001 -service-addr=:9000 -register",
  ].map((line) => lab.start(line, host));
  await clock.run(5000);

  await rotate();
  await lab.call("DELETE", `acl/token/${old}`);
  await lab.call("PUT", "kv/a", 1);
  await clock.run(700_000);
  expect(events.toSorted()).toEqual(["handler", "handler", "job"]);
  await lab.call("PUT", "agent/check/warn/web-proxy-ttl");
  await clock.run(100);
  expect(await lab.call("GET", "health/checks/web-proxy")).toMatchObject([{ Status: "warning" }]);

  for (const interrupt of interrupts) interrupt();
  for (const { output } of await clock.until(Promise.all(commands))) {
    expect(output).not.toContain("ACL not found");
  }
});
