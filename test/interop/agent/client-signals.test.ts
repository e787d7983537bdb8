/**
 * Shutdown by signal of programs that register services or hold locks with @rollcall/client.
 *
 * @module-tag ci
 */
import { Client } from "@rollcall/client";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

/** Resolves after all pending microtasks. */
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const kill = vi.spyOn(process, "kill");
/** Completes the pending deregistration request, by service ID. */
const completeDeregistration = new Map<string, () => void>();
beforeEach(() => {
  kill.mockReturnValue(true);
  completeDeregistration.clear();
  vi.stubGlobal("fetch", async (url: string) => {
    const [, id] = /\/deregister\/(\w+)/.exec(url) ?? [];
    if (id !== undefined) {
      await new Promise<void>((resolve) => completeDeregistration.set(id, resolve));
    }
    return new Response();
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  kill.mockReset();
});

test("a signal ends the program after all its services are deregistered", async () => {
  const client = new Client();
  await client.register({ Name: "web" });
  await client.register({ Name: "admin" });

  process.emit("SIGHUP", "SIGHUP");
  await settled();
  expect([...completeDeregistration.keys()]).toEqual(["web", "admin"]);
  completeDeregistration.get("web")?.();
  await settled();
  expect(kill).not.toHaveBeenCalled();
  completeDeregistration.get("admin")?.();
  await settled();
  expect(kill.mock.calls).toEqual([[process.pid, "SIGHUP"]]);
});

test("a program with its own signal handler is not ended, and can await the deregistration", async () => {
  const events: string[] = [];
  const shutDown = async (): Promise<void> => {
    await registration.deregister();
    events.push("deregistered");
  };
  process.once("SIGHUP", () => void shutDown());
  const registration = await new Client().register({ Name: "web" });

  process.emit("SIGHUP", "SIGHUP");
  await settled();
  expect(events).toEqual([]);
  completeDeregistration.get("web")?.();
  await settled();
  expect(events).toEqual(["deregistered"]);
  expect(kill).not.toHaveBeenCalled();
});

test("a signal releases the lock before the program ends", async () => {
  const requests: string[] = [];
  const json = { headers: { "Content-Type": "application/json", "X-Consul-Index": "1" } };
  vi.stubGlobal("fetch", async (url: string, { method, signal }: RequestInit) => {
    const { pathname, search, searchParams } = new URL(url);
    if (searchParams.has("index")) {
      await new Promise((_, reject) =>
        signal?.addEventListener("abort", () => reject(signal.reason)),
      );
    }
    if (method === "PUT") requests.push(pathname + search);
    if (pathname === "/v1/session/create") return new Response('{"ID":"s1"}', json);
    if (method === "PUT") return new Response("true", json);
    return new Response('[{"Key":"a","Session":"s1","LockIndex":1,"Flags":0,"Value":""}]', json);
  });
  const lock = await new Client("http://agent").lock("a");
  requests.length = 0;
  process.emit("SIGTERM", "SIGTERM");
  expect(lock.signal.aborted).toBe(true);
  await expect.poll(() => kill.mock.calls).toEqual([[process.pid, "SIGTERM"]]);
  expect(requests).toEqual([
    "/v1/kv/a?release=s1&flags=3304740253564472344",
    "/v1/session/destroy/s1",
  ]);
});
