/** The `watches` of the configuration, in complete agents. */
import { createServer } from "node:http";
import { expect, test } from "vitest";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { pem } from "../../tls/testkit.ts";
import { startTestAgent, writeFile } from "../testkit.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";

interface Run {
  readonly argv: readonly string[];
  readonly index: string | undefined;
  readonly stdin: string;
}
/** Creates a machine with a program `handle` that records its runs. */
function machine(exitCode = 0): { platform: SimPlatform; runs: Run[] } {
  const platform = simPlatform({ seed: "watches", hostname: "n1" });
  const runs: Run[] = [];
  for (const name of ["handle", "/bin/sh", "cmd"]) {
    platform.processes.register(name, ({ argv, env, stdin, print }) => {
      runs.push({ argv, index: env["CONSUL_INDEX"], stdin: Buffer.from(stdin).toString() });
      print("done\n");
      return exitCode;
    });
  }
  return { platform, runs };
}
async function until({ platform }: SimAgent, condition: () => boolean): Promise<void> {
  for (let turns = 0; !condition(); turns++) {
    if (turns > 500) throw new Error("the condition was never met");
    await platform.clock.settle();
  }
}
const KEY_WATCH = 'watches = [{ type = "key", key = "k", args = ["handle", "it"] }]';

test("runs a program for each change, with the new value and its index", async () => {
  const { platform, runs } = machine();
  await using running = await startTestAgent(KEY_WATCH, { platform });
  await until(running, () => runs.length === 1);
  expect(runs[0]).toMatchObject({ argv: ["handle", "it"], stdin: "null\n" });
  await running.put("/v1/kv/other", "1");
  await running.put("/v1/kv/k", "1");
  await until(running, () => runs.length === 2);
  const { Key, Value, ModifyIndex } = JSON.parse(runs[1]?.stdin ?? "") as Record<string, unknown>;
  expect({ Key, Value }).toEqual({ Key: "k", Value: "MQ==" });
  expect(runs[1]?.index).toBe(String(ModifyIndex));
  expect(running.lines.filter((line) => line.includes("watch handler")).at(-1)).toMatch(
    /\[DEBUG\] agent: watch handler output: watch_handler=\[handle, it\] output="done\n"$/,
  );
});

test("watches a key with an empty segment, not the one to which its path is redirected", async () => {
  const { platform, runs } = machine();
  const watch = KEY_WATCH.replace('"k"', '"a//b"');
  await using running = await startTestAgent(watch, { platform });
  await until(running, () => runs.length === 1);
  await running.put("/v1/kv/a/b", "1");
  const set = { Verb: "set", Key: "a//b", Value: "Mg==" };
  await running.put("/v1/txn", JSON.stringify([{ KV: set }]));
  await until(running, () => runs.length === 2);
  expect(runs.map(({ stdin }) => JSON.parse(stdin))).toMatchObject([
    null,
    { Key: "a//b", Value: "Mg==" },
  ]);
  expect(running.lines.filter((line) => line.includes("Watch errored"))).toEqual([]);
});

test("logs a failing program, and runs it again at the next change", async () => {
  const { platform, runs } = machine(3);
  await using running = await startTestAgent(KEY_WATCH, { platform });
  await until(running, () => runs.length === 1);
  await running.put("/v1/kv/k", "1");
  await until(running, () => runs.length === 2);
  expect(running.lines.filter((line) => line.includes("Failed to run"))).toEqual([
    expect.stringMatching(
      /\[ERROR\] agent: Failed to run watch handler: watch_handler=\[handle, it\] error="exit status 3"$/,
    ),
    expect.anything(),
  ]);
});

test("a reload stops removed watches and starts new ones", async () => {
  const { platform, runs } = machine();
  await platform.disk.makeDirectory("/etc");
  const configure = (text: string): Promise<void> =>
    platform.disk.replace("/etc/a.hcl", new TextEncoder().encode(text));
  await configure(KEY_WATCH);
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  await using running = await startTestAgent("", { platform, argv });
  await until(running, () => runs.length === 1);
  await configure(
    'watches = [{ type = "keyprefix", prefix = "p/", handler = "echo $CONSUL_INDEX" }]',
  );
  await running.agent.reload();
  await until(running, () => runs.length === 2);
  expect(runs[1]?.argv).toEqual(["/bin/sh", "-c", "echo $CONSUL_INDEX"]);
  expect(running.lines.join("\n")).toContain("The 'handler' field in watches has been deprecated");
  await running.put("/v1/kv/k", "1");
  await running.put("/v1/kv/p/a", "1");
  await until(running, () => runs.length === 3);
  expect(JSON.parse(runs[2]?.stdin ?? "")).toMatchObject([{ Key: "p/a" }]);
  await configure("watches = [{}]");
  await expect(running.agent.reload()).rejects.toThrow("Must define a watch handler");
  await running.put("/v1/kv/p/b", "1");
  await until(running, () => runs.length === 4);
});

