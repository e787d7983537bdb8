/**
 * The services that fail open (src/rpc/feeds/fail-open.ts), and the write that switches it on or
 * off.
 */
import type { CallOptions, Client, ExplainedInstances } from "@rollcall/client";
import { client } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { done, refused, type Result } from "../api/result.ts";
import { findEntryOwner } from "../mesh/entry-owner.ts";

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

/** Keeps all other fields, and deletes an entry that has none. */
export async function setFailOpen(
  api: Client,
  Name: string,
  viewed: string,
  isOn: boolean,
): Promise<Result> {
  const { config } = api;
  const dc = await findEntryOwner(api, viewed);
  const stored = await config.get(Kind, Name, { dc });
  const { [KEY]: before, ...others } = stored?.Meta ?? {};
  const state = isOn ? "on" : "off";
  if ((before === "true") === isOn) return refused(`it is already ${state}`);

  const Meta = isOn ? { ...others, [KEY]: "true" } : others;
  const entry = { Name, ...stored, Kind, Meta } as const;
  const isEmpty = Object.entries(entry).every(
    ([field, value]) => IDENTITY.test(field) || ["{}", '""'].includes(JSON.stringify(value)),
  );
  const options = { dc, cas: stored?.ModifyIndex ?? 0 };
  const isWritten = await (isEmpty
    ? config.delete(Kind, Name, options)
    : config.set(entry, options));
  return isWritten
    ? done(`Fail-open is ${state} for ${Name}`, (own) => setFailOpen(own, Name, viewed, !isOn))
    : refused(`someone else changed its ${Kind} entry. Try again`);
}
