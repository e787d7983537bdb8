/**
 * Measures the page Services of the web UI with many services: time until the first paint and until the list is usable, the
 * memory of the page, the time from a letter in the filter or the search to the new list, and the duration of frames while the page scrolls.
 *
 *     node bench/web-ui.mjs [services] [rounds] [hours]
 *
 * With `hours`, it also measures how the memory of the pages Services and Changes grows in this time. Their timers run faster for that.
 *
 * Needs `npm run build` and Chromium. Each service has two instances with a check, on 200 nodes.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";

const [serviceCount = 10_000, rounds = 5, hours = 0] = process.argv.slice(2).map(Number);
const NODES = 200;
const OPERATIONS_MAX = 64;
const HOST = "127.0.45.1";
const origin = `http://${HOST}:8500`;
const agentPath = fileURLToPath(new URL("../bin/rollcall", import.meta.url));
const dataDir = mkdtempSync(join(tmpdir(), "rollcall-bench-"));
// Not -dev: it formats JSON for people.
const mode = ["-server", "-bootstrap-expect=1", "-ui", `-data-dir=${dataDir}`, "-log-level=error"];
const agent = spawn(agentPath, ["agent", `-bind=${HOST}`, `-client=${HOST}`, ...mode]);
process.on("exit", () => {
  agent.kill("SIGKILL");
  rmSync(dataDir, { recursive: true, force: true });
});

const leader = () =>
  fetch(`${origin}/v1/status/leader`).then(
    (response) => response.json(),
    () => "",
  );
while ((await leader()) === "") await sleep(100);

const nodes = Array.from({ length: NODES }, (_, i) => ({
  Node: { Verb: "set", Node: { Node: `n${i}`, Address: `10.0.${i >> 8}.${i & 255}` } },
}));
const services = Array.from({ length: 2 * serviceCount }, (_, i) => {
  const Service = `service-${i % serviceCount}`;
  const Node = `n${(i * 7 + Math.floor(i / serviceCount)) % NODES}`;
  const ID = `${Service}-${i}`;
  const Status = i % 1000 === 0 ? "critical" : "passing";
  const Tags = [`v${i % 3}`];
  return [
    { Service: { Verb: "set", Node, Service: { ID, Service, Port: 8000 + (i % 1000), Tags } } },
    { Check: { Verb: "set", Check: { Node, CheckID: ID, Name: "HTTP", Status, ServiceID: ID } } },
  ];
}).flat();
async function transact(operations) {
  for (let at = 0; at < operations.length; at += OPERATIONS_MAX) {
    const body = JSON.stringify(operations.slice(at, at + OPERATIONS_MAX));
    const response = await fetch(`${origin}/v1/txn`, { method: "PUT", body });
    if (!response.ok) throw new Error(await response.text());
  }
}
await transact(nodes);
await transact(services);

const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--disable-gpu"],
});
const median = (values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
const results = {
  "first paint, ms": [],
  "usable list, ms": [],
  "memory of the page, MB": [],
  "filter, median letter, ms": [],
  "filter, slowest letter, ms": [],
  "search, median letter, ms": [],
  "search, slowest letter, ms": [],
  "95 % of frames while scrolling within, ms": [],
};

/** Runs in the page. Resolves with the time until the list has changed, without the paint. */
const responseMs = (input, text) =>
  new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`"${text}" had no effect`)), 5000);
    const startedAt = performance.now();
    new MutationObserver((_, observer) => {
      observer.disconnect();
      resolve(performance.now() - startedAt);
    }).observe(document.body, {
      childList: true,
      subtree: true,
      characterData: true,
    });
    input.value = text;
    input.dispatchEvent(new Event("input", { bubbles: true }));
  });

/** Types and deletes letters. With 10,000 services, the texts match thousands, hundreds, 111, and a few. */
async function measureLetters(name, input) {
  await input.focus();
  const durations = [];
  for (const text of ["9", "99", "-99", "-999", "-99", "99", "9", "e"]) {
    await sleep(300);
    durations.push(await input.evaluate(responseMs, text));
  }
  results[`${name}, median letter, ms`].push(median(durations));
  results[`${name}, slowest letter, ms`].push(Math.max(...durations));
}

