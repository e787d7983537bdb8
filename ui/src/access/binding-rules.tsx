/** The binding rules of an auth method as sentences, and the form that adds or edits one. */
import type { ACLBindingRule } from "@rollcall/client";
import { Link2, Plus } from "lucide-static";
import { useState } from "preact/hooks";
import { client, writeObstacle } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { writeIfUnchanged } from "../api/write-if-unchanged.ts";
import { Card } from "../components/card.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Dialog } from "../components/dialog.tsx";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { sayChanged } from "../components/messages.tsx";
import { CardFailure, Empty } from "../components/states.tsx";

const BIND_TYPES: Readonly<Record<string, string>> = {
  role: "role",
  policy: "policy",
  service: "service identity",
  node: "node identity",
  "templated-policy": "templated policy",
};
const NEW_RULE = {
  ID: "",
  Description: "",
  Selector: "",
  BindType: "role",
  BindName: "",
  CreateIndex: 0,
  ModifyIndex: 0,
};

/** The names of the existing roles and policies, by bind type. */
type Targets = Readonly<Record<string, readonly string[]>>;

async function readRules(authmethod: string) {
  const { acl } = client.peek();
  const [rules, roles, policies] = await Promise.all([
    acl.bindingRule.list({ authmethod }),
    acl.role.list(),
    acl.policy.list(),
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
  const [loadCount, setLoadCount] = useState(0);
  const [edited, setEdited] = useState<ACLBindingRule | undefined>(undefined);
  const { value, error } = useLoaded(() => readRules(method), String(loadCount));
  const targets = value?.targets ?? {};
  const write = { disabled: writeObstacle.value !== "", title: writeObstacle.value };

  const refresh = (): void => {
    setEdited(undefined);
    setLoadCount((count) => count + 1);
  };
  const remove = async ({ ID }: ACLBindingRule): Promise<void> => {
    await client.peek().acl.bindingRule.delete(ID);
    sayChanged(`Deleted a binding rule from ${method}`);
    refresh();
  };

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
              <Sentence rule={rule} targets={targets} />
              <small>{rule.Description}</small>
            </div>
            {mayWrite && (
              <Menu label={`Actions for the ${rule.BindName} rule`} isPlain>
                <button type="button" {...write} onClick={() => setEdited(rule)}>
                  Edit…
                </button>
                <ConfirmButton action="Delete" object="this binding rule" run={() => remove(rule)}>
                  <Sentence rule={rule} targets={targets} />
                  <p class="detail">Tokens from earlier logins keep their permissions.</p>
                </ConfirmButton>
              </Menu>
            )}
          </li>
        ))}
      </ul>
      {edited !== undefined && <RuleDialog rule={edited} targets={targets} close={refresh} />}
    </Card>
  );
}

type RuleProps = Readonly<{ rule: ACLBindingRule; targets: Targets }>;

function Sentence({ rule: { Selector, BindType, BindName, BindVars }, targets }: RuleProps) {
  // Logins ignore the case of these names.
  const exists = targets[BindType]?.some((name) => name.toLowerCase() === BindName.toLowerCase());
  const isMissing = BindName !== "" && !BindName.includes("${") && exists === false;
  return (
    <p class="binding-sentence">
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

async function saveRule({ BindVars, ...rule }: ACLBindingRule): Promise<void> {
  const { bindingRule } = client.peek().acl;
  const fields = {
    ...rule,
    ...(rule.BindType === "templated-policy" && BindVars?.Name && { BindVars }),
  };

  const conflict = "someone else changed this rule. Reopen it and try again.";
  if (rule.ID === "") await bindingRule.create(fields);
  else if ((await bindingRule.get(rule.ID))?.ModifyIndex === rule.ModifyIndex) {
    await writeIfUnchanged(rule.ModifyIndex, conflict, (options) =>
      bindingRule.update(rule.ID, fields, options),
    );
  } else throw new Error(conflict);
  sayChanged(`Saved a binding rule for ${rule.AuthMethod}`);
}

function RuleDialog({ rule: stored, targets, close }: RuleProps & { readonly close: () => void }) {
  const [rule, setRule] = useState(stored);
  const [state, setState] = useState<"ready" | "writing" | Error>("ready");
  const title = stored.ID === "" ? "Add a binding rule" : "Edit the binding rule";

  const bind = (field: "Selector" | "BindType" | "BindName" | "Description") => ({
    value: rule[field],
    spellcheck: false,
    onInput: (event: { currentTarget: { value: string } }) =>
      setRule({ ...rule, [field]: event.currentTarget.value }),
  });
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    setState("writing");
    saveRule(rule).then(close, setState);
  };

  return (
    <Dialog title={title} onClose={close}>
      <h2>{title}</h2>
      <form
        autocomplete="off"
        onSubmit={submit}
        onInput={() => state instanceof Error && setState("ready")}
      >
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
                setRule({ ...rule, BindVars: { Name: event.currentTarget.value } })
              }
            />
          </label>
        )}
        <label>
          Description
          <input {...bind("Description")} />
        </label>
        <div class="panel">
          <Sentence rule={rule} targets={targets} />
        </div>
        {state instanceof Error && (
          <p class="field-error" role="alert">
            Not saved: {state.message}
          </p>
        )}
        <p class="actions">
          <button type="submit" class="primary" disabled={state === "writing"}>
            Save
          </button>
          <button type="button" onClick={close}>
            Cancel
          </button>
        </p>
      </form>
    </Dialog>
  );
}
