/** Edits the ordered list of datacenters and peers that a query fails over to. */
import { ArrowUp, Plus, X } from "lucide-static";
import { datacenters } from "../api/catalog.ts";
import { client, datacenter } from "../api/connection.ts";
import type { FormDraft } from "../api/draft.ts";
import { useLoaded } from "../api/live-query.ts";
import { manualHref } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { PEER_PREFIX, type QueryDraft } from "./query-draft.ts";

export function FailoverFields<T extends QueryDraft>({ draft }: { readonly draft: FormDraft<T> }) {
  const { targets, nearestCount } = draft.value;
  const dc = datacenter.value;
  const peerings =
    useLoaded(() => client.peek().call("GET /v1/peerings", {}), dc).value?.value ?? [];
  const others = datacenters.value.filter((name) => name !== dc);
  const all = [
    ...new Set([...targets, ...others, ...peerings.map(({ Name }) => PEER_PREFIX + Name)]),
  ];
  const setTargets = (next: readonly string[]): void =>
    draft.set({ ...draft.value, targets: next });

  if (all.length === 0 && nearestCount === 0) {
    return (
      <p class="detail">
        Failover needs{" "}
        <a href={manualHref("docs/datacenters/federation.md")} target="_blank">
          a second datacenter
        </a>{" "}
        or a peer, and none is visible from {dc}.
      </p>
    );
  }

  return (
    <>
      <fieldset class="failover-targets">
        <legend>Failover targets</legend>
        <ul class="card list">
          {all.map((name) => {
            const at = targets.indexOf(name);
            const rest = targets.filter((other) => other !== name);
            const verb = at < 0 ? "Add" : "Remove";
            return (
              <li key={name}>
                <span class="grow">
                  {at < 0 ? (
                    <span class="detail">{name}</span>
                  ) : (
                    <b>
                      {at + 1}. {name}
                    </b>
                  )}
                </span>
                {at > 0 && (
                  <button
                    type="button"
                    class="plain small square"
                    aria-label={`Move ${name} up`}
                    onClick={() => setTargets(rest.toSpliced(at - 1, 0, name))}
                  >
                    <Icon of={ArrowUp} />
                  </button>
                )}
                <button
                  type="button"
                  class="small"
                  aria-label={`${verb} ${name}`}
                  onClick={() => setTargets(at < 0 ? [...targets, name] : rest)}
                >
                  <Icon of={at < 0 ? Plus : X} />
                  {verb}
                </button>
              </li>
            );
          })}
        </ul>
      </fieldset>
      <label class="check nearest-count">
        <span class="grow">Nearest datacenters to try first</span>
        <input
          type="number"
          min={0}
          defaultValue={String(nearestCount)}
          onInput={(event) =>
            draft.set({ ...draft.value, nearestCount: event.currentTarget.valueAsNumber || 0 })
          }
        />
      </label>
    </>
  );
}
