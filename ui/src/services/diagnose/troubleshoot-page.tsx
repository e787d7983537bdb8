/** Why can't one service reach another? Shows the steps of `/v1/connect/troubleshoot`. */
import type { Troubleshooting, TroubleshootingStep } from "@rollcall/client";
import { catalog } from "../../api/catalog.ts";
import { asArguments, commandLine } from "../../components/command-line.ts";
import { client } from "../../api/connection.ts";
import { polled, useLive } from "../../api/live-query.ts";
import { hrefOf, open, queryValue } from "../../navigation/location.ts";
import { CopyButton } from "../../components/copy-button.tsx";
import { ServiceNames } from "../../components/service-names.tsx";
import { Command, Failure, Loading, withCode } from "../../components/states.tsx";
import { StatusIcon } from "../../components/status-icon.tsx";
import type { Page } from "../../navigation/routes.ts";
import type { Status } from "../../../../src/status/index.ts";
import { Card } from "../../components/card.tsx";
import { PageHeader } from "../../components/page-header.tsx";
import { DiagnoseTabs } from "./diagnose-tabs.tsx";
import "./troubleshoot-page.css";

interface Question {
  readonly dc: string;
  readonly source: string;
  readonly destination: string;
  readonly peer: string;
}

const DETAIL = "Traces a request step by step to show where it would fail.";

const LOOKS: Readonly<Record<string, readonly [icon: Status, word: string]>> = {
  passed: ["passing", "passed"],
  partial: ["warning", "some requests fail"],
  failed: ["critical", "failed"],
  unknown: ["none", "cannot be checked"],
  skipped: ["none", "not checked"],
};
const lookOf = (status: string) => LOOKS[status] ?? (["none", status] as const);

export function TroubleshootPage({
  page,
}: {
  readonly page: Extract<Page, { name: "troubleshoot" }>;
}) {
  const { dc, service: source } = page;
  const question = { dc, source, destination: queryValue("to"), peer: queryValue("peer") };
  if (question.destination !== "") return <Answer key={JSON.stringify(question)} {...question} />;

  return (
    <>
      <PageHeader title={`Check a connection from ${source}`} detail={DETAIL} />
      <DiagnoseTabs service={source} />
      <Form key={source} {...question} />
    </>
  );
}

function Answer(question: Question) {
  const { source, destination, peer } = question;
  const { value, error } = useLive(
    "troubleshoot",
    polled((options) =>
      client.peek().call("GET /v1/connect/troubleshoot", { ...options, source, destination, peer }),
    ),
  );
  // After an error, the last result may no longer be true.
  if (value === undefined || error !== undefined) {
    const title = `Can ${source} reach ${destination}?`;
    if (error === undefined) return <Loading title={title} />;
    return (
      <>
        <Failure title={title} error={error} needs="`service:read` and `node:read`" />
        <Form {...question} />
      </>
    );
  }
  return (
    <>
      <PageHeader title={value.Summary} detail={DETAIL}>
        <CopyButton label="Copy as text" what="Result" text={() => textOf(value)} />
      </PageHeader>
      <DiagnoseTabs service={source} />
      <Form {...question} />
      <ol class="card request-steps" aria-label="Request steps">
        {value.Steps?.map((step) => (
          <Step key={step.Name} {...step} />
        ))}
      </ol>
      <Card title="Command line">
        <div class="pad">
          <Command text={commandOf(question)} />
        </div>
      </Card>
    </>
  );
}

function Step({ Name, Status, Findings }: TroubleshootingStep) {
  const [icon, word] = lookOf(Status);
  return (
    <li data-status={Status}>
      <StatusIcon status={icon} label="" />
      <h2>
        <span>{Name}</span> <small>{word}</small>
      </h2>
      <div>
        {Findings?.map((finding) => (
          <p key={finding.Text} data-status={finding.Status}>
            <span>{finding.Text}</span>
            {finding.Advice !== "" && <span>{withCode(finding.Advice)}</span>}
          </p>
        ))}
      </div>
    </li>
  );
}

function Form({ dc, source, destination, peer }: Question) {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    const [service = "", to = "", at = ""] = ["source", "to", "peer"].map((name) =>
      (data.get(name) as string).trim(),
    );
    open(hrefOf({ name: "troubleshoot", dc, service }, at === "" ? { to } : { to, peer: at }));
  };
  const names = new Set(
    catalog.value.value?.Services?.filter(({ Kind }) => Kind !== "connect-proxy").map(
      ({ Name }) => Name,
    ),
  );
  const plain = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;
  return (
    <form class="filters questions pair" onSubmit={submit}>
      <label>
        Source
        <input {...plain} name="source" list="service-names" required defaultValue={source} />
      </label>
      <label>
        Destination
        <input {...plain} name="to" list="service-names" required defaultValue={destination} />
      </label>
      <label>
        Peer
        <input {...plain} name="peer" placeholder="optional" defaultValue={peer} />
      </label>
      <button type="submit" class="primary">
        Check
      </button>
      <ServiceNames id="service-names" names={[...names]} />
    </form>
  );
}

const textOf = ({ Summary, Steps }: Troubleshooting): string =>
  [
    `${Summary}.`,
    ...(Steps ?? []).flatMap(({ Name, Status, Findings }) => [
      `${Name}: ${lookOf(Status)[1]}`,
      ...(Findings ?? []).map(({ Text, Advice }) => `  ${Text} ${Advice}`.trimEnd()),
    ]),
    location.href,
  ].join("\n");

function commandOf({ dc, source, destination, peer }: Question): string {
  const words = [...(peer === "" ? [] : [`-peer=${peer}`]), ...asArguments(source, destination)];
  return commandLine("troubleshoot", words, { datacenter: dc });
}