test("runs a handler with cmd on Windows", async () => {
  const { platform, runs } = machine();
  platform.host.os = "windows";
  const watch = 'watches = [{ type = "key", key = "k", handler = "echo %CONSUL_INDEX%" }]';
  await using running = await startTestAgent(watch, { platform });
  await until(running, () => runs.length === 1);
  expect(runs[0]?.argv).toEqual(["cmd", "/C", '"echo %CONSUL_INDEX%"']);
});

test("a reload neither restarts unchanged watches nor calls their handlers", async () => {
  const { platform, runs } = machine();
  await platform.disk.makeDirectory("/etc");
  const configure = (text: string): Promise<void> =>
    platform.disk.replace("/etc/a.hcl", new TextEncoder().encode(text));
  const watch = (key: string): string =>
    `{ type = "key", key = "${key}", args = ["handle", "${key}"] }`;
  await configure(`watches = [${watch("a")}, ${watch("b")}]`);
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  await using running = await startTestAgent("", { platform, argv });
  await until(running, () => runs.length === 2);
  await configure(`watches = [${watch("c")}, ${watch("a")}]`);
  await running.agent.reload();
  await until(running, () => runs.length === 3);
  for (const key of ["b", "a"]) await running.put(`/v1/kv/${key}`, "1");
  await until(running, () => runs.length === 4);
  expect(runs.slice(2).map(({ argv: [, key], stdin }) => [key, stdin !== "null\n"])).toEqual([
    ["c", false],
    ["a", true],
  ]);
});

test("watches a service of the agent with blocking queries on its hash", async () => {
  const { platform, runs } = machine();
  await using running = await startTestAgent(
    `watches = [{ type = "agent_service", service_id = "web-1", args = ["handle"] }]
     service { id = "web-1", name = "web", port = 80 }`,
    { platform },
  );
  await until(running, () => runs.length === 1);
  // Longer than the pause between non-blocking requests, shorter than a blocking query.
  await platform.clock.run(60_000);
  const requests = running.lines.filter((line) => line.includes("/v1/agent/service/web-1"));
  expect(requests).toHaveLength(1);
  const changed = JSON.stringify({ ID: "web-1", Name: "web", Port: 81 });
  await running.put("/v1/agent/service/register", changed);
  await until(running, () => runs.length === 2);
  expect(runs.map(({ index, stdin }) => [index, JSON.parse(stdin)])).toMatchObject([
    ["0", { ID: "web-1", Service: "web", Port: 80, ContentHash: expect.any(String) }],
    ["0", { ID: "web-1", Service: "web", Port: 81, ContentHash: expect.any(String) }],
  ]);
});

test("sends the change again if an HTTP handler redirects to another of its paths", async () => {
  const { platform } = machine();
  let received = "";
  const server = createServer((request, response) => {
    if (request.url === "/hook/") {
      request.on("data", (bytes: Buffer) => (received += String(bytes)));
    } else response.writeHead(307, { location: "/hook/" });
    response.end();
  });
  await platform.network.listen({ host: "127.0.0.9", port: 80 }, (stream) =>
    server.emit("connection", stream),
  );
  await using running = await startTestAgent(
    `watches = [{
       type = "key", key = "k", handler_type = "http"
       http_handler_config { path = "http://127.0.0.9/hook" }
     }]`,
    { platform },
  );
  await until(running, () => received !== "");
  expect(received).toBe("null\n");
});

test("calls an HTTP handler with the change, and logs its error status", async () => {
  const { platform } = machine();
  const received: { method: string; url: string; headers: unknown; body: string }[] = [];
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (bytes: Buffer) => (body += bytes.toString()));
    request.on("end", () => {
      const { method = "", url = "", headers } = request;
      received.push({ method, url, headers, body });
      response.writeHead(received.length === 1 ? 200 : 503).end("sorry");
    });
  });
  await platform.network.listen({ host: "127.0.0.9", port: 80 }, (stream) =>
    server.emit("connection", stream),
  );
  await using running = await startTestAgent(
    `watches = [{
       type = "key", key = "k", handler_type = "http"
       http_handler_config { path = "http://127.0.0.9/hook?a=1", method = "PUT", header { x-site = ["b", "c"] } }
     }]`,
    { platform },
  );
  await until(running, () => received.length === 1);
  expect(received[0]).toMatchObject({
    method: "PUT",
    url: "/hook?a=1",
    headers: { "x-site": "b, c", "content-type": "application/json", host: "127.0.0.9" },
    body: "null\n",
  });
  await running.put("/v1/kv/k", "1");
  await until(running, () => running.lines.some((line) => line.includes("failed with output")));
  expect(received[1]?.body).toContain('"Key":"k"');
  expect(running.lines.find((line) => line.includes("failed with output"))).toContain(
    'watch=http://127.0.0.9/hook?a=1 status="503 Service Unavailable" output=sorry',
  );
});

