/** The page for a name without instances: a typo, another datacenter's service, or a hidden one. */
import { useEffect, useState } from "preact/hooks";
import { similarNames } from "../../../src/status/index.ts";
import { datacenters, loadDatacenters, overview } from "../api/catalog.ts";
import { client } from "../api/connection.ts";
import { useAllowed } from "../api/permission.ts";
import { hrefOf } from "../navigation/location.ts";
import { Command, Denied } from "../components/states.tsx";

export function UnknownService({
  service,
  dc,
  isPartial,
}: Readonly<{ service: string; dc: string; isPartial: boolean }>) {
  const similar = similarNames(service, [...(overview.value?.all.keys() ?? [])]).filter(
    (name) => name !== service,
  );
  const elsewhere = useElsewhere(service, dc);
  const mayRead = useAllowed("service", service, "read");
  if (isPartial || !mayRead) {
    const needs = `\`service:read\` on \`${service}\`, and \`node:read\` on its nodes`;
    return <Denied title={`No access to ${service}`} needs={needs} />;
  }

  return (
    <section class="notice">
      <h1>
        No service "{service}" in {dc}
      </h1>
      {elsewhere.length > 0 && (
        <p class="actions">
          It exists in
          {elsewhere.map((other) => (
            <a key={other} class="button" href={hrefOf({ name: "service", dc: other, service })}>
              {other}
            </a>
          ))}
        </p>
      )}
      {similar.length > 0 && (
        <p class="actions">
          Similar names:
          {similar.map((name) => (
            <a key={name} class="button" href={hrefOf({ name: "service", dc, service: name })}>
              {name}
            </a>
          ))}
        </p>
      )}
      {elsewhere.length + similar.length === 0 && (
        <>
          <p>
            It was never registered, it was deregistered, or your token cannot read its nodes. To
            see what its agent has registered, run this on the service's machine:
          </p>
          <Command text="curl localhost:8500/v1/agent/services" />
        </>
      )}
      <p>
        <a href={hrefOf({ name: "service", dc, service, tab: "changes" })}>Show its history</a>
      </p>
    </section>
  );
}

/** The largest number of other datacenters that are searched, each with a request of its own. */
const DATACENTERS_MAX = 10;

function useElsewhere(service: string, dc: string): readonly string[] {
  const [elsewhere, setElsewhere] = useState<readonly string[]>([]);
  useEffect(() => {
    const stopped = new AbortController();
    const { signal } = stopped;
    const api = client.peek();
    const search = async (): Promise<void> => {
      await loadDatacenters();
      const others = datacenters.value.filter((other) => other !== dc).slice(0, DATACENTERS_MAX);
      for (const other of others) {
        // A datacenter that cannot be reached is no answer, and no reason to stop.
        const found = await api.catalog.service(service, { dc: other, signal }).catch(() => []);
        if (signal.aborted) return;
        if (found.length > 0) setElsewhere((known) => [...known, other]);
      }
    };
    void search();
    return () => {
      stopped.abort();
      setElsewhere([]);
    };
  }, [service, dc]);
  return elsewhere;
}
