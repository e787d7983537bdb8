/**
 * Measures the web UI's Overview page in Chromium, against a server on loopback with ACLs. It needs
 * Linux and `npm run bundle`, takes under three minutes, and fails if a figure exceeds its budget.
 *
 *     npx node bench/features/overview.ts [SERVICE_COUNT...]
 *
 * - Usable: from the start of a navigation with an empty cache until the map has its cards.
 * - Failure: from the write of a failed check until the heading names it.
 * - Idle tab: the CPU time that an open tab adds to the server, over a minute. The servers of all
 *   sizes idle at once.
 *
 * The times are the medians of three visits.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, ROLLCALL } from "../../test/interop/harness/programs.ts";
import { openBrowser } from "../../test/interop/ui/browser.ts";
import {
  ACL_FLAG,
  geometryOf,
  MapCluster,
  numberedServices,
} from "../../test/interop/ui/map-cluster.ts";
import { Program, stopAll } from "../harness/processes.ts";

const BUDGET = { usableMs: 1500, failureMs: 2000, idlePercent: 1 };
const IDLE_MS = 60_000;
const BASELINE_MS = 20_000;
const FAILING = "service-0000";

const given = process.argv.slice(2).map(Number);
const sizes = given.length > 0 ? given : [1, 20, 300, 10_000];
const directory = mkdtempSync(join(tmpdir(), "rollcall-overview-"));
const browser = await openBrowser();

async function startServer(size: number, at: number) {
  const address = `127.0.77.${at + 1}`;
  const flags = ["-dev", "-log-level=warn", `-bind=${address}`, `-client=${address}`, ACL_FLAG];
  const program = new Program([ROLLCALL, "agent", ...flags], join(directory, `${at}.log`));
  const cluster = new MapCluster(`http://${address}:8500`);
  await eventually("ACLs work", () => cluster.send("GET acl/token/self"), Boolean);

  const names = numberedServices(size);
  await cluster.register(names);
  for (const [index, name] of names.slice(1, 300).entries()) {
    await cluster.call(names[Math.floor(index / 3)] ?? "", name);
  }
  return { size, program, cluster };
}

async function timeVisit(cluster: MapCluster) {
  await using opened = await cluster.visit(browser);
  const { page } = opened;
  const drawn = await page.waitForFunction(
    'document.querySelector(".map-card") && performance.now()',
  );
  const usableMs = Number(await drawn.jsonValue());
  const before = await geometryOf(page);

  const startMs = performance.now();
  await cluster.set(FAILING, ["critical"]);
  await page.waitForFunction(`document.querySelector("h1").textContent.includes("${FAILING}")`);
  const failureMs = performance.now() - startMs;
  const hasMoved = String(await geometryOf(page)) !== String(before);

  await cluster.set(FAILING, ["passing"]);
  return { usableMs, failureMs, hasMoved };
}

async function cpuPercent(program: Program, durationMs: number): Promise<number> {
  const before = program.exactCpuSeconds();
  await sleep(durationMs);
  return (100_000 * (program.exactCpuSeconds() - before)) / durationMs;
}

async function measureIdle(cluster: MapCluster, program: Program) {
  const opened = await cluster.visit(browser);
  await opened.page.getByRole("heading", { name: "Everything is healthy" }).waitFor();
  const withTab = await cpuPercent(program, IDLE_MS);
  await opened[Symbol.asyncDispose]();
  const withoutTab = await cpuPercent(program, BASELINE_MS);
  return {
    idlePercent: Number((withTab - withoutTab).toFixed(2)),
    withoutTabPercent: Number(withoutTab.toFixed(2)),
  };
}

const median = (values: readonly number[]): number =>
  Math.round(values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN);

try {
  const timed = [];
  for (const server of await Promise.all(sizes.map(startServer))) {
    const visits = [];
    while (visits.length < 3) visits.push(await timeVisit(server.cluster));
    timed.push({ ...server, visits });
  }

  const rows = await Promise.all(
    timed.map(async ({ size, cluster, program, visits }) => ({
      services: size,
      usableMs: median(visits.map(({ usableMs }) => usableMs)),
      failureMs: median(visits.map(({ failureMs }) => failureMs)),
      hasMoved: visits.some(({ hasMoved }) => hasMoved),
      ...(await measureIdle(cluster, program)),
    })),
  );
  console.table([...rows, { services: "budget", ...BUDGET, hasMoved: false }]);
  const figures = ["usableMs", "failureMs", "idlePercent"] as const;
  const isOver = rows.some((row) => row.hasMoved || figures.some((one) => row[one] > BUDGET[one]));
  process.exitCode = Number(isOver);
} finally {
  await browser.close();
  await stopAll();
  rmSync(directory, { recursive: true });
}
