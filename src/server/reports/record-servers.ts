/**
 * Records the calls of all servers of this datacenter, and adds them up (`rollcall top`). It needs
 * no leader.
 */
import { messageOf } from "../../errors/index.ts";
import { leadingRows, sumCounts, type Top, type TopRequest } from "../../model/index.ts";
import type { RpcPool } from "../../rpc/index.ts";
import type { Viewer } from "../../rpc/top/index.ts";
import { runsConsul } from "../gates/feature-gates.ts";
import type { ServerSetup } from "../server-setup.ts";
import type { Store } from "../state/index.ts";

/**
 * The time after the end of a recording within which a server must respond, or is reported as
 * missing.
 */
const TIMEOUT_MS = 5000;

type RecordServersOptions = ServerSetup & Viewer & Readonly<{ rpc: RpcPool; store: Store }>;

export async function recordServers(
  options: RecordServersOptions,
  query: TopRequest,
  signal: AbortSignal = new AbortController().signal,
): Promise<Top> {
  const { recorder, config, lookup, rpc } = options;
  const own = recorder.record({ ...options, query, scope: "server" }, signal);
  if (query.Forwarded) return own;
  const Missing: Record<string, string> = {};
  const others = lookup.all.filter(({ name }) => name !== config.nodeName);
  const replies = others.map(async (server) => {
    try {
      if (runsConsul(server)) throw new Error("it runs Consul");
      const limits = { signal, timeoutMs: query.WaitMs + TIMEOUT_MS };
      return [await rpc.call(server, "Operator.Top", { ...query, Forwarded: true }, limits)];
    } catch (error) {
      Missing[server.name] = messageOf(error);
      return [];
    }
  });
  const all = (await Promise.all([own, ...replies])).flat();
  const describe = describerOf(options, query.By);
  const rows = leadingRows(all.flatMap(({ Rows }) => Rows ?? []));
  return {
    DurationMs: Math.max(...all.map(({ DurationMs }) => DurationMs)),
    Rows: rows.map((row) => ({ ...row, Description: describe(row.Name) })),
    Total: sumCounts(all.map(({ Total }) => Total)),
    BetweenServers: sumCounts(all.map(({ BetweenServers }) => BetweenServers)),
    MaxMissedCalls: all.reduce((sum, { MaxMissedCalls }) => sum + MaxMissedCalls, 0),
    Agents: all.flatMap(({ Agents }) => Agents ?? []).toSorted(),
    Missing,
  };
}

/** Returns a function that finds the description of a token, or the nodes at an address. */
function describerOf({ store, pool, authorizer }: RecordServersOptions, by: string) {
  if (by === "token") return (id: string) => store.view().acl.token(id)?.Description ?? "";
  const members = by === "source" ? pool.members().filter(({ status }) => status !== "left") : [];
  const mayRead = (name: string): boolean => authorizer?.allows("node", name, "read") ?? true;
  return (ip: string) =>
    members.flatMap(({ address, name }) => (address === ip && mayRead(name) ? name : [])).join(" ");
}
