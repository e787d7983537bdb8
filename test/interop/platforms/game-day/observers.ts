/**
 * Watches the cluster as an operator does, through the data machine's agent: with the Overview open
 * in Chromium, and with `rollcall status` in a loop.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import type { Topic } from "../../../../src/status/index.ts";
import { run } from "../../harness/index.ts";
import { CHROMIUM, openBrowser, openPage } from "../../ui/browser.ts";
import type { ShopCluster } from "./shop-cluster.ts";

export const VIEWS = ["Overview", "status"] as const;
export type View = (typeof VIEWS)[number];

/** The problems that a view has shown at one time. A view that is green has none. */
export interface Sample {
  readonly view: View;
  readonly atMs: number;
  readonly problems: readonly string[];
}

const ORIGIN = "http://127.0.0.1:8500";
const PAUSE_MS = { Overview: 500, status: 1500 };
const GREEN = "Everything is healthy";

/** Returns a script for the text of each row in a list of the Problems card. */
const readRows = (list: string): string =>
  `[...(document.querySelector(".overview-problems ${list}")?.querySelectorAll("li .grow") ?? [])].map(
    (row) => [...row.querySelectorAll("b, p:not(.overview-earlier)")].map((one) => one.textContent).join(": "),
  )`;

/** Returns the heading, and then the text of each open problem. */
const READ_OVERVIEW = `[
  document.querySelector("h1")?.textContent ?? "The page has no heading",
  ...${readRows("ul")},
]`;

/** Names each arrow after the cards that are closest to its ends. */
const READ_ARROWS = `[...document.querySelectorAll(".map-line")].map((line) =>
  [0, line.getTotalLength()].map((length) => {
    const { x, y } = line.getPointAtLength(length).matrixTransform(line.getScreenCTM());
    const distanceTo = (card) => {
      const { left, right, top, bottom } = card.getBoundingClientRect();
      return Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom));
    };
    const [card] = [...document.querySelectorAll(".map-card")].sort((a, b) => distanceTo(a) - distanceTo(b));
    return card.querySelector("b").textContent;
  }).join(" → "),
).sort()`;

export class Observers implements AsyncDisposable {
  readonly samples: Sample[] = [];
  readonly page: Page;
  readonly #browser: Browser;
  readonly #loops: readonly Promise<void>[];
  #isStopped = false;

  private constructor(browser: Browser, page: Page, statusCommand: readonly string[]) {
    this.#browser = browser;
    this.page = page;
    this.#loops = [
      this.#watch("Overview", () => readOverview(page)),
      this.#watch("status", () => readStatus(statusCommand)),
    ];
  }

  static async start(cluster: ShopCluster): Promise<Observers> {
    const token = await cluster.operate("echo $CONSUL_HTTP_TOKEN");
    const launcher = join(cluster.machines.box.home, "chromium.sh");
    const words = cluster.besideAgent([CHROMIUM]).map((word) => `'${word}'`);
    writeFileSync(launcher, `#!/bin/sh\nexec ${words.join(" ")} "$@"\n`, { mode: 0o755 });

    const browser = await openBrowser(launcher);
    const { page } = await openPage(browser, ORIGIN, { reducedMotion: "reduce" });
    await page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
    await page.goto(`${ORIGIN}/ui/`);
    await page.getByRole("heading", { name: GREEN }).waitFor();

    const status = cluster.besideAgent(["rollcall", "status", "-format=json", `-token=${token}`]);
    return new Observers(browser, page, status);
  }

  /** Returns the arrows of the Overview's map, such as `web → shop`, in alphabetical order. */
  readArrows(): Promise<readonly string[]> {
    return this.page.evaluate(READ_ARROWS);
  }

  /** Returns the Overview's resolved problems, such as `shop recovered: Degraded for 9 s`. */
  readRecoveries(): Promise<readonly string[]> {
    return this.page.evaluate(readRows("h3 + ul"));
  }

  /** Whether the latest sample of each view has no problem. */
  get areGreen(): boolean {
    return VIEWS.every(
      (view) => this.samples.findLast((one) => one.view === view)?.problems.length === 0,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    await this.#browser.close();
  }

  async #watch(view: View, read: () => Promise<readonly string[]>): Promise<void> {
    while (!this.#isStopped) {
      const problems = await read().catch((error: unknown) => [`Unreadable: ${String(error)}`]);
      this.samples.push({ view, atMs: Date.now(), problems });
      await sleep(PAUSE_MS[view]);
    }
  }
}

async function readOverview(page: Page): Promise<readonly string[]> {
  const [heading = "", ...rows] = await page.evaluate<string[]>(READ_OVERVIEW);
  const isRepeated = heading === GREEN || rows.some((row) => row.startsWith(heading));
  return isRepeated ? rows : [heading, ...rows];
}

async function readStatus(command: readonly string[]): Promise<readonly string[]> {
  const { Topics } = JSON.parse((await run(command)).stdout) as { Topics: readonly Topic[] };
  return Topics.filter(({ Status }) => Status !== "ok").flatMap(({ Name, Summary, Problems }) =>
    Problems.length > 0
      ? Problems.map(({ Text }) => `${Name} (${Summary}): ${Text}`)
      : [`${Name} (${Summary})`],
  );
}
