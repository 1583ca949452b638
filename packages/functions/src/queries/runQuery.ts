/** Runs the handler of a query: for one call, or inside another query or a mutation. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { equals } from "effect/Equal"
import * as Random from "effect/Random"
import type { State } from "@distri/store/state/State"
import { Database } from "@distri/database/node/Database"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { inQuery, Isolation } from "@distri/rpc/calls/isolation"
import { Acting, type Actor, CurrentPlace, withoutActor } from "@distri/rpc/request/Actor"
import { hasSessionEnded } from "@distri/rpc/request/denial"
import { withoutSlip, withYes } from "@distri/rpc/server/results"
import { sinkIn, subjectOf, withSubject } from "@distri/rpc/request/FailureSink"
import { CurrentRequest, redirect } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { UserActor } from "../access/actors.ts"
import * as Policies from "../access/policies.ts"
import { DbRead } from "../DbRead.ts"
import { type Definition, definitionKey, Runner, type Serve } from "../definition.ts"
import { fresh, type FreshUser, freshUser } from "../access/fresh.ts"
import { checkResult } from "../files/access.ts"
import { Withheld } from "../forSchema.ts"
import * as Limits from "../limits.ts"
import { type Owner, ownRun } from "../run/ownRun.ts"
import { trackForks } from "../run/plainForks.ts"
import { makeDbRead } from "../run/reads.ts"
import { type Reader, readerOf } from "./reader.ts"
import { WatchQuery, withoutRandom, withoutTime } from "./timeless.ts"

/** Takes time and random numbers out of the context of a Layer. */
const timeless = (context: Context.Context<never>) =>
  withoutActor(Tracing.withoutSpan(context)).pipe(
    Context.add(Isolation, inQuery),
    Context.add(
      Withheld,
      Context.add(
        Context.make(Clock.Clock, Context.get(context, Clock.Clock)),
        Random.Random,
        Context.get(context, Random.Random)
      )
    ),
    Context.add(Clock.Clock, withoutTime(Context.get(context, Clock.Clock))),
    Context.add(Random.Random, withoutRandom)
  )

const withChecks = (definition: Definition, context: Context.Context<never>): Definition => {
  const { guard, handler, service } = definition
  // A program may build its node where a user is provided. No run may take that one for its own.
  const { user } = Service.optionsOf(service)
  return {
    ...definition,
    context: user ? Context.omit(user)(context) : context,
    guard:
      guard && ((payload) => withYes(service, guard(payload) as Effect.Effect<unknown, unknown>)),
    handler: (payload) => withoutSlip(service, "the handler", handler(payload))
  }
}

interface NodeQueries {
  readonly host: FunctionHost
  /** By the key of their service. Each context has this service, so that a query can run another. */
  readonly definitions: ReadonlyMap<string, Definition>
  /** The services that the node offers, by name. Only these have the middleware of their groups. */
  readonly offered: ReadonlyMap<string, Service.Any>
  readonly policies: Policies.Policies
}

/** The name of the query that was called or subscribed to, or of the consumer, also inside the queries that it runs. */
export const Outermost = Context.Service<string>("@distri/core/functions/Outermost")

/** The queries whose layers a node was given, also those that it does not offer. */
export class Queries extends Context.Service<Queries, NodeQueries>()(
  "@distri/core/functions/Queries"
) {
  static readonly make = Effect.fnUntraced(function* (offered: NodeQueries["offered"]) {
    const runner = yield* Runner
    const host = (yield* Database).host!
    const definitions = new Map<string, Definition>()
    const ofNode = yield* Effect.context<never>()
    const queries = { host, definitions, offered, policies: new Map() as Policies.Policies }
    const confine = (context: Context.Context<never>, name: string) =>
      timeless(trackForks(sinkIn(ofNode).attach(context))).pipe(
        Context.add(Runner, runner),
        Context.add(Queries, queries),
        Context.add(Outermost, name),
        // Effect copies a context after every few additions. Here that happens once, and not in each run.
        ({ mapUnsafe }) => Context.makeUnsafe<never>(mapUnsafe)
      )
    for (const [key, registration] of ofNode.mapUnsafe) {
      const recorded: Definition | undefined = registration?.handler?.[definitionKey]
      if (recorded === undefined || Service.optionsOf(recorded.service).kind !== "query") continue
      const name = recorded.service._tag
      const context = Context.get(ofNode, WatchQuery)(confine(recorded.context, name), name)
      definitions.set(key, withChecks(recorded, context))
    }
    queries.policies = Policies.make(ofNode, confine)
    Policies.requireLookups(queries.policies, offered.values())
    return queries
  })
}

/** Runs the guard and the handler in the contexts that they have in a live query. */
const run = (
  { guard, handler }: Definition,
  context: Context.Context<never>,
  { actor, addTo }: FreshUser,
  payload: () => unknown
) => {
  const shared = actor ? Context.add(context, Acting, actor) : context
  const first = Effect.setContext((guard ?? handler)(payload()), addTo(shared))
  const all = guard ? Effect.andThen(first, Effect.setContext(handler(payload()), shared)) : first
  return actor ? Effect.setContext(actor.admit(all), context) : all
}

