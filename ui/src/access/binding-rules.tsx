/** The binding rules of an auth method as sentences, and the form that adds or edits one. */
import type { ACLBindingRule, CallOptions, Client } from "@rollcall/client";
import { Link2, Plus } from "lucide-static";
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { writeObstacle } from "../api/connection.ts";
import { useDraft } from "../api/draft.ts";
import { done, refused } from "../api/result.ts";
import { usePolled } from "../api/use-polled.ts";
import { writeIfUnchanged } from "../api/write-if-unchanged.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Card } from "../components/card.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Dialog } from "../components/dialog.tsx";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { CardFailure, Empty } from "../components/states.tsx";
import { BIND_TYPES, BindingSentence, type Targets } from "./binding-sentence.tsx";

const POLL_MS = 30_000;
const CONFLICT = "someone else changed it";
const MISSING = "it no longer exists";
const NEW_RULE = {
  ID: "",
  Description: "",
  Selector: "",
  BindType: "role",
  BindName: "",
  CreateIndex: 0,
  ModifyIndex: 0,
};

async function readRules({ acl }: Client, authmethod: string, options: CallOptions) {
  const [rules, roles, policies] = await Promise.all([
    acl.bindingRule.list({ ...options, authmethod }),
    acl.role.list(options),
    acl.policy.list(options),
  ]);
  const targets: Targets = {
    role: roles.map(({ Name }) => Name),
    policy: policies.map(({ Name }) => Name),
  };
  return { rules: rules.toSorted((a, b) => a.CreateIndex - b.CreateIndex), targets };
}

export function BindingRules({
  method,
  mayWrite,
}: Readonly<{ method: string; mayWrite: boolean }>) {
  const [edited, setEdited] = useState<ACLBindingRule | undefined>(undefined);
  const { value, error } = usePolled((api, options) => readRules(api, method, options), {
    everyMs: POLL_MS,
  });
  const targets = value?.targets ?? {};
  const write = { disabled: writeObstacle.value !== "", title: writeObstacle.value };

  return (
    <Card
      title="Binding rules"
      class="binding-rules"
      action={
        mayWrite && (
          <button
            type="button"
            class="small"
            {...write}
            onClick={() => setEdited({ ...NEW_RULE, AuthMethod: method })}
          >
            <Icon of={Plus} /> Add rule…
          </button>
        )
      }
    >
      {error !== undefined && <CardFailure error={error} needs="`acl:read`" />}
      {value?.rules.length === 0 && (
        <Empty
          icon={Link2}
          title="Nobody can log in yet"
          text="A login succeeds only if a binding rule gives it a role, a policy or an identity."
        />
      )}
      <ul class="list">
        {value?.rules.map((rule) => (
          <li key={rule.ID}>
            <Icon of={Link2} />
            <div class="grow">
              <BindingSentence rule={rule} targets={targets} />
              <small>{rule.Description}</small>
            </div>
            {mayWrite && (
              <Menu label={`Actions for the ${rule.BindName} rule`} isPlain>
                <button type="button" {...write} onClick={() => setEdited(rule)}>
                  Edit…
                </button>
                <DeleteRule rule={rule} targets={targets} />
              </Menu>
            )}
          </li>
        ))}
      </ul>
      {edited !== undefined && (
        <RuleDialog rule={edited} targets={targets} close={() => setEdited(undefined)} />
      )}
    </Card>
  );
}

type RuleProps = Readonly<{ rule: ACLBindingRule; targets: Targets }>;

/** Returns the draft of a rule. It keeps the index of the version that the user began with. */
const useRuleDraft = (rule: ACLBindingRule) =>
  useDraft(`binding-rule/${rule.AuthMethod}/${rule.ID}`, rule);

function DeleteRule({ rule, targets }: RuleProps) {
  const remove = useAction("delete-binding-rule", {
    target: rule.ID,
    job: "delete the binding rule",
    draft: useRuleDraft(rule),
    async run({ acl: { bindingRule } }) {
      const current = await bindingRule.get(rule.ID);
      if (current?.ModifyIndex !== rule.ModifyIndex) return refused(current ? CONFLICT : MISSING);
      await bindingRule.delete(rule.ID);
      return done(`Deleted a binding rule from ${rule.AuthMethod}`);
    },
  });
  return (
    <ConfirmButton action={remove} verb="Delete" object="this binding rule">
      <BindingSentence rule={rule} targets={targets} />
      <p class="detail">Tokens from earlier logins keep their permissions.</p>
    </ConfirmButton>
  );
}

function RuleDialog({ rule: stored, targets, close }: RuleProps & { readonly close: () => void }) {
  const draft = useRuleDraft(stored);
  const { value: rule, bind } = draft;
  /** The version of another user, at which the last attempt has stopped. */
  const [theirs, setTheirs] = useState<ACLBindingRule>();
  const title = stored.ID === "" ? "Add a binding rule" : "Edit the binding rule";

  const save = useAction("save-binding-rule", {
    target: `${rule.AuthMethod}/${rule.ID}`,
    job: "save the binding rule",
    draft,
    async run({ acl: { bindingRule } }) {
      const { BindVars, ...common } = rule;
      const hasVariables = rule.BindType === "templated-policy" && BindVars?.Name;
      const fields = { ...common, ...(hasVariables && { BindVars }) };
      if (rule.ID === "") await bindingRule.create(fields);
      else {
        const current = await bindingRule.get(rule.ID);
        if (current === undefined) return refused(MISSING);
        if (current.ModifyIndex !== (theirs ?? rule).ModifyIndex) {
          setTheirs(current);
          return refused(CONFLICT);
        }
        await writeIfUnchanged(current.ModifyIndex, CONFLICT, (options) =>
          bindingRule.update(rule.ID, fields, options),
        );
      }
      return done(`Saved a binding rule for ${rule.AuthMethod}`);
    },
    onDone: close,
  });
  const cancel = (): void => {
    draft.discard();
    close();
  };

  return (
    <Dialog title={title} onClose={close}>
      <h2>{title}</h2>
      <form autocomplete="off" spellcheck={false} onSubmit={save.submit}>
        <label>
          Selector
          <input placeholder={'"admins" in list.groups'} {...bind("Selector")} />
          <small>Leave blank to match every login.</small>
        </label>
        <label>
          Grant
          <select {...bind("BindType")}>
            {Object.entries(BIND_TYPES).map(([type, text]) => (
              <option key={type} value={type}>
                {text}
              </option>
            ))}
          </select>
        </label>
        <label>
          Name
          <input required list="bind-targets" {...bind("BindName")} />
          <small>{"Can include values from the login, such as ${value.team}."}</small>
        </label>
        <datalist id="bind-targets">
          {targets[rule.BindType]?.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        {rule.BindType === "templated-policy" && (
          <label>
            Template variable
            <input
              value={rule.BindVars?.Name ?? ""}
              onInput={(event) =>
                draft.set({ ...rule, BindVars: { Name: event.currentTarget.value } })
              }
            />
          </label>
        )}
        <label>
          Description
          <input {...bind("Description")} />
        </label>
        <div class="panel">
          <BindingSentence rule={rule} targets={targets} />
        </div>
        <ActionProblem action={save} />
        {theirs !== undefined && (
          <div class="finding">
            <BindingSentence rule={theirs}>
              {"If you save again, you replace this version: "}
            </BindingSentence>
            <small>{theirs.Description}</small>
          </div>
        )}
        <p class="actions">
          <ActionButton action={save} type="submit" class="primary">
            Save
          </ActionButton>
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        </p>
      </form>
    </Dialog>
  );
}
