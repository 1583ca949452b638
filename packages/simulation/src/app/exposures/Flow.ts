/** The work that a check follows data through, and the places where data leaves it. */
import * as Service from "@distri/rpc/service/Service"
import type { Caller } from "@distri/functions/node/Inspection"
import type { State } from "@distri/store/state/State"
import type { Leaf, Located } from "./documents.ts"
import type { Trace, Use } from "./Trace.ts"

/** A call or a cron run, or a job, an event or a workflow that stems from one. */
export interface Flow {
  /** That of the service or the cron job. */
  readonly name: string
  readonly trace?: Trace
  readonly parent?: Flow
  /** The values in its own payload. */
  readonly given: ReadonlyArray<Leaf>
  /** The database when the first of its ancestors began. */
  readonly state: State
  /** Without those of its ancestors; see `usesOf`. */
  readonly uses: Array<Use>
  /** Where its payload was passed on, such as "the payload of mails.offer". */
  readonly place?: string
  /** Of a job or a consumer: what runs it, such as "the handler of the queue mails". */
  readonly work?: string
  /** A workflow and its work are not held to the rules of the caller, so their uses stay out of the trace. */
  readonly isInWorkflow?: boolean
}

/** Values that leave a flow. */
export interface Output {
  readonly flow: Flow
  readonly kind: "answer" | "write" | "payload" | "request"
  /** Such as "a request to example.com". */
  readonly place: string
  readonly leaves: ReadonlyArray<Leaf>
  readonly state: State
  readonly written?: Located
}

/** The flow and its ancestors, the oldest first. */
export const lineageOf = (flow: Flow): ReadonlyArray<Flow> =>
  flow.parent ? [...lineageOf(flow.parent), flow] : [flow]

/** All calls of `db` whose results may have reached the flow. */
export const usesOf = (flow: Flow): ReadonlyArray<Use> =>
  lineageOf(flow).flatMap(({ uses }) => uses)

export const callerOf = ({ request: { service, user } }: Trace): Caller => ({
  kind: Service.optionsOf(service).user?.key,
  user
})

/** The name under which the work of a cron job is reported. */
export const isCronJob = (name: string): boolean => name.startsWith("the cron job ")
