/** Changes of HTTP headers, as the fields that Envoy's routes, weighted clusters and virtual hosts have in common. */
import { oncePer, type HeaderChanges, type HeaderModifiers } from "../../model/index.ts";
import type { Message } from "./messages.ts";

/** Thousands of routes and hosts can have the same changes, and share the result. */
export const headerFields = (changes: HeaderChanges | null | undefined): Message =>
  changes?.RequestHeaders || changes?.ResponseHeaders ? translateChanges(changes) : {};

const translateChanges = oncePer((changes: HeaderChanges): Message => ({
  ...fieldsOf("request", changes.RequestHeaders),
  ...fieldsOf("response", changes.ResponseHeaders),
}));

function fieldsOf(direction: "request" | "response", modifiers: HeaderModifiers | null): Message {
  if (modifiers === null) return {};
  const options = (headers: HeaderModifiers["Add"], append_action: string): readonly Message[] =>
    Object.entries(headers ?? {}).map(([key, value]) => ({
      header: { key, value },
      append_action,
      keep_empty_value: value === "",
    }));
  return {
    [`${direction}_headers_to_add`]: [
      ...options(modifiers.Add, "APPEND_IF_EXISTS_OR_ADD"),
      ...options(modifiers.Set, "OVERWRITE_IF_EXISTS_OR_ADD"),
    ],
    [`${direction}_headers_to_remove`]: modifiers.Remove ?? [],
  };
}
