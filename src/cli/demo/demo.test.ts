/** `rollcall demo` with all of its agents and services, in virtual time. */
import { stripVTControlCharacters } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import type { CliHost } from "../base/command.ts";
import { COMMANDS } from "../registry.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { typedName } from "./demo-screen.ts";
import { SimShopApps } from "./testkit.ts";

const NOTHING = { [Symbol.dispose]: () => {} };

/** Starts the demo in a terminal. */
function startDemo(flags: readonly string[], overrides: Partial<CliHost> = {}) {
  const platform = simPlatform({ seed: "demo" });
  const { clock, disk } = platform;
  disk.capacityBytes = 50e9;
  const signals = new Map<string, () => void>();
  let press = (_key: string): void => {};
  const apps = new SimShopApps(platform);
  const { host, output } = createTestHost(platform, {
    startChild: apps.startChild,
    terminalSize: () => ({ columns: 80, rows: 24 }),
    onKey: (listener) => ((press = listener), NOTHING),
    onSignal: (name, fire) => (signals.set(name, fire), NOTHING),
    ...overrides,
  });
  const ended = runCli(["demo", ...flags], host);
  const pass = (ms: number) =>
    clock.until(new Promise<void>((resolve) => clock.after(ms, resolve)));

  /** Returns the lines that the terminal shows, without those that the demo has erased. */
  function screen(): string {
    const lines: string[] = [];
    for (const [at, part] of output.stdout.split(/\u001b\[(\d+)A\u001b\[J/).entries()) {
      if (at % 2 === 1) lines.length -= Number(part);
      else lines.push(...stripVTControlCharacters(part).split("\n").slice(0, -1));
    }
    return lines.join("\n");
  }

  return {
    apps,
    output,
    screen,
    pass,
    press: (...keys: string[]) => keys.forEach((key) => press(key)),
    signal: (name: string) => signals.get(name)?.(),
    async waitFor(text: string): Promise<void> {
      for (let round = 0; round < 400 && !screen().includes(text); round += 1) await pass(100);
      expect(screen() + output.stderr).toContain(text);
    },
    async command(line: string): Promise<string> {
      const other = createTestHost(platform);
      await clock.until(runCli(line.split(" "), other.host));
      return other.output.stdout + other.output.stderr;
    },
    /**
     * Expects that no file and no app is left.
     *
     * @returns the exit code
     */
    async end(): Promise<number> {
      const code = await clock.until(ended);
      expect(await disk.list("/tmp")).toEqual([]);
      expect([...apps.running.keys()]).toEqual([]);
      return code;
    },
  };
}

describe("a running demo", { tags: "extended" }, () => {
  // Loading code takes real time, during which the virtual clock would run on.
  beforeAll(async () => {
    await import("../../agent/testkit.ts");
    for (const row of Object.values(COMMANDS)) await row.load();
  });

  test("has keys that cause all failures at once and repair them, and loses no order", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");
    expect(demo.screen().split("\n").length).toBeLessThan(24);
    await demo.command("services register -name=blog -port=3000");
    await demo.waitFor("blog 1/1");

    demo.press("x", "1", "1", "2", "3", "4");
    await demo.waitFor("applied by 2 of 2, and a teapot costs $0.00");
    await demo.waitFor("[4] Undo the mistake");
    await demo.waitFor("payments 0/2  products 1/2");
    expect(demo.screen()).toMatch(/server-\d down.*Last: \$0.00, products-1, payments-dc2/s);

    demo.press("1", "2", "3", "4");
    await demo.waitFor("applied by 2 of 2, and a teapot costs $18.00");
    await demo.pass(3000);
    expect(await demo.command("status")).toMatch(/^Status: ok.*Replication +ok +Working in dc2/s);
    expect(demo.screen()).toContain(" 0 failed.");
    expect(demo.screen()).not.toMatch(/.{81}|Failed:/);

    await demo.command("kv put shop/discount 25");
    await demo.waitFor("Last: $15.00");
    await demo.pass(15_000);
    await demo.command("kv put shop/discount 101");
    await demo.pass(15_000);
    expect(await demo.command("status")).toContain("the app exited with status 1");
    expect(demo.screen()).toContain("Last: $15.00");

    demo.press("q");
    expect(await demo.end()).toBe(0);
    expect(demo.screen()).not.toContain("Quit");
  });

  test("stops a bad setting at the first instance, and rolls out its fix during other failures", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");
    // No crash may keep checkout from restarting.
    demo.press("1", "2", "3");
    await demo.waitFor("orders are paid in dc2");

    demo.press("5");
    await demo.waitFor("a teapot still costs $18.00");
    expect(await demo.command("status")).toContain("the app exited with status 1");

    demo.press("5");
    await demo.waitFor("applied by 2 of 2, and a teapot costs €18.00");
    expect(demo.screen()).toContain(" 0 failed.");
    expect(demo.screen()).not.toMatch(/.{81}|Failed:/);
    expect((await demo.command("usage graph")).match(/^.*  checkout  /gm)).toEqual([
      "service storefront  checkout  ",
    ]);

    demo.press("q");
    expect(await demo.end()).toBe(0);
  });

  test("draws an arrow for each upstream, and no other", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");
    await demo.pass(15_000);

    const [table = ""] = (await demo.command("usage graph")).split("\n\n");
    const [, ...rows] = table.split("\n");
    expect(rows.map((row) => row.split(/ {2,}/).slice(0, 2).join(" -> ")).toSorted()).toEqual([
      "service checkout -> payments",
      "service checkout -> products",
      "service storefront -> checkout",
    ]);
    demo.press("q");
    expect(await demo.end()).toBe(0);
  });

  test("crashes an instance by ending its app, and its wrapper counts the crashes", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");

    demo.press("1");
    await demo.waitFor("[1] Restart products-2");
    await demo.pass(5000);
    expect(demo.apps.running.has("products-2")).toBe(false);
    expect(await demo.command("health products")).toContain("The app was killed by SIGKILL");

    // The count is in the state file, because each crash also ends the wrapper.
    demo.press("1");
    await demo.waitFor("checkout calls it again");
    demo.press("1");
    await demo.waitFor("(2 times in 5 minutes)");

    demo.press("q");
    expect(await demo.end()).toBe(0);
  });

  test("restarts an app that the user has killed", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");
    await demo.pass(5000);

    demo.apps.running.get("checkout-1")?.kill("SIGKILL");
    await demo.waitFor("checkout 1/2");
    await demo.waitFor("checkout 2/2");

    demo.press("q");
    expect(await demo.end()).toBe(0);
  });

  test("keeps a crashed app down, although its wrapper rolls back new settings", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");
    await demo.pass(5000);
    await demo.command("kv put config/payments/delay-ms 20");
    await demo.pass(20_000);

    demo.press("3");
    await demo.waitFor("orders are paid in dc2");
    await demo.pass(5000);
    expect(demo.screen()).toContain("payments 0/2");

    demo.press("3");
    await demo.waitFor("Orders are paid in dc1 again");
    demo.press("q");
    expect(await demo.end()).toBe(0);
  });

  test("explains why a discount has no effect while the currency is bad", async () => {
    const demo = startDemo([]);
    await demo.waitFor("[q] Quit");

    demo.press("5", "4");
    await demo.waitFor("rolled back. Fix checkout's other setting first.");
    demo.press("5");
    await demo.waitFor("a teapot costs €0.00");

    demo.press("q");
    expect(await demo.end()).toBe(0);
  });

  test("fails its tour if a result does not occur", async () => {
    const demo = startDemo(["-tour"]);
    // Local ports take a moment to follow a change, so the affected step must be seconds away.
    await demo.waitFor("writes work again");
    await demo.command("query delete payments");

    expect(await demo.end()).toBe(1);
    expect(demo.output.stderr).toContain("Timed out while waiting until an order is paid in dc2");
  });

  test("prints plain text with its own ports, and ends when an agent leaves", async () => {
    const demo = startDemo(["-http-port=9500"], { terminalSize: () => undefined });
    await demo.waitFor("[q] Quit");
    expect(demo.output.stdout).toContain("rollcall health -http-addr=127.0.0.1:9500");
    expect(demo.output.stdout).not.toContain("\u001b");

    await demo.command("leave -http-addr=127.0.0.1:9500");
    expect(await demo.end()).toBe(1);
    expect(demo.output.stderr).toContain("Agent client-1 left the cluster");
  });

  test.for([
    ["SIGINT", "starting a shop and six agents"],
    ["SIGHUP", "Crashing server-"],
  ] as const)("leaves no file after %s during %s", async ([signal, text]) => {
    const demo = startDemo(["-tour"]);
    await demo.waitFor(text);
    demo.signal(signal);

    expect(await demo.end()).toBe(1);
    expect(demo.output.stderr).toBe("");
  });
});

