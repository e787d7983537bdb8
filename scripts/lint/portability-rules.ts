/** Lint rules for code that also runs on Windows, as a plugin of oxlint. */

/** Matches a text that starts with the Unix shell, temporary directory or null device. */
const UNIX_NAME = /^(\/bin\/(ba)?sh|\/tmp|\/dev\/null)\b|^(SHELL|TMPDIR)$/;

/** The part of the linter's interface that the rule uses. */
interface RuleContext {
  report(problem: { message: string; node: object }): void;
}

function createUnixPathRule(context: RuleContext) {
  const check = (node: object, text: unknown): void => {
    if (typeof text !== "string" || !UNIX_NAME.test(text)) return;
    context.report({ message: `Windows has no ${text}. Use platform/os-conventions.ts.`, node });
  };

  return {
    Literal: (node: { value: unknown }) => check(node, node.value),
    TemplateElement: (node: { value: { raw: string } }) => check(node, node.value.raw),
  };
}

export default {
  meta: { name: "portability" },
  rules: { "no-unix-paths": { create: createUnixPathRule } },
};
