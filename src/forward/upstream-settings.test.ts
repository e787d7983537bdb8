import { expect, test } from "vitest";
import { labelOf, parseUpstream } from "./upstream-settings.ts";

test.each([
  ["db", "service db  ", "db"],
  ["db.service", "service db  ", "db"],
  ["db.service.consul", "service db  ", "db"],
  ["db.service.dc2.consul", "service db  dc2", "db.service.dc2.consul"],
  ["primary.db.service", "service db primary ", "primary.db.service"],
  ["v1.2.db.service.dc2.dc.consul.", "service db v1.2 dc2", "v1.2.db.service.dc2.consul"],
  ["my.db", "service my.db  ", "my.db"],
  ["db.query", "prepared-query db  ", "db.query"],
  ["db.query.dc2.consul", "prepared-query db  dc2", "db.query.dc2.consul"],
])("parses the name %s", (given, fields, label) => {
  const settings = parseUpstream(`${given}:1`);
  const { kind, name, tag, datacenter } = settings;
  expect([[kind, name, tag, datacenter].join(" "), labelOf(settings)]).toEqual([fields, label]);
});

test.each([
  ["db:5432", "127.0.0.1"],
  ["db:172.17.0.1:5432", "172.17.0.1"],
  ["db:[::1]:5432", "::1"],
])("parses the address of %s", (given, host) => {
  expect(parseUpstream(given).listen).toEqual({ host, port: 5432 });
});

test.each(["db", ":1", "db:", "db:0", "db:65536", "db:http", "db:::1"])("rejects %s", (given) => {
  expect(() => parseUpstream(given)).toThrow(/invalid|too many colons/);
});
