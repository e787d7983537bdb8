/** Nodes with everything that is registered on them. */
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

/** Returns all nodes with their services and checks, sorted by name. */
export const nodeInfos = (view: ReadView): readonly NodeInfo[] =>
  view.nodes().flatMap(({ Node }) => nodeInfo(view, Node) ?? []);
