/** The last entry of the sidebar: who is logged in, this tab's changes, and the agent's version. */
import { CircleUser, Info, Keyboard, LogIn, LogOut } from "lucide-static";
import { agentSettings } from "../agent-settings.ts";
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { token, isLoginOpen } from "../api/token.ts";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { ownChanges } from "../api/messages.ts";
import { textOf, UndoMessageButton } from "../components/messages.tsx";
import { timeOfDay } from "../components/time.ts";
import { logOut } from "../login/end-login.ts";
import { isKeyListOpen } from "./shortcuts.ts";

async function readTokenName(): Promise<string> {
  if (token.peek() === "") return "";
  const { Description, AuthMethod } = await client.peek().acl.token.self({ consistency: "stale" });
  return AuthMethod || Description;
}

export function AccountMenu() {
  const isLoggedIn = token.value !== "";
  const tokenName = useLoaded(readTokenName, token.value).value;
  const name = isLoggedIn ? tokenName || "Account" : "Help";
  const face = (
    <>
      <Icon of={isLoggedIn ? CircleUser : Info} />
      <span class="truncate">{name}</span>
    </>
  );

  return (
    <>
      <Menu label={`Menu: ${name}`} face={face}>
        <OwnChanges />
        <button type="button" onClick={() => (isKeyListOpen.value = true)}>
          <Icon of={Keyboard} /> Keyboard shortcuts <kbd class="end">?</kbd>
        </button>
        {isLoggedIn && (
          <button type="button" onClick={logOut}>
            <Icon of={LogOut} /> Log out
          </button>
        )}
        <small class="about">
          Rollcall {agentSettings.version} on {agentSettings.node}
          <br />
          Compatible with Consul {agentSettings.consulVersion}
        </small>
      </Menu>
      {agentSettings.hasAcls && !isLoggedIn && (
        <button type="button" onClick={() => (isLoginOpen.value = true)}>
          <Icon of={LogIn} /> Log in
        </button>
      )}
    </>
  );
}

function OwnChanges() {
  if (ownChanges.value.length === 0) return null;
  return (
    <div class="own-changes">
      <h2>My changes</h2>
      {ownChanges.value.map((change) => (
        <div key={change.id} class="inline">
          <span class="grow">
            {timeOfDay(change.atMs)} {textOf(change)}
          </span>
          <UndoMessageButton message={change} class="small" />
        </div>
      ))}
    </div>
  );
}
