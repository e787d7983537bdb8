/**
 * Which records each change of the local state marks for the next sync, and which listeners it
 * notifies.
 */
import { expect, test } from "vitest";
import { DEFAULT_SERVICE, ZERO_CHECK, ZERO_PROXY, type NodeService } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { LocalState, waitForServiceChange } from "./local-state.ts";

const OPTIONS = { token: "", origin: "api", definition: undefined, deregisterAfterMs: 0 } as const;
const WEB = { ...DEFAULT_SERVICE, ID: "web", Service: "web", Tags: ["a"] };
const CHECK = {
  ...ZERO_CHECK,
  CheckID: "c",
  ServiceID: "web",
  ServiceName: "web",
  ServiceTags: WEB.Tags,
  Status: "passing",
};
const EXPOSING = { ...ZERO_PROXY, Expose: { ...ZERO_PROXY.Expose, Checks: true } };
const withPort = (service: NodeService): NodeService => ({ ...service, Port: 81 });

/** Returns a state whose service and check are in the catalog. */
function syncedState() {
  const { clock } = simPlatform({ seed: 1 });
  const state = new LocalState(clock);
  state.putService(WEB, OPTIONS);
  state.putCheck(CHECK, OPTIONS);
  state.unsyncedServices.clear();
  state.unsyncedChecks.clear();
  return { clock, state };
}

const marksOf = (state: LocalState): string[] =>
  Object.entries({
    write: [...state.unsyncedServices, ...state.unsyncedChecks],
    remove: [...state.removedServices.keys(), ...state.removedChecks.keys()],
    refused: [...state.refusedServices.keys(), ...state.refusedChecks.keys()],
    configure: [...state.unconfiguredProxies],
    expose: [...state.exposingProxies],
  }).flatMap(([mark, ids]) => ids.map((id) => `${mark} ${id}`));

type Step = (state: LocalState) => unknown;
const putService =
  (fields: Partial<NodeService> = {}, token = ""): Step =>
  (state) =>
    state.putService({ ...WEB, ...fields }, { ...OPTIONS, token });
const putCheck =
  (fields: object = {}, token = ""): Step =>
  (state) =>
    state.putCheck({ ...CHECK, ...fields }, { ...OPTIONS, token });
const putProxy = putService({ Kind: "connect-proxy", Proxy: EXPOSING });
const configure =
  (add: (proxy: NodeService) => NodeService): Step =>
  (state) =>
    state.configureProxy("web", add);
const removeService: Step = (state) => state.removeService("web");
const removeCheck: Step = (state) => state.removeCheck("c");
const refuseService: Step = (state) => state.refusedServices.set("web", "denied");
const refuseCheck: Step = (state) => state.refusedChecks.set("c", "denied");
const markConfigured: Step = (state) => state.markConfigured("web");

