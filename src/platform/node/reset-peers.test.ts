import { execFileSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { expect, test } from "vitest";
import { nodeNetwork } from "./network.ts";

test("a TCP peer that has reset its connection never looks like that of a Unix socket", async () => {
  const hosts: string[] = [];
  const received = new EventEmitter();
  await using listener = await nodeNetwork.listen(
    { host: "127.0.0.1", port: 0 },
    (stream, peer) => {
      hosts.push(peer.host);
      stream.on("data", (bytes: Buffer) => received.emit(bytes.toString()));
    },
  );

  // This process is blocked meanwhile, so it accepts the first connection only after the reset.
  const client = `
    const connect = () => require("node:net").connect(${JSON.stringify(listener.address)});
    const first = connect().on("close", () => connect().end("last", () => process.exit()));
    first.write("first", () => first.resetAndDestroy());`;
  execFileSync(process.execPath, ["-e", client]);
  await once(received, "last");

  expect(new Set(hosts)).toEqual(new Set(["127.0.0.1"]));
});
