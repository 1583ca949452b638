/**
 * Refuses what would escape a query, a mutation or a transaction (FN13).
 *
 * The types keep `Client` and `Database` out of a handler's requirements, but not a value that it has captured.
 * A write through such a value would take effect on each run, and a read would be neither validated nor
 * followed. So the body runs with `Isolation` in its context, and clients and databases look for it.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { isWrite } from "./serviceNames.ts"

export type Kind = "query" | "mutation" | "transaction"

interface Enclosure {
  /** A transaction clears it at its end, for the fibers that outlive it. */
  readonly kind: Kind | undefined
  /** Without a `kind`: the rule of another package, such as that for the body of a workflow (WF123). */
  readonly refuse?: (action: string) => Effect.Effect<never> | undefined
}

/** What the fiber runs in. */
export const Isolation = Context.Reference<Enclosure>("@distri/core/database/Isolation", {
  defaultValue: () => ({ kind: undefined })
})

export const inQuery = { kind: "query" } as const

export const inMutation = { kind: "mutation" } as const

const consequences: Record<Kind, string> = {
  query: "a query, which may run at any time and follows only the reads of db",
  mutation: "a mutation, which may run several times and commits only what goes through db",
  transaction: "a transaction, which may run several times and commits only what goes through tx"
}

const refuse = (what: string, kind: Kind, cure: string) =>
  Effect.die(new Error(`${what} is refused inside ${consequences[kind]}; ${cure}`))

const curesOfWrite: Record<Kind, string> = {
  query: "write in a mutation",
  mutation: "use db(Collection), or offer, send or start of ClusterDistri",
  transaction: "use tx.collection(Collection), or write after the transaction"
}

/** Jobs and persisted messages are writes too. */
export const guardWrite = <A, E>(write: () => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.withFiber(({ context }) => {
    const enclosure = Context.get(context, Isolation)
    const { kind } = enclosure
    return kind === undefined
      ? (enclosure.refuse?.("write to the database") ?? write())
      : refuse("a write through a client, a database or a queue", kind, curesOfWrite[kind])
  })

/** A transaction may read in any way. */
export const guardRead = <A, E, R>(read: Effect.Effect<A, E, R>, what = "a read") =>
  Effect.withFiber<A, E, R>(({ context }) => {
    const enclosure = Context.get(context, Isolation)
    const { kind } = enclosure
    return kind === undefined || kind === "transaction"
      ? (enclosure.refuse?.("read the database") ?? read)
      : refuse(`${what} through a client or a database`, kind, "use db(Collection)")
  })

/** The refusal of a call from `context`, if any. */
export const refuseCall = (
  context: Context.Context<never>,
  service: string,
  repeat: string
): Effect.Effect<never> | undefined => {
  const enclosure = Context.get(context, Isolation)
  const { kind } = enclosure
  if (kind === undefined)
    return repeat === "pure" ? undefined : enclosure.refuse?.(`call ${service}`)
  const what = `a call of ${service}`
  if (isWrite(service)) return refuse(what, kind, curesOfWrite[kind])
  if (kind === "transaction" || repeat === "pure") return undefined
  if (kind === "query")
    return refuse(what, kind, "use the method run of a query, or call from a plain service")
  return repeat === "read"
    ? undefined
    : refuse(what, kind, "share a function, or offer a job that makes the call")
}
