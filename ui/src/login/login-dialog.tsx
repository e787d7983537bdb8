/**
 * The dialog that asks for an ACL token, or sends the user to an identity provider. The page behind
 * it continues after the login.
 */
import { useRef } from "preact/hooks";
import { useLoaded } from "../api/live-query.ts";
import {
  isCompletingLogin,
  loginError,
  logInWithSecret,
  readProviders,
  startProviderLogin,
} from "./login.ts";
import { wasRejected, isLoginOpen } from "../api/token.ts";
import { Dialog } from "../components/dialog.tsx";
import "./login.css";

function close(): void {
  isLoginOpen.value = false;
  wasRejected.value = false;
  loginError.value = "";
}

const showError = ({ message }: Error): void => void (loginError.value = message);

export function Login() {
  if (isCompletingLogin.value) return null;
  const isOpen = isLoginOpen.value || wasRejected.value || loginError.value !== "";
  return isOpen ? <LoginDialog /> : null;
}

function LoginDialog() {
  // A pasted token also works while the servers cannot list the providers.
  const providers = useLoaded(readProviders, "").value ?? [];
  const keep = useRef<HTMLInputElement>(null);
  const isKept = (): boolean => keep.current?.checked === true;
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const secret = new FormData(event.target as HTMLFormElement).get("token") as string;
    logInWithSecret(secret.trim(), isKept()).then(close, showError);
  };

  return (
    <Dialog title="Log in" onClose={close}>
      <form onSubmit={submit}>
        <h2>Log in</h2>
        {wasRejected.value && <p>Your token is no longer valid. Log in again.</p>}
        {loginError.value !== "" && (
          <p class="field-error" role="alert">
            {loginError.value}
          </p>
        )}
        {providers.length > 0 && (
          <div class="providers">
            {providers.map(({ Name, DisplayName }) => (
              <button
                key={Name}
                type="button"
                class="primary"
                onClick={() => void startProviderLogin(Name, isKept()).catch(showError)}
              >
                Continue with {DisplayName || Name}
              </button>
            ))}
            <p class="detail">or</p>
          </div>
        )}
        <label>
          Your token's secret ID
          <input name="token" type="password" autocomplete="off" required autofocus />
        </label>
        <label class="check">
          <input ref={keep} type="checkbox" /> Stay logged in for 12 hours
        </label>
        <p class="actions">
          <button type="submit" class={providers.length > 0 ? "" : "primary"}>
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
