import { expect, test } from "vitest";
import { nextToRestart, validateStop, viewOf, type ServerReport, type Stop } from "./quorum.ts";

const COMMITTED = 100;
const STATES: Readonly<Record<string, Partial<ServerReport>>> = {
  leader: { isLeader: true },
  ok: {},
  replaying: { appliedIndex: COMMITTED - 1 },
  alone: { leader: "" },
  old: { term: 1 },
  foreign: { leader: "elsewhere" },
  damaged: { isCurrent: false },
  new: {},
  replica: { isReadReplica: true },
};

/** @param states of the servers s1, s2 and so on. A server that is "down" doesn't answer. */
function viewWith(states: string) {
  const servers = states.split(" ").map((state, at) => ({ state, id: `s${at + 1}` }));
  const voters = servers.filter(({ state }) => !/new|replica/.test(state)).map(({ id }) => id);
  const usual = { term: 2, leader: "address", isLeader: false, isCurrent: true, voters };
  const indexes = { commitIndex: COMMITTED, appliedIndex: COMMITTED, isReadReplica: false };
  const reports = servers
    .filter(({ state }) => state !== "down")
    .map(({ state, id }) => [id, { ...usual, ...indexes, id, ...STATES[state] }] as const);
  return viewOf(new Map(reports), COMMITTED);
}

test.each<[string, Stop["kind"], string | undefined]>([
  ["ok leader ok", "restart", undefined],
  ["ok leader down", "restart", "only 1 of 3 voters"],
  ["ok leader replaying", "restart", "s3 is running, but hasn't caught up"],
  ["ok leader alone", "restart", "s3 is running"],
  ["ok leader old", "restart", "s3 is running"],
  ["ok leader foreign", "restart", "s3 is running"],
  ["ok leader damaged", "restart", "s3 is running"],
  ["ok leader ok new", "restart", "s4 is running, but doesn't vote yet"],
  ["ok leader ok replica", "restart", undefined],
  ["replica leader ok down", "restart", undefined],
  ["damaged leader ok", "restart", undefined],
  ["damaged leader replaying", "restart", "only 1 of 3 voters"],
  ["ok leader ok ok down", "restart", undefined],
  ["ok leader ok down", "restart", "only 2 of 4 voters"],
  ["down leader ok", "stop", undefined],
  ["down down down", "restart", "no server answers"],
  ["alone alone down", "restart", "no leader"],
  ["leader", "restart", undefined],
  ["leader", "leave", "only 0 of 1 voters"],
  ["ok leader", "restart", undefined],
  ["ok leader replica", "restart", undefined],
  ["ok leader", "leave", undefined],
  ["ok leader", "stop", "only 1 of 2 voters"],
])("among the servers %j, a %s of the first one meets %j", (states, kind, problem) => {
  const view = viewWith(states);
  expect(validateStop(view, { node: "s1", kind, running: view.answering }, true)).toEqual(
    problem && expect.stringContaining(problem),
  );
});

test.each([
  ["leader ok ok", "s2"],
  ["leader ok damaged", "s3"],
])("among the servers %j, restarts %s first", (states, node) => {
  const servers = ["s1", "s2", "s3"].map((name) => ({ node: name }));
  expect(nextToRestart(viewWith(states), servers)).toEqual({ node });
});
