/** Tests the common part of active checks with script checks. */
import { describe, expect, test } from "vitest";
import { MILLISECOND, SECOND } from "../encoding/go/index.ts";
import type { CheckDefinition } from "../model/index.ts";
import type { TlsOptions } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { start } from "./testkit.ts";
import { Timetable } from "./timetable.ts";

const platformWith = (exitCodes: readonly number[]) => {
  const platform = simPlatform({ seed: 1 });
  let runs = 0;
  platform.processes.register("probe", ({ print }) => {
    const code = exitCodes[Math.min(runs, exitCodes.length - 1)] ?? 0;
    runs += 1;
    print(`run ${runs}`);
    return code;
  });
  return platform;
};

describe("an active check", () => {
  test("confirms a status from before a restart within a second, and then spreads its runs again", async () => {
    const platform = platformWith([2]);
    const options = { timetable: new Timetable(platform, platform.random), isUnconfirmed: true };
    const delays = { Interval: 60 * SECOND, InitialDelay: 60 * SECOND, StartPeriod: 60 * SECOND };
    const runs = Array.from({ length: 20 }, () =>
      start(platform, { ScriptArgs: ["probe"], ...delays }, options),
    );
    const countWith = (count: number): number =>
      runs.filter(({ reports }) => reports.length === count).length;
    await platform.clock.run(1_100);
    expect(countWith(0)).toBe(0);
    await platform.clock.run(30_000);
    expect(Math.min(countWith(1), countWith(2))).toBeGreaterThanOrEqual(8);
    for (const run of runs) run[Symbol.dispose]();
  });

  test("reports every result that passes the thresholds, and logs as Consul does", async () => {
    const platform = platformWith([0, 0, 2, 2, 1, 0]);
    using run = start(platform, {
      ScriptArgs: ["probe"],
      SuccessBeforePassing: 2,
      FailuresBeforeCritical: 2,
    });
    await platform.clock.run(6_000);
    expect(run.reports).toStrictEqual([
      "passing: run 1",
      "passing: run 2",
      "critical: run 4",
      "passing: run 6",
    ]);
    expect(run.log).toStrictEqual([
      "DEBUG Check status updated check=c status=passing",
      "DEBUG Check status updated check=c status=passing",
      "WARN Check failed but has not reached failure threshold check=c status=critical failure_count=1 failure_threshold=2",
      "WARN Check is now critical check=c",
      "WARN Check passed but has not reached success threshold check=c status=warning success_count=1 success_threshold=2",
      "DEBUG Check status updated check=c status=passing",
    ]);
  });

  test("raises an interval below one second, with a warning", async () => {
    const platform = platformWith([0]);
    using run = start(platform, { ScriptArgs: ["probe"], Interval: MILLISECOND });
    await platform.clock.run(10_000);
    expect(run.reports).toHaveLength(10);
    expect(run.log[0]).toBe("WARN check has interval below minimum check=c minimum_interval=1s");
  });

  test("does not run at the same time as checks that start together with it", async () => {
    const platform = platformWith([0]);
    const origin = platform.clock.now();
    const firstRuns = new Set<number>();
    const timetable = new Timetable(platform, platform.random);
    const running = Array.from({ length: 20 }, (_, at) =>
      start(
        platform,
        { ScriptArgs: ["probe"], Interval: 10 * SECOND },
        {
          timetable,
          checkId: `c${at}`,
          report: () => firstRuns.add(platform.clock.now() - origin),
        },
      ),
    );
    await platform.clock.run(9_999);
    expect(firstRuns.size).toBe(20);
    expect(Math.max(...firstRuns) - Math.min(...firstRuns)).toBeGreaterThan(5_000);
    for (const each of running) each[Symbol.dispose]();
  });

  test("runs first after the initial delay, then after each interval", async () => {
    const platform = platformWith([0]);
    using run = start(platform, {
      ScriptArgs: ["probe"],
      Interval: 10 * SECOND,
      InitialDelay: 25 * SECOND,
    });
    await platform.clock.run(24_999);
    expect(run.reports).toStrictEqual([]);
    await platform.clock.run(1);
    expect(run.reports).toStrictEqual(["passing: run 1"]);
    await platform.clock.run(9_999);
    expect(run.reports).toHaveLength(1);
    await platform.clock.run(1);
    expect(run.reports).toHaveLength(2);
  });

  // Runs are at 1 s, 2 s and so on; the period ends at 3.5 s.
  test.each<[string, number[], Partial<CheckDefinition>, string[]]>([
    ["ignores failures", [2, 2, 2, 2], {}, ["critical: run 4"]],
    [
      "ends with a success",
      [2, 0, 2, 0],
      {},
      ["passing: run 2", "critical: run 3", "passing: run 4"],
    ],
    [
      "ends with a warning",
      [1, 2, 2, 2],
      {},
      ["warning: run 1", "critical: run 2", "critical: run 3", "critical: run 4"],
    ],
    [
      "does not count towards the thresholds",
      [2, 0, 2, 2],
      { FailuresBeforeCritical: 2 },
      ["passing: run 2", "critical: run 4"],
    ],
  ])("start period: %s", async (_rule, exitCodes, fields, reports) => {
    const platform = platformWith(exitCodes);
    using run = start(platform, {
      ScriptArgs: ["probe"],
      StartPeriod: 3_500 * MILLISECOND,
      InitialDelay: SECOND,
      ...fields,
    });
    await platform.clock.run(4_500);
    expect(run.reports).toStrictEqual(reports);
  });

  test("becomes a warning after failures_before_warning", async () => {
    const platform = platformWith([0, 2, 2, 2]);
    using run = start(platform, {
      ScriptArgs: ["probe"],
      FailuresBeforeWarning: 2,
      FailuresBeforeCritical: 3,
    });
    await platform.clock.run(4_000);
    expect(run.reports).toStrictEqual(["passing: run 1", "warning: run 3", "critical: run 4"]);
  });

  test("reports the timeout of a process that cannot be killed, and does not start it again", async () => {
    const platform = simPlatform({ seed: 1 });
    let runs = 0;
    const stuck = {
      ...platform,
      processes: {
        run: () => {
          runs += 1;
          return new Promise<never>(() => {}); // Blocked in the kernel.
        },
      },
    };
    using run = start(stuck, { ScriptArgs: ["probe"], Timeout: 5 * SECOND });
    await platform.clock.run(60_000);
    expect(run.reports).toStrictEqual(["critical: Timed out (5s) running check"]);
    expect(runs).toBe(1);
  });

  test("logs an error thrown by report, and continues", async () => {
    const platform = platformWith([0]);
    let reports = 0;
    const log: string[] = [];
    using run = start(
      platform,
      { ScriptArgs: ["probe"] },
      {
        report: () => {
          reports += 1;
          throw new Error("a bug");
        },
      },
    );
    await platform.clock.run(3_000);
    log.push(...run.log.filter((line) => line.startsWith("ERROR")));
    expect(reports).toBe(3);
    expect(log[0]).toBe("ERROR Check could not report its result check=c error=a bug");
  });

  test.each([
    ["waiting", 0],
    ["running", 1_200],
    ["being killed", 5_950],
  ])("reports nothing and leaves no timer when disposed while %s", async (_when, atMs) => {
    const platform = simPlatform({ seed: 1 });
    const stuck = { ...platform, processes: { run: () => new Promise<never>(() => {}) } };
    const run = start(stuck, { ScriptArgs: ["probe"], Timeout: 5 * SECOND });
    await platform.clock.run(atMs);
    run[Symbol.dispose]();
    run[Symbol.dispose]();
    await platform.clock.settle();
    expect(platform.clock.timerCount).toBe(0);
    await platform.clock.run(120_000);
    expect(run.reports).toStrictEqual([]);
  });
});

