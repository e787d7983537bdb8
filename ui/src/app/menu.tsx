/** The menu of the user: log in and out, own changes, settings, help. */
import { useEffect, useRef } from "preact/hooks";
import { agentSettings } from "../api/agent-settings.ts";
import { datacenter } from "../api/connection.ts";
import { hrefOf, page } from "./location.ts";
import { logOut } from "../login/login.ts";
import { isKeyListOpen } from "./shortcuts.ts";
import { timeOfDay } from "../components/time.ts";
import { token } from "../api/token.ts";
import { isLoginOpen } from "../login/login-dialog.tsx";
import { ownChanges, undo } from "../components/messages.tsx";

export function Menu() {
  const menu = useRef<HTMLDetailsElement>(null);
  const close = (): void => void (menu.current && (menu.current.open = false));
  useEffect(close, [page.value]);

  useEffect(() => {
    const closeOutside = (event: Event): void => {
      if (menu.current?.contains(event.target as Node) === false) close();
    };
    document.addEventListener("pointerdown", closeOutside);
    document.addEventListener("focusin", closeOutside);
    return () => {
      document.removeEventListener("pointerdown", closeOutside);
      document.removeEventListener("focusin", closeOutside);
    };
  }, []);

  return (
    <details
      ref={menu}
      class="menu"
      onKeyDown={(event) => {
        if (event.key !== "Escape") return;
        event.preventDefault();
        close();
        menu.current?.querySelector("summary")?.focus();
      }}
    >
      <summary aria-label="Menu">
        <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
          <path class="line" d="M2 4h12M2 8h12M2 12h12" />
        </svg>
      </summary>
      <div class="menu-items">
        <OwnChanges />
        <a href={hrefOf({ name: "settings", dc: datacenter.value })}>Settings</a>
        <button
          type="button"
          onClick={() => {
            close();
            isKeyListOpen.value = true;
          }}
        >
          Keyboard shortcuts <kbd>?</kbd>
        </button>
        {agentSettings.hasAcls &&
          (token.value === "" ? (
            <button type="button" onClick={() => (isLoginOpen.value = true)}>
              Log in
            </button>
          ) : (
            <button type="button" onClick={logOut}>
              Log out
            </button>
          ))}
        <p class="detail">
          Rollcall {agentSettings.version}
          <br />
          compatible with Consul {agentSettings.consulVersion}
          <br />
          agent {agentSettings.node}
        </p>
      </div>
    </details>
  );
}

function OwnChanges() {
  if (ownChanges.value.length === 0) return null;
  return (
    <section>
      <h2>My changes</h2>
      {ownChanges.value.map((change) => (
        <div key={change.id} class="own-change">
          <span>
            {timeOfDay(change.atMs)} {change.text}
          </span>
          {change.undo !== undefined && (
            <button type="button" onClick={() => void undo(change)}>
              Undo
            </button>
          )}
        </div>
      ))}
    </section>
  );
}
