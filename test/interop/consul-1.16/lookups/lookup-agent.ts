/** Starts and queries an agent of either implementation, and records Consul's answers. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { expect } from "vitest";
import {
  DEADLINE_MS,
  startCluster,
  type AgentProcess,
  type ClusterOptions,
  type Implementation,
} from "../../harness/index.ts";

const DNS_PORT = 8600;

export async function startLookupAgent(
  implementation: Implementation,
  settings: string,
  options: ClusterOptions = {},
): Promise<AgentProcess> {
  const flags = ["-log-level=warn", `-hcl=disable_update_check = true ${settings}`];
  const servers = [{ implementation, name: "agent", flags }];
  return (await startCluster({ ...options, isDev: true, servers })).agent("agent");
}

export async function write(
  agent: AgentProcess,
  path: string,
  json: object,
  method = "PUT",
): Promise<void> {
  const { status, body } = await agent.request(path, { method, body: JSON.stringify(json) });
  expect(status === 200 ? "" : `${path}: ${status} ${body}`).toBe("");
}

export async function askOverUdp({ address }: AgentProcess, packet: Uint8Array): Promise<Buffer> {
  await using socket = createSocket("udp4");
  socket.send(packet, DNS_PORT, address);
  const [reply] = (await once(socket, "message", { signal: AbortSignal.timeout(DEADLINE_MS) })) as [
    Buffer,
  ];
  return reply;
}

export async function askOverTcp({ address }: AgentProcess, packet: Uint8Array): Promise<Buffer> {
  const socket = connect(DNS_PORT, address);
  socket.write(Buffer.from([packet.length >> 8, packet.length & 0xff, ...packet]));

  let frame = Buffer.alloc(0);
  for await (const chunk of socket) {
    frame = Buffer.concat([frame, chunk as Buffer]);
    if (frame.length >= 2 && frame.length === 2 + frame.readUInt16BE()) return frame.subarray(2);
  }
  throw new Error("the agent closed the connection before the end of its reply");
}

/** Each question with a one-line summary of its answer. */
export type Answers = Record<string, string>;

const fileOf = (name: string): URL => new URL(`testdata/${name}-1.16.json`, import.meta.url);

export const readRecording = (name: string): Answers =>
  JSON.parse(readFileSync(fileOf(name), "utf8")) as Answers;

/** Replaces a recording if `RECORD` is set. */
export function recordOnRequest(name: string, answers: Answers): void {
  if (process.env["RECORD"] === undefined) return;
  writeFileSync(fileOf(name), `${JSON.stringify(answers, null, 1)}\n`);
}

/** Returns one line for each question whose answers differ. */
export const listDifferences = (consul: Answers, rollcall: Answers): string =>
  Object.keys({ ...consul, ...rollcall })
    .filter((question) => consul[question] !== rollcall[question])
    .map((question) => `${question}: ${consul[question]} → ${rollcall[question]}\n`)
    .join("");
