/**
 * Hands defects, refusals and log lines to the node in whose context they arise, which keeps the last of them
 * (`features/monitoring/failures`). Outside a node, as in a peer or a gateway of its own, all of this does nothing.
 *
 * Nothing here is an effect, so that a call that succeeds takes no step more.
 */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import type { Claims } from "./Claims.ts"
import type { Admitted, Request } from "./RequestContext.ts"

/** The work that has failed. Only `service` and the user's id are kept. The other values are masked in its texts. */
export interface Subject extends Claims {
  readonly service?: string | undefined
  readonly party?: string | undefined
  readonly payload?: unknown
  readonly payloadJson?: string | undefined
}

export interface Defect extends Subject {
  readonly cause: Cause.Cause<unknown>
  /** What the caller is told. The entry of a defect that has one shows the cause in place of the log line. */
  readonly reference?: string | undefined
}

/** An `RpcError`, or one like it. */
export interface Refusal {
  readonly _tag: string
  readonly message: string
}

export interface FailureSink {
  readonly defect: (line: string, defect: Defect) => void
  readonly refusal: (error: Refusal, subject: Subject) => void
  /** Adds this sink to a context that was built outside the node, and keeps what is logged in it. */
  readonly attach: <R>(context: Context.Context<R>) => Context.Context<R>
}

/** `CloudNode.layer` provides it, beside the services in its type. */
export const FailureSink = Context.Reference<FailureSink>("@distri/core/rpc/FailureSink", {
  defaultValue: () => ({ defect: () => {}, refusal: () => {}, attach: (context) => context })
})

export const sinkIn = (context: Context.Context<never>): FailureSink =>
  Context.get(context, FailureSink)

/** Keeps a defect of the running fiber, whatever the log level. Returns `line`, which is not kept again when logged. */
export const keepDefect = (line: string, defect: Defect): string => {
  Fiber.getCurrent()?.getRef(FailureSink).defect(line, defect)
  return line
}

type WithPayload = Admitted & { payload?: unknown }

/** Kept in `admitted`, which every copy of the request has. */
export const notePayload = ({ admitted }: Request, payload: unknown): void => {
  if (admitted !== undefined) (admitted as WithPayload).payload = payload
}

export const subjectOf = ({ admitted, headers, party, service, user }: Request): Subject => ({
  service,
  user,
  headers,
  party,
  payload: (admitted as WithPayload | undefined)?.payload
})

const subjectKey = Symbol("subject")
type WithSubject = { [subjectKey]?: () => Subject }

/** The context of a query has no request. Its reader is made for one run, so that says whose lines are logged. */
export const withSubject = <Reader extends object>(
  reader: Reader,
  subject: () => Subject
): Reader => {
  const noted: Reader & WithSubject = reader
  noted[subjectKey] = subject
  return reader
}

export const subjectOn = (reader: object | undefined): Subject | undefined =>
  (reader as WithSubject | undefined)?.[subjectKey]?.()
