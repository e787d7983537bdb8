/** Checks whether a token has a permission, and shows the deciding rule. */
import type { ACLExplanation, ACLTokenListStub } from "@rollcall/client";
import { useState } from "preact/hooks";
import { client } from "../api/connection.ts";
import { describeError } from "../api/errors.ts";
import { useLoaded } from "../api/live-query.ts";
import { token } from "../api/token.ts";
import { hrefOf, open, queryValue } from "../navigation/location.ts";
import { RequestButton, withCode } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import {
  answerReason,
  answerTitle,
  RESOURCES,
  type AccessQuestion,
  type Resource,
} from "./access.ts";
import { tokenName } from "./token-name.ts";
import { DependentList } from "./dependent-list.tsx";

export function PermissionCheck({ dc, tokens }: Pick<QuestionProps, "dc" | "tokens">) {
  const question = questionOfUrl();
  const isAsked = queryValue("resource") !== "";
  const [checkCount, setCheckCount] = useState(0);
  const key = JSON.stringify([isAsked, question, checkCount]);
  const { value, error } = useLoaded(
    async () => (isAsked ? { key, answers: await ask(question) } : undefined),
    key,
  );

  return (
    <>
      <Question {...{ dc, question, tokens }} onAsk={() => setCheckCount(checkCount + 1)} />
      {error !== undefined && <p class="finding">The check failed: {describeError(error)}</p>}
      {value?.key === key && <Answer question={question} {...value.answers} />}
    </>
  );
}

const questionOfUrl = (): AccessQuestion => {
  const resource = queryValue("resource", "key");
  return {
    accessor: queryValue("accessor"),
    resource: resource in RESOURCES ? (resource as Resource) : "key",
    name: queryValue("name"),
    access: queryValue("access", "write"),
  };
};

interface Answers {
  readonly explanation: ACLExplanation;
  /** The tokens that allow the access. Undefined without `acl:read`. */
  readonly tokens: readonly ACLExplanation[] | undefined;
}

async function ask({ accessor, ...question }: AccessQuestion): Promise<Answers> {
  const { acl } = client.peek();
  const explanation = await acl.explain(accessor === "" ? question : { ...question, accessor });
  const tokens = await acl.tokensWithPermission(question).catch(() => undefined);
  return { explanation, tokens };
}

interface QuestionProps {
  readonly dc: string;
  readonly question: AccessQuestion;
  readonly tokens: readonly ACLTokenListStub[];
  readonly onAsk: () => void;
}

function Question({ dc, question, tokens, onAsk }: QuestionProps) {
  const { accessor, access } = question;
  const [resource, setResource] = useState(question.resource);

  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    const search = Object.fromEntries([...fields].filter(([, value]) => value !== ""));
    open(hrefOf({ name: "access", dc, section: "check" }, search as Record<string, string>));
    onAsk();
  };

  return (
    <form class="filters questions permission-question" onSubmit={submit}>
      <label>
        Token
        <select name="accessor">
          <option value="">{token.value === "" ? "anyone without a token" : "my token"}</option>
          {tokens.map((each) => (
            <option
              key={each.AccessorID}
              value={each.AccessorID}
              selected={each.AccessorID === accessor}
            >
              {tokenName(each)}
            </option>
          ))}
        </select>
      </label>
      <label>
        Access
        <select name="access">
          {["read", "list", "write"].map((each) => (
            <option key={each} selected={each === access}>
              {each}
            </option>
          ))}
        </select>
      </label>
      <label>
        Resource
        <select
          name="resource"
          onChange={(event) => setResource(event.currentTarget.value as Resource)}
        >
          {Object.keys(RESOURCES).map((each) => (
            <option key={each} selected={each === resource}>
              {each}
            </option>
          ))}
        </select>
      </label>
      {RESOURCES[resource] && (
        <label>
          Name
          <input name="name" autocomplete="off" spellcheck={false} defaultValue={question.name} />
        </label>
      )}
      <button type="submit" class="primary">
        Check
      </button>
    </form>
  );
}

function Answer({ question, explanation, tokens }: Answers & Pick<QuestionProps, "question">) {
  const allowed = tokens?.map((one) => ({
    kind: "tokens" as const,
    id: one.AccessorID,
    name: tokenName(one),
    note: one.Policy,
  }));
  return (
    <div class="answer stack">
      <div class="card pad" role="status">
        <h2 class="inline">
          <StatusIcon status={explanation.Allowed ? "passing" : "critical"} label="" />
          {answerTitle(question, explanation)}
        </h2>
        <p>{withCode(answerReason(explanation))}</p>
        {!explanation.Allowed && question.accessor === "" && (
          <p>
            <RequestButton needs={`${question.resource}:${question.access} on ${question.name}`} />
          </p>
        )}
      </div>
      {allowed && (
        <DependentList title="Tokens with this permission" dependents={allowed} hasLinks />
      )}
    </div>
  );
}
