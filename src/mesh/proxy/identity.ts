/**
 * The certificate of the proxied service, and the authorities that sign those of all services.
 * Follows their renewal.
 */
import type { CaRoots, IssuedCertificate } from "../../model/index.ts";
import type { Logger, TlsContext } from "../../platform/index.ts";
import type { AgentApi } from "./agent-api.ts";

export interface Identity {
  readonly trustDomain: string;
  /** The TLS settings for new connections, both incoming and outgoing. */
  readonly tls: TlsContext;
}

/** Yields the identity of a service, then each renewed one. */
export async function* followIdentity(
  api: AgentApi,
  { service, logger }: { readonly service: string; readonly logger: Logger },
  signal: AbortSignal,
): AsyncGenerator<Identity> {
  let leaf: IssuedCertificate | undefined;
  let roots: CaRoots | undefined;
  const changes = mergeChanges(
    [
      tap(
        api.follow(signal, "GET /v1/agent/connect/ca/leaf/:service", { path: service }),
        (one) => (leaf = one),
      ),
      tap(api.follow(signal, "GET /v1/agent/connect/ca/roots"), (one) => (roots = one)),
    ],
    signal,
  );
  for await (const _change of changes) {
    if (leaf === undefined || roots === undefined) continue;
    const authorities = (roots.Roots ?? []).map(({ RootCert }) => RootCert);
    logger.info("Parsed TLS identity", { uri: leaf.ServiceURI });
    yield {
      trustDomain: roots.TrustDomain,
      tls: { ca: authorities.join("\n"), cert: leaf.CertPEM, key: leaf.PrivateKeyPEM },
    };
  }
}

/** Passes each value of a source to its receiver, and then yields. */
async function* tap<T>(source: AsyncIterable<T>, receive: (value: T) => unknown): AsyncGenerator {
  for await (const value of source) yield receive(value);
}

/** Yields once after one or several changes have arrived. */
async function* mergeChanges(
  sources: readonly AsyncIterable<unknown>[],
  signal: AbortSignal,
): AsyncGenerator<undefined> {
  let wake = (): void => {};
  let isChanged = false;
  let failure: unknown;
  const changed = (): void => {
    isChanged = true;
    wake();
  };
  signal.addEventListener("abort", changed);
  for (const source of sources) {
    void (async () => {
      for await (const _change of source) changed();
    })().catch((error: unknown) => {
      failure = error;
      changed();
    });
  }
  for (;;) {
    if (!isChanged) await new Promise<void>((resolve) => (wake = resolve));
    isChanged = false;
    if (signal.aborted) return;
    if (failure !== undefined) throw failure;
    yield undefined;
  }
}
