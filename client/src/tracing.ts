/**
 * Spans for OpenTelemetry. All copies of `@opentelemetry/api` 1.x in a program share one global
 * object, in which an SDK registers itself. Reading that one needs no import, which bundlers would
 * try to resolve.
 */
type Attributes = Readonly<Record<string, string | number>>;

interface Span {
  setAttribute(name: string, value: string | number): void;
  setStatus(status: Readonly<{ code: number; message?: string }>): void;
  end(): void;
}
interface Tracer {
  startActiveSpan<T>(name: string, options: object, run: (span: Span) => T): T;
}
interface Api {
  readonly trace?: { getTracer(name: string): Tracer };
  readonly context?: { active(): unknown };
  readonly propagation?: { inject(context: unknown, carrier: Headers, setter: object): void };
}

const API = Symbol.for("opentelemetry.js.api.1");
const CLIENT_KIND = 2;
const ERROR_STATUS = 2;

const api = (): Api | undefined => (globalThis as { readonly [API]?: Api })[API];

/** Runs a request in a span, if the program has an SDK. */
export function inSpan<T extends { readonly status: number }>(
  name: string,
  attributes: Attributes,
  run: () => Promise<T>,
): Promise<T> {
  const tracer = api()?.trace?.getTracer("@rollcall/client");
  if (tracer === undefined) return run();
  return tracer.startActiveSpan(name, { kind: CLIENT_KIND, attributes }, async (span) => {
    try {
      const result = await run();
      span.setAttribute("http.response.status_code", result.status);
      if (result.status >= 500) span.setStatus({ code: ERROR_STATUS });
      return result;
    } catch (error) {
      const { name: type = "", message = "" } = (error ?? {}) as Partial<Error>;
      span.setAttribute("error.type", type);
      span.setStatus({ code: ERROR_STATUS, message });
      throw error;
    } finally {
      span.end();
    }
  });
}

/** Adds the headers by which the receiver continues the current trace. */
export function injectTrace(headers: Headers): void {
  const { context, propagation } = api() ?? {};
  const set = (carrier: Headers, name: string, value: string): void => carrier.set(name, value);
  if (context !== undefined) propagation?.inject(context.active(), headers, { set });
}
