import type { CheckServiceNode } from "@rollcall/client";
import { expect, test } from "vitest";
import { lookupCommand, lookupResult, lookupText, lookupTitle, tagFinding } from "./lookup.ts";

const request = { service: "web", as: "passing", tag: "v2", near: "", dc: "dc1" } as const;

function record(ID: string, Tags: readonly string[] = []): CheckServiceNode {
  const Checks = [{ CheckID: "c1", Name: "HTTP /health", Status: "critical" }];
  const Service = { ID, Address: "10.0.0.1", Port: 80, Tags };
  return { Node: { Node: "n1" }, Service, Checks } as unknown as CheckServiceNode;
}

test.each([
  [
    { Kind: "check", CheckID: "c1", Status: "critical", Output: "refused\nmore" },
    'Check "HTTP /health" is critical: refused',
  ],
  [
    { Kind: "maintenance", CheckID: "_node_maintenance", Notes: "new disk" },
    "Node n1 is in maintenance: new disk",
  ],
  [
    { Kind: "maintenance", CheckID: "_service_maintenance:web1", Notes: "new disk" },
    "Maintenance mode is on: new disk",
  ],
  [{ Kind: "tag", Tag: "v2" }, "It does not have the v2 tag. Its tags: v1, canary"],
  [{ Kind: "filter", Filter: 'a == "b"' }, 'It does not match the filter a == "b"'],
  [
    { Kind: "node-meta", Key: "zone", Value: "b" },
    "Its node does not have zone=b in its metadata.",
  ],
  [{ Kind: "dns-token", Error: "The token lacks node:read" }, "The token lacks node:read."],
])("explains %o", (reason, expected) => {
  const Excluded = [{ Node: "n1", ServiceID: "web1", Reasons: [reason] }];
  const result = lookupResult({ Instances: [], Excluded }, [record("web1", ["v1", "canary"])]);
  expect(result.excluded.map(({ reasons }) => reasons)).toEqual([[expected]]);
});

test("counts an instance that only some DNS responses have room for as returned", () => {
  const Reasons = [{ Kind: "truncation", Limit: "3 addresses" }];
  const Excluded = [{ Node: "n1", ServiceID: "web1", Reasons }];
  const result = lookupResult({ Instances: [], Excluded }, [record("web1")]);
  expect(lookupTitle("web", result)).toBe("Clients get the only instance of web");
  expect(result.truncation).toBe(
    "Each DNS response has a random selection of these instances (3 addresses).",
  );
});

test("says so if no instance has the tag", () => {
  const Excluded = ["web1", "web2"].map((ServiceID) => ({ Node: "n1", ServiceID, Reasons: [] }));
  const all = [record("web1", ["v2"]), record("web2", ["v1", "canary"])];
  const none = lookupResult({ Instances: [], Excluded }, all);
  expect(tagFinding("v3", none)).toBe(
    "No instance has the v3 tag. Available tags: canary, v1, v2.",
  );
  expect(tagFinding("v2", none)).toBe("");
  expect(tagFinding("", none)).toBe("");
});

test("adds the instances without the tag that Consul's servers leave out", () => {
  const all = [record("web1", ["v1"]), record("web2", ["v1"]), record("web3", ["V2"])];
  const Excluded = [{ Node: "n1", ServiceID: "web1", Reasons: [{ Kind: "tag", Tag: "v2" }] }];
  const { excluded } = lookupResult({ Instances: [], Excluded }, all, "v2");
  expect(excluded.map(({ instance, reasons }) => [instance.id, ...reasons])).toEqual([
    ["web1", "It does not have the v2 tag. Its tags: v1"],
    ["web2", "It does not have the v2 tag. Its tags: v1"],
  ]);
});

test("copies the result as text, with the addresses of excluded instances", () => {
  const Excluded = [{ Node: "n1", ServiceID: "web1", Reasons: [{ Kind: "tag", Tag: "v2" }] }];
  const all = [record("web1"), record("web2")];
  const result = lookupResult({ Instances: all.slice(1), Excluded }, all);
  expect(lookupTitle("web", result)).toBe("Clients get 1 of 2 instances of web");
  expect(lookupText(request, result, "http://a/ui"))
    .toBe(`Clients get 1 of 2 instances of web in dc1, over HTTP, passing only, with the v2 tag
  returned      10.0.0.1:80 on n1
  not returned  10.0.0.1:80 on n1
                It does not have the v2 tag. It has no tags.
http://a/ui`);
});

test("shows the command of the same request, without the token", () => {
  expect(lookupCommand(request, "http://a:8500")).toBe(
    `curl -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" 'http://a:8500/v1/health/service/web?dc=dc1&passing=true&tag=v2'`,
  );
  expect(lookupCommand({ ...request, as: "dns" }, "")).toBe(
    "dig @127.0.0.1 -p 8600 v2.web.service.dc1.consul SRV",
  );
});
