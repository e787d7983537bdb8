/** Edits where a service's prepared query fails over to, and forces a failover. */
import type { PreparedQuery } from "@rollcall/client";
import { useState } from "preact/hooks";
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { CardFailure } from "../components/states.tsx";
import { resolveQuery } from "../map/failover.ts";
import { FailoverFields } from "../queries/failover-fields.tsx";
import { isTemplate, labelOf, selects } from "../queries/query-draft.ts";
import { QueryForm, useQueryDraft } from "../queries/query-form.tsx";
import { setQueryValue } from "../navigation/location.ts";
import { dnsNameOf } from "../components/dns-name.tsx";
import { MaintenanceForm, type DialogProps } from "./maintenance-dialog.tsx";
import { canDrain, isFailedOver } from "./maintenance.ts";
import { isServing, type ServiceView } from "./service-view.ts";

export function FailoverDialog({ view, close }: DialogProps) {
  const { service, failover } = view;
  const [isForcing, setForcing] = useState(false);
  const { value: queries, error } = useLoaded(() => client.peek().query.list(), service);
  // A query with the service's name may exist without any failover target yet.
  const stored =
    queries?.find(({ ID }) => ID === failover.value?.query.ID) ??
    queries?.find(({ Name, Service }) => Name === service && Service.Service === service);
  const title = isForcing ? `Fail over ${service} now` : `Failover for ${service}`;

  return (
    <Dialog title={title} onClose={close}>
      <DialogHeading text={title} close={close} />
      {error !== undefined && <CardFailure error={error} needs="`query:read`" />}
      {isForcing && <MaintenanceForm {...{ view, close }} mode="failover" />}
      {!isForcing && queries !== undefined && !failover.isLoading && (
        <Targets
          key={stored?.ID}
          {...{ view, queries, stored, close }}
          force={() => setForcing(true)}
        />
      )}
    </Dialog>
  );
}

type TargetsProps = DialogProps &
  Readonly<{
    queries: readonly PreparedQuery[];
    stored: PreparedQuery | undefined;
    force: () => void;
  }>;

function Targets({ view, queries, stored, force, close }: TargetsProps) {
  const { service, dc, failover } = view;
  const draft = useQueryDraft(stored, service);
  const obstacle = draft.isChanged ? "Save your changes first." : findObstacle(view);
  const isShared = stored !== undefined && isTemplate(stored);
  const replaced = stored === undefined ? resolveQuery(service, queries) : undefined;

  return (
    <QueryForm draft={draft} needsTarget onSaved={close} onCancel={close}>
      <p class="detail">
        When {dc} has no healthy instance,{" "}
        <code>{dnsNameOf(failover.value?.name ?? service, "query")}</code> tries these targets in
        order. Callers must use that name to fail over.
      </p>
      <Findings
        texts={[
          stored === undefined ? failover.doubt : "",
          isShared ? "This query is a template, so changes affect every service it matches." : "",
          replaced && isTemplate(replaced)
            ? `The ${labelOf(replaced)} template currently handles this name. A new query takes its place, without its filters or token.`
            : "",
        ]}
      />
      <FailoverFields draft={draft} />
      {failover.value !== undefined && (
        <div class="panel inline">
          <small class="grow">
            {obstacle || `Puts the instances in ${dc} into maintenance. End it to fail back.`}
          </small>
          <button type="button" disabled={obstacle !== ""} onClick={force}>
            Fail over now…
          </button>
          {view.instances.some(isFailedOver) && (
            <button type="button" onClick={() => setQueryValue("action", "maintenance")}>
              Fail back…
            </button>
          )}
        </div>
      )}
    </QueryForm>
  );
}

/** Returns why maintenance would not move the callers to a working target, or "". */
function findObstacle({ dc, instances, failover: { value } }: ServiceView): string {
  if (value?.state === "failed-over") return `Already failed over to ${value.answering}.`;
  if (
    !value?.targets.some((target) => target.instances?.some((one) => selects(value.query, one)))
  ) {
    return "No target is known to have a healthy instance that matches the query.";
  }
  return instances.filter(isServing).every(canDrain)
    ? ""
    : `Some instances in ${dc} cannot enter maintenance, because no running agent manages them.`;
}
