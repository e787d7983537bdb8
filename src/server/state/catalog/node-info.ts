/** Nodes with everything that is registered on them. */
import type { Steps } from "../../../collections/index.ts";
import type { NodeInfo } from "../../../model/index.ts";
import type { ReadView } from "../read-view.ts";

export function nodeInfo(view: ReadView, name: string): NodeInfo | undefined {
  const found = view.node(name);
  if (found === undefined) return undefined;
  const { ID, Node, Address, TaggedAddresses, Meta, PeerName } = found;
  const Services = view.servicesOfNode(Node).map(({ Service }) => Service);
  const info = {
    ID,
    Node,
    Address,
    TaggedAddresses,
    Meta,
    Services,
    Checks: view.checksOfNode(Node),
  };
  return PeerName ? { ...info, PeerName } : info;
}

/**
 * Returns all nodes with their services and checks, sorted by name. Each node is one step.
 *
 * @param select returns the part of a node that the result has; undefined: nothing
 */
export function* nodeInfos(
  view: ReadView,
  select = (node: NodeInfo): NodeInfo | undefined => node,
): Steps<NodeInfo[]> {
  const nodes: NodeInfo[] = [];
  for (const { Node } of view.nodes()) {
    const found = nodeInfo(view, Node);
    const selected = found && select(found);
    if (selected !== undefined) nodes.push(selected);
    yield;
  }
  return nodes;
}
