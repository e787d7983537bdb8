/**
 * `rollcall debug`: records the state, metrics and logs of an agent in an archive, for
 * troubleshooting. The layout of the archive and the messages are those of `consul debug` 1.16.
 */
import { requestOf } from "../api/index.ts";
import { messageOf } from "../errors/index.ts";
import { formatDuration, MILLISECOND } from "../encoding/go/index.ts";
import { archiveMaxBytes, readUserBytes } from "../limits/index.ts";
import { listLogFiles, makeParentDirectory, pause, secondsTimestamp } from "../platform/index.ts";
import { packFiles } from "../server/snapshot/index.ts";
import { createApiClient, type ApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { abortOnSignal, Failure, type Command, type CommandContext } from "./base/command.ts";
import { flag, type CommandFlags } from "./base/flags.ts";

const TARGETS = ["metrics", "logs", "pprof", "host", "agent", "members"] as const;
type Target = (typeof TARGETS)[number];
/** The targets that are recorded over time. */
const CHANGING: readonly Target[] = ["metrics", "logs", "pprof"];

const DURATION_MS = 300_000;
const INTERVAL_MS = 30_000;
const MIN_MS = { duration: 10_000, interval: 5000 } as const;

export const debug: Command = {
  name: "debug",
  usage: `
Usage: rollcall debug [options]

  Captures the agent's metrics and logs and saves them to an archive, along with
  its configuration and member list. If you interrupt the capture, the archive
  is still written. An existing archive with the same name is overwritten.

  The archive excludes tokens, encryption keys and the credentials of health
  checks. It may include service names, key names, addresses, and the arguments
  of watch handlers.

      $ rollcall debug -duration=1m -interval=10s`,
  flags: [
    ...clientFlags,
    flag(
      "bool",
      "archive",
      "Create an archive. Use -archive=false to create a directory instead. Default: true.",
    ),
    flag(
      "list",
      "capture",
      "Data to capture: agent, host, members, metrics, logs or pprof. May be repeated. Default: all. pprof requires enable_debug or ACLs.",
    ),
    flag("duration", "duration", "How long to capture data (at least 10s). Default: 5m."),
    flag("duration", "interval", "Time between samples (at least 5s). Default: 30s."),
    flag(
      "duration",
      "since",
      "Instead of a live capture, collect the current state and the log files (log_file) going back this far.",
    ),
    flag(
      "text",
      "output",
      "Output path for the archive (without .tar.gz) or directory. Default: consul-debug-<time>.",
    ),
  ],
  failurePrefix: "==> ",
  run,
};

interface Plan {
  readonly durationMs: number;
  readonly intervalMs: number;
  /** Age of the oldest log lines to collect, instead of a recording. */
  readonly sinceMs: number | undefined;
  readonly targets: readonly Target[];
  readonly output: string;
  readonly isArchive: boolean;
}
type Files = Map<string, Uint8Array>;
/** Adds a file to the archive. Reports a failure, and continues. */
type RecordFile = (name: string, reading: Promise<string | Uint8Array>) => Promise<void>;

async function run(context: CommandContext): Promise<number> {
  const { platform, stdout } = context;
  const { clock, disk } = platform;
  if (context.args.length > 0) throw new Failure("debug: Too many arguments provided, expected 0");
  const plan = readPlan(context.flags, clock.wallMs());
  using api = await createApiClient(context);
  using interrupted = abortOnSignal(context);
  const version = await readVersion(api);
  if ((await disk.list(plan.output)) !== undefined) {
    throw invalid(`output directory already exists: ${plan.output}`);
  }
  const outputPath = plan.isArchive ? `${plan.output}.tar.gz` : plan.output;
  const duration = formatDuration(plan.durationMs * MILLISECOND);
  const interval = formatDuration(plan.intervalMs * MILLISECOND);
  stdout(
    "==> Starting debugger and capturing static information...\n" +
      `     Agent Version: '${version}'\n          Interval: '${interval}'\n` +
      `          Duration: '${duration}'\n            Output: '${outputPath}'\n` +
      `           Capture: '${plan.targets.join(", ")}'\n`,
  );
  const files: Files = new Map();
  const index = {
    Version: 1,
    AgentVersion: version,
    Interval: interval,
    Duration: duration,
    Targets: plan.targets,
  };
  files.set("index.json", Buffer.from(JSON.stringify(index, null, "\t")));
  const record: RecordFile = async (name, reading) => {
    try {
      const content = await reading;
      files.set(name, typeof content === "string" ? Buffer.from(content) : content);
    } catch (error) {
      // An agent with problems may not respond to every request. Keep the rest.
      context.stderr(`==> ${name} is missing: ${messageOf(error)}\n`);
    }
  };
  const get = async (name: "self" | "host" | "members" | "metrics"): Promise<string> =>
    (await api.request(`GET /v1/agent/${name}`, { query: { pretty: true } })).text();
  if (plan.targets.includes("agent")) await record("agent.json", get("self"));
  if (plan.targets.includes("host")) await record("host.json", get("host"));
  if (plan.targets.includes("members")) await record("members.json", get("members"));

  if (plan.sinceMs === undefined) {
    if (plan.targets.some((target) => CHANGING.includes(target))) {
      await recordIntervals({ context, api, plan, record, stop: interrupted.signal });
    }
  } else {
    if (plan.targets.includes("metrics")) await record("metrics.json", get("metrics"));
    if (plan.targets.includes("logs")) await collectLogFiles(context, api, plan.sinceMs, record);
  }
  if (plan.isArchive) {
    const packed = new Map([...files].map(([name, bytes]) => [`${plan.output}/${name}`, bytes]));
    await disk.replace(outputPath, await packFiles(packed, clock.wallMs()));
  } else {
    for (const [name, bytes] of files) {
      const path = `${plan.output}/${name}`;
      await makeParentDirectory(disk, path);
      await disk.replace(path, bytes);
    }
  }
  stdout(`    Saved debug archive: ${outputPath}\n`);
  return 0;
}

interface Recording {
  readonly context: CommandContext;
  readonly api: ApiClient;
  readonly plan: Plan;
  readonly record: RecordFile;
  readonly stop: AbortSignal;
}

/**
 * Records the log and the CPU profile of the whole duration, and metrics and the other profiles of
 * each interval.
 */
async function recordIntervals({ context, api, plan, record, stop }: Recording): Promise<void> {
  const { clock } = context.platform;
  const { targets, durationMs, intervalMs } = plan;
  const profile = (file: string, name: string, forMs: number): Promise<void> => {
    if (!targets.includes("pprof")) return Promise.resolve();
    const query = { seconds: Math.max(1, Math.floor(forMs / 1000)) };
    const request = requestOf("GET /debug/pprof/:profile", { path: name, query, signal: stop });
    return record(file, api.fetchBytes(request));
  };
  const ended = new AbortController();
  // Each recording handles its own error immediately, because the agent can stop long before the
  // recordings are awaited.
  const recordings = [
    profile("profile.prof", "profile", durationMs),
    profile("trace.out", "trace", intervalMs),
    ...(targets.includes("logs")
      ? [record("consul.log", readLog(context, api, ended.signal))]
      : []),
  ];
  let metrics = "";
  const readMetrics = async (): Promise<string> =>
    (metrics += `${JSON.stringify((await api.request("GET /v1/agent/metrics")).json())}\n`);
  const endMs = clock.now() + durationMs;
  for (let count = 0; clock.now() < endMs && !stop.aborted; count += 1) {
    const folder = formatFileTime(clock.wallMs());
    const forMs = Math.min(intervalMs, endMs - clock.now());
    const profiles = ["heap", "goroutine"].map((name) =>
      profile(`${folder}/${name}.prof`, name, forMs),
    );
    if (targets.includes("metrics")) await record("metrics.json", readMetrics());
    await Promise.all([pause(clock, forMs, stop), ...profiles]);
    context.stdout(`==> Capture successful ${folder} (${count})\n`);
  }
  ended.abort();
  await Promise.all(recordings);
}

/** Returns a time for a file name, such as `2026-11-23T13-22-40Z`. */
const formatFileTime = (wallMs: number): string => secondsTimestamp(wallMs).replaceAll(":", "-");

/**
 * Adds the agent's log files that contain lines of the last `sinceMs`. The agent must run on this
 * machine.
 */
async function collectLogFiles(
  { platform, stderr }: CommandContext,
  api: ApiClient,
  sinceMs: number,
  record: RecordFile,
): Promise<void> {
  const { DebugConfig } = await api.call("GET /v1/agent/self");
  const { LogFilePath } = DebugConfig.Logging;
  if (LogFilePath === "") {
    stderr("==> logs are missing: the agent has no log_file\n");
    return;
  }
  const sinceNs = BigInt(Math.floor(platform.clock.wallMs() - sinceMs)) * BigInt(MILLISECOND);
  const logs = await listLogFiles(LogFilePath, platform);
  for (const { name, path, rotatedAtNs = sinceNs } of logs) {
    if (rotatedAtNs < sinceNs) continue;
    await record(
      `logs/${name}`,
      readUserBytes(platform.disk, path, archiveMaxBytes(platform.host)),
    );
  }
}

const invalid = (reason: string): Failure => new Failure(`Capture validation failed: ${reason}`);

/**
 * Reads from the flags what to record, for how long and how often.
 *
 * @throws {Failure}
 */
function readPlan(flags: CommandFlags, nowMs: number): Plan {
  const readMs = (name: "duration" | "interval", defaultMs: number): number => {
    const ms = flags.has(name) ? flags.durationMs(name) : defaultMs;
    const minMs = MIN_MS[name];
    if (ms < minMs) throw invalid(`${name} must be longer than ${minMs / 1000}s`);
    return ms;
  };
  const durationMs = readMs("duration", DURATION_MS);
  const intervalMs = readMs("interval", INTERVAL_MS);
  if (durationMs < intervalMs) {
    const [duration, interval] = [durationMs, intervalMs].map((ms) =>
      formatDuration(ms * MILLISECOND),
    );
    throw invalid(`duration (${duration}) must be longer than interval (${interval})`);
  }
  const requested = flags.list("capture").map((name) => {
    // "cluster" is the name for the members that is deprecated in Consul.
    const target = TARGETS.find((one) => one === (name === "cluster" ? "members" : name));
    if (target === undefined) throw invalid(`target not found: ${name}`);
    return target;
  });
  return {
    durationMs,
    intervalMs,
    sinceMs: flags.has("since") ? flags.durationMs("since") : undefined,
    targets: flags.has("capture") ? requested : TARGETS,
    output: flags.text("output") || `consul-debug-${formatFileTime(nowMs)}`,
    isArchive: !flags.has("archive") || flags.bool("archive"),
  };
}

async function readVersion(api: ApiClient): Promise<string> {
  try {
    return (await api.call("GET /v1/agent/self")).Config.Version;
  } catch (error) {
    throw invalid(
      `error querying target agent: ${messageOf(error)}. verify connectivity and agent address`,
    );
  }
}

/** Returns the logs of the agent until `signal` aborts. */
async function readLog(
  { stderr }: CommandContext,
  api: ApiClient,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  try {
    const request = requestOf("GET /v1/agent/monitor", { query: { loglevel: "debug" }, signal });
    for await (const chunk of await api.stream(request)) chunks.push(chunk);
  } catch (error) {
    // If the agent has stopped, keep its last log lines.
    if (!signal.aborted && chunks.length === 0) throw error;
  }
  if (!signal.aborted) {
    stderr("==> consul.log is incomplete: the connection to the agent was closed early\n");
  }
  return Buffer.concat(chunks);
}
