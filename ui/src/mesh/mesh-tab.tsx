/** A service's Mesh tab: its connections with their intentions, and its routes. */
import { hrefOf } from "../navigation/location.ts";
import { Card, MoreLink } from "../components/card.tsx";
import { RoutingGraph } from "./routing-graph.tsx";
import { TopologyGraph } from "./topology-graph.tsx";

export function MeshTab({ service, dc }: Readonly<{ service: string; dc: string }>) {
  const intentions = hrefOf({ name: "intentions", dc, service });
  const entries = hrefOf({ name: "config-entries", dc }, { filter: service });
  return (
    <>
      <Card title="Connections" action={<MoreLink href={intentions}>Intentions</MoreLink>}>
        <div class="graph-canvas topology">
          <TopologyGraph service={service} dc={dc} />
        </div>
      </Card>
      <Card title="Routing" action={<MoreLink href={entries}>Config entries</MoreLink>}>
        <div class="graph-canvas routing">
          <RoutingGraph service={service} dc={dc} />
        </div>
      </Card>
    </>
  );
}
