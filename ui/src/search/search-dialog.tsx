/** One search for all objects and commands. Names come from memory. */
import type { ACLToken, Session } from "@rollcall/client";
import { computed } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { tokenName } from "../access/access.ts";
import { agentSettings } from "../api/agent-settings.ts";
import { after } from "../browser.ts";
import { brokenNodes, catalog, datacenters, overview } from "../api/catalog.ts";
import { client, datacenter } from "../api/connection.ts";
import { hrefOf, localHref, open, page, urlOf } from "../app/location.ts";
import { preferences, setPreferences } from "../app/preferences.ts";
import { inDatacenter } from "../app/routes.ts";
import { dnsService, searchNames } from "./search.ts";
import type { ServiceHealth, Status } from "../../../src/status/index.ts";
import { isSearchOpen } from "../app/shortcuts.ts";
import { logOut } from "../login/login.ts";
import { token } from "../api/token.ts";
import { Dialog } from "../components/dialog.tsx";
import { copy } from "../components/messages.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import "./search.css";

const RESULTS_MAX = 5;

/**
 * The attributes of the search field. Preact's types allow this role only together with a
 * `<datalist>`.
 */
const COMBOBOX: object = { type: "search", role: "combobox" };

interface Result {
  readonly group: string;
  readonly name: string;
  readonly detail: string;
  readonly status?: Status;
  readonly run: () => void;
}

export function SearchDialog() {
  if (!isSearchOpen.value) return null;
  return <OpenSearch />;
}

function OpenSearch() {
  const [text, setText] = useState("");
  const [selected, setSelected] = useState(0);
  const keys = useKeys(text.trim());
  const byId = useFoundById(text.trim());
  // Prepares the lists of names before the first letter.
  useEffect(() => void resultsOf("a", [], {}), []);
  const results = text.trim() === "" ? commands("") : resultsOf(text.trim(), keys, byId);
  const at = Math.min(selected, results.length - 1);

  const close = (): void => void (isSearchOpen.value = false);
  const run = (result: Result | undefined): void => {
    if (result === undefined) return;
    close();
    result.run();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step !== 0) setSelected((at + step + results.length) % Math.max(results.length, 1));
    else if (event.key === "Enter") run(results[at]);
    else return;
    event.preventDefault();
  };

  return (
    <Dialog title="Search" onClose={close} class="search">
      <input
        {...COMBOBOX}
        aria-expanded="true"
        aria-controls="results"
        aria-activedescendant={results.length === 0 ? undefined : `result-${at}`}
        aria-label="Search"
        placeholder="Search services, nodes, keys, addresses, DNS names, links"
        autocomplete="off"
        spellcheck={false}
        autofocus
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value);
          setSelected(0);
        }}
        onKeyDown={onKeyDown}
      />
      <div id="results" role="listbox" aria-label="Results">
        {results.map((result, i) => (
          <div
            key={`${result.group}${result.name}${result.detail}`}
            id={`result-${i}`}
            role="option"
            aria-selected={i === at}
            onPointerMove={() => setSelected(i)}
            onClick={() => run(result)}
          >
            <span class="group">{result.group === results[i - 1]?.group ? "" : result.group}</span>
            {result.status === undefined ? (
              <span class="icon" />
            ) : (
              <StatusIcon status={result.status} />
            )}
            <span class="name">{result.name}</span>
            <span class="detail">{result.detail}</span>
          </div>
        ))}
      </div>
    </Dialog>
  );
}

const KEYS_AFTER_MS = 150;

/** Returns the keys and folders that start with the text, then those that contain it. */
function useKeys(text: string): readonly string[] {
  const [keys, setKeys] = useState<readonly string[]>([]);
  useEffect(() => {
    if (text === "" || text.includes("://")) {
      setKeys([]);
      return undefined;
    }
    const stopped = new AbortController();
    const cancel = after(KEYS_AFTER_MS, () => {
      const { signal } = stopped;
      const { kv } = client.peek();
      const lists = [
        kv.keys(text, { separator: "/", signal }),
        kv.keys("", { search: text, limit: RESULTS_MAX, signal }),
      ];
      // Without `key:list`, one of them can be denied.
      void Promise.all(lists.map((list) => list.catch(() => []))).then((found) => {
        if (!signal.aborted) setKeys([...new Set(found.flat())]);
      });
    });
    return () => {
      cancel();
      stopped.abort();
    };
  }, [text]);
  // Until the response arrives, the keys are those of an earlier text.
  return keys.filter((key) => key.toLowerCase().includes(text.toLowerCase()));
}

const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

interface FoundById {
  readonly session?: Session | undefined;
  readonly token?: ACLToken | undefined;
}

/** Returns the session with this ID, which locked keys show, or the token with this accessor ID. */
function useFoundById(text: string): FoundById {
  const [found, setFound] = useState<FoundById>({});
  useEffect(() => {
    setFound({});
    if (!UUID.test(text)) return;
    const { session, acl } = client.peek();
    session.info(text).then(
      (value) => value !== undefined && setFound({ session: value }),
      () => {},
    );
    if (!agentSettings.hasAcls) return;
    acl.token.get(text).then(
      (value) => setFound({ token: value }),
      () => {},
    );
  }, [text]);
  return found;
}

const services = computed(() => {
  return [...(overview.value?.all.values() ?? [])].map((service) => ({
    name: service.name,
    isBroken: service.status === "critical" || service.status === "warning",
    service,
  }));
});

