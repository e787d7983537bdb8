/**
 * `secure add-service -rotate` replaces the token of a running client, and of a running Envoy.
 *
 * @module-tag extended
 */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Client } from "@rollcall/client";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { systemRuntime } from "../../../client/src/runtime.ts";
import {
  createDirectory,
  eventually,
  Program,
  ROLLCALL,
  run,
  startDevAgent,
  tagsOf,
  type Implementation,
} from "../harness/index.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const PEMS = fileURLToPath(new URL("../../../src/tls/testdata", import.meta.url));
const HCL = `
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }
  ports { grpc_tls = 8503 }
  tls { grpc { ca_file = "${PEMS}/ca.pem", cert_file = "${PEMS}/server.pem", key_file = "${PEMS}/server.key", verify_incoming = true } }`;

/** Starts an agent, and gives the `orders` service a token file. */
async function start(implementation: Implementation) {
  const agent = await startDevAgent({ implementation, flags: [`-hcl=${HCL}`] });
  const address = `${agent.address}:8500`;
  const file = `${createDirectory()}/token`;
  const command = async (line: string): Promise<string> => {
    const result = await run([
      ROLLCALL,
      ...line.split(" "),
      `-http-addr=${address}`,
      `-token=${ROOT}`,
    ]);
    expect(result.code, result.stderr).toBe(0);
    return result.stdout;
  };
  const add = (flags: string) => command(`secure add-service orders -output=${file} ${flags}`);
  await add("-config=app/");

  return {
    host: agent.address,
    address,
    file,
    add,
    command,
    root: new Client({ address, token: ROOT }),
    rotate: async () => command(/acl token delete.*/.exec(await add("-rotate"))?.[0] ?? ""),
    [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose](),
  };
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`with ${implementation}`, { tags: tagsOf(implementation) }, () => {
    test("a client keeps its registration, settings, lock and lookups", async () => {
      await using lab = await start(implementation);
      const { root, address, file } = lab;
      await root.agent.register({ Name: "payments" });
      await root.query.create({ Name: "pay", Service: { Service: "payments" } });
      await root.kv.put("app/level", "1");
      expect(await lab.add("-calls=pay,stock")).toContain("already contains the token");

      const env = (name: string) => (name === "CONSUL_HTTP_TOKEN_FILE" ? file : undefined);
      const client = new Client({ address, runtime: { ...systemRuntime, env } });
      const { AccessorID } = (await client.call("GET /v1/acl/token/self", {})).value;
      const Rules = 'session_prefix "" { policy = "write" } key "job" { policy = "write" }';
      await root.acl.policy.create({ Name: "job", Rules });
      await lab.command(`acl token update -accessor-id=${AccessorID} -append-policy-name=job`);

      let status: "passing" | "warning" = "passing";
      const check = () => ({ status });
      await using _registration = await client.register({ Name: "orders" }, { ttl: "3s", check });
      await using config = await client.liveConfig("app/", z.object({ level: z.number() }));
      await using lock = await client.lock("job");

      await lab.rotate();
      status = "warning";
      await root.kv.put("app/level", "2");
      await eventually("the setting arrives", async () => config.value.level === 2, Boolean);
      const readWarnings = () => root.health.state("warning");
      await eventually("the check reaches the catalog", readWarnings, ({ length }) => length > 0);
      expect(lock.signal.aborted).toBe(false);
      expect((await client.query.execute("pay"))?.Nodes).toHaveLength(1);
    });

    test("an Envoy gateway keeps getting updates over mTLS", { tags: ["envoy"] }, async () => {
      await using lab = await start(implementation);
      const { root, host, address, file } = lab;
      const tls = `-ca-file=${PEMS}/ca.pem -client-cert=${PEMS}/client.pem -client-key=${PEMS}/client.key`;
      const line = `connect envoy -gateway=ingress -register -service=orders -address=${host}:8443 -admin-bind=${host}:19000 -http-addr=${address} -grpc-addr=https://${host}:8503 ${tls} -token-file=${file} -follow-token-file -- --concurrency 1`;
      await using envoy = new Program([ROLLCALL, ...line.split(" ")]);
      const readAdmin = async (path: string) =>
        (await fetch(`http://${host}:19000/${path}`)).text();
      const listenOn = async (Port: number) => {
        const Listeners = [{ Port, Services: [{ Name: `web-${Port}` }] }];
        await root.call("PUT /v1/config", {
          body: { Kind: "ingress-gateway", Name: "orders", Listeners },
        });
        await eventually(
          `Envoy listens on ${Port}`,
          () => readAdmin("listeners"),
          (text) => text.includes(`:${Port}`),
        );
      };
      await listenOn(9001);
      expect(await readAdmin("config_dump")).not.toContain(readFileSync(file, "utf8").trim());

      await lab.rotate();
      await listenOn(9002);
      expect(await envoy.kill("SIGTERM")).toBe(0);
    });
  });
}

test("a client repeats a denied request only with a new secret", async () => {
  const file = `${createDirectory()}/token`;
  const sent: unknown[] = [];
  const fetch = async (_: string, { headers }: RequestInit) => {
    sent.push(new Headers(headers).get("X-Consul-Token"));
    return new Response("ACL not found", { status: 403 });
  };
  const env = (name: string) => (name === "CONSUL_HTTP_TOKEN_FILE" ? file : undefined);
  writeFileSync(file, "old");
  const client = new Client({ runtime: { ...systemRuntime, fetch, env, nowMs: () => 0 } });

  for (const content of ["", "new\n"]) {
    writeFileSync(file, content);
    await expect(client.kv.put("a", "1", { token: "own" })).rejects.toThrow("ACL not found");
    await expect(client.kv.put("a", "1")).rejects.toThrow("ACL not found");
  }
  expect(sent).toEqual(["own", "old", "own", "old", "new"]);
});
