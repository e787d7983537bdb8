/** Counts the work that a large service causes in one iteration of the event loop. */
import { expect, test, vi } from "vitest";
import { Api, ApiResponse } from "../api/index.ts";
import { noLogger, pause } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { ConnectionSlots } from "./connection-slots.ts";
import { TrafficTable } from "./traffic.ts";
import { parseUpstream } from "./upstream-settings.ts";
import { Upstream } from "./upstream.ts";

const INSTANCE_COUNT = 5000;

test("works on a large list in small portions, and decodes only what has changed", async () => {
  const platform = simPlatform({ seed: "large" });
  const { clock, network } = platform;
  const bodies = ["passing", "critical"].map((Status) =>
    JSON.stringify(
      Array.from({ length: INSTANCE_COUNT }, (_, at) => ({
        Node: { Node: `n${at}`, Address: `10.1.${at >> 8}.${at & 255}` },
        Service: { ID: "big", Port: 9191 },
        Checks: [{ ServiceID: "big", Status: at === 7 ? Status : "passing" }],
      })),
    ),
  );
  const api = new Api(async ({ signal, filterBody }) => {
    const body = bodies.shift();
    await pause(clock, body === undefined ? Infinity : 1000, signal!);
    signal?.throwIfAborted();
    const chunks = (async function* () {
      yield Buffer.from(body!);
    })();
    let rest = "";
    for await (const chunk of filterBody?.(chunks) ?? chunks) rest += String(chunk);
    return { status: 200, body: rest, headers: new Map([["x-consul-index", "1"]]) };
  });

  // The expensive steps are decoding an entry, resolving its address, and encoding it for the file.
  let [decodedCount, stepCount, mostSteps] = [0, 0, 0];
  const count = (steps: number): void => {
    if (stepCount === 0) clock.after(0, () => (stepCount = 0));
    stepCount += steps;
    mostSteps = Math.max(mostSteps, stepCount);
  };
  const value = Reflect.get(ApiResponse.prototype, "value") as () => never;
  using _value = vi.spyOn(ApiResponse.prototype, "value").mockImplementation(function (
    this: ApiResponse,
  ) {
    const entryCount = this.body.split('"Checks"').length - 1;
    decodedCount += entryCount;
    count(entryCount);
    return value.call(this);
  });
  vi.spyOn(network, "resolve").mockImplementation(async (host) => (count(1), [host]));
  const { stringify } = JSON;
  using _stringify = vi.spyOn(JSON, "stringify").mockImplementation((json: unknown) => {
    count(Array.isArray(json) ? json.length : 1);
    return stringify(json);
  });

  const savedCounts: number[] = [];
  const upstream = await Upstream.listen({
    platform,
    logger: noLogger,
    api,
    traffic: new TrafficTable().of("big"),
    slots: new ConnectionSlots(platform, noLogger),
    settings: parseUpstream("big:9191"),
    file: {
      read: async () => undefined,
      save: async (encode) => void savedCounts.push(String(encode()).split('"id"').length - 1),
      [Symbol.asyncDispose]: async () => {},
    },
  });
  upstream.start();
  await clock.run(5000);
  await clock.until(upstream[Symbol.asyncDispose]());

  expect(savedCounts).toEqual([INSTANCE_COUNT, INSTANCE_COUNT - 1]);
  expect(mostSteps).toBeLessThan(300);
  expect(decodedCount).toBe(INSTANCE_COUNT + 1);
});
