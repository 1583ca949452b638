/**
 * Fails a query that reads the platform's clock or random numbers, because its live results become stale (FN64).
 * Effect's `Clock` and `Random` are defects in a query (`timeless.ts`), but globals such as `Date.now` bypass them.
 *
 * A process wraps these globals while it has a node with queries. The current fiber identifies the query,
 * and the stack trace shows whether the application made the call.
 */
/* oxlint-disable eslint/no-restricted-globals, eslint/no-restricted-properties -- the globals that a query would read */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { callSitesOf, placeOf } from "@distri/rpc/base/callSites"
import { OnImpureCall, Withheld } from "../forSchema.ts"
import { findApplicationCall } from "../pure/applicationCall.ts"
import { WatchQuery } from "./timeless.ts"

type Kind = "time" | "random"

const advice: Record<Kind, string> = {
  time: "A live query does not rerun when time passes, so its result becomes stale. Pass a rounded time in the payload, or let documents expire. To measure a duration, use performance.now()",
  random:
    "Its result then differs between runs on the same data. Pass a seed in the payload, or store the random value in a mutation"
}

/** These read the time only to return it. Another package may need it for a cache or a metric. */
const passesOn = /^(effect|dayjs|luxon|moment(-timezone)?|date-fns(-tz)?|uuid|nanoid)$/

/**
 * Provide it to a node. A call throws, unless its value may well stay out of the result: then `report` gets it, once for
 * each query and function. Requires `watchGlobals`.
 *
 * @internal
 */
export const layer = (report: Report): Layer.Layer<never> =>
  Layer.sync(WatchQuery, () => makeWatch(report))

type Report = (query: string, text: string) => void

/** The nodes of one process share the wrapped globals, and may stop in any order. */
const shared = { users: 0, restore: () => {} }

/** Like `layer`, but logs the reports, and wraps the globals itself. `sync` is `syncBuiltinESMExports`. @internal */
export const layerWithGlobals = (nodeCrypto: object, sync: () => void): Layer.Layer<never> =>
  Layer.effect(
    WatchQuery,
    Effect.gen(function* () {
      const fork = Effect.runForkWith(yield* Effect.context<never>())
      const watch = makeWatch((_query, text) => fork(Effect.logWarning(text)))
      let isUser = false
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          if (!isUser || --shared.users > 0) return
          shared.restore()
          sync()
        })
      )
      return (context, query) => {
        if (!isUser && shared.users++ === 0) {
          shared.restore = watchGlobals(nodeCrypto)
          sync()
        }
        isUser = true
        return watch(context, query)
      }
    })
  )

/** A stack trace costs more than a query. So after this many calls by loggers and tracers, only some are examined. */
const [harmlessMax, sampleEvery] = [1000, 97]

const makeWatch = (report: Report) => (context: Context.Context<never>, query: string) => {
  const reported = new Set<string>()
  const harmless = new Map<string, number>()
  const onCall = (name: string, kind: Kind) => {
    if (reported.has(name)) return
    const count = (harmless.get(name) ?? 0) + 1
    harmless.set(name, count)
    if (count > harmlessMax && count % sampleEvery !== 0) return
    const call = findApplicationCall(currentCallSites())
    if (call === undefined) return
    harmless.set(name, -Infinity)
    const { library, site } = call
    const through = library === undefined ? "" : ` through ${library}`
    const text = `the query ${query} calls ${name}${through} at ${placeOf(site)}. ${advice[kind]}`
    if (name !== "performance.now()" && (library === undefined || passesOn.test(library)))
      throw new Error(text)
    reported.add(name)
    report(query, text)
  }
  const clock = watchClock(Context.get(context, Clock.Clock))
  // A schema's default may read the clock (DB70).
  const withheld = Context.add(Context.get(context, Withheld), OnImpureCall, undefined)
  return context.pipe(
    Context.add(OnImpureCall, onCall),
    Context.add(Clock.Clock, clock),
    Context.add(Withheld, withheld)
  )
}

/**
 * Wraps the globals that read the time or random numbers, and returns a function that restores them.
 * `nodeCrypto` is the module `node:crypto`, which this package cannot import.
 *
 * @internal
 */
export const watchGlobals = (nodeCrypto: object): (() => void) => {
  const watchedDate = watchDate(Date)
  const restorers = [
    ...watchMethods(Date, "Date", "time", ["now"]),
    ...watchMethods(Reflect.get(globalThis, "performance"), "performance", "time", ["now"]),
    ...watchMethods(Math, "Math", "random", ["random"]),
    ...watchMethods(Reflect.get(globalThis, "crypto"), "crypto", "random", [
      "getRandomValues",
      "randomUUID"
    ]),
    ...watchMethods(nodeCrypto, "crypto", "random", [
      "randomBytes",
      "randomFillSync",
      "randomInt",
      "randomUUID"
    ]),
    replace(Date.prototype, "constructor", watchedDate),
    replace(globalThis, "Date", watchedDate)
  ]
  return () => restorers.forEach((restore) => restore())
}

/** Not a proxy, which would make each `instanceof Date` of the process thirty times slower. */
const watchDate = (original: DateConstructor): object => {
  function Date(...args: Array<unknown>): unknown {
    if (new.target === undefined) return (noteCall("Date()", "time"), original())
    if (args.length === 0) noteCall("new Date()", "time")
    return Reflect.construct(original, args, new.target)
  }
  Date.prototype = original.prototype
  return Object.setPrototypeOf(Date, original)
}

const noteCall = (name: string, kind: Kind): void =>
  Fiber.getCurrent()?.getRef(OnImpureCall)?.(name, kind)

const watched = <F extends (...args: never) => unknown>(name: string, kind: Kind, original: F): F =>
  new Proxy(original, {
    apply: (target, self, args) => {
      noteCall(name, kind)
      return Reflect.apply(target, self, args)
    }
  })

const watchMethods = (owner: object, name: string, kind: Kind, keys: ReadonlyArray<string>) =>
  keys.map((key) => replace(owner, key, watched(`${name}.${key}()`, kind, Reflect.get(owner, key))))

/** A query's clock allows these methods, because loggers and tracers use them. */
const watchClock = (clock: Clock.Clock): Clock.Clock => ({
  ...clock,
  currentTimeMillisUnsafe: watched(
    "currentTimeMillisUnsafe()",
    "time",
    clock.currentTimeMillisUnsafe
  ),
  currentTimeNanosUnsafe: watched("currentTimeNanosUnsafe()", "time", clock.currentTimeNanosUnsafe)
})

const replace = (owner: object, key: string, value: unknown) => {
  const original = Object.getOwnPropertyDescriptor(owner, key)
  Reflect.defineProperty(owner, key, { value, configurable: true, writable: true })
  return () =>
    original === undefined
      ? Reflect.deleteProperty(owner, key)
      : Reflect.defineProperty(owner, key, original)
}

/** The default of 10 frames may end before the logger that made the call. */
const framesMax = 50

const currentCallSites = () => {
  const limit: unknown = Reflect.get(Error, "stackTraceLimit")
  Reflect.set(Error, "stackTraceLimit", framesMax)
  const trace = new Error()
  Reflect.set(Error, "stackTraceLimit", limit)
  return callSitesOf(trace)
}
