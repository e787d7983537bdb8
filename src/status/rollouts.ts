/**
 * The state that `rollcall run` publishes about a rollout, and how to read it. The state is in each
 * instance's metadata, and in two keys under `PREFIX/.run/SERVICE/`: `turn` and `good`.
 */
import type { CheckServiceNode } from "@rollcall/client";
import { isUnreachable } from "./status.ts";

/** The names of the service metadata that `rollcall run -config` sets. */
export const RUN_META = {
  /** The key prefix of the instance's settings, with a final slash. */
  prefix: "run-config",
  /** The version of the settings that the instance runs. It is absent while the app starts. */
  version: "run-version",
  /** Why the rollout is rejected or stuck. It is absent otherwise. */
  problem: "run-problem",
} as const;

/** The output of an instance's check while it restarts in its turn. */
export const RESTART_OUTPUT = "Restarting with other settings";

/** Returns the ID of the check that `rollcall run` updates for an instance. */
export const runCheckId = (instanceId: string): string => `${instanceId}:run`;

/** The subject of a rollout: one service, and the prefix of its settings with a final slash. */
export type RolloutTarget = Readonly<{ prefix: string; service: string }>;

/** Returns the key of a rollout's current turn, or of its copy of the last healthy settings. */
export const runKeyOf = ({ prefix, service }: RolloutTarget, name: "turn" | "good"): string =>
  `${prefix}.run/${service}/${name}`;

/** Returns the rollout whose state a key holds, or undefined for an ordinary key. */
export function parseRunKey(key: string): (RolloutTarget & { name: "turn" | "good" }) | undefined {
  const [, prefix = "", service, name] = /^(.*\/)\.run\/([^/]+)\/(turn|good)$/s.exec(key) ?? [];
  if (service === undefined) return undefined;
  return { prefix, service, name: name === "turn" ? "turn" : "good" };
}

/** The JSON value of the `turn` key: the one instance that may restart to try new settings. */
export interface Turn {
  readonly Node: string;
  readonly Instance: string;
  /** Identifies the wrapper process, because a restarted wrapper has the same instance ID. */
  readonly Nonce: string;
  readonly Version: string;
  /** The time after which the other instances reject the version on the holder's behalf. */
  readonly LimitMs: number;
  /** Why the version was rejected. It is absent while the instance is still trying it. */
  readonly Reason?: string;
}

/** Parses the value of a `turn` key. Returns undefined if it is malformed. */
export function parseTurn(value: Uint8Array | null): Turn | undefined {
  try {
    const turn = JSON.parse(new TextDecoder().decode(value ?? undefined)) as Turn;
    const { Node, Instance, Nonce, Version, LimitMs, Reason = "" } = turn;
    const texts = [Node, Instance, Nonce, Version, Reason];
    const isValid = texts.every((text) => typeof text === "string") && Number.isFinite(LimitMs);
    return isValid ? turn : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a text such as "rejected by orders-8080 on web-1: exit status 3". */
export const describeRejection = ({ Instance, Node, Reason }: Turn): string =>
  `rejected by ${Instance} on ${Node}: ${Reason}`;

/** Returns the prefixes from which these instances read their settings; usually one or none. */
export const settingsPrefixesOf = (instances: readonly CheckServiceNode[]): readonly string[] => [
  ...new Set(instances.flatMap(({ Service }) => Service.Meta?.[RUN_META.prefix] || [])),
];

/** Whether an instance's wrapper or agent is down, so that its metadata may be outdated. */
export const isWrapperLost = ({ Service, Checks }: CheckServiceNode): boolean =>
  (Checks ?? []).some(
    (check) =>
      isUnreachable(check) ||
      (check.CheckID === runCheckId(Service.ID) &&
        check.Status === "critical" &&
        check.Output.startsWith("TTL expired")),
  );

export interface RolloutInstance {
  readonly node: string;
  readonly id: string;
  /** The version that the instance runs; "" while it starts. */
  readonly version: string;
  readonly isCurrent: boolean;
  /** Whether the app fails its check, is restarting, or has lost its wrapper. */
  readonly isFailing: boolean;
}

/** The keys of a rollout: the current version of the settings, and the turn if there is one. */
export type RolloutKeys = Readonly<{ version: string; turn: Turn | undefined }>;

export interface Rollout {
  /** A rollout is `unknown` if the keys could not be read and no instance reports a problem. */
  readonly state: "applied" | "rolling" | "rejected" | "stuck" | "unknown";
  /** One line in lower case, such as "applied by 3 of 3". It can contain any character. */
  readonly text: string;
  readonly instances: readonly RolloutInstance[];
}

const NAMES_MAX = 3;

/**
 * Returns how far the settings under a prefix have been rolled out.
 *
 * @param records the service's instances in the datacenter of the keys; those that don't read this
 *   prefix are ignored
 * @param keys the result of `rolloutKeysOf`, or undefined if the token may not read the whole
 *   prefix
 */
export function rolloutOf(
  prefix: string,
  records: readonly CheckServiceNode[],
  keys: RolloutKeys | undefined,
): Rollout {
  const readers = records.filter(({ Service }) => Service.Meta?.[RUN_META.prefix] === prefix);
  const instances = readers.map(({ Node, Service, Checks }) => {
    const version = Service.Meta?.[RUN_META.version] ?? "";
    const check = Checks?.find(({ CheckID }) => CheckID === runCheckId(Service.ID));
    const isFailing = check?.Status !== "passing";
    const isCurrent = version === keys?.version;
    return { node: Node.Node, id: Service.ID, version, isCurrent, isFailing };
  });
  const problems = readers
    .filter((record) => !isWrapperLost(record))
    .flatMap(({ Service }) => Service.Meta?.[RUN_META.problem] || []);
  const isRejection = (text: string): boolean => text.startsWith("rejected");

  if (keys === undefined) {
    const [text] = problems;
    if (text) return { state: isRejection(text) ? "rejected" : "stuck", text, instances };
    return { state: "unknown", text: `unknown: the token needs key:read on ${prefix}`, instances };
  }

  const { turn, version } = keys;
  if (turn?.Reason !== undefined && turn.Version === version) {
    return { state: "rejected", text: describeRejection(turn), instances };
  }

  // The keys are newer than the metadata, so a rejection that only the metadata has is over.
  const obstacle = problems.find((text) => !isRejection(text));
  if (obstacle !== undefined) return { state: "stuck", text: obstacle, instances };

  const waiting = instances.filter(({ isCurrent }) => !isCurrent);
  const applied = `applied by ${instances.length - waiting.length} of ${instances.length}`;
  if (waiting.length === 0) return { state: "applied", text: applied, instances };

  const isTrying = turn !== undefined && turn.Reason === undefined;
  const next = isTrying
    ? `${turn.Instance} on ${turn.Node} is taking its turn`
    : `waiting for ${listInstances(waiting)}`;
  return { state: "rolling", text: `${applied}, ${next}`, instances };
}

/** Returns a text such as "orders-8080 on web-1, orders-8080 on web-2". */
export function listInstances(instances: readonly RolloutInstance[]): string {
  const names = instances.slice(0, NAMES_MAX).map(({ id, node }) => `${id} on ${node}`);
  const restCount = instances.length - names.length;
  return names.join(", ") + (restCount > 0 ? ` and ${restCount} more` : "");
}
