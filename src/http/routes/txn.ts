/** `/v1/txn` (Consul HTTP API, "Transactions"). */
import { classifyError, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  ApiTxnOps,
  DEFAULT_SERVICE,
  isTxnWrite,
  requireLocalScope,
  struct,
  TxnResponse,
  ZERO_CHECK,
  ZERO_CHECK_DEFINITION,
  type TxnOp,
} from "../../model/index.ts";
import { checkObject, serviceObject } from "../audit.ts";
import { rejectBlockedKey } from "../blocked-endpoints.ts";
import { hideCheckSecrets, rejectHiddenSecrets } from "../check-secrets.ts";
import {
  DC_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  tokenOf,
  toIndex,
} from "../query-options.ts";
import { META_FIELDS, metaFields } from "../read.ts";
import { configuredBodyLimit, jsonBodyReader, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { noteKeysOfTransaction } from "../count-response.ts";
import { defineRoute, type Audit } from "../route.ts";

const OPS_MAX = 128;

const TxnReadResponse = struct("TxnReadResponse", { ...TxnResponse.properties, ...META_FIELDS });

const resultsBody = jsonBody(TxnReadResponse);
const writtenBody = jsonBody(TxnResponse);
const readBody = jsonBodyReader(ApiTxnOps, {
  unknown: "refuse",
  errorPrefix: "Failed to parse body: ",
});

type ApiTxnOp = NonNullable<NonNullable<ApiTxnOps>[number]>;

async function runTransaction(request: HttpRequest): Promise<HttpResponse> {
  const ops = (await readOps(request))
    .map((op) => toTxnOp(request, op))
    .filter((op) => op !== undefined);
  noteKeysOfTransaction(request, ops);
  if (ops.some(isTxnWrite)) return write(request, ops);

  request.isReadOnlyTransaction = true;
  if (request.use !== undefined) request.use.isVisit = request.isVisit;
  const options = queryOptions(request);
  const reply = await request.context.delegate.call("Txn.Read", { ...options, Ops: ops });
  const { value, meta } = await hideCheckSecrets(request, "Txn.Read", reply);
  noteDenial(request, value);
  const body = resultsBody({ ...value, ...metaFields({ ...meta, LastContactMs: 0 }) });
  const headers = [
    "X-Consul-Knownleader",
    String(meta.KnownLeader),
    "X-Consul-Lastcontact",
    String(Math.floor(meta.LastContactMs)),
  ];
  return respond(body, headers, statusOf(value));
}

async function write(request: HttpRequest, Ops: readonly TxnOp[]): Promise<HttpResponse> {
  const plain = { Datacenter: request.query.get("dc"), Token: tokenOf(request), Ops };
  const hasExpiry = Ops.some(({ KV }) => KV?.DirEnt.ExpiresAt !== undefined);
  const args = hasExpiry ? { ...plain, hasExpiry } : plain;
  const value = await request.context.delegate.call("Txn.Apply", args);
  const { value: response } = await hideCheckSecrets(request, "Txn.Apply", { value });
  noteDenial(request, response);
  return respond(writtenBody(response), [], statusOf(response));
}

function noteDenial(request: HttpRequest, { Errors }: TxnResponse): void {
  const denied = Errors?.find(({ What }) => classifyError(What).reason === "permission-denied");
  request.denial = denied?.What ?? "";
}

const statusOf = ({ Errors }: TxnResponse): number => ((Errors ?? []).length > 0 ? 409 : 200);

/**
 * Reads and decodes the operations of a transaction, within the limits on its size.
 *
 * @throws {RollcallError} `request/too-large`, `request/bad`
 */
async function readOps(request: HttpRequest): Promise<readonly ApiTxnOp[]> {
  const { kvMaxValueSizeBytes, txnMaxReqLenBytes } = request.config.limits;
  const maxBytes = Math.max(kvMaxValueSizeBytes, txnMaxReqLenBytes);
  const limit = configuredBodyLimit(request, "txn_max_req_len", maxBytes);
  const ops = (await readBody(request, limit)) ?? [];
  if (ops.length > OPS_MAX) {
    throw limitExceeded(`Transaction contains too many operations (${ops.length} > ${OPS_MAX})`);
  }
  return ops.filter((op) => op !== null);
}

const limitExceeded = (text: string): RollcallError => new RollcallError("request/too-large", text);

const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };

/**
 * Converts an operation to its form in the Raft log. Of several kinds the first counts; empty
 * operations are ignored.
 */
