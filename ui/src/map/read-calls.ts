/** Reads the lookups of the last 24 hours. Each report asks all servers, so it is rarely read. */
import { useMemo } from "preact/hooks";
import { catalog } from "../api/catalog.ts";
import { useAllowed } from "../api/permission.ts";
import { usePolled } from "../api/use-polled.ts";
import { failureReason } from "../usage/usage.ts";
import { callGraphOf, type CallGraph } from "./calls.ts";

const POLL_MS = 60_000;
const TIMEOUT_MS = 15_000;

export interface Calls {
  readonly graph: CallGraph;
  readonly isLoading: boolean;
  /** A sentence that says why callers may be missing, or "". */
  readonly doubt: string;
  /** Why the servers may have missed lookups, or "". */
  readonly gap: string;
}

export function useCalls(): Calls {
  const { value: report, error } = usePolled(
    (api, options) => api.usage.graph({ ...options, since: "24h", timeoutMs: TIMEOUT_MS }),
    { everyMs: POLL_MS },
  );
  const services = catalog.value.value?.Services ?? [];
  const graph = useMemo(
    () => callGraphOf(report ?? { Edges: [], Now: "" }, report ? services : [], catalog.value),
    [report, services.length],
  );

  const readsTokens = useAllowed("acl", "", "read");
  const failure = error && `Callers are unknown. ${failureReason(error, "service:read")}`;
  const doubt =
    failure ?? (readsTokens ? "" : "Your token needs acl:read to identify all callers.");
  return {
    graph,
    isLoading: report === undefined && error === undefined,
    doubt,
    gap: report?.Gaps?.[0] ?? "",
  };
}
