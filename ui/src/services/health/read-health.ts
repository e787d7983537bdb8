/** Reads a service's health over the period that the URL selects. */
import type { CallOptions, CheckServiceNode, Client } from "@rollcall/client";
import { useMemo } from "preact/hooks";
import { usePolled } from "../../api/use-polled.ts";
import { queryValue } from "../../navigation/location.ts";
import { wallMs } from "../../browser.ts";
import { readHistory } from "../../changes/read-history.ts";
import { healthKeyOf, type ServiceView } from "../service-view.ts";
import { HEALTH_KINDS, healthSteps } from "./health-steps.ts";
import { SPANS, timeAxisOf } from "./time-axis.ts";

/** Bounds the requests in a large cluster. The chart then starts later. */
export const PAGES_MAX = 5;
const POLL_MS = 5000;
const REMOTE_MAX_MS = 3000;

export const selectedSpan = () => SPANS.find(({ id }) => id === queryValue("since")) ?? SPANS[0];

type Subject = Pick<ServiceView, "service" | "dc" | "instances"> & { readonly isRemote?: boolean };

/** Returns the history, its steps within the period, and an axis that fits them. */
export function useHealthHistory(subject: Subject | undefined) {
  const { spanMs } = selectedSpan();
  const key = `${subject?.dc} ${subject?.service} ${spanMs}`;
  const read = useMemo(() => subject && createReader(subject, wallMs() - spanMs), [key]);
  const { value, error } = usePolled(async (api, options) => read?.(api, options), {
    everyMs: POLL_MS,
    reloadKey: `${key} ${healthKeyOf(subject?.instances ?? [])}`,
  });

  const known = value?.steps ?? [];
  // The clock of this computer can be behind.
  const toMs = Math.max(wallMs(), (known.at(-1)?.atMs ?? 0) + 1);
  const first = known.find(({ total }) => total > 0) ?? known[0];
  const fromMs = Math.max(toMs - spanMs, first?.atMs ?? 0);
  const steps = known.filter((_, at) => (known[at + 1]?.atMs ?? toMs) > fromMs);
  return { value, error, steps, axis: timeAxisOf({ fromMs, toMs }) };
}

export type HealthHistory = ReturnType<typeof useHealthHistory>;

function createReader({ service, dc, isRemote }: Subject, sinceMs: number) {
  const filter = { service, sinceMs, kind: HEALTH_KINDS.join() };
  const readChanges = readHistory(filter, ({ pageCount }) => pageCount < PAGES_MAX);
  let last: { present: Awaited<ReturnType<typeof readPresent>>; changes: unknown } | undefined;

  return async (api: Client, given: CallOptions) => {
    const options = { ...given, dc, ...(isRemote && { timeoutMs: REMOTE_MAX_MS }) };
    let recorded = (await readChanges(options)).value;
    // The list of instances is large, and has the same counts until a change is recorded.
    if (last?.changes !== recorded.changes) {
      last = { changes: recorded.changes, present: await readPresent(api, service, options) };
      recorded = (await readChanges(options)).value;
    }
    return { recorded, present: last.present, steps: healthSteps(last.present, recorded) };
  };
}

async function readPresent(api: Client, service: string, options: CallOptions) {
  const health = await api.call("GET /v1/health/service/:service", { ...options, path: service });
  const request = { ...options, path: "critical", filter: 'ServiceID == ""' };
  const nodes = await api.call("GET /v1/health/state/:state", request);

  const records = (health.value ?? []) as readonly CheckServiceNode[];
  const checks = [...records.flatMap(({ Checks }) => Checks ?? []), ...(nodes.value ?? [])];
  return {
    service,
    index: Number(health.index),
    instances: records.map(({ Node, Service }) => ({ node: Node.Node, id: Service.ID })),
    checks,
    critical: checks.filter(({ Status }) => Status === "critical"),
  };
}
