import { expect, test } from "vitest";
import { Store } from "../../../server/state/index.ts";
import { findDocumented, type Evidence } from "./documented.ts";

type Facts = Partial<Evidence> & { route?: string; status?: number; body?: unknown };

function idOf({ route = "GET /v1/health/service/:name", status = 200, body, ...facts }: Facts) {
  const answer = { status, headers: {}, body, index: 1 };
  const query = Object.entries({ passing: "" });
  return findDocumented({
    question: { kind: "http", path: "", query, route, subject: "Web", indexPaths: [] },
    answers: [answer, answer],
    state: new Store().view(),
    path: [],
    field: "body",
    consul: undefined,
    rollcall: undefined,
    dependsOnCase: () => false,
    mayRead: () => true,
    mayReadAll: false,
    ...facts,
  });
}

const byCase = { dependsOnCase: () => true };
const gateway = { route: "GET /v1/catalog/gateway-services/:name" };
const url = { field: "body[].Checks[].Definition.HTTP" };
const alias = { route: "DNS A service", field: "body.Answer[]", body: { Type: "CNAME" } };

test.each<[id: string, other: string, documented: Facts, change: Facts]>([
  [
    "acl-case",
    "a DNS failure",
    { ...byCase, field: "status", consul: "NXDOMAIN", rollcall: "NOERROR" },
    { rollcall: "SERVFAIL" },
  ],
  [
    "acl-case",
    "a missing tag",
    { ...byCase, field: "body[]", consul: {} },
    { field: "body[].Service.Tags[]", consul: "v1" },
  ],
  [
    "filters",
    "a token that may read everything",
    { field: "headers.x-consul-results-filtered-by-acls", rollcall: "true" },
    { mayReadAll: true },
  ],
  [
    "gateway-indexes",
    "a missing index",
    { ...gateway, field: "body[].CreateIndex", consul: 1, rollcall: 2 },
    { rollcall: undefined },
  ],
  [
    "hidden-check-credentials",
    "another host",
    { ...url, consul: "http://me:pw@db/?a=b", rollcall: "http://***@db/?***" },
    { rollcall: "http://***@web/?***" },
  ],
  [
    "hidden-check-credentials",
    "a missing header",
    { field: "body[].Definition.Header.*", consul: "Bearer a", rollcall: "***" },
    { rollcall: undefined },
  ],
  [
    "host-names",
    "a missing address of the requested type",
    { ...alias, consul: { Type: "AAAA" } },
    { consul: { Type: "A" } },
  ],
  [
    "query-headers",
    "a missing header",
    { field: "headers.x-consul-query-backend", consul: "streaming", rollcall: "blocking-query" },
    { rollcall: undefined },
  ],
  [
    "undocumented",
    "a token that expires only in Rollcall",
    { field: "body.ExpirationTime", consul: "0001-01-01T00:00:00Z" },
    { rollcall: "2026-01-01T00:00:00Z" },
  ],
  [
    "undocumented",
    "a terminating gateway",
    { ...gateway, field: "body[].ServiceKind", body: [{ GatewayKind: "ingress-gateway" }] },
    { body: [{ GatewayKind: "terminating-gateway" }] },
  ],
  [
    "undocumented",
    "other failover fields",
    { field: "body.Service.Failover.*", path: ["Targets"], consul: [], rollcall: null },
    { path: ["Datacenters"] },
  ],
  [
    "faults",
    "a missing header",
    { field: "headers.x-consul-knownleader", consul: "false", rollcall: "true" },
    { rollcall: undefined },
  ],
  [
    "error-texts",
    "a text that clients match",
    { status: 403, consul: "Permission denied: a", rollcall: "Permission denied: b" },
    { rollcall: "ACL not found" },
  ],
  ["error-texts", "a JSON body", { status: 404, consul: "a", rollcall: "b" }, { consul: [] }],
])("%s does not cover %s", (id, _, documented, change) => {
  expect(idOf(documented)).toBe(id);
  expect(idOf({ ...documented, ...change })).toBeUndefined();
});
