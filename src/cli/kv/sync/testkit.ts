/** An agent in virtual time, with files on its disk, for the tests of `kv sync` and `kv export`. */
import { dirname } from "node:path/posix";
import { startTestAgent } from "../../../agent/testkit.ts";
import { connectPlanner } from "../../../embed/connect-planner.ts";
import { simPlatform } from "../../../platform/sim/index.ts";
import type { CliHost } from "../../base/command.ts";
import { COMMANDS } from "../../registry.ts";
import { runCli } from "../../run-cli.ts";
import { createTestHost } from "../../testkit.ts";

// Commands load their code in real time, in which `clock.until` would let their timeouts pass.
await Promise.all(
  ["kv sync", "kv export", "undo"].map(async (name) => await COMMANDS[name]?.load()),
);
await import("./export-files.ts");
const refuse = () => Promise.resolve(new Response("", { status: 403 }));
const planner = connectPlanner(refuse, simPlatform({ seed: "load" }).clock);
await planner.planUndo(1).catch(() => {});

/** Contents by the name of their key or file, with one character for each byte. */
export type Contents = Readonly<Record<string, string>>;

export const ACLS = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';

/** Starts an agent with these keys, and writes these files below `/repo`. */
export async function startSyncLab({
  keys = {},
  files = {},
  hcl = "",
}: Readonly<{ keys?: Contents; files?: Contents; hcl?: string }>) {
  const agent = await startTestAgent(`log_level = "error" ${hcl}`);
  const { platform } = agent;
  const { clock, disk } = platform;

  /** Sends a request with all permissions. Unlike `call`, it lets no virtual time pass. */
  const token = hcl.includes(ACLS) ? "root" : undefined;
  const send = (method: string, path: string, body?: unknown) =>
    agent.request(`${method} /v1/${path}`, JSON.stringify(body), token);
  const call = async <T>(...request: Parameters<typeof send>): Promise<T> =>
    JSON.parse((await clock.until(send(...request))).body || "[]") as T;

  /** Runs a command. Unlike `run`, it lets no virtual time pass. */
  const start = async (line: string, overrides: Partial<CliHost> = {}) => {
    const { host, output } = createTestHost(platform, overrides);
    const exitCode = await runCli(line.split(" "), host);
    return { exitCode, output: output.stdout + output.stderr };
  };

  await disk.makeDirectory("/repo");
  for (const [name, content] of Object.entries(files)) {
    await disk.makeDirectory(dirname(`/repo/${name}`));
    await disk.replace(`/repo/${name}`, Buffer.from(content, "latin1"));
  }
  for (const [Key, value] of Object.entries(keys)) {
    await call("PUT", "txn", [{ KV: { Verb: "set", Key, Value: btoa(value) } }]);
  }

  return {
    platform,
    request: agent.request,
    send,
    call,
    start,
    run: (...command: Parameters<typeof start>) => clock.until(start(...command)),
    /** Delays the next request that has this text, until another client has written a key. */
    writeBefore(text: string, key: string): void {
      const { network } = platform;
      const connect = network.connect.bind(network);
      network.connect = async (...args) => {
        network.connect = connect;
        const stream = await connect(...args);
        const write = stream.write.bind(stream) as (...rest: unknown[]) => boolean;
        let isWritten = false;
        stream.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
          if (!isWritten && Buffer.from(chunk).includes(text)) {
            isWritten = true;
            stream.cork();
            void send("PUT", `kv/${key}`, 7).then(() => stream.uncork());
          }
          return write(chunk, ...rest);
        };
        return stream;
      };
    },
    readKeys: async () => contentsOf(await call("GET", "kv/?recurse")),
    /** Creates a token with these rules, and returns its secret. */
    async createToken(Rules: string): Promise<string> {
      const policy = { Name: Buffer.from(Rules).toString("hex").slice(-100), Rules };
      const { ID } = await call<{ ID: string }>("PUT", "acl/policy", policy);
      return (await call<{ SecretID: string }>("PUT", "acl/token", { Policies: [{ ID }] }))
        .SecretID;
    },
    [Symbol.asyncDispose]: () => clock.until(agent.stop()),
  };
}

/** Returns the values in a response of the HTTP API. */
export const contentsOf = (entries: readonly { Key: string; Value: string | null }[]): Contents =>
  Object.fromEntries(entries.map(({ Key, Value }) => [Key, atob(Value ?? "")]));
