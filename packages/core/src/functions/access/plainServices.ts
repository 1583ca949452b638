/** Lookups and rules for the code of a request that has no `db`: a plain handler, or the middleware of a query (AC2, AC8). */
import * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import * as Parts from "../../rpc/codec/Parts.ts"
import type { UserCheck } from "../../rpc/internal/intercept.ts"
import { Acting } from "../../rpc/Policy.ts"
import { Redirect, redirect } from "../../rpc/RequestContext.ts"
import * as Service from "../../rpc/Service.ts"
import { DbRead } from "../DbRead.ts"
import { freshUser } from "../internal/fresh.ts"
import { type Queries, readAt } from "../internal/runQuery.ts"
import type { Policies } from "./policies.ts"

const streamCheckMs = 1000

export const userCheck =
  ({ host, offered, policies }: Queries["Service"]): UserCheck =>
  (service) => {
    const { kind, user } = Service.optionsOf(service)
    // The built-in services have the option `database`.
    if (user === undefined && !offered.has(service._tag)) return undefined
    // A middleware may answer in the place of a query. A mutation must first look for the outcome of its key.
    if (kind === "mutation" || (kind === "query" && service.middlewares.size === 0))
      return undefined
    const hasLookup = Boolean(user && policies.get(user.key)?.lookups.length)
    if (!hasLookup && host.ruled.size === 0) return undefined
    const direct = Effect.provideService(Acting, { refuse: refuser(service._tag, host.ruled) })
    return hasLookup ? (handler) => afterLookup(host, policies, service, direct(handler)) : direct
  }

const afterLookup = (
  host: FunctionHost,
  policies: Policies,
  service: Service.Any,
  handler: Effect.Effect<unknown, unknown>
) =>
  Effect.withFiber(({ context }) => {
    const actor = freshUser(service, context, policies).actor!
    if (actor.user() === undefined) return handler
    let checked: number | undefined
    const check = (state: State) =>
      Effect.map(
        readAt(host, state, service._tag, (reader) =>
          Effect.provideService(actor.admit(Effect.void), DbRead, reader)
        ),
        () => void (checked = state.index)
      )
    const latest = host.latest.pipe(Effect.catch(({ message }) => redirect(message)))
    const first = Effect.flatMap(latest, check)
    const { input, output } = Parts.of(service)
    if (input === undefined && output === undefined) return Effect.andThen(first, handler)
    // An outage of an engine ends no stream.
    const again = Effect.suspend(() =>
      host.current().index === checked ? Effect.void : check(host.current())
    ).pipe(
      Effect.ignore,
      Effect.catchDefect((defect) =>
        defect instanceof Redirect ? Effect.void : Effect.die(defect)
      )
    )
    return Effect.andThen(
      first,
      Effect.raceFirst(handler, Effect.forever(Effect.delay(again, streamCheckMs)))
    )
  })

const refuser = (name: string, ruled: ReadonlySet<string>) => (subject: unknown) => {
  const collection = collectionsOf(subject).find((each) => ruled.has(each))
  if (collection === undefined) return undefined
  return Effect.die(
    new Error(
      `${name} uses ${collection} through a client or a database, which would skip its rules; call a query or a mutation, or wrap the code in asSystem(...)`
    )
  )
}

/** Of a name, a read, a write, a batch, or a step of a transaction. */
const collectionsOf = (subject: unknown): ReadonlyArray<string> => {
  if (typeof subject !== "object") return typeof subject === "string" ? [subject] : []
  const { collection, operations, read, reads, write } = Object(subject)
  return [collection, operations, read, reads, write].flat().flatMap(collectionsOf)
}
