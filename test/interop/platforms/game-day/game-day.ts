/**
 * Plays events against the shop while a caller places orders, and judges what the caller and the
 * operator have seen. Each event is a test, so `-t NAME` plays only some of them.
 *
 * The screenshot and the log of each event are saved in .cache/game-day, or in `SCREENSHOTS`.
 * With `RECORD=1`, a run in which all events pass writes its table to bench/GAME-DAY.md.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually } from "../../harness/index.ts";
import { Observers, VIEWS, type Sample } from "./observers.ts";
import { ShopCluster, type Order } from "./shop-cluster.ts";

const CHECKOUT = fileURLToPath(new URL("../../../..", import.meta.url));
const PAGE = join(CHECKOUT, "bench/GAME-DAY.md");
const OUTPUT = process.env["SCREENSHOTS"] ?? join(CHECKOUT, ".cache/game-day");

/** Both views must name a failure within this time. */
const REPORT_LIMIT_MS = 20_000;
/** A failure lasts at least this long, so that a view that forgets it is found. */
const FAILURE_MS = 35_000;
/** Celery looks for the jobs of dead workers only every 100 seconds. */
const JOB_LIMIT_MS = 150_000;
/** The caller's timeout. After it, each order of an event has its result. */
const ORDER_LIMIT_MS = 10_000;
const TIMEOUT_MS = 600_000;

const ARROWS = [
  "shop → postgres",
  "shop → redis",
  "web → shop",
  "worker → postgres",
  "worker → redis",
];

export interface Stage {
  readonly cluster: ShopCluster;
  /**
   * Marks the start of the failure, runs `during`, and returns once the failure has lasted long
   * enough. The event then repairs it.
   */
  readonly fail: (during?: () => Promise<unknown>) => Promise<void>;
}

export interface GameEvent {
  readonly name: string;
  readonly play: (stage: Stage) => Promise<void>;
  /** Matches the problem that names the culprit and the reason. A planned event has none. */
  readonly problem?: RegExp;
  /** Matches other problems that are true during the failure. */
  readonly effects?: RegExp;
  /** Matches a notification that the event must cause. */
  readonly message?: RegExp;
  /** Whether no server can report the dependencies during the failure. */
  readonly isMapUnknown?: true;
  /** Why orders can fail. Without a reason, none may. */
  readonly whyOrdersFail?: string;
  /** The most failed orders that this reason can explain. By default, it explains any number. */
  readonly failedMax?: number;
}

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const within = <T extends { atMs: number }>(all: readonly T[], { fromMs, toMs }: Period): T[] =>
  all.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);

/** Declares a test for each event. The events share one cluster. */
export function playGameDay(tableName: string, events: readonly GameEvent[]): void {
  let cluster: ShopCluster | undefined;
  let observers: Observers | undefined;
  const rows: string[] = [];
  let passedCount = 0;

  beforeAll(async () => {
    mkdirSync(OUTPUT, { recursive: true });
    cluster = await ShopCluster.boot();
    try {
      await cluster.install();
      observers = await Observers.start(cluster);
    } finally {
      writeFileSync(join(OUTPUT, `${tableName}-setup.log`), await cluster.readLogs(0));
    }
  }, TIMEOUT_MS);

  afterAll(async () => {
    const table = [
      "| Event | Orders | Failed | Lost jobs | Reported after | Why orders failed |",
      "| --- | --: | --: | --: | --: | --- |",
      ...rows,
    ].join("\n");
    console.log(table);
    if (process.env["RECORD"] === "1" && passedCount === events.length) publish(tableName, table);
    await observers?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  }, TIMEOUT_MS);

  for (const event of events) {
    test(event.name, { timeout: TIMEOUT_MS }, async ({ task }) => {
      if (!cluster || !observers) throw new Error("the shop has not started");
      rows.push(await judge(event, cluster, observers));
      if (task.result?.errors === undefined) passedCount++;
    });
  }
}

/** Plays an event, checks what it has caused, and returns its row of the table. */
async function judge(event: GameEvent, cluster: ShopCluster, observers: Observers) {
  const earlierRecoveries = await observers.readRecoveries();
  const { whole, failure } = await play(event, cluster, observers);
  const orders = within(cluster.readOrders(), whole);
  const failed = orders.filter(({ id }) => id === undefined);
  const lost = await findLostJobs(cluster, orders);
  expect.soft(orders.length - failed.length, "accepted orders").toBeGreaterThan(10);
  expect.soft(lost, "lost jobs").toEqual([]);
  if (event.whyOrdersFail === undefined) expect.soft(failed, "failed orders").toEqual([]);
  expect.soft(failed.length, "failed orders").toBeLessThanOrEqual(event.failedMax ?? Infinity);
  expect.soft(await observers.readArrows(), "the map").toEqual(ARROWS);

  const messages = within(cluster.readMessages(), whole).map(({ text }) => text);
  if (event.message) expect.soft(messages.join("\n"), "notifications").toMatch(event.message);
  let reported = "Planned";
  if (failure === undefined) {
    const problems = within(observers.samples, whole).flatMap((one) => one.problems);
    expect.soft([...new Set(problems)], "problems of a planned change").toEqual([]);
    expect.soft(messages, "notifications of a planned change").toEqual([]);
    const recoveries = await observers.readRecoveries();
    const added = recoveries.filter((text) => !earlierRecoveries.includes(text));
    expect.soft(added, "resolved problems of a planned change").toEqual([]);
  } else {
    const delayMs = judgeReports(event, within(observers.samples, failure), failure);
    reported = `${Math.ceil(delayMs / 1000)} s`;
  }

  const why = failed.length > 0 ? (event.whyOrdersFail ?? "") : "";
  return `| ${[event.name, orders.length, failed.length, lost.length, reported, why].join(" | ")} |`;
}

