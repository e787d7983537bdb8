import { expect, test, vi } from "vitest";
import { DEFAULT_SERVICE, ZERO_CHECK } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { AliasedServices } from "./aliased-services.ts";
import { LocalState } from "./local-state.ts";

const { clock } = simPlatform({ seed: 1 });
const OPTIONS = { token: "", origin: "api", definition: undefined, deregisterAfterMs: 0 } as const;

test("checks do not notify the clients that wait for a service", () => {
  const state = new LocalState(clock);
  const listener = vi.fn<() => void>();
  using _subscription = state.onChange("web", listener);
  state.putService({ ...DEFAULT_SERVICE, ID: "web", Service: "web" }, OPTIONS);
  for (const ServiceID of ["web", ""]) {
    state.putCheck({ ...ZERO_CHECK, CheckID: "c", ServiceID }, OPTIONS);
  }
  expect(listener).toHaveBeenCalledTimes(1);
});

test("aliases of different services read the checks of the node once after each change", () => {
  const state = new LocalState(clock);
  const aliased = new AliasedServices(state, clock);
  const { mock } = vi.spyOn(state, "checksOfService");
  const check = { ...ZERO_CHECK, CheckID: "disk", Status: "critical" };
  state.putCheck(check, OPTIONS);
  for (const id of ["a", "b", "c"]) expect(aliased.decisiveChecks(id)).toEqual([check]);
  expect(mock.calls.flat()).toEqual(["", "a", "b", "c"]);
  state.putCheck({ ...check, ServiceID: "b" }, OPTIONS);
  expect(aliased.decisiveChecks("a")).toEqual([]);
});

test("hashes a proxy whose settings contain integers of an RPC client", () => {
  const state = new LocalState(clock);
  const hashes = [1n, 2n].map((limit) => {
    const Proxy = { ...DEFAULT_SERVICE.Proxy, Config: { limit } };
    state.putService({ ...DEFAULT_SERVICE, ID: "web", Service: "web", Proxy }, OPTIONS);
    return state.services.get("web")?.contentHash;
  });
  expect(new Set(hashes).size).toBe(2);
});
