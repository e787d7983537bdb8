/** Runs the apps of the demo's shop as simulated processes, for tests in virtual time. */
import { createShopApp } from "../../demo/app/shop-app.ts";
import { platformRuntime } from "../../embed/index.ts";
import { ProcessLifetime, processPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import type { Child, ChildEnd, ChildRequest } from "../base/command.ts";

const LOOPBACK = "127.0.0.1";

export class SimShopApps {
  /** The running processes, by the ID of their instance. */
  readonly running = new Map<string, Child>();
  readonly #machine: SimPlatform;

  constructor(machine: SimPlatform) {
    this.#machine = machine;
  }

  readonly startChild = async ({ argv, env }: ChildRequest): Promise<Child> => {
    const { INSTANCE = "", HOST = "", PORT = "" } = env;
    const life = new ProcessLifetime();
    const platform = processPlatform({ life, machine: this.#machine, host: LOOPBACK });

    let resolve: (end: ChildEnd) => void;
    const ended = new Promise<ChildEnd>((given) => (resolve = given));
    const exit = (end: ChildEnd): void => {
      if (life.isOver) return;
      life.end();
      this.running.delete(INSTANCE);
      resolve(end);
    };
    const kill: Child["kill"] = (signal) => exit({ kind: "signal", signal });
    const child = { pid: 100, kill, ended, write() {}, endInput() {}, unref() {} };
    this.running.set(INSTANCE, child);

    try {
      const server = createShopApp(argv.at(-1) ?? "", {
        env,
        sleep: (durationMs) => new Promise((done) => platform.clock.after(durationMs, done)),
        get: async (url) => {
          const response = await platformRuntime(platform).fetch(url, {});
          return { status: response.status, body: await response.text() };
        },
      });
      const address = { host: HOST, port: Number(PORT) };
      await platform.network.listen(address, (stream) => server.emit("connection", stream));
    } catch {
      exit({ kind: "exit", code: 1 });
    }
    return child;
  };
}
