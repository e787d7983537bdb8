/**
 * Runs client libraries and the `consul` command with the policies of docs/develop/integrations.md,
 * on agents of Rollcall and Consul: each tool works, and needs every rule. tools-prometheus,
 * tools-haproxy and patroni test the policies of these tools.
 *
 * @module-tag nightly
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  nextAddress,
  PROGRAMS,
  run,
  tagsOf,
  type AgentProcess,
} from "../harness/index.ts";
import { putAsRoot, startAgentWithAcls, ToolToken } from "./tool-policies.ts";

/** For each line of their input, they print as JSON which operations succeed. */
const PYTHON = `
import json, sys, consul
c = consul.Consul(host=sys.argv[1])
c.http.session.headers["X-Consul-Token"] = sys.argv[2]

def register():
    return c.agent.service.register("worker", check=consul.Check.ttl("1h"))

def store():
    c.kv.put("worker/settings", "x")
    return c.kv.get("worker/settings")[1]["Value"] == b"x"

def lock():
    session = c.session.create(ttl=3600, lock_delay=0)
    acquired = c.kv.put("worker/lock", "", acquire=session)
    c.session.destroy(session)
    return acquired

def find():
    return len(c.health.service("web", passing=True)[1]) == 1

for line in sys.stdin:
    succeeded = []
    for operation in [register, store, lock, find]:
        try:
            if operation(): succeeded.append(operation.__name__)
        except consul.base.ACLPermissionDenied: pass
    print(json.dumps(succeeded), flush=True)
`;
const NODE = `
const Consul = require("consul");
const [host, token] = process.argv.slice(2);
const consul = new Consul({ host, defaults: { token } });
const operations = {
  async register() {
    await consul.agent.service.register({ name: "worker", check: { ttl: "1h" } });
    await consul.agent.check.pass({ id: "service:worker" });
    return true;
  },
  async store() {
    await consul.kv.set("worker/settings", "x");
    return (await consul.kv.get("worker/settings")).Value === "x";
  },
  async lock() {
    const { ID } = await consul.session.create({ ttl: "1h", lockdelay: "0s" });
    const acquired = await consul.kv.set({ key: "worker/lock", value: "", acquire: ID });
    await consul.session.destroy(ID);
    return acquired;
  },
  async find() {
    return (await consul.health.service({ service: "web", passing: true })).length === 1;
  },
};
require("readline").createInterface({ input: process.stdin }).on("line", async () => {
  const succeeded = [];
  for (const [name, operation] of Object.entries(operations)) {
    const isDone = await operation().catch((error) => {
      if (error.response?.statusCode !== 403) throw error;
    });
    if (isDone) succeeded.push(name);
  }
  console.log(JSON.stringify(succeeded));
});
`;
const LIBRARIES = [
  { library: "python-consul", program: PYTHON },
  { library: "node-consul", program: NODE },
];
const ALL = ["register", "store", "lock", "find"];
/** In the order of the rules on the page. */
const WITHOUT_RULE = [
  ["store", "lock", "find"],
  ["register", "find"],
  ["register", "store", "find"],
  ["register", "store", "lock"],
  ["register", "store", "lock"],
];

/** Commands of read-all.hcl, with a part of their output. */
const OUTPUT: Readonly<Record<string, string>> = {
  info: "agent:",
  "kv get worker/settings": "x",
  members: "n1",
  "catalog nodes": "n1",
  "operator raft list-peers": "leader",
  "operator autopilot get-config": "CleanupDeadServers",
  "catalog services": "web",
};

for (const [title, implementation] of [
  ["Rollcall", "rollcall"],
  ["Consul", "consul-1.16"],
] as const) {
  describe(`with an agent of ${title}`, { tags: tagsOf(implementation) }, () => {
    const address = nextAddress();
    let agent: AgentProcess;
    beforeAll(async () => {
      agent = await startAgentWithAcls({ implementation, address, name: "n1" });
      await putAsRoot(address, "/v1/agent/service/register", { Name: "web", Port: 80 });
      await putAsRoot(address, "/v1/kv/worker/settings", "x");
      await eventually(
        "the catalog has the service, and the check of its node",
        () => agent.request("/v1/health/service/web?passing"),
        ({ body }) => body.includes("serfHealth"),
      );
    });
    afterAll(() => agent[Symbol.asyncDispose]());

    for (const { library, program } of LIBRARIES) {
      test(library, { tags: [library] }, async () => {
        const token = await ToolToken.create(address, "worker");
        const file = join(createDirectory(), library);
        writeFileSync(file, program);
        const child = spawn(library, [file, address, token.secret], {
          stdio: ["pipe", "pipe", "inherit"],
        });
        const results = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
        const operate = async (): Promise<unknown> => {
          child.stdin.write("\n");
          const { value } = await results.next();
          return JSON.parse(value ?? '"the program has ended"') as unknown;
        };
        expect(await operate()).toEqual(ALL);
        for (const [i, rule] of token.rules.entries()) {
          await token.without(rule, async () => expect(await operate()).toEqual(WITHOUT_RULE[i]));
        }
        child.stdin.end();
        await once(child, "close");
      });
    }

    /** Runs `consul`, and returns whether it succeeds with this text in its output. */
    const prints = async (
      { secret }: ToolToken,
      command: readonly string[],
      text: string,
    ): Promise<boolean> => {
      const env = [`CONSUL_HTTP_ADDR=${address}:8500`, `CONSUL_HTTP_TOKEN=${secret}`];
      const { code, stdout } = await run([
        "env",
        `--chdir=${createDirectory()}`,
        ...env,
        PROGRAMS["consul-1.16"],
        ...command,
      ]);
      return code === 0 && stdout.includes(text);
    };

    test(
      "consul: commands that read need only their own rule",
      { tags: ["consul-1_16"] },
      async () => {
        const token = await ToolToken.create(address, "read-all");
        const commands = token.rules.flatMap((rule) =>
          rule.comment.split(", ").map((command) => ({ rule, command })),
        );
        expect(commands.map(({ command }) => command)).toEqual(Object.keys(OUTPUT));
        for (const { rule, command } of commands) {
          const isAllowed = () => prints(token, command.split(" "), OUTPUT[command] ?? "");
          await token.setRules([rule]);
          expect(await isAllowed(), command).toBe(true);
          await token.without(rule, async () => expect(await isAllowed(), command).toBe(false));
        }
      },
    );

    test.for([
      ["lock", ["lock", "locks/job", "echo done"], "done"],
      ["backup", ["snapshot", "save", "backup.snap"], "Saved"],
    ] as const)(
      "consul needs every rule of %s.hcl",
      { tags: ["consul-1_16"] },
      async ([policy, command, text]) => {
        const token = await ToolToken.create(address, policy);
        expect(await prints(token, command, text)).toBe(true);
        for (const rule of token.rules) {
          await token.without(rule, async () => {
            expect(await prints(token, command, text), rule.text).toBe(false);
          });
        }
      },
    );
  });
}
