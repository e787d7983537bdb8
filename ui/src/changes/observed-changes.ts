/**
 * Finds changes without a history. It is separate from changes.ts, because the first page needs
 * only this.
 */
import type { CatalogSummary, FailingCheck, StateChange } from "@rollcall/client";
import { isMaintenanceCheck } from "../../../src/status/index.ts";

/**
 * Returns the differences between two states of the catalog, for servers that record no changes.
 */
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
