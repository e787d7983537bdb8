/** The Instances tab: every local instance, with its checks, sidecars and metadata. */
import { useRef } from "preact/hooks";
import {
  compareInstances,
  instanceKey,
  instanceTexts,
  ownChecks,
  type Instance,
} from "../../../src/status/index.ts";
import { faults } from "../api/catalog.ts";
import { hrefOf } from "../navigation/location.ts";
import type { InstanceKey } from "../navigation/routes.ts";
import { wallMs } from "../browser.ts";
import { Card } from "../components/card.tsx";
import { Checks } from "../components/checks.tsx";
import { Fields } from "../components/fields.tsx";
import {
  matchesFilter,
  matchesStatus,
  needsFilter,
  StatusFilter,
  TextFilter,
} from "../components/filters.tsx";
import { useHeldOrder } from "../components/held-order.ts";
import { Empty } from "../components/states.tsx";
import { timeOfDay } from "../components/time.ts";
import { InstanceTable } from "./instance-table.tsx";
import { describeHealthy, type ServiceView } from "./service-view.ts";

export function InstancesTab({
  view,
  opened,
}: Readonly<{ view: ServiceView; opened: InstanceKey | undefined }>) {
  const { service, dc, instances, proxies } = view;
  const attached = new Set(instances.flatMap(({ sidecars }) => sidecars ?? []));
  // A proxy without an instance on its node has a row of its own.
  const rows = [...instances, ...proxies.filter((proxy) => !attached.has(proxy))];
  const held = useHeldOrder(rows.toSorted(compareInstances), ({ key }) => key, service);
  const shown = held.items.filter(
    (one) => matchesStatus(one.status) && matchesFilter(...instanceTexts(one)),
  );
  const gone = useGone(instances);
  const openedKey = opened && instanceKey(opened.node, opened.id);

  return (
    <>
      {needsFilter(rows.length) && (
        <div class="filters" role="search">
          <TextFilter label="Filter by ID, node, address or tag" />
          <StatusFilter />
          {shown.length < rows.length && (
            <p class="detail" role="status">
              {shown.length} of {rows.length} instances match.
            </p>
          )}
        </div>
      )}
      <div class="stack" {...held.handlers}>
        {held.movedCount > 0 && (
          <button type="button" class="moved" onClick={held.sortAgain}>
            {held.movedCount} rows moved: sort again
          </button>
        )}
        <Card title="Instances" note={`${describeHealthy(instances, faults.value)} in ${dc}`}>
          {shown.length === 0 ? (
            <Empty title={rows.length === 0 ? "No instances" : "No matching instances"} />
          ) : (
            <InstanceTable
              key={openedKey}
              view={view}
              rows={shown}
              openedKey={openedKey}
              renderDetails={(instance) => <Details instance={instance} dc={dc} />}
            />
          )}
        </Card>
      </div>
      {gone.length > 0 && (
        <Card title="Recently deregistered">
          <ul class="list">
            {gone.map(({ instance: { key, id, address, node }, atMs }) => (
              <li key={key}>
                <span class="grow">
                  <b>{id}</b>{" "}
                  <small>
                    {address} on {node}
                  </small>
                </span>
                <small>Deregistered at {timeOfDay(atMs)}</small>
              </li>
            ))}
          </ul>
        </Card>
      )}
    </>
  );
}

interface Gone {
  readonly instance: Instance;
  readonly atMs: number;
}

/** Returns the instances that were deregistered while the page was open, latest first. */
function useGone(instances: readonly Instance[]): readonly Gone[] {
  const known = useRef<readonly Instance[]>([]);
  const gone = useRef<readonly Gone[]>([]);
  const current = new Set(instances.map(({ key }) => key));
  const lost = known.current.filter(({ key }) => !current.has(key));
  known.current = instances;
  gone.current = [
    ...lost.map((instance) => ({ instance, atMs: wallMs() })),
    ...gone.current.filter(({ instance }) => !current.has(instance.key)),
  ];
  return gone.current;
}

function Details({ instance, dc }: Readonly<{ instance: Instance; dc: string }>) {
  const { record, node, sidecars = [] } = instance;
  return (
    <>
      <Checks checks={record.Checks ?? []} />
      {sidecars.map((proxy) => (
        <div key={proxy.key} class="sidecar">
          <h3>
            Sidecar {proxy.id} <small>{proxy.address}</small>
          </h3>
          <Checks checks={ownChecks(proxy)} />
        </div>
      ))}
      <InstanceFields instance={instance} />
      <p>
        <a class="button small" href={hrefOf({ name: "node", dc, node })}>
          Open node
        </a>
      </p>
    </>
  );
}

function InstanceFields({ instance: { record, node, id } }: { readonly instance: Instance }) {
  const { Service, Node } = record;
  const addresses = Object.entries(Service.TaggedAddresses ?? {}).map(
    ([name, { Address, Port }]) => [name, `${Address}:${Port}`] as const,
  );
  const target = Service.Proxy.DestinationServiceName;
  const { Passing, Warning } = Service.Weights;
  return (
    <>
      <Fields
        title="Instance"
        fields={[
          ["ID", id],
          ["Node", `${node} (${Node.Address})`],
          ["Tags", (Service.Tags ?? []).join(", ")],
          ["Proxy for", target ?? ""],
          [
            "Weights",
            Passing === 1 && Warning === 1 ? "" : `${Passing} passing, ${Warning} warning`,
          ],
        ]}
      />
      <Fields title="Addresses" fields={addresses} />
      <Fields title="Metadata" fields={Object.entries(Service.Meta ?? {})} />
      <Fields title="Node metadata" fields={Object.entries(Node.Meta ?? {})} />
    </>
  );
}
