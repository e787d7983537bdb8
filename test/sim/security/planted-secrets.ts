/** A simulated cluster from `secure init` that uses a marked key, token and check credentials. */
import { gunzipSync } from "node:zlib";
import { expect } from "vitest";
import { startReceiver } from "../../../src/agent/notify/testkit.ts";
import { COMMANDS } from "../../../src/cli/registry.ts";
import { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { SecureMachines, SETTLE_MS } from "../../../src/cli/secure/cluster.testkit.ts";
import { initCluster } from "../../../src/cli/secure/testkit.ts";
import { query } from "../../../src/dns/testkit.ts";
import type { SimPlatform } from "../../../src/platform/sim/index.ts";

// Loading takes real time, during which virtual time would run out.
for (const [name, row] of Object.entries(COMMANDS)) {
  if (
    /^(status|health|members|info|catalog|usage|history|undo|kv|query|acl token|debug|top)\b/.test(
      name,
    )
  ) {
    await row.load();
  }
}
await import("../../../src/http/pprof.ts");

export const SECRETS = {
  key: "planted-in-a-key",
  token: "5ec2e75e-c2e7-4ec2-875e-c2e75ec2e75e",
  check: "planted-in-a-check",
};
const [SERVER, CLIENT, WEB] = ["10.0.0.1", "10.0.0.11", "10.0.0.99"];
const READER = "11111111-1111-4111-8111-111111111111";
const ACCESSOR = "22222222-2222-4222-8222-222222222222";
const READ_ALL = `acl = "read" operator = "read" keyring = "read" key "scratch" { policy = "write" }
  ${["agent", "event", "node", "query", "service", "session"].map((kind) => `${kind}_prefix "" { policy = "read" }`).join("\n")}`;
const CHECK = {
  HTTP: `http://me:${SECRETS.check}@${WEB}/health?code=${SECRETS.check}`,
  Header: { "X-Code": [SECRETS.check] },
  Body: SECRETS.check,
  Interval: "5s",
};

/** Returns the kinds of secrets in each text that has any, as plain text or in Base64. */
export function findSecrets(texts: Readonly<Record<string, string>>): Record<string, string> {
  const found = Object.entries(texts).map(([place, text]) => {
    const decoded = text.match(/[\w+/]{16,}/g)?.map((word) => Buffer.from(word, "base64"));
    const all = [text, ...(decoded ?? [])].join();
    const kinds = Object.entries(SECRETS).filter(([, secret]) => all.includes(secret));
    return [place, kinds.map(([kind]) => kind).join(" ")] as const;
  });
  return Object.fromEntries(found.filter(([, kinds]) => kinds !== ""));
}

/** Returns the unpacked contents of a machine's files, by the label and their paths. */
function filesOf(label: string, { disk }: SimPlatform, directory = "/"): Record<string, string> {
  const files = [...disk.filesBelow("/").keys()]
    .filter((path) => path.startsWith(directory))
    .map((path) => {
      const bytes = Buffer.from(disk.peek(path));
      const isPacked = bytes[0] === 0x1f && bytes[1] === 0x8b;
      return [
        `${label} ${path}`,
        (isPacked ? gunzipSync(bytes) : bytes).toString("latin1"),
      ] as const;
    });
  return Object.fromEntries(files);
}

export type PlantedCluster = Awaited<ReturnType<typeof plantSecrets>>;

export async function plantSecrets() {
  const operator = await initCluster(SERVER);
  const { platform: world, secure } = operator;
  const root = await operator.readManagementToken();
  const web = await startReceiver(world, WEB);
  const machines = new SecureMachines(operator);

  // The log level is the only setting that differs from the guides. It only adds lines.
  await operator.write(
    "secure/server-1/notify.hcl",
    `log_level = "trace"
    external_check_targets = ["${WEB}"]
    notify { token = "${READER}", receiver "ops" { url = "http://${WEB}/ops" } }`,
  );
  await machines.start(SERVER, "server-1");
  await secure("create-tokens");
  await secure("add-client", "app-1");
  await machines.start(CLIENT, "nodes/app-1");
  const [server, client] = [machines.agentAt(SERVER), machines.agentAt(CLIENT)];
  await world.clock.run(SETTLE_MS);

  const put = async (path: string, body: object | string, token = root): Promise<void> => {
    expect(await client.call(`PUT /v1/${path}`, body, token)).toMatchObject({ status: 200 });
  };
  const createToken = async (Name: string, Rules: string, fields: object): Promise<void> => {
    await put("acl/policy", { Name, Rules });
    await put("acl/token", { ...fields, Policies: [{ Name }] });
  };
  await createToken("reader", READ_ALL, { SecretID: READER });
  await createToken(
    "orders",
    `service_prefix "" { policy = "write" } node_prefix "" { policy = "read" }
    session_prefix "" { policy = "write" } key_prefix "" { policy = "write" }`,
    { SecretID: SECRETS.token, AccessorID: ACCESSOR },
  );
  await put("kv/config/orders/password", "first", SECRETS.token);
  await put("kv/config/orders/password", SECRETS.key, SECRETS.token);
  await put(
    "agent/service/register",
    {
      Name: "search",
      Checks: [CHECK, { ...CHECK, HTTP: CHECK.HTTP.replace("/health", ":81/") }],
    },
    SECRETS.token,
  );
  await put("catalog/register", {
    Node: "db-1",
    Address: WEB,
    NodeMeta: { "external-node": "true" },
    Service: { ID: "db", Service: "db" },
    Checks: [
      {
        CheckID: "db:http",
        Name: "http",
        ServiceID: "db",
        Status: "critical",
        Definition: { ...CHECK, ScriptArgs: ["check", SECRETS.check] },
      },
    ],
  });
  await client.call(
    "POST /v1/query",
    { Name: "db", Token: SECRETS.token, Service: { Service: "db" } },
    root,
  );
  const inherited = { CONSUL_HTTP_TOKEN: root };
  const wrapper = new SimWrapper({
    machine: client.platform,
    host: CLIENT,
    port: 8080,
    flags: ["-config=config/orders/", `-token=${SECRETS.token}`],
    env: inherited,
  });
  await server.send({ path: `/v1/acl/tokens?token=${SECRETS.token}` });
  await world.clock.run(60_000);

  const runAll = async (lines: readonly string[]): Promise<Record<string, string>> => {
    const outputs: Record<string, string> = {};
    for (const line of lines) {
      const { stdout, stderr } = await machines.command(CLIENT, root, ...line.split(" "));
      expect(stdout, `${line}: ${stderr}`).not.toBe("");
      outputs[line] = stdout + stderr;
    }
    return outputs;
  };

  /** Sends bytes to a port of the client agent, and returns what arrives within a second. */
  const exchange = async (port: number, request: string | Uint8Array): Promise<string> => {
    const stream = await world.clock.until(
      world.network
        .at(WEB)
        .connect({ host: CLIENT, port }, { signal: new AbortController().signal }),
    );
    let received = "";
    stream.on("data", (chunk: Buffer) => (received += chunk.toString("latin1")));
    stream.write(request);
    await world.clock.run(1000);
    stream.destroy();
    return received;
  };

  return {
    client,
    root,
    readerToken: READER,
    accessor: ACCESSOR,
    externalUrl: CHECK.HTTP,
    appEnvironment: { ...inherited, ...wrapper.apps[0]?.env },
    put,
    createToken,
    runAll,
    readStream: (path: string, token: string) =>
      exchange(8500, `GET ${path} HTTP/1.1\r\nHost: a\r\nX-Consul-Token: ${token}\r\n\r\n`),

    /** Returns what `rollcall top` prints about requests that carry the token and the value. */
    async recordTraffic(flags: string): Promise<Record<string, string>> {
      const path = `/v1/kv/busy?token=${SECRETS.token}`;
      world.clock.after(1000, () => void client.send({ method: "PUT", path, body: SECRETS.key }));
      return runAll([`top -duration=2s ${flags}`]);
    },

    /** Returns the DNS responses for all records of these names. */
    async lookUp(...names: readonly string[]): Promise<Record<string, string>> {
      const answers: Record<string, string> = {};
      for (const name of names) {
        for (const type of ["SRV", "TXT"] as const) {
          const bytes = query(`${name}.consul`, type);
          answers[`${type} ${name}`] = await exchange(
            8600,
            Uint8Array.of(0, bytes.length, ...bytes),
          );
        }
      }
      return answers;
    },

    /** Returns what the agents and the wrapper have reported to people. */
    async readReports(): Promise<Record<string, string>> {
      await runAll(["debug -duration=20s -interval=10s -output=/debug"]);
      return {
        ...filesOf("operator", world, "/debug"),
        "log of the server": server.lines.join(),
        "log of the client": client.lines.join(),
        "log of the wrapper": wrapper.log,
        notifications: JSON.stringify(web.take()),
      };
    },

    readFiles: () => ({
      ...filesOf("server", server.platform),
      ...filesOf("client", client.platform),
    }),

    async [Symbol.asyncDispose](): Promise<void> {
      wrapper.kill();
      await machines[Symbol.asyncDispose]();
    },
  };
}
