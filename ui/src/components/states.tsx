/**
 * What a page shows instead of its content: while it loads, and after an error, with the cause and
 * the next step.
 */
import { CircleAlert, Lock } from "lucide-static";
import { NoAnswerError } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { describeError, isForbidden, reasonOf } from "../api/errors.ts";
import { after } from "../browser.ts";
import { checkConnection, connection, datacenter } from "../api/connection.ts";
import { agentSettings } from "../agent-settings.ts";
import { hrefOf } from "../navigation/location.ts";
import { token, isLoginOpen } from "../api/token.ts";
import { copy } from "./messages.tsx";
import { CopyButton } from "./copy-button.tsx";
import { Icon } from "./icon.tsx";

/** A faster response replaces the page without a flash. */
const OUTLINE_AFTER_MS = 150;

/** Shows the outline of a page with its heading, once loading takes noticeably long. */
export function Loading({ title }: { readonly title: string }) {
  const [isShown, setShown] = useState(false);
  useEffect(() => after(OUTLINE_AFTER_MS, () => setShown(true)), []);
  if (!isShown) return null;
  return (
    <div aria-busy="true">
      <h1>{title}</h1>
      <p class="detail">Loading</p>
      <div class="outline" aria-hidden="true">
        <i />
        <i />
        <i />
        <i />
      </div>
    </div>
  );
}

export interface FailureProps {
  readonly title: string;
  readonly error: Error;
  /** The permission that the page needs, such as `service:read` on `web`. */
  readonly needs: string;
}

/**
 * Shows why a page has no data. A page with older data shows that instead, with the banner of the
 * frame.
 */
export function Failure({ title, error, needs }: FailureProps) {
  const isRemote = datacenter.value !== agentSettings.datacenter;
  const isLate = error instanceof NoAnswerError && isRemote && connection.value !== "no-agent";
  if (error instanceof NoAnswerError && !isLate) {
    return (
      <Notice
        title={title}
        text={`The agent on ${agentSettings.node} is not responding. Retrying automatically.`}
      >
        <button type="button" onClick={checkConnection}>
          Retry now
        </button>
      </Notice>
    );
  }
  if (reasonOf(error) === "hostname-unknown") return <UnknownHostname title={title} />;
  if (reasonOf(error) === "token-unknown" && token.value !== "") {
    return (
      <Notice icon={Lock} title={title} text="Your token is not valid in this datacenter.">
        <button type="button" class="primary" onClick={() => (isLoginOpen.value = true)}>
          Use another token
        </button>
      </Notice>
    );
  }
  if (isForbidden(error)) {
    return <Denied title={title} needs={needs} />;
  }
  if (isLate || reasonOf(error) === "datacenter-unknown") {
    return (
      <Notice
        title={`Can't reach the ${datacenter.value} datacenter`}
        text="It does not exist, or none of its servers are responding."
      >
        <a class="button" href={hrefOf({ name: "overview", dc: agentSettings.datacenter })}>
          Open {agentSettings.datacenter}
        </a>
      </Notice>
    );
  }
  return (
    <Notice title={title} text={`Failed to load: ${describeError(error)}.`}>
      <button type="button" onClick={() => location.reload()}>
        Reload
      </button>
    </Notice>
  );
}

/** Explains why the agent refuses this page's requests unless they have a secret token. */
function UnknownHostname({ title }: Pick<FailureProps, "title">) {
  const { hasAcls, node } = agentSettings;
  const start = hasAcls ? "Log in with a token, or add" : "To use the UI under this name, add";
  const text = `${start} \`${location.hostname}\` to \`http_config.allowed_hosts\` on ${node}.`;
  return (
    <Notice icon={Lock} title={title} text={text}>
      {hasAcls && (
        <button type="button" class="primary" onClick={() => (isLoginOpen.value = true)}>
          Log in
        </button>
      )}
    </Notice>
  );
}

