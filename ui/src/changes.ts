/** The recent changes of the cluster as lines of a list, latest first. */
import type { CatalogSummary, FailingCheck, StateChange } from "@rollcall/client";
import { parseTimeMs } from "./browser.ts";
import type { Page } from "./routes.ts";
import { isMaintenanceCheck, isUnreachable, outputLine, type Status } from "./status.ts";

/** The changes that the agent recorded, or that this tab has observed. */
export interface RecordedChanges {
  /** The server that recorded them; "" for this tab. */
  readonly server: string;
  readonly sinceMs: number;
  /** Oldest first. */
  readonly changes: readonly StateChange[];
}

export interface ChangeLine {
  readonly key: string;
  readonly index: number;
  readonly atMs: number;
  readonly group: ChangeGroup;
  /** undefined for changes that are neither good nor bad. */
  readonly status: Status | undefined;
  readonly subject: string;
  /** The node of a subject that is the instance of a check. */
  readonly node?: string;
  readonly text: string;
  readonly detail: string;
  readonly page: Page | undefined;
  /** Number of equal changes that the line stands for. */
  readonly count: number;
}

export const CHANGE_GROUPS = {
  health: "Health",
  catalog: "Registrations",
  keys: "Keys",
  sessions: "Sessions",
  servers: "Servers",
} as const;
export type ChangeGroup = keyof typeof CHANGE_GROUPS;

/** Equal changes within this time are one line. Writes of the same key always are: some programs write one every second. */
const FOLD_MS = 10_000;

export function changeLines(changes: readonly StateChange[], dc: string): readonly ChangeLine[] {
  const lines: ChangeLine[] = [];
  /** Place in `lines` of the last line for equal changes. */
  const places = new Map<string, number>();
  for (const change of changes.toReversed()) {
    const { Kind, Action, Name, Node = "", ServiceID = "", Status = "" } = change;
    const equal = [Kind, Action, Name, Node, ServiceID, Status].join("\0");
    const atMs = parseTimeMs(change.Time ?? "");
    const place = places.get(equal) ?? lines.length;
    const later = lines[place];
    if (later !== undefined && (Kind === "key" || later.atMs - atMs < FOLD_MS)) {
      lines[place] = { ...later, count: later.count + 1 };
      continue;
    }
    places.set(equal, lines.length);
    const key = `${change.Index} ${equal}`;
    lines.push({ key, index: change.Index, atMs, count: 1, ...describe(change, dc) });
  }
  return lines;
}

type Description = Omit<ChangeLine, "key" | "index" | "atMs" | "count">;

function describe(change: StateChange, dc: string): Description {
  const { Kind, Action, Name, Node = "", Service = "", ServiceID = "", Count = 0 } = change;
  const plain = { status: undefined, subject: Name, text: Action, detail: "", page: undefined };
  switch (Kind) {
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
        detail: Node === "" ? "" : `on ${Node}`,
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
    case "key":
      return {
        ...plain,
        group: "keys",
        text:
          Count > 1
            ? `${Count.toLocaleString("en")} keys ${Action}`
            : `key ${Action === "changed" ? "written" : Action}`,
        page: { name: "kv", dc, path: Count > 1 ? Name.replace(/[^/]*$/, "") : Name },
      };
    case "session": {
      const text = `session ${Action === "deleted" ? "ended" : Action}`;
      return { ...plain, group: "sessions", text, detail: `on ${Node}`, page: nodePage(dc, Node) };
    }
    case "leader":
      return {
        ...plain,
        group: "servers",
        text: "elected as leader",
        page: { name: "servers", dc },
      };
    default:
      return {
        ...plain,
        group: "servers",
        subject: "All data",
        text: "replaced by a snapshot",
        page: { name: "servers", dc },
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
  if (CheckID === "serfHealth") {
    const isDown = isUnreachable({ CheckID, Status });
    const text = isDown ? "node became unreachable" : "node is reachable again";
    return { ...common, status: isDown ? "critical" : "passing", text, detail: "" };
  }
  const name = Name === `Service '${Service}' check` ? "check" : Name;
  if (isEnd)
    return { ...common, status: undefined, text: `${name}: removed while ${Before}`, detail: "" };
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

export function changesTitle(count: number, window: ChangeWindow): string {
  const when = `in the last ${WINDOWS[window][0]}`;
  if (count === 0) return `Nothing changed ${when}`;
  return `${count.toLocaleString("en")} ${count === 1 ? "change" : "changes"} ${when}`;
}

/** Returns the differences between two states of the catalog, for servers that record no changes. */
export function observedChanges(
  before: CatalogSummary,
  after: CatalogSummary,
  at: Pick<StateChange, "Index" | "Time">,
): readonly StateChange[] {
  const keyOf = ({ Node, CheckID }: FailingCheck): string => `${Node}\0${CheckID}`;
  const checks = diffOf(
    before.FailingChecks ?? [],
    after.FailingChecks ?? [],
    keyOf,
    ({ Status }) => Status,
  );
  const services = diffOf(
    before.Services ?? [],
    after.Services ?? [],
    ({ Name }) => Name,
    () => "",
  );
  return [
    ...checks.map(([old, current]) => {
      const check = (current ?? old) as FailingCheck;
      const { Node, Name, ServiceID = "", ServiceName = "", CheckID } = check;
      return {
        ...at,
        Kind: "check",
        Action: isMaintenanceCheck({ CheckID }) && current === undefined ? "deleted" : "changed",
        Name,
        Node,
        Service: ServiceName,
        ServiceID,
        CheckID,
        Before: old?.Status ?? "passing",
        Status: current?.Status ?? "passing",
        Output: current?.Output ?? "",
      };
    }),
    ...services.map(([old, current]) => {
      const { Name } = (current ?? old) as NonNullable<typeof old>;
      const Action = current === undefined ? "deleted" : "created";
      return { ...at, Kind: "service", Action, Name, Service: Name };
    }),
  ];
}

/** Returns the items that are new, gone or have another value, as pairs. */
function diffOf<T>(
  before: readonly T[],
  after: readonly T[],
  keyOf: (item: T) => string,
  valueOf: (item: T) => string,
): readonly (readonly [T | undefined, T | undefined])[] {
  const old = new Map(before.map((item) => [keyOf(item), item]));
  const found: (readonly [T | undefined, T | undefined])[] = [];
  for (const item of after) {
    const known = old.get(keyOf(item));
    if (known === undefined || valueOf(known) !== valueOf(item)) found.push([known, item]);
    old.delete(keyOf(item));
  }
  return [...found, ...[...old.values()].map((item) => [item, undefined] as const)];
}
