/**
 * Runs commands beside a complete agent in virtual time, and describes everything that they do as
 * text.
 */
import { X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import { PUBLIC_KEY } from "../../agent/api-parameters/testkit.ts";
import { startTestAgent } from "../../agent/testkit.ts";
import type { SimPlatform } from "../../platform/sim/index.ts";
import type { Child, ChildEnd, ChildRequest } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import type { SimAgent } from "../../agent/simulation/world.testkit.ts";

const KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const TOKEN = "5e551011-0000-4000-8000-000000000001";
/** Commands that run until they are interrupted get SIGINT after this time. */
const RUN_MS = 30_000;

const pem = (name: string): string => `-----BEGIN CERTIFICATE-----\n${name}`;
const FILES: Readonly<Record<string, string>> = {
  "/ca.pem": pem("ca-of-file"),
  "/cas/ca.pem": pem("ca-of-path"),
  "/cert.pem": pem("own-cert"),
  "/key.pem": pem("own-key"),
  "/token": "token-of-file",
  "/ca.json": '{"Provider":"consul"}',
  "/entry.hcl": 'Kind = "service-defaults" Name = "of-file"',
  "/agent.conf": 'data_dir = "/data" bind_addr = "127.0.0.1"',
  "/tmp/empty": "",
  "/keys.json": '[{"key":"a","value":""}]',
};

export interface CommandLab extends AsyncDisposable {
  /**
   * Returns the connections and requests of the command, its programs, its output, the certificates
   * that it saves, and its exit code. The program `false` fails. The program `outage` makes the
   * agent unreachable, and runs until a signal.
   *
   * @param line words with spaces between them; `NAME=value` before the command sets a variable,
   *   `$name` is the ID of a record
   */
  run(line: string, input?: Input): Promise<string>;
}
export interface Input {
  readonly args?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly stdin?: string;
}

export async function startCommandLab(): Promise<CommandLab> {
  const agent = await startTestAgent(
    `acl { enabled = true tokens { master = "root" default = "root" } } encrypt = "${KEY}" log_level = "error"`,
  );
  const { platform } = agent;
  const ids = await platform.clock.until(createRecords(agent));
  return {
    async run(line, { args = [], files = {}, stdin = "input" } = {}) {
      const words = line.replace(/\$(\w+)/g, (_, name: string) => ids[name] ?? name).split(" ");
      const start = words.findIndex((word) => !/^[A-Z_]+=/.test(word));
      const env = new Map(
        words.slice(0, start).map((word) => word.split(/=(.*)/, 2) as [string, string]),
      );
      await writeFiles(platform, files);
      await writeFiles(platform, FILES);
      return observe(platform, [...words.slice(start), ...args], env, stdin);
    },
    [Symbol.asyncDispose]: () => platform.clock.until(agent.stop()),
  };
}

async function writeFiles(
  { disk }: SimPlatform,
  files: NonNullable<Input["files"]>,
): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    if (path.lastIndexOf("/") > 0) await disk.makeDirectory(path.slice(0, path.lastIndexOf("/")));
    await disk.replace(path, Buffer.from(content, "latin1"));
  }
}

async function createRecords(agent: SimAgent): Promise<Readonly<Record<string, string>>> {
  const create = async (path: string, body: object): Promise<string> => {
    const response = await agent.request(`PUT ${path}`, body);
    return (JSON.parse(response.body) as { readonly ID: string }).ID;
  };
  const Proxy = { Config: { envoy_prometheus_bind_addr: ":9102" } };
  const web = { Name: "web", Port: 80, Connect: { SidecarService: { Proxy } } };
  await agent.put("/v1/agent/service/register", web);
  await agent.put("/v1/kv/a/b/c", "value");
  const NodeIdentities = [{ NodeName: "old", Datacenter: "dc1" }];
  await agent.put("/v1/acl/token", { AccessorID: TOKEN, NodeIdentities });
  const Config = { JWTValidationPubKeys: [PUBLIC_KEY] };
  await agent.put("/v1/acl/auth-method", { Name: "m", Type: "jwt", Config });
  const session = await create("/v1/session/create", { Checks: [], NodeChecks: [] });
  await agent.put(`/v1/kv/held/.lock?flags=3304740253564472344&acquire=${session}`);
  return {
    key: KEY,
    token: TOKEN,
    config: JSON.stringify(Config).replaceAll(" ", "\\u0020"),
    policy: await create("/v1/acl/policy", { Name: "p" }),
    role: await create("/v1/acl/role", { Name: "r" }),
    rule: await create("/v1/acl/binding-rule", {
      AuthMethod: "m",
      BindType: "role",
      BindName: "r",
    }),
  };
}

async function observe(
  machine: SimPlatform,
  args: readonly string[],
  env: ReadonlyMap<string, string>,
  stdin: string,
): Promise<string> {
  const { clock, network, disk } = machine;
  const events: string[] = [];
  const startedAt = clock.now();
  const record = (text: string): void =>
    void events.push(`${Math.floor((clock.now() - startedAt) / 1000)}s ${text}`);
  const streams: Duplex[] = [];
  let isCut = false;
  const connect: typeof network.connect = async (remote, options) => {
    record(`connect ${JSON.stringify([remote, options.tls])}`);
    const isRefused = isCut || options.tls !== undefined;
    const stream = await network.connect(isRefused ? { path: "/none" } : remote, options);
    const write = stream.write.bind(stream);
    stream.write = (chunk: string | Uint8Array, ...rest: never[]) => {
      record(Buffer.from(chunk).toString("latin1"));
      return write(chunk, ...rest);
    };
    streams.push(stream);
    return stream;
  };
  const startChild = async ({ argv, stdin: input }: ChildRequest): Promise<Child> => {
    const command = argv.join(" ");
    record(`run ${command} < ${typeof input === "string" ? input : Buffer.from(input).toString()}`);
    let end: (end: ChildEnd) => void = () => {};
    const ended = new Promise<ChildEnd>((resolve) => (end = resolve));
    isCut = command.endsWith("outage");
    if (isCut) for (const stream of streams) stream.destroy();
    else end({ kind: "exit", code: command.endsWith("false") ? 1 : 0 });
    const kill = (signal: string): void => {
      record(signal);
      end({ kind: "signal", signal });
    };
    return { pid: 4000, ended, kill, unref: () => {}, write: () => {}, endInput: () => {} };
  };
  const platform = {
    ...machine,
    host: override(machine.host, { env: (name) => env.get(name) }),
    network: override(network, { connect }),
  };
  const { host, output } = createTestHost(platform, {
    startChild,
    readStdin: () => Promise.resolve(Buffer.from(stdin, "latin1")),
    onSignal: (name, fire) => clock.after(RUN_MS, name === "SIGINT" ? fire : () => {}),
  });
  const exitCode = await clock.until(runCli(args, host));
  for (const [, path = ""] of output.stdout.matchAll(/Saved (\S+(?<!-key)\.pem)/g)) {
    const { subject, subjectAltName, validTo, raw } = new X509Certificate(
      (await disk.read(path)) ?? "",
    );
    events.push(`${subject} ${subjectAltName} until ${validTo} ${raw.toString("latin1")}`);
  }
  record(`exit ${exitCode}`);
  return [output.stdout, output.stderr, ...events].join("\n");
}

/** Replaces methods of an object that has private fields. */
const override = <T extends object>(target: T, methods: Partial<T>): T =>
  new Proxy(target, {
    get: (_, name) => {
      const value: unknown = methods[name as keyof T] ?? target[name as keyof T];
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
