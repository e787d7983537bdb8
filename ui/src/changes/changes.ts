/** The recent changes of the cluster as lines of a list, latest first. */
import type { HistoryGap, StateChange } from "@rollcall/client";
import { isBuiltIn } from "../access/built-in.ts";
import type { WriteNeed } from "../api/permission.ts";
import { ruleOf } from "../mesh/entry-rule.ts";
import { parseTimeMs } from "../browser.ts";
import type { Page } from "../navigation/routes.ts";
import {
  isMaintenanceCheck,
  isUnreachable,
  outputLine,
  type Status,
} from "../../../src/status/index.ts";
import { momentOf } from "../components/time.ts";

/** The changes that the agent recorded, or that this tab has observed. */
export interface RecordedChanges {
  /** The server that recorded them; "" for this tab. */
  readonly server: string;
  /** Start of the history, or of the time that was requested. */
  readonly sinceMs: number;
  /** The recorded changes, the latest first. */
  readonly changes: readonly StateChange[];
  readonly gaps: readonly HistoryGap[];
  /** The cursor for older changes; "" if all are loaded. */
  readonly next: string;
}

export interface ChangeLine {
  readonly key: string;
  readonly index: number;
  /** NaN if the time is unknown. */
  readonly atMs: number;
  readonly group: ChangeGroup | "gap";
  /** The status that the line shows. It is undefined for changes that are neither good nor bad. */
  readonly status: Status | undefined;
  readonly subject: string;
  /** The node of a subject that is an instance. */
  readonly node?: string;
  readonly text: string;
  readonly detail: string;
  readonly page: Page | undefined;
  /** Number of equal changes that the line stands for. */
  readonly count: number;
  /** Such as `by deploy from app-12`. */
  readonly author: string;
  /** Such as `deploy`, for a column. */
  readonly shortAuthor: string;
  readonly canUndo: boolean;
  readonly undoNeeds: readonly WriteNeed[];
  /** The keys of a request that the line stands for, if they are known. */
  readonly keys?: readonly string[];
  /** Whether the line stands for keys of which only the common prefix, the subject, is known. */
  readonly isPrefix: boolean;
}

/** The label of each group, and its kinds in the API. */
export const CHANGE_GROUPS = {
  health: ["Health", "check"],
  catalog: ["Registrations", "service,node"],
  keys: ["Keys", "key"],
  config: ["Mesh", "config-entry,intention"],
  queries: ["Queries", "query"],
  access: ["Access", "acl"],
  sessions: ["Sessions", "session"],
  servers: ["Servers", "leader,snapshot"],
} as const;
export type ChangeGroup = keyof typeof CHANGE_GROUPS;
export const kindsOf = (group: string): string => CHANGE_GROUPS[group as ChangeGroup]?.[1] ?? "";

const UNDO_KINDS: readonly string[] = ["key", "config-entry", "intention"];
/** Changes that people make, as opposed to those that agents report. */
export const EDIT_KINDS: readonly string[] = [...UNDO_KINDS, "acl"];

function canUndo({ Kind, Action, ID = "" }: StateChange): boolean {
  if (Kind !== "acl") return Kind === "query" || UNDO_KINDS.includes(Kind);
  return ID !== "" && !(Action === "created" && isBuiltIn(ID));
}

/** Returns the permission that writes a record, from its kind and name in the history. */
export function writeNeedOf(historyKind: string, historyName: string): WriteNeed {
  if (historyKind === "acl") return ["acl", ""];
  if (historyKind !== "config-entry") return [historyKind, historyName];
  const [, kind = "", name = ""] = /^(.*?)\/(.*)$/s.exec(historyName) ?? [];
  return ruleOf({ kind, name }, "write");
}

/** Returns the permissions that an undo needs, as far as the change shows them. */
export function undoNeedsOf(change: FoldedChange): readonly WriteNeed[] {
  const { Kind, Name, Count = 0, IsRecursive, keys } = change;
  if (keys !== undefined) return keys.map((key) => ["key", key]);
  // A summary has only the common prefix of its names, and a narrower rule may cover them all.
  return Count > 1 && !IsRecursive ? [] : [writeNeedOf(Kind, Name)];
}

/** Returns whether a change is the result of a health check, which nobody authors. */
const isCheckResult = ({ Kind, CheckID = "" }: StateChange): boolean =>
  Kind === "check" && !isMaintenanceCheck({ CheckID });

