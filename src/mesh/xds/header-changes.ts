/**
 * Changes of HTTP headers, as the fields that Envoy's routes, weighted clusters and virtual hosts
 * have in common.
 */
import { oncePer, type HeaderChanges, type HeaderModifiers } from "../../model/index.ts";
import type { Message } from "./messages.ts";
import { CLIENT_CERTIFICATE_HEADER } from "./principals.ts";

type Modifiers = HeaderModifiers | null;
type Headers = HeaderModifiers["Add"];

/**
 * Returns the fields of a route or host that change headers. The result is cached, because
 * thousands of routes and hosts can have the same changes.
 */
export const headerFields = (changes: HeaderChanges | null | undefined): Message =>
  changes?.RequestHeaders || changes?.ResponseHeaders ? translateChanges(changes) : {};

const translateChanges = oncePer((changes: HeaderChanges): Message => ({
  ...fieldsOf("request", changes.RequestHeaders),
  ...fieldsOf("response", changes.ResponseHeaders),
}));

/**
 * Omits changes of the header with which a mesh gateway names the client of a peer. Sidecars trust
 * it, and routes apply after it is set.
 */
export const headerFieldsForPeers: typeof headerFields = (changes) =>
  headerFields(changes && keepingIdentity(changes));

const keepingIdentity = oncePer((changes: HeaderChanges): HeaderChanges => {
  const { RequestHeaders: given, ResponseHeaders } = changes;
  if (!given) return changes;
  const isOther = (name: string): boolean => name.toLowerCase() !== CLIENT_CERTIFICATE_HEADER;
  const Remove = (given.Remove ?? []).filter(isOther);
  return {
    RequestHeaders: { Add: only(given.Add, isOther), Set: only(given.Set, isOther), Remove },
    ResponseHeaders,
  };
});

/**
 * Returns the fields of one route with the effect of two changes in turn. Within a route, Envoy
 * removes and sets headers before it adds any, so a value that `second` replaces must be left out.
 */
export const headerFieldsInTurn = (
  first: HeaderChanges | null,
  second: HeaderChanges,
): Message => ({
  ...fieldsOf("request", ...inTurn(first?.RequestHeaders ?? null, second.RequestHeaders)),
  ...fieldsOf("response", ...inTurn(first?.ResponseHeaders ?? null, second.ResponseHeaders)),
});

function inTurn(first: Modifiers, second: Modifiers): readonly Modifiers[] {
  const names = [...Object.keys(second?.Set ?? {}), ...(second?.Remove ?? [])];
  const replaced = new Set(names.map((name) => name.toLowerCase()));
  const isKept = (name: string): boolean => !replaced.has(name.toLowerCase());
  return [
    first && { ...first, Add: only(first.Add, isKept), Set: only(first.Set, isKept) },
    second,
  ];
}

const only = (headers: Headers, isKept: (name: string) => boolean): Headers =>
  Object.fromEntries(Object.entries(headers ?? {}).filter(([name]) => isKept(name)));

function fieldsOf(direction: "request" | "response", ...given: readonly Modifiers[]): Message {
  const all = given.filter((modifiers) => modifiers !== null);
  if (all.length === 0) return {};
  const options = (headers: Headers, append_action: string): readonly Message[] =>
    Object.entries(headers ?? {}).map(([key, value]) => ({
      header: { key, value },
      append_action,
      keep_empty_value: value === "",
    }));
  return {
    [`${direction}_headers_to_add`]: all.flatMap((modifiers) => [
      ...options(modifiers.Add, "APPEND_IF_EXISTS_OR_ADD"),
      ...options(modifiers.Set, "OVERWRITE_IF_EXISTS_OR_ADD"),
    ]),
    [`${direction}_headers_to_remove`]: all.flatMap(({ Remove }) => Remove ?? []),
  };
}
