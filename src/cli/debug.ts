/**
 * `rollcall debug`: records the state, metrics and logs of an agent in an archive, for troubleshooting.
 * The layout of the archive and the messages are those of `consul debug` 1.8.7.
 */
import { messageOf } from "../errors/index.ts";
import { formatDuration, jsonDecoder, struct, text } from "../model/index.ts";
import { listLogFiles, pause } from "../platform/index.ts";
import { packFiles } from "../server/snapshot/index.ts";
import { createApiClient, type ApiClient } from "./api-client.ts";
import { clientFlags } from "./client-flags.ts";
import {
  abortOnSignal,
  Failure,
  readNamedFile,
  type Command,
  type CommandContext,
} from "./command.ts";
import { flag, type CommandFlags } from "./flags.ts";

const TARGETS = ["agent", "host", "cluster", "metrics", "logs", "pprof"] as const;
type Target = (typeof TARGETS)[number];
/** Files of the target pprof, and their endpoints below `/debug/pprof`. */
const PROFILES = {
  "profile.prof": "profile",
  "trace.out": "trace",
  "heap.prof": "heap",
  "goroutine.prof": "goroutine",
} as const;

const DURATION_MS = 120_000;
const INTERVAL_MS = 30_000;
const MIN_MS = { duration: 10_000, interval: 5000 } as const;
/** Maximum log size of one interval. The rest is dropped. */
const LOG_MAX_BYTES = 64 * 1024 * 1024;
const NANOSECONDS_PER_MS = 1e6;

export const debug: Command = {
  name: "debug",
  usage: `
Usage: rollcall debug [options]

  Records metrics and logs of the agent, and writes them to an archive with its
  configuration and the list of members. An interrupt ends the recording early
  and still writes the archive.

  The archive does not contain tokens, encryption keys and headers of checks. It
  can contain names of services and keys, addresses, and passwords in the URLs
  and scripts of checks.

      $ rollcall debug -duration=1m -interval=10s`,
  flags: [
    ...clientFlags,
    flag(
      "bool",
      "archive",
      "Create an archive; with -archive=false, create a directory. Default: true.",
    ),
    flag(
      "list",
      "capture",
      "Data to record: agent, host, cluster, metrics, logs or pprof. May be repeated. Default: all. pprof needs enable_debug or ACLs.",
    ),
    flag("duration", "duration", "Duration of the recording, at least 10s. Default: 2m."),
    flag("duration", "interval", "Interval between records, at least 5s. Default: 30s."),
    flag(
      "duration",
      "since",
      "Record nothing. Collect the current state, and the log files (log_file) of this time until now.",
    ),
    flag(
      "text",
      "output",
      "Path of the archive without .tar.gz, or of the directory. Default: consul-debug-<time>.",
    ),
  ],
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
  const plan = readPlan(context.flags, clock.wallMs());
  using api = await createApiClient(context);
  using interrupted = abortOnSignal(context);
  const version = await readVersion(api);
  const outputPath = plan.isArchive ? `${plan.output}.tar.gz` : plan.output;
  const duration = formatDuration(plan.durationMs * NANOSECONDS_PER_MS);
  const interval = formatDuration(plan.intervalMs * NANOSECONDS_PER_MS);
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
  const get = (path: string): Promise<string> =>
    api.fetch("GET", path, { query: [["pretty", ""]] });
  if (plan.targets.includes("agent")) await record("agent.json", get("/v1/agent/self"));
  if (plan.targets.includes("host")) await record("host.json", get("/v1/agent/host"));
  if (plan.targets.includes("cluster")) await record("cluster.json", get("/v1/agent/members"));

  if (plan.sinceMs === undefined) {
    await recordIntervals({ context, api, plan, record, stop: interrupted.signal });
  } else {
    if (plan.targets.includes("metrics")) await record("metrics.json", get("/v1/agent/metrics"));
    if (plan.targets.includes("logs")) await collectLogFiles(context, api, plan.sinceMs, record);
  }
  if (plan.isArchive) {
    const packed = new Map([...files].map(([name, bytes]) => [`${plan.output}/${name}`, bytes]));
    await disk.replace(outputPath, await packFiles(packed, clock.wallMs()));
    stdout(`Saved debug archive: ${outputPath}\n`);
    return 0;
  }
  for (const [name, bytes] of files) {
    const path = `${plan.output}/${name}`;
    await disk.makeDirectory(path.slice(0, path.lastIndexOf("/")));
    await disk.replace(path, bytes);
  }
  stdout(`Saved debug directory: ${outputPath}\n`);
  return 0;
}

interface Recording {
  readonly context: CommandContext;
  readonly api: ApiClient;
  readonly plan: Plan;
  readonly record: RecordFile;
  readonly stop: AbortSignal;
}