/**
 * Returns the name of the token that made a change, such as `deploy`, or "" if that is unknown. The
 * token with which an agent syncs somebody else's change is not its author.
 */
export function authorName(change: StateChange): string {
  const { Author } = change;
  if (!Author || Author.IsCallerUnknown || isCheckResult(change)) return "";
  // The rest of such a description is the same for all services, and would hide the name.
  const description = Author.Description.replace(
    /^Service (\S+), from rollcall secure add-service$/,
    "$1",
  );
  return description || (Author.AccessorID && `token ${Author.AccessorID.slice(0, 8)}`);
}

/** Returns `by deploy from app-12`, or the part of it that is known. */
export function authorOf(change: StateChange): string {
  const name = authorName(change);
  const source = isCheckResult(change) ? "" : change.Author?.Source;
  return [name && `by ${name}`, source && `from ${source}`].filter(Boolean).join(" ");
}

/**
 * The time within which equal changes are folded into one line. Writes of the same key always are:
 * some programs write one every second.
 */
const FOLD_MS = 10_000;

/**
 * Returns whether a change needs its own line, because it has its own undo. Two such requests can
 * look equal, and yet have destroyed different keys or values.
 */
const standsAlone = (change: StateChange): boolean =>
  canUndo(change) && (change.Action === "deleted" || Boolean(change.Count));

/** A transaction with more keys is one line. */
const SEPARATE_KEYS_MAX = 5;

type FoldedChange = StateChange & Pick<ChangeLine, "keys">;

/**
 * Replaces the keys of a recursive delete, or of a large transaction, by one change with their
 * common folder.
 */
function foldRequests(changes: readonly StateChange[]): readonly FoldedChange[] {
  const requestOf = ({ Kind, Count, Index, Action }: StateChange): string =>
    Kind === "key" && !Count ? `${Index} ${Action}` : "";
  const requests = new Map<string, StateChange[]>();
  for (const change of changes) {
    const request = requestOf(change);
    if (request !== "" && requests.get(request)?.push(change) === undefined) {
      requests.set(request, [change]);
    }
  }
  return changes.flatMap((change) => {
    const all = requests.get(requestOf(change)) ?? [];
    if (all.length <= (all[0]?.IsRecursive ? 1 : SEPARATE_KEYS_MAX)) return [change];
    if (change !== all[0]) return [];
    const keys = all.map(({ Name }) => Name);
    let Name = change.Name.replace(/[^/]*$/, "");
    while (!keys.every((key) => key.startsWith(Name))) Name = Name.replace(/[^/]*\/$/, "");
    return [{ ...change, Name, Count: keys.length, keys }];
  });
}

/**
 * Reports whether a line contains the search text.
 *
 * @param wanted in lower case
 */
export function matchesLine(line: ChangeLine, wanted: string): boolean {
  const { subject, node = "", text, detail, author, keys = [], isPrefix } = line;
  return (
    `${subject} ${node} ${text} ${detail} ${author}`.toLowerCase().includes(wanted) ||
    keys.some((key) => key.toLowerCase().includes(wanted)) ||
    (isPrefix && wanted.startsWith(subject.toLowerCase()))
  );
}

/**
 * Returns the lines that don't contain the search text, but may stand for a key that does. The
 * history has only the prefix of their keys.
 *
 * @param wanted in lower case
 */
export const possibleMatches = (lines: readonly ChangeLine[], wanted: string): ChangeLine[] =>
  lines.filter((line) => line.isPrefix && !matchesLine(line, wanted));