test("retries failed requests, until the agent stops", async () => {
  const { platform, runs } = machine();
  const running = await startTestAgent(
    'watches = [{ type = "nodes", datacenter = "dc9", args = ["handle"] }]',
    { platform },
  );
  const errors = () => running.lines.filter((line) => line.includes("Watch errored"));
  await until(running, () => errors().length === 1);
  expect(errors()[0]).toMatch(
    /\[ERROR\] agent\.watch\.watch: Watch errored: type=nodes error="Unexpected response code: 500 \(No path to datacenter\)" retry=5s$/,
  );
  await platform.clock.run(5000);
  await until(running, () => errors().length === 2);
  await running[Symbol.asyncDispose]();
  await platform.clock.run(60_000);
  expect([errors().length, runs.length]).toEqual([2, 0]);
});

// Nothing would stop such a watch, and it would keep the process alive.
test("a reload that is running when the agent stops starts no watch", async () => {
  const { platform } = machine();
  const { clock, disk } = platform;
  await disk.makeDirectory("/etc");
  await disk.replace("/etc/a.hcl", new Uint8Array());
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  const running = await startTestAgent("", { platform, argv });
  await disk.replace("/etc/a.hcl", new TextEncoder().encode(KEY_WATCH));
  disk.pace = () => new Promise<void>((resolve) => void clock.after(1000, resolve));
  const { agent } = running;
  const reloading = agent.reload();
  await clock.run(100);
  await clock.until(Promise.all([reloading, running[Symbol.asyncDispose]()]));
  await clock.settle();
  expect(agent.config.watches).toHaveLength(1);
  expect(clock.timerCount).toBe(0);
});

// The texts of `consul agent` 1.8.7, except for the representation of the watch.
test.each([
  ['{ type = "nodes" }', "Must define a watch handler"],
  ['{ type = "nodes", handler = "a", args = ["b"] }', "Only one watch handler allowed"],
  ['{ type = "nodes", handler_type = "z" }', "Handler type 'z' not recognized"],
  [
    '{ type = "bogus", args = ["a"] }',
    /^Failed to parse watch \(.*\): Unsupported watch type: bogus$/,
  ],
  ['{ args = ["a"] }', /^Failed to parse watch \(.*\): Watch type must be specified$/],
  ['{ type = "key", args = ["a"] }', /: Must specify a single key to watch$/],
  ['{ type = "nodes", args = ["a"], bogus = 1 }', /: Expecting bogus to be a string/],
  ['{ type = "nodes", args = ["a"], state = "x" }', /: Invalid parameters: \[state\]$/],
  [
    '{ type = "nodes", handler_type = "http" }',
    /: Handler type 'http' requires 'http_handler_config' to be set$/,
  ],
  [
    '{ type = "nodes", handler_type = "http", http_handler_config {} }',
    /: Failed to parse 'http_handler_config': Requires 'path' to be set$/,
  ],
  [
    '{ type = "nodes", handler_type = "http", http_handler_config { path = "http://a", timeout = "zz" } }',
    /: Failed to parse 'http_handler_config': Failed to parse timeout: time: invalid duration "zz"$/,
  ],
])("rejects the watch %s", async (watch, reason) => {
  await expect(startTestAgent(`watches = [${watch}]`)).rejects.toThrow(reason);
});

test("watches work with only HTTPS, client certificates, and the permissions of their tokens", async () => {
  const { platform, runs } = machine();
  for (const name of ["ca.pem", "server.pem", "server.key"]) {
    await writeFile(platform, `/tls/${name}`, pem(name));
  }
  await using running = await startTestAgent(
    `ports { http = -1, https = 8501 }
     ca_file = "/tls/ca.pem", cert_file = "/tls/server.pem", key_file = "/tls/server.key"
     verify_incoming = true
     acl { enabled = true, default_policy = "deny", tokens { initial_management = "root" } }
     watches = [
       { type = "key", key = "k", token = "root", args = ["handle", "with a token"] },
       { type = "key", key = "k", args = ["handle", "without one"] },
     ]`,
    { platform },
  );
  const isDenied = (line: string): boolean => /Watch errored.*403 \(Permission denied/.test(line);
  await until(running, () => runs.length > 0 && running.lines.some(isDenied));
  expect(runs.map(({ argv }) => argv[1])).toEqual(["with a token"]);
});

test("watches do not count as connections of local clients", async () => {
  const { platform, runs } = machine();
  const hcl = `limits { http_max_conns_per_client = 1 } ${KEY_WATCH}`;
  await using running = await startTestAgent(hcl, { platform });
  await until(running, () => runs.length === 1);
  await platform.clock.run(100);
  await running.put("/v1/kv/k", "1");
  await until(running, () => runs.length === 2);
  expect(running.lines.filter((line) => line.includes("Watch errored"))).toEqual([]);
});
