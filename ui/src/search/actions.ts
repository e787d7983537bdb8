/** The actions that the search offers. They only open a page or a dialog, and never write. */
import {
  ArrowLeftRight,
  ArrowRight,
  CornerDownRight,
  Link,
  LogOut,
  Plus,
  Stethoscope,
  SunMoon,
  Wrench,
} from "lucide-static";
import { datacenters } from "../api/catalog.ts";
import { agentSettings } from "../agent-settings.ts";
import { token } from "../api/token.ts";
import { hrefOf, open, page } from "../navigation/location.ts";
import { setPreferences } from "../preferences.ts";
import { inDatacenter, type Page } from "../navigation/routes.ts";
import { SECTIONS } from "../navigation/sections.ts";
import { copy } from "../components/messages.tsx";
import { SERVERS_SERVICE } from "../map/calls.ts";
import { logOut } from "../login/end-login.ts";
import { matchesWords, objectOf, searchNames, type Result, type Searchable } from "./search.ts";

const OBJECTS_MAX = 3;

const action = (name: string, icon: string, run: () => void): Result => ({
  group: "Actions",
  name,
  icon,
  detail: "",
  run,
});
const opening = (name: string, icon: string, to: Page, search = {}): Result =>
  action(name, icon, () => open(hrefOf(to, search)));

/** Returns the actions for a text with a verb and a name, such as `maintenance payments`. */
export function objectActions(
  text: string,
  services: readonly Searchable[],
  nodes: readonly Searchable[],
): readonly Result[] {
  const { dc } = page.value;
  const namesFor = (verb: string, items: readonly Searchable[]): readonly string[] => {
    const object = objectOf(text, verb);
    return object === undefined
      ? []
      : searchNames(items, object, OBJECTS_MAX).map(({ name }) => name);
  };

  return [
    ...namesFor(
      "maintenance",
      services.filter(({ name }) => name !== SERVERS_SERVICE),
    ).map((service) =>
      opening(
        `Maintenance for ${service}…`,
        Wrench,
        { name: "service", dc, service },
        { action: "maintenance" },
      ),
    ),
    ...namesFor("maintenance", nodes).map((node) =>
      opening(
        `Maintenance for node ${node}…`,
        Wrench,
        { name: "node", dc, node },
        { action: "maintenance" },
      ),
    ),
    ...namesFor("failover", services).map((service) =>
      opening(
        `Failover for ${service}…`,
        CornerDownRight,
        { name: "service", dc, service },
        { action: "failover" },
      ),
    ),
    ...namesFor("diagnose", services).map((service) =>
      opening(`Diagnose ${service}`, Stethoscope, { name: "lookup", dc, service }),
    ),
  ];
}

/** Returns the matching actions and pages. An empty text returns the most common ones. */
export function generalActions(text: string): readonly Result[] {
  const current = page.value;
  const { dc } = current;
  const folder = current.name === "kv" ? current.path.replace(/[^/]+$/, "") : "";
  const goTo = (name: string, to: Page, icon = ArrowRight): Result => ({
    ...opening(name, icon, to),
    group: "Go to",
  });

  const common = [
    ...SECTIONS.map(({ label, to, icon }) => goTo(label, to(dc), icon)),
    opening("New key", Plus, { name: "create-key", dc, folder }),
    ...datacenters.value
      .filter((other) => other !== dc)
      .map((other) => opening(`Switch to ${other}`, ArrowLeftRight, inDatacenter(current, other))),
    action("Copy link to this page", Link, () => void copy(location.href, "Link")),
  ];
  if (text === "") return common;

  const access = [
    opening("New token", Plus, { name: "access-record", dc, kind: "tokens", id: "" }),
    opening("New policy", Plus, { name: "access-record", dc, kind: "policies", id: "" }),
  ];
  return [
    goTo("Prepared queries", { name: "queries", dc }),
    goTo("Auth methods", { name: "access", dc, section: "auth-methods" }),
    goTo("Intentions", { name: "intentions", dc, service: "" }),
    goTo("Config entries", { name: "config-entries", dc }),
    goTo("Datacenters", { name: "datacenters", dc }),
    goTo("Peerings", { name: "peerings", dc, peer: "" }),
    goTo("Preferences", { name: "preferences", dc }),
    ...common,
    ...(agentSettings.hasAcls ? access : []),
    ...(["light", "dark"] as const).map((theme) =>
      action(`Use the ${theme} theme`, SunMoon, () => setPreferences({ theme })),
    ),
    // Logging out can revoke the token, so a search for a service such as `log` must not offer it.
    ...(token.value !== "" && /^log o/i.test(text) ? [action("Log out", LogOut, logOut)] : []),
  ].filter(({ name }) => matchesWords(name, text));
}
