/** The DNS name of a service or a prepared query. */
import { agentSettings } from "../agent-settings.ts";
import { datacenter } from "../api/connection.ts";
import { CopyButton } from "./copy-button.tsx";

/** Returns the name at this agent, which includes the datacenter if the page shows another one. */
export function dnsNameOf(name: string, kind: "service" | "query"): string {
  const place = datacenter.value === agentSettings.datacenter ? [] : [datacenter.value];
  return [name, kind, ...place, agentSettings.dnsDomain].join(".");
}

export function DnsName({ name }: { readonly name: string }) {
  return (
    <div class="command">
      <code>{name}</code>
      <CopyButton label={`Copy ${name}`} what="DNS name" text={() => name} isIconOnly />
    </div>
  );
}
