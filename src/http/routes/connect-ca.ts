/**
 * `/v1/connect/ca` and `/v1/agent/connect/ca` (Consul HTTP API, "Certificate Authority - Connect",
 * "Connect - Agent").
 */
import { parseBool } from "../../encoding/go/index.ts";
import {
  CaConfiguration,
  CaRoots,
  IssuedCertificate,
  withoutPrivateKey,
  type CaRoots as Roots,
} from "../../model/index.ts";
import { reasonOf, refused } from "../../errors/index.ts";
import { auditKind } from "../audit.ts";
import { cacheHeaders } from "../cache-control.ts";
import {
  blockingTimeoutMs,
  DC_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  TOKEN_PARAMETERS,
  tokenOf,
  WAIT_PARAMETERS,
} from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, textBody, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Parameters } from "../route.ts";

const rootsBody = jsonBody(CaRoots);
const leafBody = jsonBody(IssuedCertificate);
const configurationBody = jsonBody(CaConfiguration);
const readConfiguration = jsonBodyReader(CaConfiguration, { unknown: "refuse" });

/** The signal of requests that do not wait. */
const NEVER = new AbortController().signal;
const PEM_TYPE = "application/pem-certificate-chain";

async function getRoots(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "ConnectCA.Roots", queryOptions(request));
  const headers = indexHeaders(meta);
  return wantsPem(request)
    ? respond(textBody(pemOf(value), PEM_TYPE), headers)
    : respond(rootsBody(value), headers);
}

function wantsPem({ query }: HttpRequest): boolean {
  const given = query.get("pem");
  if (given === "") return false;
  const { value: isPem } = parseBool(given);
  if (isPem === undefined) throw badRequest("The 'pem' query parameter must be a boolean value");
  return isPem;
}

const pemOf = ({ Roots }: Roots): string =>
  (Roots ?? [])
    .flatMap(({ RootCert, IntermediateCerts }) => [RootCert, ...(IntermediateCerts ?? [])])
    .map((pem) => (pem.endsWith("\n") ? pem : `${pem}\n`))
    .join("");

async function getConfiguration(request: HttpRequest): Promise<HttpResponse> {
  const method = "ConnectCA.ConfigurationGet";
  const configuration = await request.context.delegate.call(method, queryOptions(request));
  // A server of Consul returns the private key, so remove it here.
  return respond(configurationBody(withoutPrivateKey(configuration)));
}

async function setConfiguration(request: HttpRequest): Promise<HttpResponse> {
  const Config = await readConfiguration(request);
  const args = { Datacenter: request.query.get("dc"), Token: tokenOf(request), Config };
  try {
    await request.context.delegate.call("ConnectCA.ConfigurationSet", args);
  } catch (error) {
    if (reasonOf(error) !== "ca-state-read-only") throw error;
    throw badRequest(
      "Provider State is read-only. It must be omitted or identical to the current value",
    );
  }
  return EMPTY_RESPONSE;
}

function requireOwnDatacenter({ query, config }: HttpRequest): void {
  if (["", config.datacenter].includes(query.get("dc"))) return;
  throw badRequest(`An agent only has certificates for its own datacenter, ${config.datacenter}`);
}

async function getAgentRoots(request: HttpRequest): Promise<HttpResponse> {
  requireOwnDatacenter(request);
  const { MinQueryIndex, MaxQueryTimeMs } = queryOptions(request);
  const { context } = request;
  const waitMs = blockingTimeoutMs(MaxQueryTimeMs, context.platform.random);
  const { value, meta, ageMs } = await context.agent.caRoots(
    { minIndex: MinQueryIndex, waitMs },
    MinQueryIndex > 0 ? request.signal : NEVER,
  );
  return respond(rootsBody(value), [...cacheHeaders(ageMs), ...indexHeaders(meta)]);
}

async function getLeaf(request: HttpRequest): Promise<HttpResponse> {
  requireOwnDatacenter(request);
  const { MinQueryIndex, MaxQueryTimeMs } = queryOptions(request);
  const { context, pathParameter: service } = request;
  if (service === "") throw refused("URI must be either service, agent, server, or kind");
  if (/\p{Cs}/u.test(service)) throw refused("The name of the service is not valid UTF-8");
  const { certificate, ageMs } = await context.agent.leafCertificate(
    {
      service,
      token: tokenOf(request),
      minIndex: MinQueryIndex,
      waitMs: blockingTimeoutMs(MaxQueryTimeMs, context.platform.random),
    },
    MinQueryIndex > 0 ? request.signal : NEVER,
  );
  return respond(leafBody(certificate), [
    ...cacheHeaders(ageMs),
    "X-Consul-Index",
    String(certificate.ModifyIndex),
  ]);
}

const TAG = "Service mesh";
const BLOCKING: Parameters = { ...TOKEN_PARAMETERS, ...WAIT_PARAMETERS };
const PEM: Parameters = {
  pem: {
    description: "Returns only the certificates, in PEM format instead of JSON.",
    type: "boolean",
  },
};

export const connectCaRoutes = [
  defineRoute("/v1/connect/ca/roots", TAG, {
    scope: "cluster",
    GET: {
      summary: "List the root certificates that services trust",
      permission: "none",
      query: { ...READ_PARAMETERS, ...PEM },
      responseHeaders: "index",
      responses: {
        200: { description: "The roots", schema: CaRoots, orText: PEM_TYPE },
      },
      handle: getRoots,
    },
  }),
  defineRoute("/v1/connect/ca/configuration", TAG, {
    scope: "cluster",
    audit: auditKind("ca-configuration"),
    GET: {
      summary: "Get the certificate authority (CA) configuration",
      description:
        "Private keys appear as `<hidden>`. Writing that value back leaves the key unchanged.",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The configuration", schema: CaConfiguration } },
      handle: getConfiguration,
    },
    PUT: {
      summary: "Update the CA configuration",
      description:
        "Providing a new key or root rotates the active root. The previous root cross-signs the new one.",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The new configuration", schema: CaConfiguration },
      responses: EMPTY_SUCCESS,
      handle: setConfiguration,
    },
  }),
  defineRoute("/v1/agent/connect/ca/roots", TAG, {
    scope: "cluster",
    GET: {
      summary: "List the root certificates from the agent's cache",
      permission: "none",
      query: BLOCKING,
      responseHeaders: "index",
      responses: { 200: { description: "The roots", schema: CaRoots } },
      handle: getAgentRoots,
    },
  }),
  defineRoute("/v1/agent/connect/ca/leaf/:service", TAG, {
    GET: {
      summary: "Get a service's certificate and private key",
      description:
        "The agent creates the key. With `index`, the request waits until the certificate is renewed.",
      permission: ({ pathParameter: name }) => ({ resource: "service", name, access: "write" }),
      query: BLOCKING,
      responses: { 200: { description: "The certificate", schema: IssuedCertificate } },
      handle: getLeaf,
    },
  }),
];
