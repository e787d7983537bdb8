/**
 * Reports at once what the slow comparisons with Consul would miss for an operation that only
 * Rollcall has.
 */
import { expect, test } from "vitest";
import { OWN_OPERATIONS } from "../../test/interop/consul-1.16/api-comparison/cases.ts";
import {
  EXTRA_REQUESTS,
  TESTED_ELSEWHERE,
} from "../../test/interop/consul-1.16/api-comparison/extra-requests.ts";
import { ROUTES } from "../../src/http/routes/routes.ts";
import { CONSUL_DIFFERENCES } from "../codegen/consul-differences.ts";

test("scripts/codegen/consul-differences.ts lists each operation that Consul does not have", () => {
  const patterns = CONSUL_DIFFERENCES.flatMap(({ http = [] }) => http);
  const isListed = (name: string) => patterns.some((one) => one.test(`only Rollcall has ${name}`));
  expect(OWN_OPERATIONS.filter((name) => !isListed(name))).toEqual([]);
});

test("test/interop/consul-1.16/api-comparison/extra-requests.ts calls each of them that responds with JSON", () => {
  const called = [
    ...EXTRA_REQUESTS.map(([method, path]) => `${method} ${path}`),
    ...TESTED_ELSEWHERE,
  ];
  const withJson = ROUTES.flatMap(({ prefix, operations }) =>
    [...operations]
      .filter(([, { responses }]) => responses[200]?.schema && !responses[200].contentType)
      .map(([method]) => `${method} ${prefix}`),
  );
  // test/interop/consul-1.16/acl-errors.test.ts checks the operations of ACLs.
  const own = withJson.filter((name) => OWN_OPERATIONS.includes(name) && !name.includes("/acl/"));
  expect(own.length).toBeGreaterThan(0);
  expect(own.filter((name) => !called.some((request) => request.startsWith(name)))).toEqual([]);
});
