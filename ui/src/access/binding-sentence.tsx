/** A binding rule as a sentence. */
import type { ACLBindingRule } from "@rollcall/client";
import type { ComponentChildren } from "preact";

export const BIND_TYPES: Readonly<Record<string, string>> = {
  role: "role",
  policy: "policy",
  service: "service identity",
  node: "node identity",
  "templated-policy": "templated policy",
};

/** The names of the existing roles and policies, by bind type. */
export type Targets = Readonly<Record<string, readonly string[]>>;

interface BindingSentenceProps {
  readonly rule: ACLBindingRule;
  readonly targets?: Targets;
  /** The words before the sentence. */
  readonly children?: ComponentChildren;
}

export function BindingSentence({ rule, targets = {}, children }: BindingSentenceProps) {
  const { Selector, BindType, BindName, BindVars } = rule;
  // Logins ignore the case of these names.
  const exists = targets[BindType]?.some((name) => name.toLowerCase() === BindName.toLowerCase());
  const isMissing = BindName !== "" && !BindName.includes("${") && exists === false;
  return (
    <p class="binding-sentence">
      {children}
      {Selector.trim() === "" ? (
        <>
          <b>Every</b> login gets
        </>
      ) : (
        <>
          Logins with <code>{Selector}</code> get
        </>
      )}{" "}
      the <b>{BindName || "…"}</b> {BIND_TYPES[BindType] ?? BindType}
      {BindType === "templated-policy" && BindVars?.Name && ` for ${BindVars.Name}`}.
      {isMissing && (
        <span class="warning"> No such {BindType} exists, so the rule has no effect.</span>
      )}
    </p>
  );
}
