/**
 * Runs the transcripts in `testdata/`, which tell the story of a cluster message by message.
 *
 * A line that starts with "> " is a command from `COMMANDS`, and the indented lines below it are
 * its output: each input of a core, and below it the effects, in the notation of
 * notation-testkit.ts. All other lines are comments. Nothing happens without a command: messages
 * and writes wait in queues, and the clock stands still.
 */
import { strict as assert } from "node:assert";
import type { Instant } from "../../platform/index.ts";
import type { Change, ServerId } from "./configuration.ts";
import type { Effect, Input, SentRequest } from "./effects.ts";
import {
  formatConfiguration,
  formatEffect,
  formatEntries,
  formatPosition,
} from "./notation-testkit.ts";
import { TestCluster, type Message, type TestServer } from "./testkit.ts";

const PROMPT = "> ";
const INDENT = "    ";

/** Returns the transcript with the output that its commands produce now. */
export function replayTranscript(transcript: string): string {
  let cluster: RecordingCluster | undefined;
  const replayLine = (line: string): readonly string[] => {
    if (line.startsWith(INDENT)) return [];
    if (!line.startsWith(PROMPT)) return [line];

    const words = line.slice(PROMPT.length).split(" ");
    if (cluster === undefined) cluster = createCluster(words);
    else runCommand(cluster, words);
    return [line, ...cluster.output.splice(0).map((output) => INDENT + output)];
  };
  return transcript.split("\n").flatMap(replayLine).join("\n");
}

/** Runs the first command, such as `voters a b c joining=d trailing=1`. */
function createCluster([name, ...words]: readonly string[]): RecordingCluster {
  assert.equal(name, "voters", "a transcript starts with the command `voters`");
  const option = (key: string): string | undefined =>
    words.find((word) => word.startsWith(`${key}=`))?.slice(key.length + 1);
  return new RecordingCluster(
    words.filter((word) => !word.includes("=")),
    {
      unconfigured: option("joining")?.split(",") ?? [],
      trailingLogs: Number(option("trailing") ?? 0),
    },
  );
}

function runCommand(cluster: RecordingCluster, [name = "", ...words]: readonly string[]): void {
  const command = COMMANDS[name];
  assert(command !== undefined, `unknown command ${name}`);
  command(cluster, ...words);
}

const COMMANDS: Record<string, (cluster: RecordingCluster, ...words: string[]) => unknown> = {
  // Calls of clients. They get the numbers 1, 2, 3 and so on.
  propose: (cluster, id, ...commands) => commands.map((data) => cluster.propose(id, data)),
  read: (cluster, id) => cluster.read(id, "round"),
  "read-by-lease": (cluster, id) => cluster.read(id, "lease"),
  "read-for": (cluster, id, follower) => cluster.followerRead(id, follower, "round"),
  "add-voter": (cluster, id, added) => cluster.change(id, addition("addVoter", added)),
  "add-nonvoter": (cluster, id, added) => cluster.change(id, addition("addNonvoter", added)),
  remove: (cluster, id, removed) => cluster.change(id, { kind: "remove", id: removed }),
  transfer: (cluster, id, to) => cluster.transfer(id, to),
  snapshot: (cluster, id) => cluster.takeSnapshot(id),

  // Time. Only the named server notices that it has passed, except with `run`, in which all timers
  // fire, and all writes and messages complete at once.
  run: (cluster, durationMs) => cluster.run(Number(durationMs)),
  timeout: (cluster, id) => cluster.triggerElection(id),
  wait(cluster, id, durationMs) {
    cluster.now = (cluster.now + Number(durationMs)) as Instant;
    cluster.tick(id);
  },

  // Disks and the network. `settle` completes all writes and delivers all messages, until none is
  // left. `deliver` passes each named server the messages that wait for it.
  settle: (cluster) => cluster.settle(),
  sync(cluster, ...ids) {
    for (const id of ids) while (cluster.at(id).writes.length > 0) cluster.sync(id);
  },
  deliver(cluster, ...ids) {
    for (const id of ids) {
      const waiting = cluster.messages.filter(({ to }) => to === id);
      for (const message of waiting) cluster.deliver(cluster.messages.indexOf(message));
    }
  },

  // Faults. `cut` blocks the links between the first server and the others, in both directions.
  // `delay` holds back the messages that wait for a server, and `release` delivers them.
  isolate: (cluster, id) => cluster.isolate(id),
  cut(cluster, id, ...others) {
    for (const other of others) cluster.blockedLinks.add(`${id}>${other}`).add(`${other}>${id}`);
  },
  delay(cluster, id) {
    cluster.delayed.push(...cluster.messages.filter(({ to }) => to === id));
    cluster.messages = cluster.messages.filter(({ to }) => to !== id);
  },
  release(cluster, id) {
    const released = cluster.delayed.filter(({ to }) => to === id);
    cluster.delayed = cluster.delayed.filter(({ to }) => to !== id);
    for (const message of released) cluster.deliver(cluster.messages.push(message) - 1);
  },
  heal: (cluster) => cluster.heal(),
  crash: (cluster, id) => cluster.crash(id),
  "erase-log": (cluster, id) => (cluster.at(id).entries = []),
  start: (cluster, id) => cluster.start(id),

  // Output. `quietly` runs another command and `settle`, and hides their output.
  status: (cluster) => cluster.output.push(...[...cluster.servers.values()].map(formatStatus)),
  quietly(cluster, ...words) {
    runCommand(cluster, words);
    cluster.settle();
    cluster.output.length = 0;
  },

  // Skips an election, up to the step in which the server becomes leader.
  win(cluster, id) {
    cluster.triggerElection(id);
    while (cluster.at(id).core.role !== "leader") {
      for (const other of cluster.ids) cluster.sync(other);
      assert(cluster.messages.length > 0, `${id} does not win`);
      cluster.output.length = 0;
      cluster.deliver(0);
    }
  },
};

