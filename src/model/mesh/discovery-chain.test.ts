import { expect, test } from "vitest";
import { msgpackCodec } from "../schema/msgpack-codec.ts";
import { DiscoveryChain } from "./discovery-chain.ts";

// Otherwise the API would return `[]` or `null`, depending on the servers that a call passes.
test.each([[[]], [null]])("a message keeps ManualVirtualIPs = %j", (ManualVirtualIPs) => {
  const codec = msgpackCodec(DiscoveryChain);
  const sent = codec.encode({ ...codec.zero, ManualVirtualIPs });
  expect(codec.decode(sent).ManualVirtualIPs).toEqual(ManualVirtualIPs);
});
