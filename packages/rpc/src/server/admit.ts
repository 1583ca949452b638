/**
 * Checks the service name, the caller and the fingerprint (a hash of the service's schemas) of a request, and then
 * asks `Admission` (admission control) whether there is capacity.
 */
import { type Callers, judgeCaller, type Principal } from "../request/Access.ts"
import * as Claims from "../request/Claims.ts"
import { schemaMismatch } from "../codec/Compatibility.ts"
import * as JsonResult from "../wire/JsonResult.ts"
import { describeStreamKind } from "../codec/values/Parts.ts"
import type { Endpoint } from "./Endpoint.ts"
import type { FailureSink } from "../request/FailureSink.ts"
import * as Party from "../request/Party.ts"
import * as Admission from "../admission/pure/Admission.ts"
import type { Arrival, Decision } from "../admission/pure/AdmissionDecision.ts"
import {
  BodyTooLarge,
  Draining,
  NotAuthorized,
  NotReady,
  Overloaded,
  type RpcError,
  ServiceNotFound,
  VersionMismatch
} from "../request/RpcError.ts"
import { callersOf } from "../service/Service.ts"
import type { RequestHead, Target } from "../wire/Wire.ts"
import {
  type Caller,
  deadlineError,
  type OpenStream,
  type RequestTable,
  type Respond
} from "./requestTable.ts"

/**
 * Decides on a request from its head alone. Returns the id of the accepted request, or the refusal. After a
 * schema mismatch, `body` may hold a description of the node's schemas (an encoded `Shape`). If the request's
 * body came with its head, `arrivedMs` can serve as the `receivedMs` of `completeUpload`.
 */
export type Admit = (
  caller: Caller,
  head: RequestHead,
  respond: Respond,
  open?: OpenStream
) =>
  | { readonly id: number; readonly arrivedMs?: number }
  | { readonly refusal: RpcError; readonly body?: Uint8Array }

/** The longest timeout of a call that does not stream: 10 minutes. */
export const timeoutMaxMs = 600_000

/** `ServiceNotFound` lists at most this many services, so that the error fits in a reply's head (64 KiB). */
const offeredMax = 50

interface AdmitOptions {
  readonly node: string
  readonly state: Admission.State
  readonly endpoints: ReadonlyMap<string, Endpoint>
  readonly callers: (endpoint: Endpoint) => Callers
  readonly forOperator: ReadonlySet<string>
  /** Refuses those of `forOperator` as not found: a client then tries another node, unlike after `NotAuthorized`. */
  readonly defersAccess?: boolean
  /** Called if a service's `callers` function throws or returns an invalid value. */
  readonly onCallersDefect: (service: string, defect: unknown) => void
  readonly failures: FailureSink
  readonly table: RequestTable
  readonly nowMs: () => number
  readonly processLoad: () => Pick<
    Arrival,
    "eventLoopP99Ms" | "hasCaughtUp" | "heapRatio" | "isDelayedByLarge"
  >
}