/** The last column has the listeners that the last step notifies. */
test.each<[title: string, steps: Step[], marks: string[], notified: string[]]>([
  ["an equal service", [putService({ Tags: ["a"] })], [], ["service"]],
  ["another port", [putService({ Port: 81 })], ["write web"], ["service"]],
  ["another token of a service", [putService({}, "other")], ["write web"], ["service"]],
  ["other tags", [putService({ Tags: ["b"] })], ["write web", "write c"], ["service"]],
  ["no tags", [putService({ Tags: null })], ["write web", "write c"], ["service"]],
  ["another name", [putService({ Service: "api" })], ["write web", "write c"], ["service"]],
  ["a refused service again", [refuseService, putService()], ["write web"], ["service"]],
  ["a removed service again", [removeService, putService()], ["write web"], ["service"]],
  ["a proxy", [putProxy], ["write web", "configure web", "expose web"], ["service"]],
  ["a configured proxy", [putProxy, markConfigured], ["write web", "expose web"], ["service"]],
  ["a service without settings", [markConfigured], [], []],
  [
    "a gateway",
    [putService({ Kind: "mesh-gateway", Proxy: EXPOSING })],
    ["write web", "configure web"],
    ["service"],
  ],
  [
    "settings that end the exposure",
    [putProxy, configure((proxy) => ({ ...proxy, Proxy: ZERO_PROXY }))],
    ["write web", "configure web"],
    ["service"],
  ],
  ["new settings", [configure(withPort)], ["write web"], ["service"]],
  ["equal settings", [configure((proxy) => ({ ...proxy }))], [], []],
  ["settings of a removed service", [removeService, configure(withPort)], ["remove web"], []],
  [
    "the removal of a service",
    [putProxy, refuseService, removeService],
    ["remove web"],
    ["service"],
  ],
  ["the removal of an unknown service", [(state) => state.removeService("x")], [], []],
  ["an equal check", [putCheck()], [], ["checks"]],
  ["other notes", [putCheck({ Notes: "n" })], ["write c"], ["checks"]],
  ["another token of a check", [putCheck({}, "other")], ["write c"], ["checks"]],
  ["a check that moves", [putCheck({ ServiceID: "" })], ["write c"], ["node", "checks"]],
  ["a refused check again", [refuseCheck, putCheck()], ["write c"], ["checks"]],
  ["a removed check again", [removeCheck, putCheck()], ["write c"], ["checks"]],
  [
    "the removal of a check",
    [putCheck({ Notes: "n" }), refuseCheck, removeCheck],
    ["remove c"],
    ["checks"],
  ],
  ["the removal of an unknown check", [(state) => state.removeCheck("x")], [], []],
  ["a new status", [(state) => state.updateCheck("c", "warning", "")], ["write c"], ["checks"]],
  ["a new output", [(state) => state.updateCheck("c", "passing", "new")], [], ["checks"]],
  ["an equal result", [(state) => state.updateCheck("c", "passing", "")], [], []],
  ["the result of an unknown check", [(state) => state.updateCheck("x", "warning", "")], [], []],
  ["a new exposed port", [(state) => state.setExposedPort("c", 1)], ["write c"], []],
  ["an equal exposed port", [(state) => state.setExposedPort("c", 0)], [], []],
  ["the exposed port of an unknown check", [(state) => state.setExposedPort("x", 1)], [], []],
  ["the paths of a proxy", [(state) => state.setCheckPaths("web", [])], [], ["service"]],
])("marks and notifies after %s", (_, steps, marks, notified) => {
  const { state } = syncedState();
  for (const step of steps.slice(0, -1)) step(state);
  const calls: string[] = [];
  state.onChange("web", () => calls.push("service"));
  state.onCheckChange("web", () => calls.push("checks"));
  state.onCheckChange("", () => calls.push("node"));
  state.onChange("web", () => calls.push("a disposed listener"))[Symbol.dispose]();
  steps.at(-1)?.(state);
  expect([marksOf(state), calls]).toEqual([marks, notified]);
});

test("keeps the settings of a proxy when it is registered again, but not after its removal", () => {
  const { state } = syncedState();
  const portAfter = (...steps: Step[]) => {
    for (const step of steps) step(state);
    return state.services.get("web")?.service.Port;
  };
  expect(portAfter(configure(withPort), putService())).toBe(81);
  expect(portAfter(removeService, putService())).toBe(0);
});

test("lists a check only under its current service", () => {
  const { state } = syncedState();
  const counts = () => ["web", "", "db"].map((id) => state.checksOfService(id).length);
  putCheck({ ServiceID: "" })(state);
  expect(counts()).toEqual([0, 1, 0]);
  removeCheck(state);
  putCheck({ ServiceID: "db" })(state);
  expect(counts()).toEqual([0, 0, 1]);
});

test.each<[title: string, step: Step, hash: string | undefined, waitedMs: number]>([
  ["at once for another hash", () => {}, "other", 0],
  ["after a change", putService({ Port: 81 }), undefined, 100],
  ["after the removal", removeService, undefined, 100],
  ["at its deadline after an equal registration", putService(), undefined, 1000],
])("a wait for a service ends %s", async (_, step, givenHash, waitedMs) => {
  const { clock, state } = syncedState();
  const hash = givenHash ?? state.services.get("web")?.contentHash ?? "";
  const startedAt = clock.now();
  clock.after(100, () => void step(state));
  const { signal } = new AbortController();
  await clock.until(waitForServiceChange(state, clock, { id: "web", hash, waitMs: 1000, signal }));
  expect(clock.now() - startedAt).toBe(waitedMs);
});

test("a service counts as a sidecar only if it is registered as one", () => {
  const { state } = syncedState();
  expect(state.services.get("web")?.isSidecar).toBe(false);
});
