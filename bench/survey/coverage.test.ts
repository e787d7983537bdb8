import { expect, test } from "vitest";
import { COMMANDS } from "../../src/cli/registry.ts";
import { Router } from "../../src/http/route.ts";
import { ROUTES } from "../../src/http/routes/routes.ts";
import { fullPath, splitStep, type Step } from "./call.ts";
import { ROWS } from "./stages.ts";
import { UNTIMED } from "./untimed.ts";

const router = new Router(ROUTES);

/** Returns the name of the route's operation or of the command that a step calls. */
function namesOf(step: Step) {
  const { verb, rest } = splitStep(step);
  if (verb === "UDP" || verb === "TCP") return [];
  if (verb !== "rollcall") {
    return [`${verb} ${router.find(fullPath(rest).replace(/\?.*/, ""))?.path}`];
  }
  const matches = Object.keys(COMMANDS).filter((name) => `${rest} `.startsWith(`${name} `));
  return [matches.toSorted().at(-1) ?? rest];
}

test("each route and command is either timed, or has a reason why it is not", () => {
  const declared = [
    ...ROUTES.flatMap(({ path, operations }) =>
      [...operations.keys()].map((method) => `${method} ${path}`),
    ),
    ...Object.keys(COMMANDS),
  ];
  const timed = new Set(ROWS.flatMap(({ call }) => namesOf(call.step)));
  expect([...timed, ...Object.values(UNTIMED).flat()].toSorted()).toEqual(declared.toSorted());
});

test("no two rows have the same ID", () => {
  const ids = ROWS.map(({ id }) => id);
  expect(ids.filter((id, i) => ids.indexOf(id) !== i)).toEqual([]);
});
