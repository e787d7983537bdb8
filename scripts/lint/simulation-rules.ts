/** A lint rule for tests and benchmarks, as a plugin of oxlint: only the builder starts agents. */

/** Matches the modules that export `startAgent` or the class `SimAgent`. */
const AGENT_MODULE = /(^\.+|\/agent)\/(agent|index)\.[jt]s$|\/agent\.testkit\.[jt]s$/;

interface ImportDeclaration {
  readonly importKind: string;
  readonly source: { readonly value: string };
  readonly specifiers: readonly { importKind?: string; imported?: { name: string } }[];
}

function createBuilderRule(context: { report(problem: { message: string; node: object }): void }) {
  return {
    ImportDeclaration({ importKind, source, specifiers }: ImportDeclaration): void {
      if (importKind === "type" || !AGENT_MODULE.test(source.value)) return;
      for (const node of specifiers.filter((one) => one.importKind !== "type")) {
        if (!["startAgent", "SimAgent"].includes(node.imported?.name ?? "")) continue;
        context.report({ message: "Start simulated agents with simWorld.", node });
      }
    },
  };
}

export default {
  meta: { name: "simulation" },
  rules: { "use-the-builder": { create: createBuilderRule } },
};