/** Records metrics, logs and profiles of each interval. */
async function recordIntervals({ context, api, plan, record, stop }: Recording): Promise<void> {
  const { clock } = context.platform;
  const endMs = clock.now() + plan.durationMs;
  for (let count = 1; clock.now() < endMs && !stop.aborted; count += 1) {
    const folder = Math.floor(clock.wallMs() / 1000);
    const forMs = Math.min(plan.intervalMs, endMs - clock.now());
    if (plan.targets.includes("metrics")) {
      const metrics = api.fetch("GET", "/v1/agent/metrics", { query: [["pretty", ""]] });
      await record(`${folder}/metrics.json`, metrics);
    }
    const intervalEnd = new AbortController();
    // Handles errors immediately: the agent can stop before the interval ends.
    const recordings = plan.targets.includes("logs")
      ? [record(`${folder}/consul.log`, readLog(api, intervalEnd.signal))]
      : [];
    if (plan.targets.includes("pprof")) {
      const query = [["seconds", String(Math.max(1, Math.floor(forMs / 1000)))]] as const;
      for (const [name, profile] of Object.entries(PROFILES)) {
        const path = `/debug/pprof/${profile}`;
        const reading = api.fetchBytes({ method: "GET", path, query, signal: stop });
        recordings.push(record(`${folder}/${name}`, reading));
      }
    }
    await pause(clock, forMs, stop);
    intervalEnd.abort();
    await Promise.all(recordings);
    context.stdout(`==> Capture successful (${count})\n`);
  }
}

const decodeLogging = jsonDecoder(
  struct("Self", {
    DebugConfig: struct("DebugConfig", { Logging: struct("Logging", { LogFilePath: text() }) }),
  }),
  { unknown: "ignore" },
);

/** Adds the agent's log files that contain lines of the last `sinceMs`. The agent must run on this machine. */
async function collectLogFiles(
  { platform, stderr }: CommandContext,
  api: ApiClient,
  sinceMs: number,
  record: RecordFile,
): Promise<void> {
  const { DebugConfig } = decodeLogging(await api.fetch("GET", "/v1/agent/self"));
  const { LogFilePath } = DebugConfig.Logging;
  if (LogFilePath === "") {
    stderr("==> logs are missing: the agent has no log_file\n");
    return;
  }
  const sinceNs =
    BigInt(Math.floor(platform.clock.wallMs() - sinceMs)) * BigInt(NANOSECONDS_PER_MS);
  const logs = await listLogFiles(LogFilePath, platform.disk);
  for (const { name, path, rotatedAtNs = sinceNs } of logs) {
    if (rotatedAtNs < sinceNs) continue;
    await record(`logs/${name}`, readNamedFile(path, platform.disk));
  }
}

const invalid = (reason: string): Failure =>
  new Failure(`==> Capture validation failed: ${reason}`);

/** @throws {Failure} */
function readPlan(flags: CommandFlags, nowMs: number): Plan {
  const readMs = (name: "duration" | "interval", defaultMs: number): number => {
    const ms = flags.has(name) ? flags.durationMs(name) : defaultMs;
    const minMs = MIN_MS[name];
    if (ms < minMs) throw invalid(`${name} must be longer than ${minMs / 1000}s`);
    return ms;
  };
  const durationMs = readMs("duration", DURATION_MS);
  const intervalMs = readMs("interval", INTERVAL_MS);
  const requested = flags.list("capture");
  const unknown = requested.find((name) => !(TARGETS as readonly string[]).includes(name));
  if (unknown !== undefined) throw invalid(`target not found: ${unknown}`);
  return {
    durationMs,
    intervalMs,
    sinceMs: flags.has("since") ? flags.durationMs("since") : undefined,
    targets: flags.has("capture") ? TARGETS.filter((name) => requested.includes(name)) : TARGETS,
    output: flags.text("output") || `consul-debug-${Math.floor(nowMs / 1000)}`,
    isArchive: !flags.has("archive") || flags.bool("archive"),
  };
}

const decodeSelf = jsonDecoder(struct("Self", { Config: struct("Config", { Version: text() }) }), {
  unknown: "ignore",
});

async function readVersion(api: ApiClient): Promise<string> {
  try {
    return decodeSelf(await api.fetch("GET", "/v1/agent/self")).Config.Version;
  } catch (error) {
    throw invalid(
      `error querying target agent: ${messageOf(error)}. verify connectivity and agent address`,
    );
  }
}

/** Returns the logs of the agent until `signal` aborts. */
async function readLog(api: ApiClient, signal: AbortSignal): Promise<string> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    const query = [["loglevel", "debug"]] as const;
    for await (const chunk of await api.stream({
      method: "GET",
      path: "/v1/agent/monitor",
      query,
      signal,
    })) {
      if (sizeBytes > LOG_MAX_BYTES) continue;
      sizeBytes += chunk.length;
      chunks.push(chunk);
    }
  } catch (error) {
    // If the agent has stopped, keep its last log lines.
    if (!signal.aborted && chunks.length === 0) throw error;
  }
  return Buffer.concat(chunks).toString();
}
