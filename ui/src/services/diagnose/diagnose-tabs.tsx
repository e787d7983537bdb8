/** The two directions of Diagnose: callers that look a service up, and its own connections. */
import { hrefOf, page } from "../../navigation/location.ts";
import { Tabs } from "../../components/tabs.tsx";

const TABS = [
  ["lookup", "Incoming lookups"],
  ["troubleshoot", "Outgoing connections"],
] as const;

export function DiagnoseTabs({ service }: { readonly service: string }) {
  const { dc, name: current } = page.value;
  const tabs = TABS.map(([name, label]) => ({
    label,
    href: hrefOf({ name, dc, service }),
    isCurrent: name === current,
  }));
  return <Tabs label="Diagnose" tabs={tabs} />;
}
