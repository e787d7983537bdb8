/**
 * What `rollcall forward` does to the bytes and the ends of real TCP connections.
 *
 * @module-tag linux
 * @module-tag ci
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  AGENT_NODE,
  eventually,
  IS_FULL_SIZE,
  nextAddress,
  Program,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";
import { APP_PORT, forwardTo, LOCAL_PORT, startApp, waitForOutput } from "./local-port.ts";

let agent: AgentProcess;
beforeAll(async () => void (agent = await startDevAgent()));
afterAll(() => agent[Symbol.asyncDispose]());

const echo = (socket: Socket): void => void socket.pipe(socket);
const open = (host: string): Socket =>
  connect({ host, port: LOCAL_PORT, allowHalfOpen: true }).on("error", () => {});
const forwardToApp = async (serve: (socket: Socket) => void, prefix?: readonly string[]) =>
  forwardTo(agent, [{ Address: await startApp(serve) }], prefix);

function deferred<T>(): { readonly promise: Promise<T>; readonly resolve: (value: T) => void } {
  let resolve = (_value: T): void => {};
  const promise = new Promise<T>((settle) => (resolve = settle));
  return { promise, resolve };
}

/** Sends a message, and returns as many bytes, or "closed". */
function exchange(socket: Socket, message: string): Promise<string> {
  return new Promise((resolve) => {
    let received = "";
    const close = (): void => resolve("closed");
    const receive = (bytes: Buffer): void => {
      received += bytes.toString();
      if (received.length < message.length) return;
      socket.off("data", receive).off("end", close).off("close", close);
      resolve(received);
    };
    socket.on("data", receive).on("end", close).on("close", close).write(message);
  });
}

const readProc = ({ child }: Program, name: string): string =>
  readFileSync(`/proc/${child.pid}/${name}`, "latin1");
const privateMB = (program: Program): number =>
  Math.round(Number(/RssAnon:\s+(\d+)/.exec(readProc(program, "status"))?.[1]) / 1000);
const countFiles = ({ child }: Program): number => readdirSync(`/proc/${child.pid}/fd`).length;
/** The connection to the agent and the saved list can each have a descriptor at any time. */
const waitForFiles = (program: Program, before: number) =>
  eventually(
    "all are closed",
    async () => countFiles(program),
    (count) => count <= before + 2,
  );

test("keeps the bytes of many open connections apart and in order", async () => {
  // The app has a process of its own, because this one needs its descriptors for the callers.
  const Address = nextAddress();
  const script = `net.createServer((s) => s.on("error", () => {}).pipe(s))
    .listen({ port: ${APP_PORT}, host: "${Address}" }, () => console.log("ready"))`;
  await using app = new Program([AGENT_NODE, "-e", script]);
  await waitForOutput(app, "ready");
  await using forward = await forwardTo(agent, [{ Address }]);
  const { program, host } = forward;
  const [filesBefore, idleMB] = [countFiles(program), privateMB(program)];

  // A machine's hard limit of open files can be too low for the full number.
  const filesMax = Number(/Max open files +(\d+)/.exec(readProc(program, "limits"))?.[1]);
  const count = Math.min(IS_FULL_SIZE ? 10_000 : 1000, Math.floor((filesMax - 256) / 2));
  const sockets: Socket[] = [];
  const check = async (socket: Socket, message: string) =>
    expect(await exchange(socket, message)).toBe(message);
  while (sockets.length < count) {
    const batch = Array.from({ length: Math.min(100, count - sockets.length) }, () => open(host));
    await Promise.all(batch.map((socket) => check(socket, "hello")));
    sockets.push(...batch);
  }
  for (let round = 0; round < 3; round += 1) {
    await Promise.all(sockets.map((socket) => check(socket, randomBytes(1000).toString("hex"))));
  }

  const usedMB = privateMB(program);
  console.log(`${count} connections: ${usedMB} MB of private memory, ${idleMB} MB before`);
  expect(usedMB - idleMB).toBeLessThan(30 + count * 0.015);
  for (const socket of sockets) socket.destroy();
  await waitForFiles(program, filesBefore);
});

test.each(["caller", "instance"])("slows the sender down if the %s reads slowly", async (slow) => {
  const { promise: accepted, resolve } = deferred<Socket>();
  await using forward = await forwardToApp(resolve);
  const idleMB = privateMB(forward.program);
  const caller = open(forward.host);
  const [reader, writer] = slow === "caller" ? [caller, await accepted] : [await accepted, caller];

  const [sent, received] = [createHash("sha1"), createHash("sha1")];
  let sentMB = 0;
  const sending = (async () => {
    for (; sentMB < 200; sentMB += 1) {
      const bytes = randomBytes(1_000_000);
      sent.update(bytes);
      if (!writer.write(bytes)) await once(writer, "drain");
    }
    writer.end();
  })();
  const readProgress = async () => [sentMB, await sleep(300).then(() => sentMB)];
  await eventually("the sender is blocked", readProgress, ([before, after]) => before === after);
  // The kernel buffers some megabytes for each of the four sockets.
  expect(sentMB).toBeLessThan(100);
  expect(privateMB(forward.program) - idleMB).toBeLessThan(15);

  for await (const bytes of reader) received.update(bytes as Buffer);
  await sending;
  expect(received.digest("hex")).toBe(sent.digest("hex"));
});

