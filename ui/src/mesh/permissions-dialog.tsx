/**
 * The form for the HTTP permissions of an intention. It keeps the fields that it does not show,
 * such as a required JWT.
 */
import {
  type Intention,
  type IntentionHTTPHeaderPermission as Header,
  type IntentionHTTPPermission as Http,
  type IntentionPermission as Permission,
} from "@rollcall/client";
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { useDraft } from "../api/draft.ts";
import { describeError, reasonOf } from "../api/errors.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { writeIntention } from "./intention-writes.ts";
import {
  arrow,
  HEADER_TESTS,
  sameConnection,
  testOf,
  type Connection,
  type HeaderTest,
} from "./intentions.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";

const PATH_TESTS = { PathPrefix: "starts with", PathExact: "is", PathRegex: "matches" } as const;
type PathTest = keyof typeof PATH_TESTS;
const ACTIONS = { allow: "Allow", deny: "Deny" } as const;
const NEW_PERMISSION: Permission = { Action: "allow", HTTP: { PathPrefix: "/" } };

interface DialogProps {
  readonly dc: string;
  readonly connection: Connection;
  readonly intentions: readonly Intention[];
  readonly close: () => void;
}

export function PermissionsDialog({ dc, connection, intentions, close }: DialogProps) {
  const name = arrow(connection);
  const title = `Permissions for ${name}`;
  // Keeps the version that the user saw, so that saving detects a later change.
  const [seen] = useState(sameConnection(intentions, connection));
  const draft = useDraft(`permissions/${name}`, {
    from: seen,
    permissions: seen?.Permissions ?? [NEW_PERMISSION],
    Description: seen?.Description ?? "",
  });
  const { from, permissions, Description } = draft.value;
  const setPermissions = (next: readonly Permission[]): void =>
    draft.set({ ...draft.value, permissions: next });

  const save = useAction("save-permissions", {
    target: name,
    job: "save the permissions",
    needs: [["intention", connection.destination]],
    draft,
    onDone: close,
    async run(api) {
      const to = { Description, Permissions: permissions.map(withoutEmptyMethods) };
      const text = `Saved permissions for ${name}`;
      return await writeIntention(api, { dc, connection, from, to }, text).catch(
        (error: unknown) => {
          throw reword(error, connection);
        },
      );
    },
  });
  const cancel = (): void => {
    draft.discard();
    close();
  };

  return (
    <Dialog title={title} onClose={close} class="wide">
      <DialogHeading text={title} close={close} />
      <p class="detail">
        The first permission that matches a request wins. If none match, the default policy applies.
      </p>
      <form class="permissions" onSubmit={save.submit}>
        {permissions.map((permission, at) => (
          <fieldset key={at} aria-label={`Permission ${at + 1}`}>
            <PermissionFields
              value={permission}
              change={(next) => setPermissions(permissions.with(at, next))}
            />
            <div class="actions">
              <button
                type="button"
                class="plain"
                onClick={() => {
                  const headers = [...(permission.HTTP?.Header ?? []), { Name: "", Exact: "" }];
                  setPermissions(
                    permissions.with(at, {
                      ...permission,
                      HTTP: { ...permission.HTTP, Header: headers },
                    }),
                  );
                }}
              >
                Add a header
              </button>
              {at > 0 && (
                <button
                  type="button"
                  class="plain"
                  onClick={() =>
                    setPermissions(permissions.toSpliced(at, 1).toSpliced(at - 1, 0, permission))
                  }
                >
                  Move up
                </button>
              )}
              {permissions.length > 1 && (
                <button
                  type="button"
                  class="plain"
                  onClick={() => setPermissions(permissions.toSpliced(at, 1))}
                >
                  Remove
                </button>
              )}
            </div>
          </fieldset>
        ))}
        <button type="button" onClick={() => setPermissions([...permissions, NEW_PERMISSION])}>
          Add a permission
        </button>
        <Text
          label="Description"
          value={Description}
          change={(text) => draft.set({ ...draft.value, Description: text })}
        />
        <ActionProblem action={save} />
        <div class="actions">
          <ActionButton action={save} type="submit" class="primary">
            Save
          </ActionButton>
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** Rewords an error of the servers, which name a permission by its place in the config entry. */
function reword(error: unknown, { destination }: Connection): unknown {
  const text = describeError(error);
  const reworded =
    reasonOf(error) === "protocol-mismatch"
      ? `${text}. Set Protocol = "http" in the service-defaults entry for ${destination}`
      : text.replace(
          /^.*Permissions\[(\d+)\]\.(?:HTTP[. ])?/,
          (_, at: string) => `Permission ${Number(at) + 1}: `,
        );
  return reworded === text ? error : new Error(reworded, { cause: error });
}

const withoutEmptyMethods = ({ HTTP, ...others }: Permission): Permission => ({
  ...others,
  HTTP: { ...HTTP, Methods: (HTTP?.Methods ?? []).filter((one) => one !== "") },
});

interface FieldProps<T> {
  readonly value: T;
  readonly change: (value: T) => void;
}

function PermissionFields({ value, change }: FieldProps<Permission>) {
  const http = value.HTTP ?? {};
  const { PathExact: _exact, PathPrefix: _prefix, PathRegex: _regex, ...withoutPath } = http;
  const test =
    (Object.keys(PATH_TESTS) as PathTest[]).find((one) => http[one] !== undefined) ?? "PathPrefix";
  const [path, headers] = [http[test] ?? "", http.Header ?? []];
  const set = (HTTP: Http): void => change({ ...value, HTTP });

  return (
    <>
      <div class="line">
        <Choice
          label="Action"
          options={ACTIONS}
          value={value.Action}
          change={(Action) => change({ ...value, Action })}
        />
        <Text
          label="Methods"
          placeholder="all, or GET PUT"
          value={(http.Methods ?? []).join(" ")}
          change={(text) => set({ ...http, Methods: text.toUpperCase().split(/[ ,]/) })}
        />
        <Choice
          label="Path match type"
          options={PATH_TESTS}
          value={test}
          change={(next) => set({ ...withoutPath, [next]: path })}
        />
        <Text
          label="Path"
          placeholder="all"
          value={path}
          change={(text) => set({ ...withoutPath, [test]: text })}
        />
      </div>
      {headers.map((header, at) => (
        <div key={at} class="line">
          <HeaderFields
            value={header}
            change={(next) => set({ ...http, Header: headers.with(at, next) })}
          />
          <button
            type="button"
            class="plain"
            aria-label="Remove the header"
            onClick={() => set({ ...http, Header: headers.toSpliced(at, 1) })}
          >
            ×
          </button>
        </div>
      ))}
    </>
  );
}

function HeaderFields({ value, change }: FieldProps<Header>) {
  const test = testOf(value);
  const text = test === "Present" ? "" : (value[test] ?? "");
  const set = (next: HeaderTest, expected: string): void => {
    const { Name, Invert = false, IgnoreCase = false } = value;
    change(
      next === "Present"
        ? { Name, Invert, Present: true }
        : { Name, Invert, IgnoreCase, [next]: expected },
    );
  };
  return (
    <>
      <Choice
        label="Condition"
        options={{ if: "if", unless: "unless" }}
        value={value.Invert ? "unless" : "if"}
        change={(word) => change({ ...value, Invert: word === "unless" })}
      />
      <Text label="Header" value={value.Name} change={(Name) => change({ ...value, Name })} />
      <Choice
        label="Header match type"
        options={HEADER_TESTS}
        value={test}
        change={(next) => set(next as HeaderTest, text)}
      />
      {test !== "Present" && <Text label="Value" value={text} change={(next) => set(test, next)} />}
    </>
  );
}

interface ControlProps extends FieldProps<string> {
  readonly label: string;
}

function Text({
  label,
  value,
  change,
  placeholder = "",
}: ControlProps & { readonly placeholder?: string }) {
  return (
    <label>
      {label}
      <input
        autocomplete="off"
        spellcheck={false}
        placeholder={placeholder}
        value={value}
        onInput={(event) => change(event.currentTarget.value)}
      />
    </label>
  );
}

function Choice({
  label,
  value,
  change,
  options,
}: ControlProps & { readonly options: Readonly<Record<string, string>> }) {
  return (
    <select aria-label={label} onChange={(event) => change(event.currentTarget.value)}>
      {Object.entries(options).map(([key, text]) => (
        <option key={key} value={key} selected={key === value}>
          {text}
        </option>
      ))}
    </select>
  );
}
