/** Lists and matches of intentions, with recorded requests and replies of Consul 1.16. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Intention } from "../../model/index.ts";
import { any, codecOf, MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { decodeReply } from "./method.ts";
import { DEFAULT_QUERY } from "./query.ts";
import { decodeCall, serverCodecOf } from "./server-codecs.ts";
import { METHODS, type RpcHandlers } from "./table.ts";

const testdata = (name: string): Buffer =>
  readFileSync(new URL(`../testdata/${name}`, import.meta.url));
const RECORDED = JSON.parse(testdata("consul-1.16-replication.json").toString()) as Record<
  string,
  string
>;
const ofConsul116 = (key: string) => new MsgpackReader(Buffer.from(RECORDED[key] ?? "", "base64"));

const { value, meta } = decodeReply(
  METHODS["Intention.List"],
  ofConsul116("reply Intention.List"),
  DEFAULT_QUERY,
);

/** Returns the arguments that the handler gets, and the reply as it is sent. */
async function serve(method: string, request: MsgpackReader, reply: unknown) {
  let args: unknown;
  const call = async (_: string, given: unknown) => ((args = given), reply);
  const handlers = { call } as unknown as RpcHandlers;
  const write = await decodeCall(serverCodecOf(method), request)(
    handlers,
    new AbortController().signal,
  );
  const into = new MsgpackWriter();
  write(into);
  type Sent = { Intentions: Intention[]; Matches: [Intention[]]; DataOrigin: string };
  return { args, sent: codecOf(any).decode(into.finish()) as unknown as Sent };
}

const summaryOf = (one: Intention): string =>
  [
    one.SourcePeer,
    one.SourceName,
    one.DestinationName,
    one.Action,
    one.Permissions && "HTTP",
    one.JWT && "JWT",
    one.ID && one.Hash && "ID",
  ]
    .filter(Boolean)
    .join(" ");
const COMPLETE = ["web api HTTP", "web db allow ID", "web jwt allow JWT", "east pay api allow"];

test.each(["during the migration", "of the table"])(
  "sends all intentions unchanged for Consul's request %s",
  async (kind) => {
    const request = ofConsul116(`request Intention.List ${kind}`);
    const { sent } = await serve("Intention.List", request, { value, meta });
    expect([sent.Intentions.map(summaryOf), sent.DataOrigin]).toEqual([COMPLETE, "config"]);
  },
);

test("a secondary datacenter of Consul 1.16 asks for the table during its migration", async () => {
  const request = ofConsul116("request Intention.List during the migration");
  expect((await serve("Intention.List", request, { value, meta })).args).toMatchObject({
    Legacy: true,
  });
});

test("matches include the sources of peers", async () => {
  const { args } = METHODS["Intention.Match"];
  const own = args.codec.encode(
    args.toWire({ ...DEFAULT_QUERY, By: "destination", Names: ["api"] }, "dc1"),
  );
  const matchesFor = async (request: MsgpackReader) =>
    (
      await serve("Intention.Match", request, { value: { Matches: [value.Intentions] }, meta })
    ).sent.Matches[0].map(summaryOf);
  expect(await matchesFor(new MsgpackReader(own))).toEqual(COMPLETE);
});
