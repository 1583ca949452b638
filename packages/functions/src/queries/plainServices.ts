/** Lookups and rules for code that has no `db`: a plain handler, middleware, a read through a client (AC2, AC8). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { type Gate, lacksUser, type Visible } from "@distri/database/caller/Gate"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { Acting, CurrentPlace, type Named } from "@distri/rpc/request/Actor"
import * as Parts from "@distri/rpc/codec/values/Parts"
import type { UserCheck } from "@distri/rpc/server/intercept"
import { Redirect, redirect } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { type Source, sourceOf } from "../stored/scan.ts"
import { upgradesFor } from "../stored/upgraded.ts"
import { DbRead } from "../DbRead.ts"
import { freshUser } from "../access/fresh.ts"
import { type Queries, readAt } from "./runQuery.ts"
import { kindOf, restrictionFor } from "../access/actors.ts"
import type { Policies } from "../access/policies.ts"

const streamCheckMs = 1000

export const userCheck =
  ({ host, offered, policies }: Queries["Service"]): UserCheck =>
  (service, isRecheck) => {
    const { kind, user } = Service.optionsOf(service)
    // The built-in services have the option `database`.
    if (user === undefined && !offered.has(service._tag)) return undefined
    // A query or a mutation sets its actor in each run.
    if (kind !== undefined && service.middlewares.size === 0) return undefined
    // A middleware may answer in the place of a query. A mutation must first look for the outcome of its key.
    const looksUp = kind !== "mutation" && Boolean(user && policies.get(user.key)?.lookups.length)
    if (!looksUp || isRecheck) return host.gate.isGuarding ? asCaller(service, "due") : undefined
    const acting = asCaller(service, "passed")
    return (handler) => afterLookup(host, policies, service, acting(handler))
  }

const asCaller = (service: Service.Any, lookup: Named["lookup"]) => {
  const { user } = Service.optionsOf(service)
  const place = { name: service._tag, isBackground: false }
  return (handler: Effect.Effect<unknown, unknown>) =>
    Effect.updateContext(handler, (context: Context.Context<never>) => {
      const caller: unknown = user && Context.getOrUndefined(context, user)
      const actor = user && ({ _tag: "Named", kind: user.key, user: caller, lookup } as const)
      return Context.add(Context.add(context, CurrentPlace, place), Acting, actor)
    })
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
        readAt({ host, name: service._tag, takesTurns: true }, state, (reader) =>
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

/** The rule runs on the latest state, and the read that it narrows follows at once. */
export const visibleTo =
  ({ host, policies }: Queries["Service"]): Gate["visibleTo"] =>
  (actor, collection, place) =>
    Effect.flatMap(
      host.latest,
      (state) =>
        readAt({ host, name: place.name }, state, (reader) => {
          const computing =
            restrictionFor(actor, policies, collection, "read", reader) ??
            Effect.die(lacksUser(place, collection, "read", kindOf(actor)))
          const definition = [...policies.values()]
            .map(({ rules }) => rules.get(collection)?.definition)
            .find(Boolean)
          return Effect.tap(computing, ({ filter }) =>
            refuseOutdated(sourceOf(host, state), definition, filter, place.name)
          )
        }) as Effect.Effect<Visible>
    )

/** A client reads the stored documents, and in those a rule could show what it hides in the upgraded ones (DB71). */
const refuseOutdated = (source: Source, definition: Any | undefined, filter: Fields, who: string) =>
  Effect.flatMap(
    definition ? upgradesFor(source, definition, { filter, paths: [] }) : Effect.undefined,
    (upgrades) =>
      upgrades === undefined
        ? Effect.void
        : Effect.die(
            new Error(
              `${who} reads ${definition!.collection} through a client, and its rule tests a field that some documents get only from an upgrade or a default; use db in a query, or run "distri migrate"`
            )
          )
  )
