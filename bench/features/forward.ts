/**
 * Compares `rollcall forward` and `rollcall run -upstream` with HAProxy in TCP mode, a bare Node
 * relay and a direct connection, and prints a Markdown table. Takes about three minutes. Needs a
 * build, Linux, `haproxy` and `wrk`.
 *
 *     npx node bench/features/forward.ts [ROUNDS] [SECONDS]
 *
 * Each proxy has one thread. The caller is wrk. Another HAProxy answers its small requests, and
 * this process its large ones. Each figure is the median of the rounds.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Cluster } from "../harness/cluster.ts";
import { Program, runCommand, stopAll } from "../harness/processes.ts";
import { send, waitFor } from "../harness/requests.ts";
import { median } from "../harness/statistics.ts";

const ROLLCALL = fileURLToPath(new URL("../../bin/rollcall", import.meta.url));
const [ROUNDS = 3, SECONDS = 3] = process.argv.slice(2).map(Number);
const PORTS = { small: 18_081, large: 18_082 } as const;
const HOSTS = {
  app: "127.9.0.1",
  haproxy: "127.9.0.2",
  forward: "127.9.0.3",
  run: "127.9.0.4",
  bare: "127.9.0.5",
};
const LARGE_BODY = Buffer.alloc(8_000_000);
/** The least that a relay on Node can do: it has one target, and no timeouts, retries or limits. */
const BARE_RELAY = `
  const options = { allowHalfOpen: true, noDelay: true };
  for (const port of [${Object.values(PORTS).join()}]) {
    net.createServer(options, (client) => {
      const app = net.connect({ host: "${HOSTS.app}", port, ...options });
      client.on("error", () => app.destroy());
      app.on("error", () => client.destroy());
      client.pipe(app).pipe(client);
    }).listen(port, "${HOSTS.bare}");
  }`;

const directory = mkdtempSync(join(tmpdir(), "rollcall-forward-"));
const logOf = (name: string): string => join(directory, `${name}.log`);

function startHaproxy(name: string, mode: "http" | "tcp", sections: readonly string[]): Program {
  const timeouts = ["connect", "client", "server"].map((kind) => ` timeout ${kind} 30s`);
  const lines = ["global", " nbthread 1", " maxconn 2000", "defaults", ` mode ${mode}`];
  const file = join(directory, `${name}.cfg`);
  writeFileSync(file, [...lines, ...timeouts, ...sections, ""].join("\n"));
  return new Program(["haproxy", "-db", "-f", file], logOf(name));
}

/** Returns the program of each way to reach the app; undefined for the direct one. */
async function startSubjects(agentUrl: string) {
  const services = Object.entries(PORTS);
  for (const [Name, Port] of services) {
    const body = JSON.stringify({ Name, Port, Address: HOSTS.app });
    await send(agentUrl, { method: "PUT", path: "/v1/agent/service/register", body });
  }
  const listeners = services.map(
    ([name, port]) =>
      `listen ${name}\n bind ${HOSTS.haproxy}:${port}\n balance leastconn\n server app ${HOSTS.app}:${port}`,
  );
  const upstreams = (host: string) => services.map(([name, port]) => `${name}:${host}:${port}`);
  const flags = [`-http-addr=${agentUrl}`, `-state-dir=${directory}`];
  const wrapper = ["-name=caller", ...upstreams(HOSTS.run).map((one) => `-upstream=${one}`)];

  return [
    { title: "Direct", host: HOSTS.app, program: undefined },
    { title: "HAProxy", host: HOSTS.haproxy, program: startHaproxy("haproxy", "tcp", listeners) },
    {
      title: "Bare Node relay",
      host: HOSTS.bare,
      program: new Program([process.execPath, "-e", BARE_RELAY], logOf("bare")),
    },
    {
      title: "`forward`",
      host: HOSTS.forward,
      program: new Program(
        [ROLLCALL, "forward", ...flags, ...upstreams(HOSTS.forward)],
        logOf("forward"),
      ),
    },
    {
      title: "`run -upstream`",
      host: HOSTS.run,
      program: new Program(
        [ROLLCALL, "run", ...flags, ...wrapper, "--", "sleep", "3600"],
        logOf("run"),
      ),
    },
  ];
}
type Subject = Awaited<ReturnType<typeof startSubjects>>[number];

