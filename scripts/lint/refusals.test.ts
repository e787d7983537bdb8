import { expect, test } from "vitest";
import { KEYS } from "../../src/config/keys/table.ts";
import { REFUSALS } from "../codegen/refusals.ts";

const REFUSED_BY_CONSUL = /^(tls\.|raft_protocol$|connect\.virtual_ip_cidr_)/;

test("each refused key that Consul 1.16.4 accepts has a reason", () => {
  const refused = KEYS.flatMap(({ key, effect }) => (effect.kind === "refused" ? key : []));
  expect(refused.filter((key) => !REFUSED_BY_CONSUL.test(key))).toEqual(
    Object.values(REFUSALS).flatMap((rows) => rows.flatMap(({ keys = [] }) => keys)),
  );
});