/** Returns the TLS options of the connections that a check opens. */
async function tlsOf(fields: Partial<CheckDefinition>): Promise<readonly unknown[]> {
  const platform = simPlatform({ seed: 1 });
  const options: (TlsOptions | undefined)[] = [];
  const network = {
    bindDatagram: platform.network.bindDatagram.bind(platform.network),
    listen: platform.network.listen.bind(platform.network),
    exchangeDatagram: platform.network.exchangeDatagram.bind(platform.network),
    onConnectionLimit: platform.network.onConnectionLimit.bind(platform.network),
    secure: platform.network.secure.bind(platform.network),
    secureAccepted: platform.network.secureAccepted.bind(platform.network),
    resolve: platform.network.resolve.bind(platform.network),
    interfaces: platform.network.interfaces.bind(platform.network),
    isListening: platform.network.isListening.bind(platform.network),
    defaultInterface: platform.network.defaultInterface.bind(platform.network),
    sourceAddressFor: platform.network.sourceAddressFor.bind(platform.network),
    connect: (_remote: unknown, { tls }: { readonly tls?: TlsOptions }) => {
      options.push(tls);
      return Promise.reject(new Error("refused"));
    },
  };
  using _run = start({ ...platform, network }, fields);
  await platform.clock.run(1_000);
  return options;
}

const at = "127.0.0.1:1";
const h2 = { alpn: ["h2"] };
test.each<[Partial<CheckDefinition>, object | undefined]>([
  [{ HTTP: `http://${at}` }, undefined],
  [{ HTTP: `https://${at}` }, { skipVerify: false }],
  [{ HTTP: `https://${at}`, TLSSkipVerify: true }, { skipVerify: true }],
  [
    { HTTP: `https://${at}`, TLSServerName: "web" },
    { skipVerify: false, serverName: "web" },
  ],
  [{ TCP: at }, undefined],
  [
    { TCP: at, TCPUseTLS: true, TLSServerName: "web" },
    { skipVerify: false, serverName: "web" },
  ],
  [{ GRPC: at }, undefined],
  [
    { GRPC: at, GRPCUseTLS: true },
    { skipVerify: false, ...h2 },
  ],
  [
    { GRPC: at, GRPCUseTLS: true, TLSServerName: "w" },
    { skipVerify: false, serverName: "w", ...h2 },
  ],
  [{ H2PING: at }, { skipVerify: false, ...h2 }],
  [
    { H2PING: at, H2PingUseTLS: true, TLSSkipVerify: true },
    { skipVerify: true, ...h2 },
  ],
  [{ H2PING: at, H2PingUseTLS: false }, undefined],
])("uses the TLS options of %j", async (fields, expected) => {
  expect(await tlsOf(fields)).toStrictEqual([
    expected && { ...expected, acceptsWeakServers: true },
  ]);
});
