/**
 * Runs `migrate check` with the responses of a cluster of Consul 1.16.4 that has ACLs, three
 * servers and a client.
 */
// oxlint-disable-next-line no-restricted-imports -- reads recordings
import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { expect } from "vitest";
import { CONFIG_ENTRY_REQUEST, type OpaqueRecord } from "../../model/index.ts";
import { any, codecOf, type AnyValue } from "../../encoding/msgpack/index.ts";
import { readArchive, writeArchive } from "../../server/snapshot/index.ts";
import { runScripted, type ScriptedResult } from "../testkit.ts";
import type { Report } from "./report.ts";

export type Row = Readonly<Record<string, unknown>>;
interface Member {
  readonly Name: string;
  readonly Tags: Row;
}
export const read = (path: string): Buffer => readFileSync(new URL(path, import.meta.url));
export const recorded = JSON.parse(read("testdata/consul-1.16.json").toString()) as Record<
  "snapshot" | "snapshotDenied" | "operatorDenied",
  string
> &
  Record<"health" | "healthWithFailedServer" | "peers", { readonly Servers: readonly Row[] }> & {
    readonly members: readonly Member[];
  };
export const SNAPSHOT = Buffer.from(recorded.snapshot, "base64");
export const meta = await readArchive([SNAPSHOT], { write: async () => {} });
const parts: Uint8Array[] = [];
await readArchive([SNAPSHOT], { write: async (part) => void parts.push(Uint8Array.from(part)) });

/**
 * Returns the recorded snapshot with further records. It also gets a `MinQuorum`, so that only
 * those records cause findings.
 */
export function snapshotWith(...records: readonly Uint8Array[]): Promise<Buffer> {
  const autopilot = record(9, { CleanupDeadServers: true, MinQuorum: 3n });
  const state = Buffer.concat([...parts, autopilot, ...records]);
  return buffer(writeArchive({ meta: { ...meta, Size: state.length }, state: [state], nowMs: 0 }));
}
export const record = (type: number, value: AnyValue): Uint8Array =>
  Buffer.concat([Uint8Array.of(type), codecOf(any).encode(value)]);
export const entry = (Entry: OpaqueRecord): Uint8Array =>
  Buffer.concat([Uint8Array.of(22), CONFIG_ENTRY_REQUEST.encode({ Entry })]);
export const proxyOnClient = (Service: OpaqueRecord): Uint8Array =>
  record(0, { Node: "c1", Service: { ID: "p", Service: "p", Kind: "connect-proxy", ...Service } });

export interface Changes {
  readonly args?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly os?: string;
  readonly snapshot?: Buffer;
  /** Further tags, by name of member. */
  readonly tags?: Readonly<Record<string, Row>>;
  /** Further fields of the peers. */
  readonly peers?: Readonly<Record<string, Row>>;
  /** The names of the servers that have left. */
  readonly left?: readonly string[];
  readonly health?: { readonly status: number; readonly body: string };
  readonly members?: readonly Member[];
  readonly datacenters?: readonly string[];
  readonly gates?: { readonly status: number; readonly body: string };
}
export const ok = (json: unknown) => ({ status: 200, body: JSON.stringify(json) });

export function check({
  args = [],
  files = {},
  snapshot = SNAPSHOT,
  left = [],
  ...changes
}: Changes): Promise<ScriptedResult> {
  const Servers = recorded.peers.Servers.filter(({ Node }) => !left.includes(Node as string)).map(
    (peer) => ({ ...peer, ...changes.peers?.[peer["Node"] as string] }),
  );
  const members = (changes.members ?? recorded.members).map((member) => ({
    ...member,
    ...(left.includes(member.Name) && { Status: 3 }),
    Tags: { ...member.Tags, ...changes.tags?.["*"], ...changes.tags?.[member.Name] },
  }));
  const responses = [
    { status: 200, body: snapshot.toString("latin1") },
    changes.health ?? ok(recorded.health),
    ok({ Servers }),
    ok(members),
    ok(changes.datacenters ?? ["dc1"]),
    changes.gates ?? ok([{ Name: "consul-ai" }]),
  ];
  return runScripted({ args: ["migrate", "check", ...args], files, responses, os: changes.os });
}

export async function reportOf(changes: Changes): Promise<Report> {
  const { stdout, stderr, exitCode } = await check({
    ...changes,
    args: ["-format=json", ...(changes.args ?? [])],
  });
  expect(stderr).toBe("");
  const report = JSON.parse(stdout) as Report;
  expect(exitCode).toBe(report.Ready ? 0 : 2);
  return report;
}
export const summaryOf = ({ Findings }: Report): string[] =>
  Findings.map(({ Severity, ID, Subjects }) => `${Severity} ${ID}: ${Subjects.join("; ")}`);

export const ROLLCALL = { rollcall: "3.0.0" };

export const config = (hcl: string): Changes => ({
  args: ["/etc/a.hcl"],
  files: { "/etc/a.hcl": hcl },
});
