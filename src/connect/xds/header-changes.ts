/** Changes of HTTP headers, as the fields that Envoy's routes, weighted clusters and virtual hosts have in common. */
import type { HeaderChanges, HeaderModifiers } from "../../model/index.ts";
import type { Message } from "./messages.ts";

export const headerFields = (changes: HeaderChanges | null | undefined): Message => ({
  ...fieldsOf("request", changes?.RequestHeaders ?? null),
  ...fieldsOf("response", changes?.ResponseHeaders ?? null),
});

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
