/**
 * Real servers finish their work when `rollcall run` stops or restarts them, as they do when they
 * get the signal of their systemd unit directly.
 *
 * @module-tag nightly
 * @module-tag linux
 * @module-tag curl
 */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  createDirectory,
  nextAddress,
  Program,
  ROLLCALL,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";
import { PORT, SOFTWARE, type Software } from "./wrapped-software.ts";

/** The work lasts this long after the signal, so that a wrong signal has time to cut it. */
const LAST_WORK_MS = 1000;

let agent: AgentProcess;
beforeAll(async () => void (agent = await startDevAgent()));
afterAll(() => agent[Symbol.asyncDispose]());

async function isListening(address: string): Promise<boolean> {
  const socket = connect(PORT, address);
  const isOpen = await once(socket, "connect").then(Boolean, () => false);
  socket.destroy();
  return isOpen;
}

type Event = "a direct signal" | "a stop" | "a rollout";

/** Returns what has become of work that the event has interrupted. */
async function interruptWork(software: Software, event: Event): Promise<string> {
  const { stopSignal, usesBackend, signalsAll } = software;
  const [directory, address] = [createDirectory(), nextAddress()];
  const name = `app-${address.replaceAll(".", "-")}`;
  const held: ServerResponse[] = [];
  await using backend = createServer((_, response) => void held.push(response));
  await once(backend.listen(PORT + 1, address), "listening");
  const app = await software.install({ directory, address, backend: `${address}:${PORT + 1}` });
  await using _helper = app.helper;

  const wrapper = [
    ROLLCALL,
    ...`run -http-addr=${agent.address}:8500 -name=${name} -address=${address}`.split(" "),
    ...`-config=${name}/ -state-dir=${directory} -drain=0s -settle=1s`.split(" "),
    `-stop-signal=${stopSignal}`,
    ...app.flags,
    "--",
  ];
  const isDirect = event === "a direct signal";
  const programs: Program[] = [];
  const output = () => programs.map((program) => program.output).join("");
  const start = () =>
    programs.push(new Program([...(isDirect ? ["setsid"] : wrapper), ...app.argv]));
  const stop = async (): Promise<void> => {
    const { child } = programs.at(-1) as Program;
    const closed = once(child, "close");
    if (isDirect) process.kill(Number(child.pid) * (signalsAll ? -1 : 1), stopSignal);
    else child.kill("SIGTERM");
    await closed;
    if (!isDirect) expect(child.exitCode, output()).toBe(0);
  };
  const configure = (body: string) =>
    agent.request(`/v1/kv/${name}/color`, { method: "PUT", body });
  const readPassing = async () => (await agent.request(`/v1/health/service/${name}?passing`)).body;
  const readResult = async () => /"run-result": ?"(\w+) applied/.exec(await readPassing())?.[1];
  const waitForStart = async (count: number, oldResult?: string): Promise<void> => {
    const { readyText } = app;
    if (!isDirect) await expect.poll(readResult).not.toBeOneOf([undefined, oldResult]);
    if (readyText === undefined) await expect.poll(() => isListening(address)).toBe(true);
    else await expect.poll(() => output().split(readyText).length - 1).toBe(count);
  };

  await configure("blue");
  start();
  await waitForStart(1);
  const firstResult = await readResult();
  const readOutcome = await app.startWork();
  if (usesBackend) await expect.poll(() => held.length).toBe(1);

  const interrupted = event === "a rollout" ? configure("green") : stop();
  if (app.stoppingText === undefined) await expect.poll(() => isListening(address)).toBe(false);
  else await expect.poll(output).toContain(app.stoppingText);
  await sleep(LAST_WORK_MS);
  for (const response of held) response.setHeader("Connection", "close").end("done");
  await interrupted;

  if (event !== "a rollout") start();
  await waitForStart(2, event === "a rollout" ? firstResult : undefined);
  const outcome = await readOutcome(output());
  await stop();
  return outcome;
}

for (const software of SOFTWARE) {
  test.for<Event>(["a direct signal", "a stop", "a rollout"])(
    `${software.name} finishes its work after %s`,
    { tags: [...software.tags], timeout: 180_000 },
    async (event) => expect(await interruptWork(software, event)).toBe("done"),
  );
}