export function changeLines(
  { changes, gaps = [], next = "" }: Pick<RecordedChanges, "changes"> & Partial<RecordedChanges>,
  dc: string,
): readonly ChangeLine[] {
  const lines: ChangeLine[] = [];
  /** Place in `lines` of the last line for equal changes. */
  const places = new Map<string, number>();
  for (const change of foldRequests(changes)) {
    const { Kind, Action, Name, Node = "", ServiceID = "", Status = "", Output } = change;
    const { keys, Count = 0 } = change;
    const author = authorOf(change);
    const edit = Kind === "intention" ? Output : "";
    const equal = [
      Kind,
      Action,
      Name,
      change.ID,
      Node,
      ServiceID,
      Status,
      author,
      edit,
      Count,
      standsAlone(change) ? change.Index : 0,
    ].join("\0");

    const atMs = parseTimeMs(change.Time ?? "");
    const place = places.get(equal) ?? lines.length;
    const later = lines[place];
    if (later !== undefined && (Kind === "key" || later.atMs - atMs < FOLD_MS)) {
      lines[place] = { ...later, count: later.count + 1 };
      continue;
    }

    places.set(equal, lines.length);
    const key = `${change.Index} ${equal}`;
    const description = describe(change, dc);
    // A page can end in the middle of a request, and the next page then has more of its keys.
    const isCut = keys !== undefined && next !== "" && change.Index === changes.at(-1)?.Index;
    lines.push({
      key,
      index: change.Index,
      atMs,
      count: 1,
      author,
      shortAuthor: authorName(change) || author,
      canUndo: canUndo(change),
      undoNeeds: undoNeedsOf(change),
      isPrefix: Kind === "key" && Count > 1 && keys === undefined,
      ...description,
      ...(keys && { keys }),
      ...(isCut && { text: `at least ${description.text}` }),
    });
  }

  const firstIndex = next === "" ? 0 : (changes.at(-1)?.Index ?? Infinity);
  // Each journal of a server reports its own gaps.
  const merged = new Map<string, HistoryGap>();
  for (const gap of gaps.filter(({ ToIndex }) => ToIndex >= firstIndex)) {
    const key = `${gap.FromIndex} ${gap.ToIndex} ${gap.Reason}`;
    merged.set(key, { ...gap, Kinds: [...(merged.get(key)?.Kinds ?? []), ...(gap.Kinds ?? [])] });
  }
  return [...[...merged].map(gapLine), ...lines].toSorted((a, b) => b.index - a.index);
}

function gapLine([key, gap]: readonly [string, HistoryGap]): ChangeLine {
  const { FromIndex, ToIndex, From, To, Kinds, Reason } = gap;
  const groups = Object.values(CHANGE_GROUPS).filter(([, kinds]) =>
    kinds.split(",").some((kind) => Kinds?.includes(kind)),
  );
  const isPart = groups.length > 0 && groups.length < Object.keys(CHANGE_GROUPS).length;
  const when =
    From === null || FromIndex === 0
      ? "earlier changes"
      : `changes since ${momentOf(parseTimeMs(From))}`;
  return {
    key,
    index: ToIndex,
    atMs: parseTimeMs(To ?? ""),
    group: "gap",
    status: "none",
    subject: FromIndex === 0 && To !== null ? "Start of history" : "Gap in history",
    text: `${when} are missing`,
    detail: isPart ? `${Reason} (${groups.map(([label]) => label).join(", ")})` : Reason,
    page: undefined,
    count: 1,
    author: "",
    shortAuthor: "",
    canUndo: false,
    undoNeeds: [],
    isPrefix: false,
  };
}

type Description = Pick<
  ChangeLine,
  "group" | "status" | "subject" | "node" | "text" | "detail" | "page"
>;