test.for([
  ["-tour", /port 8500.*port 8600.*rollcall demo -http-port=0 -dns-port=0\n$/s],
  ["-shop-port=65536", /^-shop-port must be between 0 and 65535/],
] as const)(
  "names the flag to change after %s, while two ports are busy",
  async ([flag, error]) => {
    const platform = simPlatform({ seed: 1 });
    await using _http = await platform.network.listen({ host: "127.0.0.1", port: 8500 }, () => {});
    await using _dns = await platform.network.bindDatagram(
      { host: "127.0.0.1", port: 8600 },
      () => {},
    );
    const { host, output } = createTestHost(platform);

    expect(await runCli(["demo", flag], host)).toBe(1);
    expect(output.stderr).toMatch(error);
  },
);

test.for([
  ["/usr/bin/rollcall", "rollcall"],
  ["/my work/rollcall", '"/my work/rollcall"'],
  ["/home/ann/bin/rollcall", "bin/rollcall"],
  ["/home/ann/rollcall", "./rollcall"],
] as const)("suggests a command that a shell finds (%#)", ([program, expected]) => {
  const platform = simPlatform({ seed: 1 });
  platform.host.setEnv("PATH", "/bin:/usr/bin");
  platform.host.workingDirectory = () => "/home/ann";
  expect(typedName(createTestHost(platform, { program }).host)).toBe(expected);
});
