/** One search for all objects and actions. Names come from memory. */
import { BookOpen, Ellipsis, FileText, Stethoscope, Tag } from "lucide-static";
import type { ACLToken, Client, Session } from "@rollcall/client";
import { computed, signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { tokenName } from "../access/token-name.ts";
import { agentSettings } from "../agent-settings.ts";
import { brokenNodes, catalog, overview } from "../api/catalog.ts";
import { client, datacenter } from "../api/connection.ts";
import { describeError, isForbidden } from "../api/errors.ts";
import { hrefOf, localHref, open } from "../navigation/location.ts";
import { dnsService, searchNames, type Result } from "./search.ts";
import type { Instance, ServiceHealth } from "../../../src/status/index.ts";
import { Dialog } from "../components/dialog.tsx";
import { manualHref } from "../components/first-step.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Icon } from "../components/icon.tsx";
import { describeAddressSearch, useInstancesAt, useTypedRead } from "../services/use-typed-read.ts";
import { generalActions, objectActions } from "./actions.ts";
import "./search.css";

/** The number of results that a group shows at first, and that each **Show more** adds. */
const RESULTS_MAX = 5;
const MORE_RESULTS = 20;

/** The number of results to show, for the groups that the user has extended. */
type Limits = Readonly<Record<string, number>>;
const limitOf = (limits: Limits, group: string): number => limits[group] ?? RESULTS_MAX;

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
  const [limits, setLimits] = useState<Limits>({});
  const wanted = text.trim();
  const { keys, error: keyError } = useKeys(wanted, limitOf(limits, "Keys") + 1);
  const instances = useInstancesAt(wanted);
  const byId = useFoundById(wanted);
  // Prepares the lists of names before the first letter.
  useEffect(() => void resultsOf("a", { keys: [], instances: [] }, {}), []);
  const results =
    wanted === ""
      ? generalActions("")
      : resultsOf(wanted, { ...byId, keys, keyError, instances: instances.value ?? [] }, limits);
  const at = Math.min(selected, results.length - 1);
  useEffect(() => {
    document.querySelector(`#result-${at}`)?.scrollIntoView({ block: "nearest" });
  }, [at]);

  const close = (): void => void (isSearchOpen.value = false);
  const run = (result: Result | undefined): void => {
    if (result === undefined) return;
    const { group, run: action } = result;
    if (action === undefined) {
      setLimits({ ...limits, [group]: limitOf(limits, group) + MORE_RESULTS });
      return;
    }
    close();
    action();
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
          setLimits({});
        }}
        onKeyDown={onKeyDown}
      />
      {instances.error !== undefined && (
        <p class="field-error pad">{describeAddressSearch(instances)}</p>
      )}
      {keyError !== undefined && (
        <p class="field-error pad">Can't search keys: {describeError(keyError)}</p>
      )}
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

/** Returns the keys and folders that start with the text, then those that contain it. */
function useKeys(text: string, limit: number) {
  const read = async ({ kv }: Client, signal: AbortSignal) => {
    const lists = [
      kv.keys(text, { separator: "/", signal }),
      kv.keys("", { search: text, limit, signal }),
    ];
    return [...new Set((await Promise.all(lists.map((list) => list.catch(noKeys)))).flat())];
  };
  const isKey = text !== "" && !text.includes("://");
  const { value = [], error } = useTypedRead(`${limit} ${text}`, isKey ? read : undefined);
  // Until the response arrives, the keys are those of an earlier text.
  return { keys: value.filter((key) => key.toLowerCase().includes(text.toLowerCase())), error };
}

/** A list can be denied without `key:list`, and a text such as `..` is not allowed in its URL. */
function noKeys(error: unknown): readonly string[] {
  if (isForbidden(error) || error instanceof RangeError) return [];
  throw error;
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

/** The results that don't come from memory. */
interface Found extends FoundById {
  readonly keys: readonly string[];
  readonly keyError?: Error | undefined;
  readonly instances: readonly Instance[];
}

function resultsOf(text: string, found: Found, limits: Limits): readonly Result[] {
  const { keys, keyError, instances, session, token: tokenById } = found;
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
  /** Returns a group's first results, and a row that says so if more match. */
  const first = (group: string, find: (max: number) => readonly Result[]): readonly Result[] => {
    const limit = limitOf(limits, group);
    const some = find(limit + 1);
    const name = `More ${group.toLowerCase()} match`;
    const more = { group, name, icon: Ellipsis, detail: "Show more" };
    return some.length > limit ? [...some.slice(0, limit), more] : some;
  };
  const nodes = (catalog.value.value?.Nodes ?? []).map(({ Node }) => ({ name: Node }));
  return [
    ...(session === undefined ? [] : [sessionResult(session, dc)]),
    ...(tokenById === undefined ? [] : [tokenResult(tokenById, dc)]),
    ...first("Services", (max) =>
      searchNames(services.value, text, max).map(({ service }) => serviceResult(service, dc)),
    ),
    ...first("Nodes", (max) => nodeResults(text, dc, max)),
    ...first("Instances", (max) => instances.slice(0, max).map((one) => instanceResult(one, dc))),
    ...first("Keys", (max) => keys.slice(0, max).map((key) => keyResult(key, dc))),
    ...(text.includes("/") && keys.length === 0 && !keyError ? [newKeyResult(text, dc)] : []),
    ...first("Tags", (max) => tagResults(text, dc, max)),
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

function instanceResult({ id, node, address, status, record }: Instance, dc: string): Result {
  const service = record.Service.Service;
  return {
    group: "Instances",
    name: id,
    status,
    detail: `${address} on ${node}`,
    run: () => open(hrefOf({ name: "service", dc, service, instance: { node, id } })),
  };
}

const keyResult = (path: string, dc: string): Result => ({
  group: "Keys",
  name: path,
  detail: "",
  run: () => open(hrefOf({ name: "kv", dc, path })),
});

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
function nodeResults(text: string, dc: string, max: number): readonly Result[] {
  const broken = new Set(brokenNodes.value);
  const isAddress = /^[\d.]+$|:/.test(text);
  const items = (catalog.value.value?.Nodes ?? []).map(({ Node: node, Address }) => ({
    name: isAddress ? Address : node,
    isBroken: broken.has(node),
    node,
    address: Address,
  }));
  return searchNames(items, text, max).map(({ node, address, isBroken }) => ({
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

function tagResults(text: string, dc: string, max: number): readonly Result[] {
  return searchNames(tags.value, text, max).map(({ name, count }) => ({
    group: "Tags",
    icon: Tag,
    name,
    detail: count === 1 ? "1 service" : `${count} services`,
    run: () => open(hrefOf({ name: "services", dc }, { filter: name })),
  }));
}

export const isSearchOpen = signal(false);
