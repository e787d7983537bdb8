/** Whether the user's token allows an access. */
import { useEffect, useState } from "preact/hooks";
import { agentSettings } from "./agent-settings.ts";
import { client } from "./connection.ts";

export interface Access {
  readonly Resource: string;
  readonly Segment: string;
  readonly Access: string;
}

/**
 * Asks the servers whether the token has a permission. Returns true if the servers cannot tell: the
 * access itself then shows it.
 */
export async function isAllowed(access: Access, signal?: AbortSignal): Promise<boolean> {
  if (!agentSettings.hasAcls) return true;
  const request = { body: [access], ...(signal === undefined ? {} : { signal }) };
  const { value } = await client
    .peek()
    .call("POST /v1/internal/acl/authorize", request)
    .catch(() => ({ value: undefined }));
  return value?.[0]?.Allow !== false;
}

export function useAllowed(Resource: string, Segment: string, access: string): boolean {
  const [isDenied, setDenied] = useState(false);
  const api = client.value;
  useEffect(() => {
    const stopped = new AbortController();
    void isAllowed({ Resource, Segment, Access: access }, stopped.signal).then((allowed) => {
      if (!stopped.signal.aborted) setDenied(!allowed);
    });
    return () => stopped.abort();
  }, [api, Resource, Segment, access]);
  return !isDenied;
}
