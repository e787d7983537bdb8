import type { FailingCheck } from "@rollcall/client";
import { expect, test } from "vitest";
import type { Facts } from "./facts.ts";
import { formatCrash, PLANNED_OUTPUTS, processStateOf, runCheckId } from "./process-checks.ts";
import { judgeServices } from "./services-topic.ts";

const NOW_MS = 1_800_000_000_000;
const CRASH = formatCrash("exited with status 37", 4);
const CRASH_TEXT = "The app exited with status 37 (4 times in 5 minutes)";
const { starting, restarting, stopping } = PLANNED_OUTPUTS;

const probe = (id: string): FailingCheck => ({
  Node: "n",
  CheckID: `${runCheckId(id)}:probe`,
  Name: "Probe",
  Status: "critical",
  ServiceName: "db",
  ServiceID: id,
  Output: "refused",
});
const wrapper = (id: string, Output: string, ageS = 5): FailingCheck => ({
  ...probe(id),
  CheckID: runCheckId(id),
  Name: "Process",
  Output,
  // oxlint-disable-next-line no-restricted-globals -- Formatting reads no clock.
  Since: new Date(NOW_MS - 1000 * ageS).toISOString(),
});

function judge(counts: object, ...FailingChecks: FailingCheck[]) {
  const catalog = { value: { Services: [{ Name: "db", ...counts }], FailingChecks } };
  const others = { leader: { value: "s1" }, members: { value: [] }, reports: { value: {} } };
  return judgeServices({ catalog, ...others, nowWallMs: NOW_MS } as unknown as Facts, {});
}
const ONE_DOWN = { Passing: 1, Critical: 1 };

test.for([starting, restarting, stopping])("%j is no problem while a peer serves", (output) => {
  const { Problems, outcomeOf } = judge(ONE_DOWN, probe("a"), wrapper("a", output));
  expect(Problems).toEqual([]);
  expect(outcomeOf?.("db", "services/db")).toEqual({ kind: "unknown" });
});

test.for<[string, object, FailingCheck[], string]>([
  [
    "a crash",
    ONE_DOWN,
    [probe("a"), wrapper("a", CRASH)],
    `warning db: 1 of 2 healthy. ${CRASH_TEXT}`,
  ],
  [
    "a restart that doesn't end",
    { Passing: 1, Critical: 2 },
    [wrapper("a", restarting), wrapper("b", restarting, 181)],
    `warning db: 1 of 3 healthy. Restarting with other settings`,
  ],
  [
    "a restart of unknown age",
    ONE_DOWN,
    [{ ...wrapper("a", restarting), Since: null }],
    `warning db: 1 of 2 healthy. Restarting with other settings`,
  ],
  [
    "a restart of the only instance",
    { Critical: 1 },
    [probe("a"), wrapper("a", restarting)],
    `critical db: 0 of 1 healthy. Restarting with other settings`,
  ],
  [
    "a failure beside a restart",
    { Passing: 1, Critical: 2 },
    [wrapper("a", restarting), probe("b")],
    "warning db: 1 of 3 healthy. Probe: refused",
  ],
  [
    "a crash beside a failing probe",
    { Critical: 2 },
    [probe("a"), wrapper("b", CRASH)],
    `critical db: 0 of 2 healthy. ${CRASH_TEXT}`,
  ],
  [
    "a crash loop beside a restart",
    { ...ONE_DOWN, Warning: 1, Crashes: CRASH },
    [wrapper("a", restarting)],
    `warning db: 1 of 3 healthy. ${CRASH_TEXT}`,
  ],
  [
    "the only instance between two crashes",
    { Warning: 1, Crashes: CRASH },
    [],
    `critical db: 0 of 1 healthy. ${CRASH_TEXT}`,
  ],
])("reports %s", ([, counts, checks, expected]) => {
  const { Problems } = judge(counts, ...checks);
  expect(Problems.map(({ Status, Text }) => `${Status} ${Text}`)).toEqual([expected]);
});

test.for([
  [CRASH, CRASH_TEXT],
  [formatCrash("could not be started: hunter2", 1), "Check: Process"],
  ["hunter2", "Check: Process"],
] as const)("shows %j as %j to a reader who must not see outputs", ([output, shown]) => {
  for (const { Problems } of [
    judge({ Critical: 1 }, wrapper("a", output)),
    judge({ Warning: 1, Crashes: output }),
  ]) {
    const { Text, TextWithoutOutput = Text } = Problems[0]!;
    expect(TextWithoutOutput).toBe(`db: 0 of 1 healthy. ${shown}`);
  }
});

test.for([
  ["[crashed] Any other sentence", "crashed"],
  ["[restarting] Any other sentence", "restarting"],
  [CRASH_TEXT, "failing"],
  [`TTL expired (last output before timeout follows): ${CRASH}`, "lost"],
] as const)("the state of %j is %s", ([output, state]) => {
  expect(processStateOf(output)).toBe(state);
});
