/** A service's instances, each with its address, health and settings version. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  instanceKey,
  STATUS_WORDS,
  worstOf,
  type Instance,
  type RolloutInstance,
} from "../../../src/status/index.ts";
import { catalog, faults } from "../api/catalog.ts";
import { hrefOf } from "../navigation/location.ts";
import { columnWidths } from "../components/column-widths.ts";
import { Headings } from "../components/rows.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import type { FailoverTarget } from "../map/failover.ts";
import { InstanceActions } from "./instance-actions.tsx";
import { isServer } from "./maintenance.ts";
import { describeInstance, describeSince, type ServiceView } from "./service-view.ts";
import "./instance-table.css";

/** An instance, with its failover target if it is not in this datacenter. */
type PlacedInstance = Instance & { readonly target?: FailoverTarget };

interface TableProps {
  readonly view: ServiceView;
  readonly rows: readonly PlacedInstance[];
  /** Renders an expanded row. Without it, rows link to the Instances tab. */
  readonly renderDetails?: (instance: Instance) => ComponentChildren;
  /** The key of the instance that the URL selects. */
  readonly openedKey?: string | undefined;
}

export function InstanceTable(props: TableProps) {
  const { view, rows } = props;
  const hasSettings = view.rollouts.length > 0;
  const widths = columnWidths(rows, {
    name: ({ id }) => id,
    node: ({ node }) => node,
    address: ({ address }) => address.replaceAll(/./g, "0"),
  });

  return (
    <div
      class={`rows instance-table ${hasSettings ? "with-settings" : ""}`}
      role="table"
      aria-label="Instances"
      style={widths}
    >
      <Headings
        columns={[
          ["Instance", "double"],
          "Address",
          "Health",
          ...(hasSettings ? ["Settings"] : []),
        ]}
      />
      {rows.map((instance) => (
        <InstanceRow
          key={`${instance.target?.name} ${instance.key}`}
          {...props}
          instance={instance}
        />
      ))}
    </div>
  );
}

function InstanceRow({
  view,
  instance,
  renderDetails,
  openedKey,
}: TableProps & { readonly instance: PlacedInstance }) {
  const { key, id, node, address, status, target } = instance;
  // Only failing rows start expanded, because more open rows would hide the others.
  const [isOpen, setOpen] = useState(
    openedKey === undefined ? status === "critical" || status === "warning" : key === openedKey,
  );
  const group = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (key === openedKey) group.current?.scrollIntoView({ block: "nearest" });
  }, [openedKey]);

  const isLocal = target === undefined;
  const isStale = isLocal && faults.value?.unsynced.has(node) === true;
  const words = `${isStale ? "last known as " : ""}${STATUS_WORDS[status]}`;
  const label = `${id} on ${node}, ${words}`;
  const failing = isLocal ? catalog.value.value?.FailingChecks : [];
  const { result, source, sinceMs } = describeInstance(instance, failing ?? []);
  const dc = target?.name ?? view.dc;
  const href = target?.isPeer
    ? hrefOf({ name: "peerings", dc: view.dc, peer: target.name })
    : hrefOf({ name: "service", dc, service: view.service, instance: { node, id } });

  return (
    <div ref={group} role="rowgroup">
      <div class="row" role="row">
        <StatusIcon status={isStale ? worstOf([status, "warning"]) : status} label="" />
        <span role="cell" class="name">
          {renderDetails === undefined ? (
            <a href={href} aria-label={label}>
              {id}
            </a>
          ) : (
            <button
              type="button"
              class="opener"
              aria-expanded={isOpen}
              aria-label={label}
              onClick={() => setOpen(!isOpen)}
            >
              {id}
            </button>
          )}
          <small>
            {node} · {dc}
          </small>
        </span>
        <span role="cell" class="address">
          <code>{address}</code>
        </span>
        <span role="cell" class="result">
          <span class={status === "passing" ? "" : status}>{isStale ? "Unknown" : result}</span>
          <small>
            {isStale ? words : [source, describeSince(sinceMs)].filter(Boolean).join(", ")}
          </small>
        </span>
        {view.rollouts.length > 0 && (
          <span role="cell" class="version">
            {isLocal && <Version view={view} instance={instance} />}
          </span>
        )}
        <span role="cell" class="row-actions">
          {isLocal && !isServer(instance) && <InstanceActions instance={instance} />}
        </span>
      </div>
      {isOpen && renderDetails !== undefined && (
        <div role="row">
          <div role="cell" class="instance-details">
            {renderDetails(instance)}
          </div>
        </div>
      )}
    </div>
  );
}

function Version({ view, instance }: Readonly<{ view: ServiceView; instance: Instance }>) {
  const isOwn = ({ node, id }: RolloutInstance) => instanceKey(node, id) === instance.key;
  const rollout = view.rollouts.find(({ instances }) => instances.some(isOwn));
  const own = rollout?.instances.find(isOwn);
  if (rollout === undefined || own === undefined) return <small>Not reported</small>;
  if (own.version === "") return <small>Starting</small>;

  return (
    <>
      <code>{own.version}</code>
      {own.isCurrent && <small>Latest</small>}
      {!own.isCurrent && rollout.revision !== undefined && <small class="warning">Outdated</small>}
    </>
  );
}