/** Makes wrk print its totals as JSON. Its times are in microseconds. */
const REPORT_SCRIPT = join(directory, "report.lua");
writeFileSync(
  REPORT_SCRIPT,
  `function done(s, latency)
    local e = s.errors
    print(string.format('{"count":%d,"bytes":%d,"seconds":%f,"medianUs":%d,"errors":%d}', s.requests,
      s.bytes, s.duration / 1e6, latency:percentile(50), e.connect + e.read + e.write + e.status))
  end`,
);

/** Runs wrk, and samples the private memory of the subject meanwhile. */
async function load({ title, host, program }: Subject, port: number, ...flags: string[]) {
  let peakMB = 0;
  const sampler = setInterval(() => (peakMB = Math.max(peakMB, program?.privateMB() ?? 0)), 100);
  const common = ["-t1", `-d${SECONDS}s`, `-s${REPORT_SCRIPT}`];
  const output = await runCommand(["wrk", ...common, ...flags, `http://${host}:${port}/`]);
  clearInterval(sampler);

  type Field = "count" | "bytes" | "seconds" | "medianUs" | "errors";
  const totals = JSON.parse(output.slice(output.lastIndexOf("{"))) as Record<Field, number>;
  if (totals.errors > 0 || totals.count === 0) throw new Error(`${title} has failed:\n${output}`);
  return { ...totals, peakMB };
}
const loadWithConnections = (subject: Subject) =>
  load(subject, PORTS.small, "-c32", "-HConnection: close");

async function measure(subject: Subject) {
  const short = await loadWithConnections(subject);
  const large = await load(subject, PORTS.large, "-c4");
  const single = await load(subject, PORTS.small, "-c1");
  return {
    connectionsPerS: short.count / short.seconds,
    megabytesPerS: large.bytes / large.seconds / 1e6,
    roundTripMs: single.medianUs / 1000,
    peakMB: Math.max(short.peakMB, large.peakMB, single.peakMB),
  };
}
type Figures = Awaited<ReturnType<typeof measure>>;

const cluster = await new Cluster({ name: "rollcall", command: [ROLLCALL] }, directory).start();
const answer = "http-request return status 200 content-type text/plain string ok";
startHaproxy("app", "http", [`frontend app\n bind ${HOSTS.app}:${PORTS.small}\n ${answer}`]);
const largeApp = createServer((_, response) => response.end(LARGE_BODY));
await once(largeApp.listen(PORTS.large, HOSTS.app).unref(), "listening");

const rows = [];
for (const subject of await startSubjects(cluster.servers[0].url)) {
  const url = `http://${subject.host}:${PORTS.small}`;
  await waitFor(`${subject.title} answers`, () =>
    fetch(url).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  rows.push({ subject, idleMB: subject.program?.privateMB(), rounds: [] as Figures[] });
}
for (const { subject } of rows) await loadWithConnections(subject);
for (let round = 0; round < ROUNDS; round += 1) {
  for (const { subject, rounds } of rows) rounds.push(await measure(subject));
}

const [direct, haproxy] = rows;
const figure = (row: typeof direct, name: keyof Figures): number =>
  median(row?.rounds.map((round) => round[name]) ?? []);
const whole = (value: number): string => Math.round(value).toLocaleString("en-US");
const printRow = (cells: readonly string[]): void => console.log(`| ${cells.join(" | ")} |`);

printRow([
  "",
  "New connections per second",
  "MB per second",
  "Added delay",
  "Private memory, idle",
  "Private memory, peak",
]);
printRow(["---", "--:", "--:", "--:", "--:", "--:"]);
for (const row of rows) {
  const rates = (["connectionsPerS", "megabytesPerS"] as const).map((name) => {
    const share = ` (${whole((100 * figure(row, name)) / figure(haproxy, name))}%)`;
    return whole(figure(row, name)) + (row === direct || row === haproxy ? "" : share);
  });
  const addedMs = figure(row, "roundTripMs") - figure(direct, "roundTripMs");
  const peakMB = Math.max(...row.rounds.map((round) => round.peakMB));
  const costs = [`${addedMs.toFixed(2)} ms`, `${whole(row.idleMB ?? 0)} MB`, `${whole(peakMB)} MB`];
  printRow([row.subject.title, ...rates, ...(row === direct ? ["–", "–", "–"] : costs)]);
}
console.log(
  `\nPercentages are relative to HAProxy. The added delay is that of one request and its response on an open connection. All processes share ${availableParallelism()} cores.`,
);

await cluster.stop();
await stopAll();
largeApp.closeAllConnections();
rmSync(directory, { recursive: true });
