/**
 * Takes a request by its head: checks what only the router knows (name, caller, schema), then asks
 * the machine.
 */
import type * as Effect from "effect/Effect"
import { type Asking, type Callers, refusalOf } from "../Access.ts"
import { schemaMismatch } from "../codec/Compatibility.ts"
import type { Endpoint } from "../Endpoint.ts"
import { describeFlow } from "../codec/Parts.ts"
import * as Admission from "../pure/Admission.ts"
import { callersOf } from "../Service.ts"
import {
  BodyTooLarge,
  Draining,
  NotAuthorized,
  NotReady,
  Overloaded,
  type Refusal,
  ServiceNotFound,
  VersionMismatch
} from "../RpcError.ts"
import type { RequestHead, Target } from "../Wire.ts"
import { expired, type Open, type RequestTable, type Respond } from "./requestTable.ts"

export interface Caller extends Asking {
  /** Names the connection; each has a limit of requests in flight. */
  readonly connection: number
  /** Ends it at once. */
  readonly disconnect?: Effect.Effect<void>
}

/** The id of a request that was taken, or why it was not. */
export type Arrive = (
  caller: Caller,
  head: RequestHead,
  respond: Respond,
  open?: Open
) =>
  | { readonly id: number; readonly arrivedMs?: number }
  | { readonly refusal: Refusal; readonly body?: Uint8Array }

/** The longest deadline of any call: 10 minutes. */
const remainingMaxMs = 600_000

/** A refusal names this many services, so that it stays small, */
const offeredMax = 50
/** and has this many characters of what a rule says. */
const reasonMaxLength = 2000

export const make = (options: {
  readonly node: string
  readonly state: Admission.State
  readonly endpoints: ReadonlyMap<string, Endpoint>
  readonly callers: (endpoint: Endpoint) => Callers
  /** Hears of a rule that is broken. */
  readonly broken: (service: string, defect: unknown) => void
  readonly table: RequestTable
  readonly nowMs: () => number
  readonly pressure: () => { readonly heapRatio: number; readonly eventLoopP99Ms: number }
}): { readonly arrive: Arrive; readonly mayCall: (service: string, caller: Asking) => boolean } => {
  const { broken, callers, endpoints, node, nowMs, pressure, state, table } = options
  let lastId = 0
  const refuse = (refusal: Refusal) => {
    Admission.refused(state, refusal._tag)
    return { refusal }
  }
  const notAuthorized = (endpoint: Endpoint, caller: Asking): string | undefined => {
    try {
      return refusalOf(callers(endpoint), caller)?.slice(0, reasonMaxLength)
    } catch (defect) {
      broken(endpoint.name, defect)
      return "its rule for callers is broken; the log of the node says how"
    }
  }
  const mayCall = (service: string, caller: Asking) => {
    const endpoint = endpoints.get(service)
    return endpoint !== undefined && notAuthorized(endpoint, caller) === undefined
  }
  const arrive: Arrive = (caller, head, respond, open) => {
    const { fingerprint: theirs, mode, service } = head.target
    const endpoint = endpoints.get(service)
    if (endpoint === undefined) {
      const names = offered(endpoints)
        .filter((endpoint) => notAuthorized(endpoint, caller) === undefined)
        .map(({ name }) => name)
        .slice(0, offeredMax)
      return refuse(new ServiceNotFound({ service, offered: names }))
    }
    const reason = notAuthorized(endpoint, caller)
    if (reason !== undefined) return refuse(new NotAuthorized({ service, reason }))
    if (theirs !== endpoint.fingerprint && theirs !== endpoint.flow) {
      const refused = refuse(mismatch(endpoint, head.target))
      return mode === "compact" ? { ...refused, body: endpoint.shape() } : refused
    }
    const id = ++lastId
    const arrivedMs = nowMs()
    // A stream has no deadline: its caller limits the time between items.
    const remainingMs = endpoint.flow ? Infinity : Math.min(head.remainingMs, remainingMaxMs)
    const verdict = Admission.arrive(state, {
      id,
      connection: caller.connection,
      service,
      bytes: head.size,
      trusted: caller.identity._tag === "Node",
      remainingMs,
      nowMs: arrivedMs,
      ...pressure()
    })
    if (verdict._tag !== "Accepted") return { refusal: toRefusal(verdict, head, node, state) }
    const deadlineMs = arrivedMs + remainingMs
    table.add(id, { endpoint, caller, head, respond, open, deadlineMs })
    return { id, arrivedMs }
  }
  return { arrive, mayCall }
}

const mismatch = ({ fingerprint: ours, flow, name }: Endpoint, { fingerprint, mode }: Target) =>
  mode === "typed" || mode === "compact"
    ? new VersionMismatch({ what: `the schema of ${name}`, ours, theirs: fingerprint ?? "none" })
    : schemaMismatch(name, {
        path: "the kind",
        caller: describeFlow(fingerprint),
        node: describeFlow(flow)
      })

/** The services that are not only for nodes. */
export const offered = (endpoints: ReadonlyMap<string, Endpoint>) =>
  Array.from(endpoints.values()).filter(({ traits }) => callersOf(traits) !== "nodes")

const toRefusal = (
  verdict: Exclude<Admission.Verdict, { readonly _tag: "Accepted" }>,
  head: RequestHead,
  node: string,
  state: Admission.State
): Refusal => {
  if (verdict._tag === "Overloaded") return new Overloaded(verdict)
  switch (verdict.why) {
    case "Draining":
      return new Draining({ node })
    case "NotReady":
      return new NotReady({ node, state: state.mode })
    case "BodyTooLarge":
      return new BodyTooLarge({ bytes: head.size, maxBytes: bodyMaxOf(state, head.target.service) })
    case "DeadlineExceeded":
      return expired(head, false)
  }
}

const bodyMaxOf = ({ lanes, limits }: Admission.State, service: string) =>
  Math.min(limits.bodyBytesMax, lanes.get(service)?.bodyBytesMax ?? Infinity)
