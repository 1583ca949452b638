/** Implements `live`, `subscribe` and `synced` of a client, whose subscriptions are one group. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import * as Tracer from "effect/Tracer"
import { copy } from "@distri/store/value/Copy"
import { guardRead } from "@distri/rpc/calls/isolation"
import type * as Query from "@distri/functions/Query"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { ClientMembers, LiveQueries } from "../protocol/ClientMembers.ts"
import * as LiveGroups from "./LiveGroups.ts"

export type Current = Result.Result<Query.Result<unknown>, unknown>

interface Opened {
  readonly current: () => Current | undefined
  readonly close: () => void
}

type Open = (query: Service.Any, payload: unknown, onChange: Subscriber["onChange"]) => Opened

/**
 * The member `~follow` of a query that is made of several subscriptions (`paged.ts`). It closes `isCurrent` while its
 * result is older than theirs.
 */
export type Follow = (
  open: Open,
  payload: unknown,
  onChange: Subscriber["onChange"],
  isCurrent: Latch.Latch
) => Opened

interface Subscriber {
  readonly query: Service.Any
  readonly onChange: (current: Current) => void
  current: Current | undefined
  /** Open until the first result. */
  span: Tracer.Span | undefined
  hasLeft: boolean
}

export const make = Effect.fnUntraced(function* (client: Pick<ClientMembers, "nodes" | "stream">) {
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const clock = yield* Clock.Clock

  const endSpan = (subscriber: Subscriber, exit: Exit.Exit<unknown, unknown>) => {
    const { span } = subscriber
    subscriber.span = undefined
    if (Exit.isFailure(exit)) span?.attribute("error.type", Tracing.errorTypeOf(exit.cause))
    span?.end(clock.currentTimeNanosUnsafe(), exit)
  }
  const notify = (subscriber: Subscriber) => {
    const { current, hasLeft, onChange, query, span } = subscriber
    if (span !== undefined)
      endSpan(subscriber, Result.isSuccess(current!) ? Exit.void : Exit.fail(current!.failure))
    const called = hasLeft ? Result.void : Result.try(() => onChange(current!))
    if (Result.isFailure(called))
      fork(Effect.logError(`the onChange of a subscription to ${query._tag} threw`, called.failure))
  }
  const pool = yield* ConnectionPool
  const discover = Effect.ignore(pool.connectToAnother(/* exclude */ new Set()))
  const group = (yield* LiveGroups.make(client, { discover }))<Subscriber>((changed, version) => {
    // All results are stored before any subscriber hears of its own, since it may read the others (FN7).
    store(changed, version)
    for (const { owner } of changed) notify(owner)
  })

  const open = (context: Context.Context<never>, subscriber: Subscriber, payload: unknown) => {
    const message = LiveGroups.messageOf(subscriber.query, payload, context)
    const current = () => subscriber.current
    if (!(message instanceof Error)) return { current, close: group.subscribe(message, subscriber) }
    subscriber.current = Result.fail(message)
    notify(subscriber)
    return { current, close: () => {} }
  }

  const composed = new Set<Latch.Latch>()
  const subscribe = Effect.fnUntraced(function* (
    query: Service.Any & { readonly "~follow"?: Follow },
    payload: unknown,
    onChange: Subscriber["onChange"]
  ) {
    if (Service.optionsOf(query).kind !== "query")
      throw new TypeError(`${query._tag} cannot be live, because Query.make did not make it`)
    const context = yield* guardRead(Effect.context<never>(), "a subscription")
    const span = Tracing.spanOf(context) && (yield* startSpan(query._tag))
    const traced = span ? Context.add(context, Tracer.ParentSpan, span) : context
    const subscriber = subscriberOf(query, onChange, span)
    const follow = query["~follow"]
    const start = () => {
      if (!follow) return open(traced, subscriber, payload)
      const openPart: Open = (part, its, onPart) => open(traced, subscriberOf(part, onPart), its)
      const show = (current: Current) => notify(Object.assign(subscriber, { current }))
      return compose(composed, (isCurrent) => follow(openPart, payload, show, isCurrent))
    }
    const { current } = yield* Effect.acquireRelease(Effect.sync(start), ({ close }) =>
      Effect.sync(() => {
        subscriber.hasLeft = true
        endSpan(subscriber, Exit.interrupt())
        close()
      })
    )
    return { current }
  })

  return {
    subscribe,
    live: (query: Service.Any, payload: unknown) =>
      LiveGroups.latest((emit) => subscribe(query, payload, emit)),
    synced: Effect.callback<void>((resume) =>
      Effect.sync(group.sync(() => resume(caughtUp(composed))))
    )
  } as unknown as LiveQueries
})

/** Keeps its latch in `all` until it is closed. */
const compose = (all: Set<Latch.Latch>, start: (isCurrent: Latch.Latch) => Opened): Opened => {
  const isCurrent = Latch.makeUnsafe(false)
  const { close, current } = start(isCurrent)
  all.add(isCurrent)
  return { current, close: () => (close(), all.delete(isCurrent), isCurrent.openUnsafe()) }
}

/** The yield lets a loop over `live` take the result that has ended the wait. */
const caughtUp = (all: ReadonlySet<Latch.Latch>) =>
  all.size === 0
    ? Effect.void
    : Effect.andThen(
        Effect.forEach([...all], (each) => (all.has(each) ? each.await : Effect.void)),
        Effect.yieldNow
      )

const subscriberOf = (
  query: Service.Any,
  onChange: Subscriber["onChange"],
  span?: Tracer.Span
): Subscriber => ({ query, onChange, current: undefined, span, hasLeft: false })

const startSpan = (query: string) =>
  Effect.makeSpan(query, { kind: "client", attributes: Tracing.rpcAttributes(query) })

/** Each subscriber gets a value of its own. A copy is cheaper than decoding again, but only plain data has one. */
const store: LiveGroups.OnChange<Subscriber> = (changed, version) => {
  const decodedFor = new Map<LiveGroups.Answer, Subscriber>()
  for (const { answer, owner } of changed) {
    const other = decodedFor.get(answer)
    const shared = other?.query === owner.query ? Result.getOrUndefined(other.current!) : undefined
    const copied = copy(shared)
    owner.current =
      copied !== shared
        ? Result.succeed(copied!)
        : Result.map(LiveGroups.decode(owner.query, answer), (value) => ({ value, version }))
    decodedFor.set(answer, owner)
  }
}
