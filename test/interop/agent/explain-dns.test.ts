/**
 * Compares the result of `?explain=dns` with the actual DNS response.
 *
 * @module-tag ci
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { decode, encode } from "dns-packet";
import { expect, test } from "vitest";
import { http, nextAddress, startDevAgent } from "../harness/index.ts";

const HOST = nextAddress();
const DNS_PORT = 8600;

interface Explanation {
  readonly Instances: readonly { readonly Node: { readonly Node: string } }[];
  readonly Excluded: readonly {
    readonly Node: string;
    readonly Reasons: readonly { readonly Kind: string }[];
  }[];
  readonly Limit: string;
}

async function countAddresses(name: string): Promise<number> {
  const socket = createSocket("udp4");
  try {
    socket.send(
      encode({
        type: "query",
        id: 1,
        flags: 0,
        additionals: [],
        questions: [{ type: "A", class: "IN", name }],
      }),
      DNS_PORT,
      HOST,
    );
    const [answer] = (await once(socket, "message")) as [Buffer];
    return decode(answer).answers?.length ?? 0;
  } finally {
    socket.close();
  }
}

test("explain=dns lists the instances that fit into a DNS response, and why the others are excluded", async () => {
  await using _agent = await startDevAgent({ address: HOST });
  for (const [i, status] of ["passing", "passing", "passing", "warning", "critical"].entries()) {
    const body = JSON.stringify({
      Node: `n${i}`,
      Address: `10.0.0.${i}`,
      Service: { Service: "web", Port: 80 },
      Check: { Name: "alive", Status: status, ServiceID: "web" },
    });
    await http(HOST, "/v1/catalog/register", { method: "PUT", body });
  }
  const explanation = (
    await http(HOST, "/v1/health/service/web?explain=dns")
  ).json() as Explanation;
  expect(explanation.Instances.map(({ Node }) => Node.Node)).toEqual(["n0", "n1", "n2"]);
  expect(
    explanation.Excluded.map(({ Node, Reasons }) => [Node, ...Reasons.map(({ Kind }) => Kind)]),
  ).toEqual([
    ["n4", "check"],
    ["n3", "truncation"],
  ]);
  expect(explanation.Limit).toContain("3 of 4 addresses");
  expect(await countAddresses("web.service.consul")).toBe(explanation.Instances.length);
});