/** Plays an event until the shop has recovered, and saves its screenshot and its log. */
async function play(event: GameEvent, cluster: ShopCluster, observers: Observers) {
  const path = join(OUTPUT, event.name.toLowerCase().replaceAll(/\W+/g, "-"));
  const takeScreenshot = () => observers.page.screenshot({ path: `${path}.png`, fullPage: true });
  const fromMs = Date.now();
  let failure: Period | undefined;
  const fail: Stage["fail"] = async (during) => {
    const startMs = Date.now();
    await Promise.all([during?.(), sleep(FAILURE_MS)]);
    failure = { fromMs: startMs, toMs: Date.now() };
    await takeScreenshot();
    if (event.isMapUnknown !== true) {
      expect.soft(await observers.readArrows(), "the map during the failure").toEqual(ARROWS);
    }
  };

  try {
    await event.play({ cluster, fail });
    await cluster.waitUntilHealthy();
    await eventually("both views are green", async () => observers.areGreen, Boolean);
    expect(failure !== undefined, "the event has a failure").toBe(event.problem !== undefined);
    if (failure === undefined) await takeScreenshot();

    // The next event starts after this wait, so its orders and problems belong to this one.
    await sleep(ORDER_LIMIT_MS);
    return { whole: { fromMs, toMs: Date.now() }, failure };
  } finally {
    const period = { fromMs, toMs: Date.now() };
    const timeline = timelineOf(cluster, within(observers.samples, period), period, failure);
    writeFileSync(`${path}.log`, `${timeline}\n\n${await cluster.readLogs(fromMs)}`);
  }
}

/** Checks the samples of a failure, and returns the time after which both views had named it. */
function judgeReports(event: GameEvent, samples: readonly Sample[], failure: Period): number {
  const isCause = (text: string) => event.problem?.test(text) === true;
  const others = samples.flatMap(({ problems }) => problems.filter((text) => !isCause(text)));
  const untrue = others.filter((text) => event.effects?.test(text) !== true);
  expect.soft([...new Set(untrue)], "problems that the event doesn't explain").toEqual([]);

  const delays = VIEWS.map((view) => {
    const own = samples.filter((one) => one.view === view);
    const firstMs = own.find(({ problems }) => problems.some(isCause))?.atMs ?? Infinity;
    const gaps = own.filter(({ atMs, problems }) => atMs > firstMs && !problems.some(isCause));
    const delayMs = firstMs - failure.fromMs;
    expect.soft(delayMs, `${view} names the failure`).toBeLessThanOrEqual(REPORT_LIMIT_MS);
    expect.soft(gaps.slice(0, 3), `${view} keeps naming the failure`).toEqual([]);
    return delayMs;
  });
  return Math.max(...delays);
}

/** Waits for the rows of the accepted orders, and returns the orders that still have none. */
async function findLostJobs(cluster: ShopCluster, orders: readonly Order[]) {
  const deadlineMs = performance.now() + JOB_LIMIT_MS;
  for (;;) {
    const stored = new Set((await cluster.sql("SELECT id, price FROM orders")).split("\n"));
    const lost = orders.filter(({ id, price }) => id && !stored.has(`${id}|${price}`));
    if (lost.length === 0 || performance.now() > deadlineMs) return lost;
    await sleep(2000);
  }
}

/** Returns the changes of the views, the failed orders and the notifications, in order of time. */
function timelineOf(
  cluster: ShopCluster,
  samples: readonly Sample[],
  period: Period,
  failure: Period | undefined,
): string {
  const changes = VIEWS.flatMap((view) =>
    samples
      .filter((one) => one.view === view)
      .map(({ atMs, problems }) => ({ atMs, text: `${view}: ${problems.join(" | ") || "green"}` }))
      .filter(({ text }, at, all) => text !== all[at - 1]?.text),
  );
  const lines = [
    ...changes,
    ...within(cluster.readMessages(), period),
    ...within(cluster.readOrders(), period).flatMap(({ atMs, error }) =>
      error === undefined ? [] : { atMs, text: `An order failed: ${error}` },
    ),
    ...(failure ? [{ atMs: failure.fromMs, text: "The failure starts" }] : []),
    ...(failure ? [{ atMs: failure.toMs, text: "The repair starts" }] : []),
  ];
  return lines
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `${new Date(atMs).toISOString().slice(11, -1)} ${text}`)
    .join("\n");
}

function publish(tableName: string, table: string): void {
  const place = new RegExp(`(<!-- recorded: ${tableName} -->\n).*?(\n<!-- end -->)`, "s");
  const page = readFileSync(PAGE, "utf8");
  expect(page).toMatch(place);
  writeFileSync(PAGE, page.replace(place, `$1\n${table}\n$2`));
}