/** Copies a text that a user can send to an administrator. */
export function RequestButton({ needs }: Pick<FailureProps, "needs">) {
  const request = `My Rollcall token in ${datacenter.value} needs ${needs.replaceAll("`", "")} to access ${location.href}`;
  return (
    <button type="button" onClick={() => void copy(request, "Request")}>
      Copy access request
    </button>
  );
}

const deniedText = (needs: string): string =>
  token.value === "" ? `Log in with a token that has ${needs}.` : `Your token needs ${needs}.`;

export function Denied({ title, needs }: Pick<FailureProps, "title" | "needs">) {
  const isAnonymous = token.value === "";
  return (
    <Notice icon={Lock} title={title} text={deniedText(needs)}>
      <button type="button" class="primary" onClick={() => (isLoginOpen.value = true)}>
        {isAnonymous ? "Log in" : "Use another token"}
      </button>
      <RequestButton needs={needs} />
    </Notice>
  );
}

/**
 * Explains an empty list under access control, where the agent leaves out what the token may not
 * read, without saying so.
 */
export function NothingVisible({ title, needs }: Pick<FailureProps, "title" | "needs">) {
  return (
    <Notice
      icon={Lock}
      title={title}
      text={
        token.value === ""
          ? `You are not logged in, so entries may be hidden. Log in with a token that has ${needs}.`
          : `Either there are none, or your token lacks ${needs}.`
      }
    >
      <button type="button" class="primary" onClick={() => (isLoginOpen.value = true)}>
        {token.value === "" ? "Log in" : "Use another token"}
      </button>
    </Notice>
  );
}

/** Shows a note below the heading of a list that the token may read only in part. */
export function PartialNote({ isPartial }: { readonly isPartial: boolean }) {
  return isPartial ? (
    <p class="detail">Some entries are hidden because your token can't read them.</p>
  ) : null;
}

/** Warns that a page shows older data, unless a banner of the frame already does. */
export function StaleNote({ error }: { readonly error: Error | undefined }) {
  if (error === undefined || connection.value !== "connected") return null;
  return (
    <p class="finding" role="alert">
      This page shows the last known state: {describeError(error)}
    </p>
  );
}

export interface NoticeProps {
  readonly icon?: string;
  readonly title: string;
  readonly text: string;
  readonly children?: ComponentChildren;
}

export function Notice({ icon = CircleAlert, title, text, children }: NoticeProps) {
  return (
    <section class="notice">
      <span class="badge none">
        <Icon of={icon} />
      </span>
      <h1>{title}</h1>
      <p>{withCode(text)}</p>
      <div class="actions">{children}</div>
    </section>
  );
}

/** Fills a card that has nothing to list. */
export function Empty({
  icon,
  title,
  text,
  children,
}: Omit<NoticeProps, "text"> & { readonly text?: string }) {
  return (
    <div class="empty-state">
      {icon !== undefined && <Icon of={icon} />}
      <b>{title}</b>
      {text !== undefined && <p>{withCode(text)}</p>}
      <div class="actions">{children}</div>
    </div>
  );
}

/** Fills a card whose data was denied or failed to load. */
export function CardFailure({ error, needs }: Omit<FailureProps, "title">) {
  return isForbidden(error) ? (
    <Empty icon={Lock} title="No access" text={deniedText(needs)}>
      <button type="button" class="small" onClick={() => (isLoginOpen.value = true)}>
        {token.value === "" ? "Log in" : "Use another token"}
      </button>
    </Empty>
  ) : (
    <Empty icon={CircleAlert} title="Failed to load" text={describeError(error)} />
  );
}

/** Shows the parts of a text between backticks as code. */
export const withCode = (text: string): ComponentChildren =>
  text.split("`").map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>));

/**
 * Shows a command with a button that copies it, such as the one that creates the first entry of an
 * empty list.
 */
export function Command({ text }: { readonly text: string }) {
  return (
    <div class="command">
      <code>{text}</code>
      <CopyButton label="Copy" what="Command" text={() => text} isIconOnly />
    </div>
  );
}