function describe(change: FoldedChange, dc: string): Description {
  const { Kind, Action, Name, Node = "", Service = "", ServiceID = "", Count = 0 } = change;
  const plain = { status: undefined, subject: Name, text: Action, detail: "", page: undefined };
  // The summary of a heavy writer's changes has only a prefix of their names, so it leads to no
  // page.
  if (Count > 0 && Kind !== "key") {
    return { ...plain, group: "servers", subject: `${Name}*`, text: `${Count} ${Kind} changes` };
  }

  const [, type = "", subject = Name] = /^(.*?)\/(.*)$/s.exec(Name) ?? [];
  switch (Kind) {
    case "config-entry": {
      const page = { name: "config-entry", dc, kind: type, entry: subject } as const;
      return { ...plain, group: "config", subject, text: `${type} ${Action}`, page };
    }
    case "intention": {
      const page = { name: "intentions", dc, service: Name === "*" ? "" : Name } as const;
      return {
        ...plain,
        group: "config",
        text: `intentions ${Action}`,
        detail: change.Output ?? "",
        page,
      };
    }
    case "query":
      return { ...plain, group: "queries", text: `prepared query ${Action}` };
    case "acl":
      return { ...plain, group: "access", subject, text: `ACL ${type} ${Action}` };
    case "check":
      return describeCheck(change, dc);
    case "service": {
      const page = { name: "service", dc, service: Service } as const;
      const instance =
        Action === "deleted" || ServiceID === "" ? {} : { instance: { node: Node, id: ServiceID } };
      const text = `service ${REGISTRATIONS[Action] ?? Action}`;
      return {
        ...plain,
        group: "catalog",
        text,
        ...(Node !== "" && { node: Node }),
        page: { ...page, ...instance },
      };
    }
    case "node":
      return {
        ...plain,
        group: "catalog",
        text: `node ${REGISTRATIONS[Action] ?? Action}`,
        page: { name: "node", dc, node: Name },
      };
    case "key": {
      // The history reports a mix of writes and deletions, such as a move, as `changed`.
      const verb = Action === "changed" && !change.keys ? "written or deleted" : Action;
      return {
        ...plain,
        group: "keys",
        subject: Name || "Several folders",
        text:
          Count > 1
            ? `${Count.toLocaleString("en")} keys ${verb}`
            : `key ${Action === "changed" ? "written" : Action}`,
        page: { name: "kv", dc, path: Count > 1 ? Name.replace(/[^/]*$/, "") : Name },
      };
    }
    case "session": {
      const text = `session ${Action === "deleted" ? "ended" : Action}`;
      return { ...plain, group: "sessions", text, detail: `on ${Node}`, page: nodePage(dc, Node) };
    }
    case "leader":
      return {
        ...plain,
        group: "servers",
        text: "elected as leader",
        page: { name: "cluster", dc },
      };
    default:
      return {
        ...plain,
        group: "servers",
        subject: "All data",
        text: "replaced by a snapshot",
        page: { name: "cluster", dc },
      };
  }
}

const REGISTRATIONS: Readonly<Record<string, string>> = {
  created: "registered",
  changed: "changed",
  deleted: "deregistered",
};
const nodePage = (dc: string, node: string): Page => ({ name: "node", dc, node });

function describeCheck(change: StateChange, dc: string): Description {
  const { Node = "", Service = "", ServiceID = "", CheckID = "", Action, Name } = change;
  const { Before = "", Status = "", Output = "" } = change;
  const detail = outputLine(Output);
  const isEnd = Action === "deleted";
  const common = {
    group: "health",
    subject: ServiceID || Node,
    ...(ServiceID !== "" && { node: Node }),
    page:
      ServiceID === ""
        ? nodePage(dc, Node)
        : ({
            name: "service",
            dc,
            service: Service,
            instance: { node: Node, id: ServiceID },
          } as const),
  } as const;
  if (isMaintenanceCheck({ CheckID })) {
    return isEnd
      ? { ...common, status: "passing", text: "maintenance ended", detail: "" }
      : { ...common, status: "maintenance", text: "maintenance started", detail };
  }
  if (CheckID === "serfHealth" && !isEnd) {
    const isDown = isUnreachable({ CheckID, Status });
    const text = isDown ? "node became unreachable" : "node is reachable again";
    return { ...common, status: isDown ? "critical" : "passing", text, detail: "" };
  }
  const name = Name === `Service '${Service}' check` ? "check" : Name;
  if (isEnd) {
    return { ...common, status: undefined, text: `${name}: removed while ${Before}`, detail: "" };
  }
  const status = Status === "critical" || Status === "warning" ? Status : "passing";
  const text = Before === "" ? `${name}: ${Status}` : `${name}: ${Before} → ${Status}`;
  return { ...common, status, text, detail };
}

export const WINDOWS = {
  "15m": ["15 minutes", 15],
  "1h": ["hour", 60],
  "1d": ["24 hours", 24 * 60],
  "30d": ["30 days", 30 * 24 * 60],
} as const;
export type ChangeWindow = keyof typeof WINDOWS;

/**
 * Returns the heading that says how many changes the time window has.
 *
 * @param isComplete whether all changes of that time are loaded
 */
export function changesTitle(
  count: number,
  window: ChangeWindow,
  isComplete: boolean,
  isFiltered = false,
): string {
  const when = `in the last ${WINDOWS[window][0]}`;
  if (count === 0 && !isComplete) return "No matches in the latest changes";
  if (count === 0) return isFiltered ? `No matching changes ${when}` : `Nothing changed ${when}`;
  return `${isComplete ? "" : "At least "}${count.toLocaleString("en")} ${count === 1 ? "change" : "changes"} ${when}`;
}
