/** All nodes of the datacenter, with those that need attention first. */
import { useMemo } from "preact/hooks";
import { catalog, faults, faultsNote } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { countOf } from "../components/count-of.ts";
import { datacenter } from "../api/connection.ts";
import { hrefOf, queryValue } from "../navigation/location.ts";
import { nodeHealths, nodesTitle, type NodeHealth } from "./nodes.ts";
import { Choice, needsFilter, TextFilter } from "../components/filters.tsx";
import { useHeldOrder } from "../components/held-order.ts";
import { Rows, type Column } from "../components/rows.tsx";
import { Failure, Loading, NothingVisible, PartialNote, StaleNote } from "../components/states.tsx";
import { Since } from "../components/since.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { STATUS_WORDS } from "../../../src/status/index.ts";
import { PageHeader } from "../components/page-header.tsx";
import { Basis } from "../components/findings.tsx";
import { describeAddressSearch, useInstancesAt } from "../services/use-typed-read.ts";
import { mayBePartial } from "./may-be-partial.ts";
import "./nodes.css";

export function NodesPage() {
  const dc = datacenter.value;
  const { value, error, isPartial } = catalog.value;
  const reported = faults.value;
  const nodes = useMemo(
    () => (value === undefined ? [] : nodeHealths(value, reported)),
    [value, reported],
  );
  const widths = useMemo(
    () => columnWidths(nodes, { name: ({ name }) => name, address: ({ address }) => address }),
    [nodes],
  );

  const filter = queryValue("filter").trim().toLowerCase();
  const status = queryValue("status");
  const atAddress = useInstancesAt(queryValue("filter"));
  const hosts = new Set(atAddress.value?.map(({ node }) => node));
  const doubt = describeAddressSearch(atAddress);
  const shown = nodes.filter(
    (node) =>
      (node.name.toLowerCase().includes(filter) ||
        node.address.includes(filter) ||
        hosts.has(node.name)) &&
      (status === "" || (status === "problems") === (node.status !== "passing")),
  );
  const held = useHeldOrder(shown, ({ name }) => name, `${filter} ${status} ${hosts.size}`);

  if (value === undefined || reported === undefined) {
    if (error === undefined) return <Loading title="Nodes" />;
    return <Failure title="Can't load nodes" error={error} needs="`node:read`" />;
  }
  if (nodes.length === 0) {
    return <NothingVisible title="No nodes are visible" needs="`node:read`" />;
  }

  const worst = nodes[0]?.status;
  const isUnsure = mayBePartial(isPartial) && worst === "passing";
  const counts = mayBePartial(isPartial)
    ? countOf(nodes.length, "visible node")
    : countsText(nodes);

  return (
    <>
      <PageHeader
        title={isUnsure ? "No problems on the nodes you can see" : nodesTitle(nodes)}
        status={isUnsure ? "none" : worst}
        detail={`${counts} in ${dc}. ${faultsNote.value}`}
      />
      <StaleNote error={error} />
      <PartialNote isPartial={isPartial} />
      {needsFilter(nodes.length) && (
        <div class="filters">
          <TextFilter label="Filter by name or address" />
          <Choice
            name="status"
            label="Status"
            options={[
              ["problems", "with problems"],
              ["passing", "healthy"],
            ]}
          />
        </div>
      )}
      <Basis texts={[doubt]} />
      {shown.length === 0 && doubt === "" && <p class="empty">No matching nodes.</p>}
      <div {...held.handlers}>
        {held.movedCount > 0 && (
          <button type="button" class="moved" onClick={held.sortAgain}>
            {held.movedCount} rows moved: sort again
          </button>
        )}
        {shown.length > 0 && (
          <Rows
            label="Nodes"
            columns={columnsOf(shown)}
            items={held.items}
            keyOf={({ name }) => name}
            stateOf={({ status }) => status}
            class="nodes"
            widths={widths}
          >
            {(node) => <Cells node={node} dc={dc} />}
          </Rows>
        )}
      </div>
    </>
  );
}

function countsText(nodes: readonly NodeHealth[]): string {
  const servers = nodes.filter(({ isServer }) => isServer).length;
  const others = nodes.length - servers;
  return countOf(servers, "server") + (others > 0 ? ` and ${countOf(others, "other node")}` : "");
}

const columnsOf = (nodes: readonly NodeHealth[]): readonly Column[] => [
  "",
  "Node",
  "Address",
  ["Services", "right"],
  "Notes",
  nodes.some(({ sinceMs }) => sinceMs > 0) ? ["Since", "right"] : "",
];

function Cells({ node, dc }: { readonly node: NodeHealth; readonly dc: string }) {
  const { name, address, status, instances, isServer, reason, sinceMs } = node;
  return (
    <>
      <StatusIcon status={status} label="" />
      <span role="cell" class="name">
        <a
          href={hrefOf({ name: "node", dc, node: name })}
          aria-label={`${name}, ${reason || STATUS_WORDS[status]}`}
        >
          {name}
        </a>
      </span>
      <span role="cell" class="address">
        {address}
      </span>
      <span role="cell" class="number">
        {instances === 1 ? "1 instance" : `${instances} instances`}
      </span>
      <span role="cell" class="reason" title={reason}>
        {[...(isServer ? ["server"] : []), ...(reason === "" ? [] : [reason])].join(", ")}
      </span>
      <Since ms={sinceMs} />
    </>
  );
}