test.each([0, 1, 5_000_000])("answers a caller that has ended after %i bytes", async (size) => {
  await using forward = await forwardToApp((socket) => {
    const chunks: Buffer[] = [];
    socket.on("data", (bytes: Buffer) => chunks.push(bytes));
    socket.on("end", () => socket.end(Buffer.concat([...chunks, Buffer.from("!")])));
  });
  const request = randomBytes(size);
  const response = await buffer(open(forward.host).end(request));
  expect(response.equals(Buffer.concat([request, Buffer.from("!")]))).toBe(true);
});

test("passes the caller's bytes on after the instance has ended its side", async () => {
  const { promise: request, resolve } = deferred<string>();
  await using forward = await forwardToApp((socket) => {
    let all = "";
    socket.end("bye").on("data", (bytes: Buffer) => (all += bytes.toString()));
    socket.on("end", () => resolve(all));
  });
  const caller = open(forward.host);
  await once(caller.resume(), "end");
  caller.end("late");
  expect(await request).toBe("late");
});

test.each([
  { side: "caller", arrival: "after" },
  { side: "instance", arrival: "after" },
  { side: "caller", arrival: "together with" },
  { side: "instance", arrival: "together with" },
])("passes on a reset by the $side that arrives $arrival its data", async ({ side, arrival }) => {
  const { promise: accepted, resolve } = deferred<Socket>();
  await using forward = await forwardToApp(resolve);
  const caller = open(forward.host);
  const [sender, receiver] =
    side === "caller" ? [caller, await accepted] : [await accepted, caller];
  sender.write("ready");
  await once(receiver, "data");

  const received = once(receiver, "data");
  const failure = new Promise<string | undefined>((settle) => {
    receiver.on("error", ({ code }: NodeJS.ErrnoException) => settle(code));
    // Node reports some resets as an end, and only a write tells them apart.
    receiver.on("end", () =>
      receiver.write("", (error?: unknown) => void (error || settle("normal end"))),
    );
  });
  if (arrival !== "after") forward.program.child.kill("SIGSTOP");
  await new Promise((written) => sender.write("last words", written));
  if (arrival === "after") await received;
  await once(sender.resetAndDestroy(), "close");
  forward.program.child.kill("SIGCONT");

  expect(String(await received)).toBe("last words");
  expect(await failure).toMatch(/ECONNRESET|EPIPE/);
});

test("closes both sockets of connections that end in any way", async () => {
  const endings: readonly ((socket: Socket) => unknown)[] = [
    (socket) => socket.resume().end(),
    (socket) => socket.destroy(),
    (socket) => socket.resetAndDestroy(),
    (socket) => socket.resume().end(Buffer.alloc(1_000_000)),
    (socket) => socket.write(Buffer.alloc(1_000_000), () => socket.destroy()),
    (socket) => socket.resume().end("bye", () => socket.destroy()),
    (socket) =>
      socket
        .resume()
        .on("end", () => socket.end())
        .write("more"),
  ];
  let appEnding = endings[0];
  await using forward = await forwardToApp((socket) => void appEnding?.(socket));
  const filesBefore = countFiles(forward.program);
  for (appEnding of endings) {
    // The last ending only follows that of its peer.
    const closed = endings.slice(0, -1).map(async (end) => {
      const socket = open(forward.host).on("connect", () => end(socket));
      await new Promise((resolve) => socket.on("close", resolve));
    });
    await Promise.all(closed);
  }
  await waitForFiles(forward.program, filesBefore);
});

test("fails only new connections without free descriptors, and logs that once", async () => {
  await using forward = await forwardToApp(echo, ["sh", "-c", 'ulimit -n 300; exec "$@"', "sh"]);
  const sockets = Array.from({ length: 400 }, () => open(forward.host));
  const answers = await Promise.all(sockets.map((socket) => exchange(socket, "first")));
  const served = sockets.filter((_, at) => answers[at] === "first");
  expect(served).toHaveLength(75);
  const again = await Promise.all(served.map((socket) => exchange(socket, "again")));
  expect(new Set(again)).toEqual(new Set(["again"]));
  expect(forward.program.output.trim().split("\n").slice(1)).toEqual([
    expect.stringContaining(
      "Out of file descriptors; closing new connections. Raise the open file",
    ),
  ]);

  for (const socket of sockets) socket.destroy();
  const ask = () => text(open(forward.host).end("free"));
  await eventually("a new connection succeeds", ask, (answer) => answer === "free");
});

test("splits 1,000 short connections by weights of 9 and 1", async () => {
  const start = async (name: string, Passing: number) => ({
    Address: await startApp((socket) => void socket.resume().end(name)),
    Weights: { Passing, Warning: 1 },
  });
  await using forward = await forwardTo(agent, [
    await start("stable", 9),
    await start("canary", 1),
  ]);
  const answers: string[] = [];
  for (let i = 0; i < 1000; i += 1) answers.push(await text(connect(LOCAL_PORT, forward.host)));
  const canaryCount = answers.filter((name) => name === "canary").length;
  console.log(`The canary got ${canaryCount} of 1,000 connections`);
  // The draw is random. This bound is five standard deviations.
  expect(Math.abs(canaryCount - 100)).toBeLessThan(48);
});

test("lets an open connection finish after SIGTERM, and refuses new ones", async () => {
  await using forward = await forwardToApp(echo);
  const socket = open(forward.host);
  await exchange(socket, "first");
  const exitCode = forward.program.kill("SIGTERM");
  await waitForOutput(forward.program, "Closing the ports");
  const ask = () => text(open(forward.host).end()).catch(String);
  await eventually("the port is closed", ask, (answer) => answer.includes("ECONNREFUSED"));
  expect([await text(socket.end("last")), await exitCode]).toEqual(["last", 0]);
});
