/** Returns the resource and the name of the ACL rule that grants access to a config entry. */
export function ruleOf(
  { kind, name }: Readonly<{ kind: string; name: string }>,
  access: "read" | "write",
): readonly [resource: string, name: string] {
  if (kind === "service-intentions") return ["intention", name];
  const isOfService =
    kind.startsWith("service-") || (access === "read" && kind.endsWith("-gateway"));
  return isOfService ? ["service", name] : ["mesh", ""];
}