function toTxnOp(request: HttpRequest, op: ApiTxnOp): TxnOp | undefined {
  if (op.KV !== null) return { KV: kvOp(request, op.KV), Node: null, Service: null, Check: null };
  if (op.Node !== null) {
    const { Verb } = op.Node;
    const { Partition, PeerName, ...Node } = op.Node.Node;
    requireLocalScope({ Partition, PeerName });
    const Datacenter = Node.Datacenter === "" ? request.config.datacenter : Node.Datacenter;
    return { ...NO_OP, Node: { Verb, Node: { ...Node, Datacenter, CreateIndex: 0 } } };
  }
  if (op.Service !== null) return { ...NO_OP, Service: serviceOp(op.Service) };
  if (op.Check !== null) return { ...NO_OP, Check: checkOp(op.Check) };
  return undefined;
}

function kvOp(request: HttpRequest, op: NonNullable<ApiTxnOp["KV"]>): NonNullable<TxnOp["KV"]> {
  const { Verb, Key, Value, Flags, Session, ExpiresAt, Namespace, Partition } = op;
  requireLocalScope({ Namespace, Partition });
  const isTree = Verb === "get-tree" || Verb === "delete-tree";
  rejectBlockedKey(request.config.http.blockEndpoints, Key, isTree ? "tree" : "key");
  const maxBytes = request.config.limits.kvMaxValueSizeBytes;
  const sizeBytes = Value?.length ?? 0;
  if (sizeBytes > maxBytes) {
    throw limitExceeded(
      `Value for key ${goQuote(Key)} is too large (${sizeBytes} > ${maxBytes} bytes)`,
    );
  }
  const ModifyIndex = toIndex(op.Index);
  const entry = {
    LockIndex: 0,
    Key,
    Flags,
    Value: sizeBytes === 0 ? null : Value,
    Session,
    CreateIndex: 0,
    ModifyIndex,
  };
  return { Verb, DirEnt: ExpiresAt === 0 ? entry : { ...entry, ExpiresAt }, HasEmptyResult: false };
}

function serviceOp(op: NonNullable<ApiTxnOp["Service"]>): NonNullable<TxnOp["Service"]> {
  const {
    ContentHash: _hash,
    Datacenter: _datacenter,
    CreateIndex: _index,
    Namespace,
    Partition,
    ...given
  } = op.Service;
  requireLocalScope({ Namespace, Partition, PeerName: given.PeerName });
  const Proxy = given.Proxy ?? DEFAULT_SERVICE.Proxy;
  const Connect = given.Connect ?? DEFAULT_SERVICE.Connect;
  return {
    Verb: op.Verb,
    Node: op.Node,
    Service: { ...DEFAULT_SERVICE, ...given, Proxy, Connect },
  };
}

function checkOp(op: NonNullable<ApiTxnOp["Check"]>): NonNullable<TxnOp["Check"]> {
  const { Namespace, Partition, PeerName, ...Check } = op.Check;
  requireLocalScope({ Namespace, Partition, PeerName });
  const Definition = { ...ZERO_CHECK_DEFINITION, ...Check.Definition };
  const check = { ...ZERO_CHECK, ...Check, Definition, CreateIndex: 0 };
  if (op.Verb === "set" || op.Verb === "cas") rejectHiddenSecrets(check);
  return { Verb: op.Verb, Check: check };
}

const auditTransaction: Audit<ApiTxnOps> = ({ body }) =>
  (Array.isArray(body) ? (body as NonNullable<ApiTxnOps>) : []).map((op) => {
    const { KV, Node, Service, Check } = op ?? {};
    if (KV) return { kind: "key", name: KV.Key, verb: KV.Verb };
    if (Node) return { kind: "node", name: Node.Node.Node, id: Node.Node.ID, verb: Node.Verb };
    if (Service) {
      return { ...serviceObject(Service.Service), node: Service.Node, verb: Service.Verb };
    }
    return Check && { ...checkObject(Check.Check), node: Check.Check.Node, verb: Check.Verb };
  });

export const txnRoutes = [
  defineRoute("/v1/txn", "Transactions", {
    returnsServices: "of-transaction",
    scope: "namespace",
    audit: auditTransaction,
    PUT: {
      summary: "Read and write keys, nodes, services and checks in one transaction",
      description:
        "Accepts up to 128 operations, each an object containing one of `KV`, `Node`, `Service` or `Check`.",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...DC_PARAMETERS },
      requestBody: { description: "The operations", schema: ApiTxnOps },
      responses: {
        200: {
          description: "The operation results; read-only transactions include additional fields",
          alternatives: [TxnResponse, TxnReadResponse],
        },
        409: {
          description: "The errors from all failed operations; nothing was changed",
          alternatives: [TxnResponse, TxnReadResponse],
        },
        413: { description: "Too many operations, or a value or body that is too large" },
      },
      handle: runTransaction,
    },
  }),
];
