/** The dialog for the ACL token. The page behind it continues after the login. */
import { ApiError } from "@rollcall/client";
import { signal } from "@preact/signals";
import { useState } from "preact/hooks";
import { client } from "../connection.ts";
import { logIn, wasRejected } from "../token.ts";
import { Dialog } from "./dialog.tsx";

export const isLoginOpen = signal(false);

export function Login() {
  const [error, setError] = useState("");
  if (!isLoginOpen.value && !wasRejected.value) return null;

  const close = (): void => {
    isLoginOpen.value = false;
    wasRejected.value = false;
  };
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    const secret = (fields.get("token") as string).trim();
    try {
      await client.peek().acl.token.self({ token: secret });
      logIn(secret, { isKept: fields.has("keep") });
      close();
    } catch (failure) {
      const isUnknown = failure instanceof ApiError && failure.message.includes("ACL not found");
      setError(isUnknown ? "No token has this secret." : (failure as Error).message);
    }
  };

  return (
    <Dialog title="Log in" onClose={close}>
      <form onSubmit={(event) => void submit(event)}>
        <h2>Log in</h2>
        {wasRejected.value && <p>The agent no longer knows your token. It was deleted here.</p>}
        <label>
          Secret ID of your token
          <input name="token" type="password" autocomplete="off" required autofocus />
        </label>
        {error !== "" && (
          <p class="field-error" role="alert">
            {error}
          </p>
        )}
        <label class="check">
          <input name="keep" type="checkbox" /> Keep for 12 hours on this computer
        </label>
        <p class="actions">
          <button type="submit" class="primary">
            Log in
          </button>
          <button type="button" onClick={close}>
            Cancel
          </button>
        </p>
      </form>
    </Dialog>
  );
}
