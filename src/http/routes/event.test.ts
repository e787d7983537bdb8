import { describe, expect, test } from "vitest";
import type { UserEvent } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { fakeAgent, headerOf, startTestServer } from "../testkit.ts";

function event(Name: string, idSuffix: string): UserEvent {
  const ID = `00000000-0000-0000-0000-${idSuffix.padStart(12, "0")}`;
  return {
    ID,
    Name,
    Payload: null,
    NodeFilter: "",
    ServiceFilter: "",
    TagFilter: "",
    Version: 1,
    LTime: 2,
  };
}

async function startServer() {
  const platform = simPlatform({ seed: 1 });
  let events: readonly UserEvent[] = [event("a", "7"), event("b", "9")];
  let wake: () => void = () => {};
  let onWait: () => void = () => {};
  const waiting = new Promise<void>((resolve) => (onWait = resolve));
  const agent = fakeAgent({
    events: () => events,
    waitForEventChange: (_, waitMs, signal) =>
      new Promise((resolve) => {
        wake = resolve;
        platform.clock.after(waitMs, resolve);
        signal.addEventListener("abort", () => resolve());
        onWait();
      }),
  });
  const server = await startTestServer({
    platform,
    agent,
    handlers: { "Status.Leader": () => "127.0.0.1:8300" },
  });
  return {
    platform,
    server,
    waiting,
    add(next: UserEvent): void {
      events = [...events, next];
      wake();
    },
  };
}

describe("derives the index from the ID of the last event", () => {
  test.each([
    ["/v1/event/list", "9", ["a", "b"]],
    ["/v1/event/list?name=a", "7", ["a"]],
    ["/v1/event/list?name=none", "1", []],
    ["/v1/event/list?index=7", "9", ["a", "b"]],
  ])("%s: %s", async (path, index, names) => {
    const { server } = await startServer();
    await using _closing = server;
    const response = await server.send({ path });
    expect(headerOf(response, "x-consul-index")).toBe(index);
    const returned = JSON.parse(response.body) as { Name: string }[];
    expect(returned.map(({ Name }) => Name)).toEqual(names);
  });
});

test("a blocking query waits while the index is the same, and supports 64-bit indexes", async () => {
  const { server, waiting, add } = await startServer();
  await using _closing = server;
  const pending = server.send({ path: "/v1/event/list?index=9" });
  await waiting;
  add({ ...event("c", "1"), ID: "ffffffff-ffff-ffff-0000-000000000001" });
  const response = await pending;
  expect(headerOf(response, "x-consul-index")).toBe("18446744073709551614");
});

test("lists an event whose ID is not a UUID", async () => {
  const { server, add } = await startServer();
  await using _closing = server;
  add({ ...event("c", "1"), ID: "zz" });
  const response = await server.send({ path: "/v1/event/list" });
  expect(JSON.parse(response.body)).toHaveLength(3);
  expect(headerOf(response, "x-consul-index")).toMatch(/^\d{10,20}$/);
});

test("a blocking query ignores events with another name, and ends after the wait time", async () => {
  const { server, platform, waiting, add } = await startServer();
  await using _closing = server;
  let isFinished = false;
  const pending = server
    .send({ path: "/v1/event/list?index=7&name=a&wait=10s" })
    .finally(() => (isFinished = true));
  await waiting;
  add(event("other", "12"));
  await platform.clock.run(9000);
  expect(isFinished).toBe(false);
  await platform.clock.run(2000);
  expect(headerOf(await pending, "x-consul-index")).toBe("7");
});

test("fires an event, with a payload only if the length is declared", async () => {
  const { server } = await startServer();
  await using _closing = server;
  const path = "/v1/event/fire/a%2Fb?node=n&service=s&tag=t";
  const response = await server.send({ method: "PUT", path, body: "hi" });
  expect(JSON.parse(response.body)).toMatchObject({
    Name: "a/b",
    Payload: "aGk=",
    NodeFilter: "n",
    ServiceFilter: "s",
    TagFilter: "t",
  });
  const empty = await server.send({ method: "PUT", path: "/v1/event/fire/a" });
  expect(JSON.parse(empty.body)).toMatchObject({ Payload: null });
  const unnamed = await server.send({ method: "PUT", path: "/v1/event/fire/" });
  expect(unnamed).toMatchObject({ status: 400, body: "Missing name" });
});
