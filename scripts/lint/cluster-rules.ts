/**
 * Lint rules for tests, benchmarks and scripts, as a plugin of oxlint: only the builder starts
 * simulated agents, and only the starter joins real agents into a cluster.
 */

/** Matches the modules that export `startAgent` or the class `SimAgent`. */
const AGENT_MODULE = /(^\.+|\/agent)\/(agent|index)\.[jt]s$|\/agent\.testkit\.[jt]s$/;
/** Matches a flag or an HCL setting that joins other agents. The value may be the next word. */
const JOIN = /(^|\s)--?(retry-)?join(-wan)?([= ]|$)|\b(retry|start)_join(_wan)?"? *[=:]/;

interface RuleContext {
  report(problem: { message: string; node: object }): void;
}

interface ImportDeclaration {
  readonly importKind: string;
  readonly source: { readonly value: string };
  readonly specifiers: readonly { importKind?: string; imported?: { name: string } }[];
}

function createBuilderRule(context: RuleContext) {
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

function createStarterRule(context: RuleContext) {
  const check = (node: object, text: unknown): void => {
    if (typeof text !== "string" || !JOIN.test(text)) return;
    context.report({ message: "Start real clusters with the starter: see test/README.md.", node });
  };

  return {
    Literal: (node: { value: unknown }) => check(node, node.value),
    TemplateElement: (node: { value: { raw: string } }) => check(node, node.value.raw),
    Property: ({ key }: { key: { name?: string; value?: unknown } }) =>
      check(key, `${key.name ?? String(key.value)}:`),
  };
}

export default {
  meta: { name: "clusters" },
  rules: {
    "use-the-builder": { create: createBuilderRule },
    "use-the-starter": { create: createStarterRule },
  },
};
