/** Names the work that shares a node's thread (`timeshare.ts`): for whom it runs, and which handler. */
import * as Context from "effect/Context"
import type { Identity } from "../request/Access.ts"
import { Acting, CurrentPlace } from "../request/Actor.ts"
import * as Party from "../request/Party.ts"
import { type Admitted, CurrentRequest, type Request } from "../request/RequestContext.ts"
import type { Timeshare } from "./timeshare.ts"

/** A node provides it to its database and its server. */
export const CurrentTimeshare = Context.Service<Timeshare>("@distri/core/rpc/Timeshare")

/** One call, one live run, or one piece of background work. */
export class Task {
  /** A user or an address (`Party.ts`), or else a caller, or `background`. */
  readonly party: string
  readonly service: string
  /** The time for which it has had the thread. */
  ms = 0
  /** When its last run in a slot began, and how long that run's work so far takes on a fast CPU (FN68). */
  slotSinceMs = -Infinity
  slotWorkMs = 0
  /** How many of its fibers wait for the thread. */
  waiting = 0
  /**
   * Whether it waits while its party is heavy, although the thread is free. Only a user does: an address or a key may
   * stand for thousands.
   */
  mayRest: boolean
  /** Under whom the account lists its time. That of background work goes to the user as whom it has last acted. */
  account: string

  constructor(party: string, service: string) {
    this.party = party
    this.service = service
    this.mayRest = isUser(party)
    this.account = party
  }

  /** Without a user, its time is that of background work again. */
  actAs(user: unknown): this {
    const { id } = Object(user)
    if (this.party === background)
      this.account = typeof id === "string" ? `${background} for ${Party.ofUser(id)}` : background
    return this
  }
}

export const isUser = (party: string): boolean => party.startsWith("user ")

export const isVisitor = (party: string): boolean => isUser(party) || party.startsWith("address ")

/** The party of jobs, consumers and Distri's own work. */
export const background = "background work"

/** Stands in for the party of a request that names none. */
export const partyOfCaller = (identity: Identity): string => {
  if (identity._tag === "Client") return `the key ${identity.name}`
  if (identity._tag === "Node") return background
  return identity._tag === "Cloud" ? "the cloud key" : "callers without a key"
}

type WithTask = Admitted & { task?: Task }

/** Kept in `admitted`, which every copy of the request has. */
export const setTask = ({ admitted }: Request, task: Task): void => {
  if (admitted !== undefined) (admitted as WithTask).task = task
}

/** For a context that has no request, as that of a query. */
export const CurrentTask = Context.Service<Task>("@distri/core/rpc/CurrentTask")

/** The task of the request that runs in `context`, or else a new one in the background. */
export const taskIn = (context: Context.Context<never>, name = "Distri"): Task =>
  (Context.get(context, CurrentRequest).admitted as WithTask | undefined)?.task ??
  Context.getOrUndefined(context, CurrentTask) ??
  new Task(background, Context.get(context, CurrentPlace)?.name ?? name).actAs(userIn(context))

const userIn = (context: Context.Context<never>) => {
  const actor = Context.get(context, Acting)
  return actor?._tag === "Named" ? actor.user : undefined
}