/** Runs what `begin` makes of a reader of `state`. */
export const readAt = (
  owner: Owner,
  state: State,
  begin: (reader: DbRead["Service"]) => Effect.Effect<unknown, unknown>,
  onRead?: Parameters<typeof makeDbRead>[3]
) => {
  const { host } = owner
  let reader: Reader
  const result = ownRun(owner, (own) =>
    begin(makeDbRead(own, (reader = readerOf(host, state, own.meter)), undefined, onRead))
  )
  return host.isExternal
    ? Effect.flatMap(Effect.exit(result), (exit) => reader.redirected() ?? exit)
    : result
}

export const serve: Serve = ({ consistency = "linearizable", service }, payload, { context }) => {
  const { definitions, host, policies } = Context.getUnsafe(context, Queries)
  const definition = definitions.get(service.key)!
  const user = freshUser(service, context, policies)
  const payloads = fresh(service.payloadSchema, payload)
  const subject = () => subjectOf(Context.get(context, CurrentRequest))
  const files = checkResult(service, payload)
  const begin = (reader: DbRead["Service"]) =>
    run(
      definition,
      Context.add(definition.context, DbRead, withSubject(reader, subject)),
      user,
      payloads
    )
  const runAt = (state: State) => {
    const owner = { host, name: service._tag, takesTurns: true }
    const result = readAt(owner, state, begin, files?.onRead)
    return files ? Effect.tap(result, files.check) : result
  }
  const runWhen = (found: typeof host.latest) =>
    Effect.matchEffect(found, { onFailure: ({ message }) => redirect(message), onSuccess: runAt })
  const state = host.stateNow({ consistency }, Context.get(context, CurrentRequest))
  if (consistency !== "session") return state ? runAt(state) : runWhen(host.latest)
  const result = state
    ? runAt(state)
    : runWhen(host.stateFor({ consistency, timeout: "5 seconds" }))
  if (user.actor === undefined) return result
  // This node may not have heard of the login yet.
  return Effect.flatMap(Effect.exit(result), (exit) =>
    hasSessionEnded(exit) ? runWhen(host.latest) : exit
  )
}

const Depth = Context.Reference("@distri/core/functions/Depth", { defaultValue: () => 0 })

/** Runs a query with the reader of the calling handler, so that its reads count as that handler's. */
export const runNested = (service: Service.Any, payload: unknown) =>
  Effect.withFiber(({ context }) => {
    const { _tag: name, key, middlewares } = service
    const reader = Context.getUnsafe(context, DbRead)
    const { definitions, offered, policies } = Context.getUnsafe(context, Queries)
    const definition = definitions.get(key)
    const outermost =
      Context.getOrUndefined(context, Outermost) ?? Context.get(context, CurrentRequest).service!
    const passed = offered.get(outermost)?.middlewares
    const skipsGroup = [...(offered.get(name)?.middlewares ?? [])].some(
      (each) => !passed?.has(each)
    )
    const depth = Context.get(context, Depth) + 1
    if (definition === undefined)
      throw new Error(
        `${name}.run needs its handler: provide ${name}.toLayer(...) to the layer of the node (in an App: handlers)`
      )
    if (skipsGroup || middlewares.size + definition.service.middlewares.size > 0)
      throw new Error(
        `${name}.run would skip the middleware of ${name}; let both handlers call one function instead`
      )
    const { cure, max } = Limits.depth
    if (depth > max) throw new Error(`queries may run queries only ${max} levels deep; ${cure}`)
    reader.meter?.note(Limits.depth, depth)
    const { acting, user } = actorOfNested(service, context, policies)
    if (acting instanceof UserActor && !acting.policy.fits(acting.user()))
      return Policies.denyMisfit()
    const shared = definition.context.pipe(
      Context.add(Acting, acting),
      Context.add(CurrentPlace, Context.get(context, CurrentPlace)),
      Context.add(DbRead, reader),
      Context.add(Depth, depth),
      Context.add(Outermost, outermost)
    )
    return run(definition, shared, user, () => payload)
  })

/** A nested query acts as its caller, or for the user that it is given (AC7). `user` has an actor if that is not admitted yet. */
const actorOfNested = (
  service: Service.Any,
  context: Context.Context<never>,
  policies: Policies.Policies
): { readonly acting: Actor | undefined; readonly user: FreshUser } => {
  const outer = Context.get(context, Acting)
  const { actor, addTo } = freshUser(service, context, policies)
  const { user: kind } = Service.optionsOf(service)
  const given: unknown = kind && Context.getOrUndefined(context, kind)
  if (outer?._tag === "System") {
    const { around = context } = outer
    const isGiven = given !== undefined && !equals(given, Context.getOrUndefined(around, kind!))
    return { acting: isGiven ? actor : outer, user: { addTo } }
  }
  if (outer?._tag === "Named" && outer.kind !== kind?.key) return { acting: outer, user: { addTo } }
  const isAdmitted =
    actor === undefined ||
    actor.is(outer) ||
    Context.get(context, CurrentPlace)?.isBackground ||
    (outer?._tag === "Named" && outer.user === given && outer.lookup !== "due")
  return { acting: actor ?? outer, user: isAdmitted ? { addTo } : { actor, addTo } }
}