export const makeAdmit = (options: AdmitOptions) => {
  const { onCallersDefect, callers, endpoints, node, nowMs, processLoad, state, table } = options
  let lastId = 0
  const refuse = (refusal: RpcError) => {
    Admission.recordRefusal(state, refusal._tag)
    return { refusal }
  }
  const denialReasonFor = (endpoint: Endpoint, caller: Principal) => {
    if (caller.isOperator && options.forOperator.has(endpoint.name)) return undefined
    const rule = callers(endpoint)
    const reason = judgeCaller(rule, caller, (defect) => onCallersDefect(endpoint.name, defect))
    return reason && rule === "nodes" && isOfDatabase(endpoint) ? closedDatabase : reason
  }
  const mayCall = (service: string, caller: Principal) => {
    const endpoint = endpoints.get(service)
    return endpoint !== undefined && denialReasonFor(endpoint, caller) === undefined
  }
  const admit: Admit = (caller, head, respond, open) => {
    const { mode, service } = head.target
    const endpoint = endpoints.get(service)
    const isDeferred = options.defersAccess && options.forOperator.has(service)
    if (endpoint === undefined || (isDeferred && !mayCall(service, caller))) {
      const names = advertisedEndpoints(endpoints)
        .filter((offered) => denialReasonFor(offered, caller) === undefined)
        .map(({ name }) => name)
        .slice(0, offeredMax)
      return refuse(new ServiceNotFound({ service, offered: names }))
    }
    const reason = denialReasonFor(endpoint, caller)
    if (reason !== undefined) return refuse(new NotAuthorized({ service, reason }))
    const excess = Claims.check(service, head)
    if (excess !== undefined) return refuse(excess)
    if (!isCompatible(head.target, endpoint)) {
      const result = refuse(mismatchError(endpoint, head.target))
      // With the shape, a caller that used the compact encoding can fall back to the tolerant one.
      return mode === "compact" ? { ...result, body: endpoint.shape() } : result
    }
    const id = ++lastId
    const arrivedMs = nowMs()
    // A stream has no deadline: its caller limits the time between items.
    const remainingMs = endpoint.streamKind ? Infinity : Math.min(head.remainingMs, timeoutMaxMs)
    const load = processLoad()
    const party = caller.party ?? Party.of(head, caller)
    const decision = Admission.admit(state, {
      id,
      party,
      ownsConnection: caller.party !== undefined,
      connection: caller.connection,
      service,
      bytes: head.size,
      isFromNode: caller.identity._tag === "Node",
      isFromOwnHandler: caller.identity._tag === "Node" && caller.identity.node === node,
      remainingMs,
      nowMs: arrivedMs,
      heapRatio: load.heapRatio,
      eventLoopP99Ms: load.eventLoopP99Ms,
      hasCaughtUp: load.hasCaughtUp ?? false,
      isDelayedByLarge: load.isDelayedByLarge ?? false
    })
    if (decision._tag !== "Accepted") return { refusal: toRpcError(decision, head, node, state) }
    const deadlineMs = arrivedMs + remainingMs
    table.add(id, { endpoint, caller, head, party, respond, open, deadlineMs })
    return { id, arrivedMs }
  }
  return { admit: keepingRefusals(admit, options.failures), mayCall }
}

const keepingRefusals =
  (admit: Admit, failures: FailureSink): Admit =>
  (caller, head, respond, open) => {
    const result = admit(caller, head, respond, open)
    if ("refusal" in result) {
      const party = caller.party ?? Party.of(head, caller)
      failures.refusal(result.refusal, { service: head.target.service, party })
    }
    return result
  }

/**
 * In the modes `typed` (JSON) and `compact`, both sides need the same schemas, and so the same fingerprint.
 * In the other modes, `Target.fingerprint` holds the call's `streamKind`: undefined if it has no stream.
 */
const isCompatible = (target: Target, { fingerprint, streamKind }: Endpoint): boolean =>
  target.fingerprint === fingerprint ||
  target.fingerprint === streamKind ||
  JsonResult.isAskedBy(target, fingerprint)

/** The caller reads this error, so `ours` is the caller's side. */
const mismatchError = (
  { fingerprint: theirs, streamKind, name }: Endpoint,
  { fingerprint, mode }: Target
) =>
  mode === "typed" || mode === "compact"
    ? new VersionMismatch({ what: `the schema of ${name}`, ours: fingerprint ?? "none", theirs })
    : schemaMismatch(name, {
        path: "the kind",
        caller: describeStreamKind(fingerprint),
        node: describeStreamKind(streamKind)
      })

/** The services that are advertised: all except those restricted to nodes. */
export const advertisedEndpoints = (endpoints: ReadonlyMap<string, Endpoint>) =>
  Array.from(endpoints.values()).filter(({ options }) => callersOf(options) !== "nodes")

const toRpcError = (
  decision: Exclude<Decision, { readonly _tag: "Accepted" }>,
  head: RequestHead,
  node: string,
  state: Admission.State
): RpcError => {
  if (decision._tag === "Overloaded") return new Overloaded(decision)
  switch (decision.reason) {
    case "Draining":
      return new Draining({ node })
    case "NotReady":
      return new NotReady({ node, state: state.mode })
    case "BodyTooLarge":
      return new BodyTooLarge({ bytes: head.size, maxBytes: decision.maxBytes })
    case "DeadlineExceeded":
      return deadlineError(head, { started: false })
  }
}

/** Such a service is for nodes only by the node's option `database`. A backup has callers of its own. */
const isOfDatabase = ({ options }: Endpoint) =>
  options.access === "database" && callersOf(options) === "clients"

export const closedDatabase = `this caller may not use the database directly; an application calls a query or a mutation. Give the command line the cloud key in DISTRI_KEY, and a script also Client.layer({ operator: true }). To let the client key web use all documents, give the nodes the option database: (caller) => caller._tag === "Client" && caller.name === "web"`
