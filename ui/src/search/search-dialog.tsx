/** One search for all objects and actions. Names come from memory. */
import { BookOpen, FileText, Stethoscope, Tag } from "lucide-static";
import type { ACLToken, Session } from "@rollcall/client";
import { computed, signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { tokenName } from "../access/token-name.ts";
import { agentSettings } from "../agent-settings.ts";
import { after } from "../browser.ts";
import { brokenNodes, catalog, overview } from "../api/catalog.ts";
import { client, datacenter } from "../api/connection.ts";
import { hrefOf, localHref, open } from "../navigation/location.ts";
import { dnsService, searchNames, type Result } from "./search.ts";
import type { ServiceHealth } from "../../../src/status/index.ts";
import { Dialog } from "../components/dialog.tsx";
import { manualHref } from "../components/first-step.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Icon } from "../components/icon.tsx";
import { generalActions, objectActions } from "./actions.ts";
import "./search.css";

const RESULTS_MAX = 5;

/**
 * The attributes of the search field. Preact's types allow this role only together with a
 * `<datalist>`.
 */
const COMBOBOX: object = { type: "search", role: "combobox" };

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
  const results = text.trim() === "" ? generalActions("") : resultsOf(text.trim(), keys, byId);
  const at = Math.min(selected, results.length - 1);
  useEffect(() => {
    document.querySelector(`#result-${at}`)?.scrollIntoView({ block: "nearest" });
  }, [at]);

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
    // A search field would only clear its text.
    else if (event.key === "Escape") close();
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
        placeholder="Search, or try “maintenance web”"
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
        {[...new Set(results.map(({ group }) => group))].map((group) => (
          <div key={group} role="group" aria-label={group}>
            <small aria-hidden="true">{group}</small>
            {results.map(
              (result, i) =>
                result.group === group && (
                  <div
                    key={i}
                    id={`result-${i}`}
                    role="option"
                    aria-selected={i === at}
                    onPointerMove={() => setSelected(i)}
                    onClick={() => run(result)}
                  >
                    {result.status === undefined ? (
                      <Icon of={result.icon ?? FileText} class="detail" />
                    ) : (
                      <StatusIcon status={result.status} />
                    )}
                    <span class="grow">{result.name}</span>
                    <small>{result.detail}</small>
                  </div>
                ),
            )}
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
    return [lookup(`Look up ${text} in DNS`, hrefOf(to, search))];
  }
  const found = searchNames(services.value, text, RESULTS_MAX).map(({ service }) =>
    serviceResult(service, dc),
  );
  const nodes = (catalog.value.value?.Nodes ?? []).map(({ Node }) => ({ name: Node }));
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
    ...generalActions(text),
    ...objectActions(text, services.value, nodes),
    lookup(`Look up "${text}"`, hrefOf({ name: "lookup", dc, service: text })),
    docsResult(text),
  ];
}

const docsResult = (text: string): Result => ({
  group: "Docs",
  icon: BookOpen,
  name: `Search the docs for "${text}"`,
  detail: "",
  run: () => {
    const href = `${manualHref("docs/README.md")}?q=${encodeURIComponent(text)}`;
    window.open(href, "_blank", "noopener");
  },
});

const lookup = (name: string, href: string): Result => ({
  group: "Diagnose",
  icon: Stethoscope,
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
    icon: Tag,
    name,
    detail: count === 1 ? "1 service" : `${count} services`,
    run: () => open(hrefOf({ name: "services", dc }, { filter: name })),
  }));
}

export const isSearchOpen = signal(false);