async function heapMb(page) {
  const session = await page.context().newCDPSession(page);
  await session.send("HeapProfiler.collectGarbage");
  return (await session.send("Runtime.getHeapUsage")).usedSize / 1e6;
}

/** Runs in the page. Scrolls 100 pixels in each of 120 frames. */
const scrollFrameMs = async () => {
  const frame = () => new Promise((resolve) => requestAnimationFrame(resolve));
  const durations = [];
  let last = await frame();
  for (let i = 0; i < 120; i++) {
    window.scrollBy(0, 100);
    const now = await frame();
    durations.push(now - last);
    last = now;
  }
  if (window.scrollY < 6000) throw new Error(`the page scrolled only to ${window.scrollY}`);
  return durations.toSorted((a, b) => a - b)[Math.floor(durations.length * 0.95)];
};
for (let round = 0; round < rounds; round++) {
  const page = await browser.newPage();
  const startedAt = performance.now();
  await page.goto(`${origin}/ui/dc1/services`, { waitUntil: "commit" });
  await page.locator('[role="row"]').first().waitFor();
  results["usable list, ms"].push(performance.now() - startedAt);
  const paint = 'performance.getEntriesByName("first-contentful-paint")[0]?.startTime';
  results["first paint, ms"].push(await page.evaluate(paint));
  results["memory of the page, MB"].push(await heapMb(page));
  results["95 % of frames while scrolling within, ms"].push(await page.evaluate(scrollFrameMs));
  const filter = page.getByLabel("Filter by name or tag");
  await measureLetters("filter", filter);
  await page.locator(".search-box").click();
  const search = page.getByRole("combobox", { name: "Search" });
  await measureLetters("search", search);
  await page.close();
}
console.log(`${serviceCount.toLocaleString("en")} services, median of ${rounds} rounds`);
for (const [name, values] of Object.entries(results)) {
  console.log(`${name}: ${Math.round(median(values))} (first round: ${Math.round(values[0])})`);
}

/** The UI asks for the leader every six seconds. These requests measure the time of a page. */
const HEARTBEATS_PER_HOUR = 600;

/** Runs in the page. Shortens all timers, except the time limits of requests. */
const speedUpTimers = () => {
  const { setTimeout: original } = window;
  window.setTimeout = (fire, delayMs) =>
    original(fire, delayMs === 4000 || delayMs > 9000 ? delayMs : delayMs / 500);
};

/** Each minute of the page's time, 32 checks change their status and 32 keys are created. */
async function measureGrowth(name) {
  const page = await browser.newPage();
  await page.addInitScript(speedUpTimers);
  await page.goto(`${origin}/ui/dc1/${name}`);
  await page.locator('[role="row"]').first().waitFor();
  const firstMb = await heapMb(page);
  let heartbeats = 0;
  page.on("request", (request) => (heartbeats += Number(request.url().includes("/status/leader"))));
  for (let minute = 0; minute < hours * 60; minute++) {
    const operations = Array.from({ length: OPERATIONS_MAX / 2 }, (_, i) => {
      const { Check } = services[(2 * ((minute >> 1) * 32 + i) + 1) % services.length].Check;
      const Status = minute % 2 === 0 ? "critical" : "passing";
      const KV = { Verb: "set", Key: `${name}/${minute}/${i}`, Value: "" };
      return [{ Check: { Verb: "set", Check: { ...Check, Status } } }, { KV }];
    });
    await transact(operations.flat());
    while (heartbeats < ((minute + 1) * HEARTBEATS_PER_HOUR) / 60) await sleep(10);
  }
  const lastMb = await heapMb(page);
  console.log(`${name}, MB: ${firstMb.toFixed(1)}, after ${hours} hours ${lastMb.toFixed(1)}`);
  await page.close();
}
if (hours > 0) for (const name of ["services", "changes"]) await measureGrowth(name);
await browser.close();
process.exit(0);
