/**
 * Checks how long one faulty target delays each place that chooses between several, in virtual
 * time. The faulty target is tried first, and gossip does not detect the fault. If you change a
 * bound, also update docs/internals/guarantees.md#failover-delays.
 */
import { describe, expect, test } from "vitest";
import { FAULTS, FaultyNetwork, SILENT_AFTER_HANDSHAKE, type Fault } from "./faulty-network.ts";
import { PLACES } from "./places.ts";

/** The scenarios poll, which can add a few milliseconds to a delay. */
const POLLING_MS = 5;

/** The longest delays in seconds: of the first request, and of a later one if it is measured. */
type Bounds = readonly number[];

/** A silent target drops packets, or accepts connections and never answers. */
const BOUNDS: Readonly<Record<string, { refusing: Bounds; silent: Bounds }>> = {
  "Client agent: a read": { refusing: [0.5, 0], silent: [12.5, 0] },
  "Client agent: a write": { refusing: [0.5, 0], silent: [12.5, 0] },
  "Client agent: callers that wait only a second": { refusing: [0.5], silent: [12.5] },
  "Client agent: a watch of a service": { refusing: [0.5], silent: [12.5] },
  "Client agent: keyring operations and other single calls": { refusing: [0, 0], silent: [10, 0] },
  "Client agent: a snapshot": { refusing: [0, 0], silent: [10, 0] },
  "Another datacenter: a read": { refusing: [0, 0], silent: [10, 0] },
  "Another datacenter: a write": { refusing: [0, 0], silent: [30, 0] },
  "Another datacenter: callers that wait only a second": { refusing: [0], silent: [11] },
  "Another datacenter: an event": { refusing: [0, 0], silent: [10, 0] },
  "Another datacenter: a keyring operation": { refusing: [0.5, 0.5], silent: [10.5, 0.5] },
  "Another datacenter: a snapshot": { refusing: [0, 0], silent: [10, 0] },
  "The failover datacenters of a prepared query": { refusing: [0, 0], silent: [5, 1] },
  "Mesh gateways between datacenters": { refusing: [0, 0], silent: [1, 0] },
  "A peer's addresses: establishing": { refusing: [0], silent: [1] },
  "A peer's addresses: the stream": { refusing: [0], silent: [1] },
  "`retry_join`": { refusing: [0], silent: [1.3] },
  "A join address with several IP addresses": { refusing: [0], silent: [1.3] },
  "`retry_join_wan`": { refusing: [0], silent: [0.3] },
  "The members known before a restart": { refusing: [0], silent: [0.3] },
  "The servers that a server adds to the WAN pool": { refusing: [0], silent: [0.3] },
  "The arguments of `rollcall join`": { refusing: [0], silent: [10] },
  "The servers that an agent asks about a node name conflict": { refusing: [0.1], silent: [0.4] },
  "`auto_encrypt`": { refusing: [0], silent: [1] },
  "`auto_config`": { refusing: [0], silent: [1] },
  "DNS recursors": { refusing: [0, 0], silent: [2, 0.3] },
  "DNS recursors: a name without records": { refusing: [0, 0], silent: [2, 2] },
  "`serviceFetch` of the Node client": { refusing: [0], silent: [2] },
};

/**
 * These places choose a target by its TLS handshake. If the target is silent after that, they wait
 * for the time limit of the request.
 */
const BOUNDS_AFTER_HANDSHAKE: Readonly<Record<string, Bounds>> = {
  "A peer's addresses: establishing": [10],
  "A peer's addresses: the stream": [60],
  "`auto_encrypt`": [30],
  "`auto_config`": [30],
};

async function expectDelays(place: string, fault: Fault, bounds: Bounds = []) {
  await using network = await FaultyNetwork.create(fault);
  const delays = await (PLACES[place] ?? expect.fail(`no scenario for ${place}`))(network);

  const boundsMs = bounds.map((seconds) => 1000 * seconds);
  expect(delays).toHaveLength(boundsMs.length);
  for (const [at, boundMs] of boundsMs.entries()) {
    expect(delays[at]).toBeLessThanOrEqual(boundMs + POLLING_MS);
  }
  // Without any delay, the scenario has missed the silent target.
  if (fault !== "refuses") expect(delays[0]).toBeGreaterThan((boundsMs[0] ?? 0) / 2);
}

test("the table has a row for each scenario, and no other", () => {
  expect(Object.keys(BOUNDS)).toEqual(Object.keys(PLACES));
});

describe.each(Object.keys(PLACES))("%s", { tags: "extended" }, (place) => {
  test.each(FAULTS)("uses the healthy target in time if the other %s", (fault) =>
    expectDelays(place, fault, BOUNDS[place]?.[fault === "refuses" ? "refusing" : "silent"]),
  );
});

describe(`if a target ${SILENT_AFTER_HANDSHAKE}`, { tags: "extended" }, () => {
  test.each(Object.entries(BOUNDS_AFTER_HANDSHAKE))("%s uses the healthy one", (place, bounds) =>
    expectDelays(place, SILENT_AFTER_HANDSHAKE, bounds),
  );
});
