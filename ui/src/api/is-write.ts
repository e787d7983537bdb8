/** The endpoints that need a body, but change no data of the cluster. Logins belong to no page. */
const NOT_WRITES = /^(?:internal\/acl\/authorize|acl\/logout|acl\/oidc\/[\w-]+)$/;
const READING_VERBS = /^(?:get|check)(?:-|$)/;

/** Whether a request of the API can change something. */
export function isWrite(method: string, url: string, body: unknown): boolean {
  const { pathname } = new URL(url);
  const path = pathname.slice(pathname.indexOf("/v1/") + "/v1/".length);
  if (method === "GET" || NOT_WRITES.test(path)) return false;
  if (typeof body !== "string") return true;
  // The preview of an undo asks whether the servers would accept it.
  if (path === "acl/restore") return (JSON.parse(body) as { DryRun?: boolean }).DryRun !== true;
  if (path !== "txn") return true;

  const operations = JSON.parse(body) as readonly Record<string, { readonly Verb: string }>[];
  return operations.flatMap(Object.values).some(({ Verb }) => !READING_VERBS.test(Verb));
}
