import type { StateChange } from "@rollcall/client";
import { expect, test } from "vitest";
import { changesReadBy } from "./changes-read-by.ts";

const WRAPPED = { "run-config": "config/web/" };
const WATCH = { Node: "n1", Service: "", IsWatching: true };

test.each([
  ["a changed setting", WRAPPED, [], "changed config/web/a 5", true],
  ["a setting that was added later", WRAPPED, [], "created config/web/a 11", true],
  ["a setting from before the first start", WRAPPED, [], "created config/web/a 5", false],
  ["a key that its token reads", WRAPPED, [{ Service: "web" }], "changed flags/a 11", true],
  ["a key of its neighbor", {}, [{ ...WATCH, Service: "jobs" }], "changed flags/a 11", false],
  ["a key that its node watches", {}, [WATCH], "changed flags/a 11", true],
  ["such a key, if it names its settings", WRAPPED, [WATCH], "changed flags/a 11", false],
  ["a key that another node watches", {}, [{ ...WATCH, Node: "n2" }], "changed flags/a 11", false],
])("decides whether to point at %s", async (_, ServiceMeta, Uses, text, isShown) => {
  const api = {
    call: async () => ({ value: [{ Node: "n1", CreateIndex: 10, ServiceMeta }] }),
    usage: { key: async () => ({ Uses }) },
  } as unknown as Parameters<typeof changesReadBy>[0];
  const [Action, Name, index] = text.split(" ");
  const changes = [{ Action, Name, Index: Number(index) } as StateChange];

  expect(await changesReadBy(api, { service: "web", changes })).toEqual(isShown ? changes : []);
});