function addition(kind: "addVoter" | "addNonvoter", id: ServerId): Change {
  return { kind, id, address: `${id}:8300` };
}

function formatStatus({ id, isUp, core, entries }: TestServer): string {
  const { snapshot } = core.state.log;
  return [
    `${id}: ${isUp ? core.role : "down"} term=${core.term} commit=${core.commitIndex}`,
    ...(snapshot.index === 0 ? [] : [`snapshot=${formatPosition(snapshot)}`]),
    `log=${formatEntries(entries)}`,
  ].join(" ");
}

const REQUEST_NAMES: Record<SentRequest["kind"], string> = {
  append: "Append",
  heartbeat: "Heartbeat",
  vote: "Vote",
  preVote: "PreVote",
  snapshot: "Snapshot",
  timeoutNow: "TimeoutNow",
};

class RecordingCluster extends TestCluster {
  readonly output: string[] = [];
  /** The messages that the `delay` command has taken out of the network. */
  delayed: Message[] = [];
  /** The lines of `describeState` after the previous step of each server. */
  readonly #states = new Map([...this.servers].map(([id, server]) => [id, describeState(server)]));

  protected override onStep(server: TestServer, input: Input, effects: readonly Effect[]): void {
    const before = this.#states.get(server.id) ?? [];
    const after = describeState(server);
    this.#states.set(server.id, after);

    const changes = after.filter((line) => !before.includes(line));
    const lines = [...effects.map(formatEffect), ...changes];
    this.output.push(`${server.id} ${describeInput(server, input)}`);
    this.output.push(...lines.map((line) => INDENT + line));
  }
}

/** Returns the parts of the state that change without an effect. */
function describeState({ core }: TestServer): readonly string[] {
  const followers = [...(core.state.leadership?.progress ?? [])].map(
    ([id, { mode, matchIndex }]) => `tracks ${id} match=${matchIndex} ${mode}`,
  );
  return [`uses the configuration ${formatConfiguration(core.configuration)}`, ...followers];
}

function describeInput({ pendingRpcs }: TestServer, input: Input): string {
  switch (input.kind) {
    case "request": {
      const message = pendingRpcs.get(input.rpc);
      assert(message !== undefined);
      return `receives ${REQUEST_NAMES[message.sent.kind]} from ${message.from}`;
    }
    case "response":
      return `receives the reply to ${REQUEST_NAMES[input.sent.kind]} from ${input.from}`;
    case "failed":
      return `gets no reply to ${REQUEST_NAMES[input.sent.kind]} from ${input.to}`;
    case "tick":
      return "checks its timers";
    case "persisted":
      return "completes a write";
    case "loaded":
      return "has read entries from its disk";
    case "snapshotTaken":
      return `has taken snapshot ${formatPosition(input.snapshot)}`;
    case "snapshotReceived":
      return "has stored the snapshot";
    case "change":
    case "erase":
    case "followerRead":
    case "impairment":
    case "propose":
    case "read":
    case "restore":
    case "restoreStored":
    case "transfer":
      return "receives a call";
  }
}
