/**
 * The content of an empty page: what belongs there, a command that creates it, and a link to the
 * manual.
 */
import { agentSettings } from "../agent-settings.ts";
import { commandLine, type CommandTarget } from "./command-line.ts";
import { datacenter } from "../api/connection.ts";
import { Command, withCode } from "./states.tsx";

/**
 * Returns the link to a page of the manual, such as `docs/kv/keys.md`
 * (scripts/build/build-manual.ts).
 */
export const manualHref = (source: string): string =>
  source.replace(/^docs/, "manual").replace(".md", ".html");

/** Returns the agent and the datacenter that the open page shows. */
export function shownTarget(): CommandTarget {
  const address = location.origin + agentSettings.apiPath;
  const dc = datacenter.value;
  return dc === agentSettings.datacenter ? { address } : { address, datacenter: dc };
}

export interface FirstStepProps {
  readonly title: string;
  /** Says what belongs on the page. Text between backticks is code. */
  readonly text: string;
  readonly command: string;
  /** The permission that the command needs in a cluster with ACLs. */
  readonly needs: string;
  /** The source file of a page of the manual. */
  readonly guide: string;
}

export function FirstStep({ title, text, command, needs, guide }: FirstStepProps) {
  return (
    <div class="first-step panel">
      <h2>{title}</h2>
      <p>{withCode(text)}</p>
      <Command text={command} />
      {agentSettings.hasAcls && (
        <p class="detail">
          {withCode(
            `If the command is denied, set \`CONSUL_HTTP_TOKEN\` to a token with \`${needs}\`.`,
          )}
        </p>
      )}
      <p>
        <a href={manualHref(guide)} target="_blank">
          Read more in the docs
        </a>
      </p>
    </div>
  );
}

/**
 * Shows the first step for a command that only an agent of the shown datacenter can run, because
 * agents do not forward it.
 */
export function LocalFirstStep({
  words,
  ...step
}: FirstStepProps & { readonly words: readonly string[] }) {
  const target = shownTarget();
  const isRemote = target.datacenter !== undefined;
  return (
    <FirstStep
      {...step}
      text={isRemote ? `${step.text} Run it on a machine in ${target.datacenter}.` : step.text}
      command={commandLine(step.command, words, isRemote ? {} : target)}
    />
  );
}
