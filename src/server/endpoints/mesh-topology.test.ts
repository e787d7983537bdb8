/**
 * Replays the calls with which agents of Consul 1.16.4 configure their proxies, and compares the
 * replies with those of its server.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import {
  configEntryHash,
  DEFAULT_SERVICE,
  SYSTEM_METADATA,
  type NodeService,
} from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter, readAny } from "../../encoding/msgpack/index.ts";
import { decodeCall, serverCodecOf } from "../../rpc/methods/server-codecs.ts";
import type { RpcHandlers } from "../../rpc/methods/table.ts";
import { caContextOf } from "../ca/testkit.ts";
import { configEntryCommand, systemMetadataCommand } from "../state/index.ts";
import { endpointsUnderTest, register } from "./testkit.ts";

const { services, entries, calls } = JSON.parse(
  readFileSync(new URL("testdata/mesh-calls-1.16.json", import.meta.url), "utf8"),
) as {
  readonly services: readonly Partial<NodeService>[];
  readonly entries: readonly object[];
  readonly calls: readonly Readonly<Record<"method" | "of" | "args" | "reply", string>>[];
};

function server(): RpcHandlers {
  const { apply, delegate } = endpointsUnderTest(1, undefined, undefined, caContextOf);
  apply(systemMetadataCommand(SYSTEM_METADATA.virtualIps, "true"));
  apply(systemMetadataCommand(SYSTEM_METADATA.gatewayVirtualIps, "true"));
  apply(systemMetadataCommand(SYSTEM_METADATA.intentionFormat, "config-entry"));
  for (const { Proxy, ...fields } of services) {
    const service = {
      ...fields,
      ID: fields.Service ?? "",
      Proxy: { ...DEFAULT_SERVICE.Proxy, ...Proxy },
    };
    apply(register("n", { service }));
  }
  for (const json of entries) {
    const entry = decodeConfigEntry(JSON.stringify({ Name: "mesh", ...json }));
    apply(configEntryCommand("upsert", { ...entry, Hash: configEntryHash(entry) }));
  }
  return delegate as RpcHandlers;
}

/**
 * These depend on the cluster. Consul has no `Kind` and `Name` in the entry `mesh`, and skips them.
 */
const IGNORED = /Index$|^(KnownLeader|Datacenter|Kind)$/;

/**
 * Returns a value without the fields that are zero, which Go decodes like missing ones. Consul has
 * no order in some lists.
 */
function comparable(value: unknown): unknown {
  if (typeof value === "string") {
    return value.replace(/[0-9a-f-]{36}\.consul$/, "").replace(/^mesh$/, "") || undefined;
  }
  if (typeof value === "bigint" || typeof value === "number") return Number(value) || undefined;
  if (typeof value !== "object" || value === null) return value || undefined;
  if (Array.isArray(value)) {
    const items = value.map((item) => JSON.stringify(comparable(item))).toSorted();
    return items.length === 0
      ? undefined
      : items.map((item) => JSON.parse(item ?? "null") as unknown);
  }
  const fields = Object.entries(value)
    .map(([name, field]) => [name, IGNORED.test(name) ? undefined : comparable(field)] as const)
    .filter(([, field]) => field !== undefined)
    .toSorted(([a], [b]) => a.localeCompare(b));
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}

/** Reads a reply without a schema, so that it also has the fields that Rollcall does not know. */
function valuesIn(bytes: Uint8Array): unknown {
  const from = new MsgpackReader(bytes);
  const isRaw = typeof readAny(new MsgpackReader(bytes)) === "string";
  const inner = isRaw ? new MsgpackReader(from.raw()) : from;
  const values: unknown[] = [];
  while (inner.offset < inner.bytes.length) values.push(comparable(readAny(inner)));
  return values;
}

test.each(calls)("$method of $of", async ({ method, of, args, reply }) => {
  const codec = serverCodecOf(method);
  const write = await decodeCall(codec, new MsgpackReader(Buffer.from(args, "base64")))(
    server(),
    new AbortController().signal,
  );
  const into = new MsgpackWriter();
  write(into);
  const [ours, theirs] = [into.finish(), Buffer.from(reply, "base64")];
  expect(comparable(codec.reply.decode(ours))).toEqual(comparable(codec.reply.decode(theirs)));
  // Each of these entries is a raw of its own.
  if (of !== "proxy-defaults") expect(valuesIn(ours)).toEqual(valuesIn(theirs));
});
