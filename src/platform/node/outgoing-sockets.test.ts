import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { errnoError } from "../go-errors.ts";
import { simPlatform } from "../sim/index.ts";
import { nodeClock } from "./clock.ts";
import { dialAny } from "./outgoing-sockets.ts";

const REMOTES = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map((host) => ({ host, port: 80 }));

/** Starts attempts that end only when the test says so. */
function startDialing() {
  const sockets = REMOTES.map(() => new net.Socket()) as [net.Socket, net.Socket, net.Socket];
  const connect = vi.spyOn(net, "connect");
  onTestFinished(() => connect.mockRestore());
  for (const socket of sockets) connect.mockReturnValueOnce(socket);
  const controller = new AbortController();
  const dialing = dialAny(REMOTES, { signal: controller.signal });
  const started = vi.waitUntil(() => connect.mock.calls.length === 3, { timeout: 60_000 });
  return { sockets, controller, dialing, started };
}

test("a slow address connects after later ones have started, which are then canceled", async () => {
  const { sockets, dialing, started } = startDialing();
  await started;
  sockets[1].destroy(errnoError("ENETUNREACH"));
  sockets[0].emit("connect");
  expect(await dialing).toBe(sockets[0]);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, true]);
});

test("if all addresses fail, the error is that of the first one", async () => {
  const { sockets, dialing, started } = startDialing();
  await started;
  for (const socket of sockets.toReversed()) socket.destroy(errnoError("ECONNREFUSED"));
  await expect(dialing).rejects.toThrow("dial tcp 10.0.0.1:80: connect: connection refused");
});

test("an abort cancels all attempts", async () => {
  const { sockets, controller, dialing, started } = startDialing();
  await started;
  controller.abort(new Error("i/o timeout"));
  await expect(dialing).rejects.toThrow("i/o timeout");
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, true, true]);
});

test.each([
  ["refuses", 0, 1],
  ["drops packets", 300, 1],
  ["accepts and never answers", 0, 0],
])("if the first address %s, connects within %i ms", async (fault, delayMs, winner) => {
  const { clock } = simPlatform({ seed: 1 });
  const sockets = [new net.Socket(), new net.Socket()] as const;
  const after = vi.spyOn(nodeClock, "after").mockImplementation(clock.after.bind(clock));
  const connect = vi.spyOn(net, "connect").mockImplementation(() => {
    const socket = sockets[connect.mock.calls.length - 1] ?? expect.fail("a third attempt");
    clock.after(0, () => {
      if (socket === sockets[1] || fault === "accepts and never answers") socket.emit("connect");
      else if (fault === "refuses") socket.emit("error", errnoError("ECONNREFUSED"));
    });
    return socket;
  });
  onTestFinished(() => [after, connect].forEach((spy) => spy.mockRestore()));

  const startedAt = clock.now();
  const socket = await clock.until(dialAny(REMOTES, { signal: new AbortController().signal }));
  expect([clock.now() - startedAt, socket === sockets[winner]]).toEqual([delayMs, true]);
});
