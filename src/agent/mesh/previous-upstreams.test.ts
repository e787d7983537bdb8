import { expect, test } from "vitest";
import { Mesh, upstreamTo } from "../../connect/xds/testkit.ts";
import { PreviousUpstreams } from "./previous-upstreams.ts";

test("reuses upstreams until they have 64 MiB together", async () => {
  const mesh = await Mesh.create(1_767_225_600_000);
  const upstreams = [20e6, 20e6, 1].map((chars, at) => {
    const one = mesh.upstream(upstreamTo("db", 9000 + at));
    return { ...one, chain: { ...one.chain, CustomizationHash: "x".repeat(chars) } };
  });
  const previous = new PreviousUpstreams({ upstreams });
  const areReused = upstreams.map(
    ({ upstream, chain }) => previous.reuse(upstream)?.chain === chain,
  );
  expect(areReused).toEqual([true, false, true]);
});
