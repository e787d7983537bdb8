/**
 * The services that fail open (src/rpc/feeds/fail-open.ts), and the write that switches it on or
 * off.
 */
import type { CallOptions, ExplainedInstances } from "@rollcall/client";
import { agentSettings } from "../agent-settings.ts";
import { client } from "../api/connection.ts";
import { polled, reloadQueries, useLive } from "../api/live-query.ts";

const Kind = "service-defaults";
const KEY = "fail-open";
/** The fields that an entry without settings has. */
const IDENTITY = /^(Kind|Name|Hash|CreateIndex|ModifyIndex)$/;

/**
 * The state of a service that fails open. With `active`, no instance is healthy, and DNS returns
 * failing ones.
 */
export type FailOpenState = "on" | "active";

/**
 * Returns the services that have opted in, by their names in lower case; undefined until they are
 * known.
 *
 * @param mayBeActive tells for which of them the agent is asked whether the rule applies
 */
export function useFailOpen(
  key: string,
  mayBeActive: (service: string) => boolean,
): ReadonlyMap<string, FailOpenState> | undefined {
  const read = polled(async (options) => {
    const filter = `"${KEY}" in Meta`;
    const entries = await client.peek().config.list(Kind, { ...options, filter });
    const states = new Map<string, FailOpenState>();
    for (const { Name, Meta } of entries) {
      if (Meta?.[KEY] !== "true") continue;
      const name = Name.toLowerCase();
      states.set(name, mayBeActive(name) && (await isActive(Name, options)) ? "active" : "on");
    }
    return { value: states, index: "", text: "", isPartial: false };
  });
  return useLive(key, read).value;
}

async function isActive(path: string, options: CallOptions): Promise<boolean> {
  const request = { ...options, path, explain: "dns" };
  const { value } = await client.peek().call("GET /v1/health/service/:service", request);
  return (value as ExplainedInstances).FailOpen === true;
}

/**
 * Keeps all other fields, and deletes an entry that has none.
 *
 * @throws {Error} if the entry changes meanwhile
 */
export async function setFailOpen(Name: string, viewed: string, isOn: boolean): Promise<void> {
  const { config } = client.peek();
  // The primary datacenter compares the index, and its replicas have other ones.
  const dc = viewed === agentSettings.datacenter ? agentSettings.primaryDatacenter : viewed;
  const stored = await config.get(Kind, Name, { dc });
  const { [KEY]: _, ...others } = stored?.Meta ?? {};
  const Meta = isOn ? { ...others, [KEY]: "true" } : others;
  const entry = { Name, ...stored, Kind, Meta } as const;
  const isEmpty = Object.entries(entry).every(
    ([field, value]) => IDENTITY.test(field) || ["{}", '""'].includes(JSON.stringify(value)),
  );
  const options = { dc, cas: stored?.ModifyIndex ?? 0 };
  const isWritten = isEmpty
    ? stored === undefined || (await config.delete(Kind, Name, options))
    : await config.set(entry, options);
  reloadQueries();
  if (!isWritten) {
    throw new Error(
      `Its ${Kind} entry changed in the meantime. Try again. For another datacenter, open the UI on one of its agents.`,
    );
  }
}
