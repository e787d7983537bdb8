/** The consequences of a change of an ACL record, in the dialog that asks for its confirmation. */
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { Findings } from "../components/findings.tsx";
import { CardFailure } from "../components/states.tsx";
import { SINGULAR } from "./access.ts";
import { BindingSentence } from "./binding-sentence.tsx";
import { DependentList } from "./dependent-list.tsx";
import { readImpact, type RecordChange } from "./impact.ts";

/**
 * Reads the impact each time that a dialog opens, because tokens and rules can be newer than the
 * page.
 *
 * @param change undefined while the dialog is closed, and for a new record
 */
export function useImpact(change: RecordChange | undefined) {
  const isWanted = change !== undefined;
  const { value, error } = useLoaded(
    async () => change && (await readImpact(client.peek(), change)),
    String(isWanted),
  );
  return { change, value, error, isLoading: isWanted && !value && !error };
}

export function ImpactView({ change, value, error }: ReturnType<typeof useImpact>) {
  if (error !== undefined) return <CardFailure error={error} needs="`acl:read`" />;
  if (change === undefined || value === undefined) return null;
  const { kind, after } = change;
  const { dependents, rules, warnings } = value;
  const tokens = dependents.filter((one) => one.kind === "tokens");

  return (
    <>
      <Findings texts={warnings} />
      {rules.length > 0 && (
        <div class="finding">
          <p>
            <b>New logins will no longer get this {SINGULAR[kind]} from these binding rules:</b>
          </p>
          {rules.map(({ dc, rule }) => (
            <BindingSentence key={rule.ID} rule={rule}>
              {`${rule.AuthMethod} in ${dc}: `}
            </BindingSentence>
          ))}
        </div>
      )}
      {after === undefined
        ? kind !== "tokens" && <DependentList title="Affected" dependents={dependents} />
        : (kind === "policies" || kind === "roles") && (
            <DependentList title="Affected tokens" dependents={tokens} />
          )}
    </>
  );
}
