/**
 * Checks which events each log level and format reports on the console, in files and in a monitor.
 * Consul 1.16 and Rollcall must both match the same table.
 *
 * @module-tag ci
 */
import { Resolver } from "node:dns/promises";
import { describe, expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  startDevAgent,
  tagsOf,
  type AgentProcess,
} from "../../harness/index.ts";
import {
  LOG_FORMATS,
  openMonitor,
  parseEvents,
  readLogFiles,
  type LogFormat,
} from "./log-events.ts";

const LEVELS = ["trace", "debug", "info", "warn", "error"];
const REQUEST_ERROR = "error agent.http: Request error";
const EVENTS = [
  "trace agent: Check output",
  "debug agent.http: Request finished",
  "debug agent.dns: request served from client",
  "info agent: Synced check",
  "warn agent: Check is now critical",
  REQUEST_ERROR,
];

const eventsAt = (level: string): readonly string[] =>
  EVENTS.slice(EVENTS.findIndex((event) => event.startsWith(level)));

function eventsIn(log: string, format: LogFormat): readonly string[] {
  const found = parseEvents(log, format);
  return EVENTS.filter((event) => event in found);
}

/** Causes all events. The request error comes last, so a log that has it is complete. */
async function causeEvents(agent: AgentProcess): Promise<void> {
  const resolver = new Resolver();
  resolver.setServers([`${agent.address}:8600`]);
  await resolver.resolveSoa("consul");

  const check = { Name: "c", Args: ["sh", "-c", "echo broken; exit 2"], Interval: "1s" };
  await agent.request("/v1/agent/check/register", { method: "PUT", body: JSON.stringify(check) });
  await eventually(
    "the check has run",
    () => agent.request("/v1/agent/checks"),
    ({ body }) => body.includes("broken"),
  );
  await agent.request("/v1/agent/self", { method: "DELETE" });
}

async function waitForEvents(read: () => string, format: LogFormat): Promise<readonly string[]> {
  return await eventually(
    "the log is complete",
    async () => eventsIn(read(), format),
    (events) => events.includes(REQUEST_ERROR),
  );
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  const start = (...flags: string[]): Promise<AgentProcess> =>
    startDevAgent({
      implementation,
      flags: ["-hcl=disable_update_check = true", "-enable-script-checks", ...flags],
    });

  describe(implementation, { tags: tagsOf(implementation) }, () => {
    test("each monitor has its own level and format", async () => {
      await using agent = await start("-log-level=info");
      const monitors = await Promise.all(
        LEVELS.flatMap((level) =>
          LOG_FORMATS.map(async (format) => {
            const query = `loglevel=${level}${format === "json" ? "&logjson" : ""}`;
            return { level, format, read: await openMonitor(agent.address, query) };
          }),
        ),
      );
      await causeEvents(agent);

      for (const { level, format, read } of monitors) {
        expect(await waitForEvents(read, format), `${level} ${format}`).toEqual(eventsAt(level));
      }
      expect(await waitForEvents(() => agent.output, "text")).toEqual(eventsAt("info"));
    });

    for (const level of LEVELS) {
      test.for(LOG_FORMATS)(
        `the console and the log file have the ${level} level's events as %s`,
        { tags: level === "info" ? [] : ["nightly"] },
        async (format) => {
          const directory = createDirectory();
          await using agent = await start(
            `-log-level=${level}`,
            `-log-json=${format === "json"}`,
            `-log-file=${directory}/`,
          );
          await causeEvents(agent);

          for (const read of [() => agent.output, () => readLogFiles(directory)]) {
            expect(await waitForEvents(read, format)).toEqual(eventsAt(level));
            // Testcontainers and start scripts wait for this line.
            expect("info agent: Consul agent running!" in parseEvents(read(), format)).toBe(
              level !== "warn" && level !== "error",
            );
          }
        },
      );
    }
  });
}
