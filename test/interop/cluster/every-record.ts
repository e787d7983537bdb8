/**
 * Writes records of every kind to a server of Consul or Rollcall with ACLs, and reads all lists
 * that show them.
 */
import { VERSION } from "../../../src/model/index.ts";
import { AUTH_METHOD, BINDING_RULE } from "../consul-1.16/api-comparison/records.ts";
import { request, send } from "../consul-1.16/move-workload.ts";
import { eventually, type AgentProcess } from "../harness/index.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { LOAD_PREFIX } from "./key-load.ts";
import { readRoot, ReleaseRecords } from "./release-records.ts";

/** The settings that the writes need. The default token of the agent must be a management token. */
export const RECORD_SETTINGS = "connect { enabled = true } limits { kv_max_value_size = 4000000 }";

/**
 * Writes one round of records, takes a Raft snapshot, and writes another round, which is then only
 * in the log.
 */
export async function writeEveryRecord({ address }: AgentProcess): Promise<void> {
  const put = (path: string, body?: unknown) => send(address, "PUT", `/v1/${path}`, body);
  await readRoot(address);
  for (const round of ["early", "late"]) {
    await writeEverything({ address, round }, "withoutMesh");
    await writeEverything({ address, round }, "mesh");
    const [Name, links] = [`all-${round}`, [{ Name: `all-${round}` }]];
    await put("acl/policy", { Name, Rules: 'key_prefix "every/" { policy = "read" }' });
    await put("acl/role", { Name, Policies: links });
    await put("acl/token", { Roles: links });
    await put("acl/auth-method", { ...AUTH_METHOD, Name });
    await put("acl/binding-rule", { ...BINDING_RULE, AuthMethod: Name });
    await new ReleaseRecords(round, VERSION).write(address);
    // These would expire between two comparisons.
    const sessions = await send<{ ID: string; TTL: string }[]>(address, "GET", "/v1/session/list");
    for (const { ID, TTL } of sessions) if (TTL === "10s") await put(`session/destroy/${ID}`);
    if (round === "late") break;
    const saveSnapshot = () => request(address, "GET", "/v1/snapshot");
    await eventually("a snapshot", saveSnapshot, ({ status }) => status === 200);
  }
  const waitFor = (path: string, isComplete: (text: string) => boolean) =>
    eventually(
      path,
      () => request(address, "GET", `/v1/${path}`),
      ({ body }) => isComplete(body),
    );
  // The leader and the agents write these in the background.
  await waitFor("coordinate/nodes", (text) => /outside-early.*outside-late/s.test(text));
  await waitFor(
    `catalog/nodes?filter=${encodeURIComponent('Node matches "^s"')}`,
    (text) => !text.includes('"TaggedAddresses":null'),
  );
  await waitFor("config/api-gateway", (text) => text.match(/"Type":"Accepted"/g)?.length === 2);
}

const PATHS = `
  acl/auth-methods acl/binding-rules acl/policies acl/roles acl/tokens catalog/datacenters catalog/nodes
  catalog/services config/ingress-gateway config/proxy-defaults config/service-defaults config/service-resolver
  config/service-router config/service-splitter config/terminating-gateway connect/ca/configuration connect/ca/roots
  connect/intentions coordinate/nodes health/state/any kv/?recurse operator/autopilot/configuration operator/keyring query
  session/list status/peers config/api-gateway config/exported-services config/http-route config/inline-certificate
  config/jwt-provider config/mesh config/service-intentions config/tcp-route peerings`
  .trim()
  .split(/\s+/);

export type Lists = Readonly<Record<string, unknown>>;

/** The leader writes the node of a server again after that server has failed or left. */
function withoutServerIndexes(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutServerIndexes);
  const text = JSON.stringify(value);
  if (!/"Node":"s\d"/.test(text)) return value;
  return JSON.parse(text.replaceAll(/(?<="(Create|Modify)Index":)\d+/g, "0"));
}

/** Returns the responses by path, from the server's own state, without the keys of `KeyLoad`. */
export async function readEveryList({ address }: AgentProcess): Promise<Lists> {
  const lists: Record<string, unknown> = {};
  const read = async (path: string): Promise<void> => {
    const query = `${path.includes("?") ? "&" : "?"}stale`;
    lists[path] = withoutServerIndexes(await send(address, "GET", `/v1/${path}${query}`));
  };
  for (const path of PATHS) await read(path);
  for (const name of Object.keys(lists["catalog/services"] as object)) {
    for (const path of ["catalog/service", "health/service", "health/checks"]) {
      await read(`${path}/${name}`);
    }
  }
  for (const { Node } of lists["catalog/nodes"] as { Node: string }[]) {
    await read(`catalog/node/${Node}`);
  }
  for (const round of ["early", "late"]) {
    for (const gateway of ["in", "out"]) await read(`catalog/gateway-services/${gateway}-${round}`);
  }
  const filter = (path: string, isListed: (item: Record<string, string>) => boolean): void => {
    lists[path] = (lists[path] as Record<string, string>[]).filter(isListed);
  };
  filter("kv/?recurse", ({ Key = "" }) => !Key.startsWith(LOAD_PREFIX));
  // Agents measure their own coordinates all the time.
  filter("coordinate/nodes", ({ Node = "" }) => Node.startsWith("outside-"));
  // Consul collects these in maps, whose order is random.
  for (const tags of Object.values(lists["catalog/services"] as Record<string, string[]>)) {
    tags.sort();
  }
  (lists["operator/keyring"] as { WAN: boolean }[]).sort((a, b) => Number(a.WAN) - Number(b.WAN));
  (lists["status/peers"] as string[]).sort();
  // Consul sorts the conditions in its memory when it compares them. Its log has another order.
  type Gateway = { Status: { Conditions: { Type: string }[] } };
  for (const { Status } of lists["config/api-gateway"] as Gateway[]) {
    Status.Conditions.sort((a, b) => a.Type.localeCompare(b.Type));
  }
  return lists;
}
