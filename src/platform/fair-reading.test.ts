import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "./sim/index.ts";
import { pauseReading, resumeReading } from "./pause-reading.ts";
import { readFairly } from "./fair-reading.ts";

function start() {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const order: string[] = [];
  const connect = (name: string): PassThrough => {
    const connection = new PassThrough({ highWaterMark: 2 ** 20 });
    readFairly(connection, scheduler, name);
    connection.on("data", () => {
      scheduler.spend(6);
      order.push(name);
    });
    return connection;
  };
  return { clock, order, connect };
}

test("after 10 ms of received data, all connections wait for the next iteration of the event loop", async () => {
  const { clock, order, connect } = start();
  const connections = ["a", "b", "c", "d", "e"].map(connect);
  await clock.settle();
  for (const connection of connections) connection.write(new Uint8Array(10_000));
  connections[0]?.write(new Uint8Array(10_000));
  await clock.settle();
  expect(order).toEqual(["a", "b"]);
  await clock.run(1);
  expect(order).toEqual(["a", "b", "c", "d", "e", "a"]);
  expect(connections.some((connection) => connection.isPaused())).toBe(false);
});

test("small chunks count too, and the buffered chunks of a connection do not delay others", async () => {
  const { clock, order, connect } = start();
  const [flood, other] = ["flood", "other"].map(connect);
  await clock.settle();
  for (let i = 0; i < 500; i++) flood?.write(Uint8Array.of(0));
  other?.write(Uint8Array.of(0));
  await clock.settle();
  expect(order).toHaveLength(17);
  await clock.run(1000);
  expect(order).toHaveLength(501);
  expect(order.indexOf("other")).toBeLessThan(40);
});

test("a small request does not wait for the large ones of other connections", async () => {
  const { clock, order, connect } = start();
  const floods = Array.from({ length: 300 }, () => connect("flood"));
  const small = connect("small");
  await clock.settle();
  for (const flood of floods) flood.write(new Uint8Array(10_000));
  small.write(new Uint8Array(200));
  await clock.run(1000);
  expect(order).toHaveLength(301);
  expect(order.indexOf("small")).toBeLessThan(6);
});

test("connections that are accepted after these 10 ms wait too", async () => {
  const { clock, order, connect } = start();
  const connections: PassThrough[] = [];
  for (const name of ["a", "b", "c", "d", "e"]) {
    const connection = connect(name);
    connection.write(new Uint8Array(10_000));
    connections.push(connection);
    await clock.settle();
  }
  expect(order).toEqual(["a", "b"]);
  await clock.run(1);
  expect(order).toEqual(["a", "b", "c", "d", "e"]);
  expect(connections.some((connection) => connection.isPaused())).toBe(false);
});

test("does not resume a connection that another part has paused", async () => {
  const { clock, connect } = start();
  const connections = ["a", "b", "c"].map(connect);
  const [full] = connections;
  const owner = {};
  full?.on("data", () => pauseReading(full, owner));
  for (const connection of connections) connection.write(new Uint8Array(10_000));
  await clock.run(1);
  expect(connections.map((connection) => connection.isPaused())).toEqual([true, false, false]);
  resumeReading(full as PassThrough, owner);
  expect(full?.isPaused()).toBe(false);
});