function resultsOf(
  text: string,
  keys: readonly string[],
  { session, token: tokenById }: FoundById,
): readonly Result[] {
  const href = localHref(text);
  if (href !== undefined) {
    return [{ group: "Link", name: "Open this link here", detail: "", run: () => open(href) }];
  }
  const dc = datacenter.value;
  const dns = dnsService(text);
  if (dns !== undefined) {
    const to = { name: "lookup", dc: dns.dc || dc, service: dns.service } as const;
    const search = { as: "dns", ...(dns.tag === "" ? {} : { tag: dns.tag }) };
    return [lookup(`What does DNS return for ${text}?`, hrefOf(to, search))];
  }
  const found = searchNames(services.value, text, RESULTS_MAX).map(({ service }) =>
    serviceResult(service, dc),
  );
  return [
    ...(session === undefined ? [] : [sessionResult(session, dc)]),
    ...(tokenById === undefined ? [] : [tokenResult(tokenById, dc)]),
    ...found,
    ...nodeResults(text, dc),
    ...keys.slice(0, RESULTS_MAX).map((key) => ({
      group: "Keys",
      name: key,
      detail: "",
      run: () => open(hrefOf({ name: "kv", dc, path: key })),
    })),
    ...(text.includes("/") && keys.length === 0 ? [newKeyResult(text, dc)] : []),
    ...tagResults(text, dc),
    lookup(`Why is "${text}" not found?`, hrefOf({ name: "lookup", dc, service: text })),
    ...commands(text),
  ];
}

const lookup = (name: string, href: string): Result => ({
  group: "Lookup",
  name,
  detail: "",
  run: () => open(href),
});

function serviceResult({ name, status, passing, total }: ServiceHealth, dc: string): Result {
  return {
    group: "Services",
    name,
    status,
    detail: `${passing} of ${total} passing`,
    run: () => open(hrefOf({ name: "service", dc, service: name })),
  };
}

const sessionResult = ({ Name, ID, Node: node }: Session, dc: string): Result => ({
  group: "Sessions",
  name: Name || ID,
  detail: `on ${node}`,
  run: () => open(hrefOf({ name: "node", dc, node })),
});

const tokenResult = (found: ACLToken, dc: string): Result => ({
  group: "Tokens",
  name: tokenName(found),
  detail: "",
  run: () => open(hrefOf({ name: "access-record", dc, kind: "tokens", id: found.AccessorID })),
});

function newKeyResult(key: string, dc: string): Result {
  const folder = key.slice(0, key.lastIndexOf("/") + 1);
  const to = hrefOf({ name: "create-key", dc, folder }, { name: key.slice(folder.length) });
  return { group: "Keys", name: `Create ${key}`, detail: "", run: () => open(to) };
}

/**
 * Returns the nodes whose name matches the text, or whose address does if the text looks like one.
 */
function nodeResults(text: string, dc: string): readonly Result[] {
  const broken = new Set(brokenNodes.value);
  const isAddress = /^[\d.]+$|:/.test(text);
  const items = (catalog.value.value?.Nodes ?? []).map(({ Node: node, Address }) => ({
    name: isAddress ? Address : node,
    isBroken: broken.has(node),
    node,
    address: Address,
  }));
  return searchNames(items, text, RESULTS_MAX).map(({ node, address, isBroken }) => ({
    group: "Nodes",
    name: node,
    detail: address,
    status: isBroken ? "critical" : "passing",
    run: () => open(hrefOf({ name: "node", dc, node })),
  }));
}

const tags = computed(() => {
  const counts = new Map<string, number>();
  for (const { Tags } of catalog.value.value?.Services ?? []) {
    for (const tag of Tags ?? []) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  }
  return [...counts].map(([name, count]) => ({ name, count }));
});

function tagResults(text: string, dc: string): readonly Result[] {
  return searchNames(tags.value, text, RESULTS_MAX).map(({ name, count }) => ({
    group: "Tags",
    name,
    detail: count === 1 ? "1 service" : `${count} services`,
    run: () => open(hrefOf({ name: "services", dc }, { filter: name })),
  }));
}

/** Returns the commands that match the text. An empty text matches all. */
function commands(text: string): readonly Result[] {
  const isDark = preferences.value.theme === "dark";
  const all: readonly Omit<Result, "group" | "detail">[] = [
    ...datacenters.value
      .filter((dc) => dc !== datacenter.value)
      .map((dc) => ({
        name: `Switch to datacenter ${dc}`,
        run: () => open(hrefOf(inDatacenter(page.value, dc))),
      })),
    {
      name: "Intentions: which services may connect?",
      run: () => open(hrefOf({ name: "intentions", dc: datacenter.value, service: "" })),
    },
    { name: "Copy the link to this page", run: () => void copy(urlOf(location.href), "Link") },
    {
      name: isDark ? "Use the light theme" : "Use the dark theme",
      run: () => setPreferences({ theme: isDark ? "light" : "dark" }),
    },
    ...(token.value === "" ? [] : [{ name: "Log out", run: logOut }]),
  ];
  return all
    .filter(({ name }) => name.toLowerCase().includes(text.toLowerCase()))
    .slice(0, RESULTS_MAX)
    .map((command) => ({ ...command, group: "Commands", detail: "" }));
}
