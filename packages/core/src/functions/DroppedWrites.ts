/**
 * Fails the handler that has forgotten the `yield*` of a write (FN48). `distri dev` and `TestCloud` use it. It takes a
 * stack trace for each write, so production does not. A write outside the handlers that `Witness` shows is only logged.
 *
 * The source at the call says whether the effect is dropped (`pure/fateOfCall.ts`). So neither the outcome of the
 * handler counts, nor the branch that it takes.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import { type CallSite, callSitesOf, pathOf, placeOf } from "../callSites.ts"
import { CurrentRequest } from "../rpc/RequestContext.ts"
import { outsideFibers, Witness, type WriteWitness } from "./internal/witness.ts"
import { type Fate, fateOfCall } from "./pure/fateOfCall.ts"

/** Provide it to a node and its handlers. `read` returns the text of a source file, or throws. @internal */
export const layer = (read: (path: string) => string): Layer.Layer<never> =>
  Layer.effect(
    Witness,
    Effect.gen(function* () {
      const handlers = new WeakMap<object, string>()
      const write = watchWrites(makeFates(read), handlers, yield* Effect.context<never>())
      yield* Effect.acquireRelease(
        Effect.sync(() => outsideFibers.add(write)),
        () => Effect.sync(() => outsideFibers.delete(write))
      )
      return {
        write,
        db: (_name, call, args) => call(...args),
        handler: (name, call, args) => {
          // A later one is a rule or a nested query.
          const fiber = Fiber.getCurrent()!
          if (!handlers.has(fiber)) handlers.set(fiber, name)
          const drops = new Map<string, Drop>()
          const run = Effect.suspend(() => call(...args))
          return Effect.tap(Effect.provideService(run, Drops, drops), () => {
            const texts = [...drops.values()].flatMap(({ hasRun, text }) => (hasRun ? [] : text))
            return texts.length === 0 ? Effect.void : Effect.die(new TypeError(texts.join("\n")))
          })
        }
      }
    })
  )

/** `hasRun`: the source was misread, or has changed since it was loaded. */
interface Drop {
  readonly text: string
  hasRun: boolean
}

/** Those of the running handler, by their line. */
const Drops = Context.Reference<Map<string, Drop> | undefined>("@distri/core/functions/Drops", {
  defaultValue: () => undefined
})

type FateAt = (site: CallSite) => Fate

const watchWrites = (
  fateAt: FateAt,
  handlers: WeakMap<object, string>,
  context: Context.Context<never>
): WriteWitness => {
  const reported = new Set<string>()
  return (name, effect, trace) => {
    const sites = callSitesOf(trace).slice(1)
    const site = findDrop(sites, fateAt)
    if (site === undefined) return effect
    const fiber = Fiber.getCurrent()
    const service = fiber?.getRef(CurrentRequest).service
    const who = service ? `the handler of ${service}` : fiber && handlers.get(fiber)
    const text = `${who ?? "the program"} calls ${name} without yield* at ${placeOf(site)}, so it has no effect; ${cureOf(sites)}`
    const drop = { text, hasRun: false }
    const drops = fiber?.getRef(Drops)
    // The file has the version of the program in its query.
    const key = `${site.file}:${site.line}`
    if (drops !== undefined) drops.set(key, drops.get(key) ?? drop)
    else if (!reported.has(key)) {
      reported.add(key)
      const log = Effect.suspend(() => (drop.hasRun ? Effect.void : Effect.logError(text)))
      Effect.runForkWith(context)(Effect.andThen(Effect.yieldNow, log))
    }
    return Effect.suspend(() => {
      drop.hasRun = true
      return effect
    })
  }
}

const isLoop = (site: CallSite | undefined) =>
  site !== undefined && site.file === undefined && /\.(forEach|map|flatMap)$/.test(site.name)

const cureOf = (sites: ReadonlyArray<CallSite>) =>
  isLoop(sites[1]) ? "write a for loop, with yield* before the call" : "write yield* before it"

/** Follows the effect from function to function, for as long as each returns it. */
const findDrop = (sites: ReadonlyArray<CallSite>, fateAt: FateAt): CallSite | undefined => {
  for (const [at, site] of sites.entries()) {
    if (isLoop(site) && site.name.endsWith(".forEach")) return sites[at - 1]
    const fate = isLoop(site) ? "returned" : fateAt(site)
    if (fate !== "returned") return fate === "dropped" ? site : undefined
  }
  return undefined
}

const makeFates = (read: (path: string) => string): FateAt => {
  const fates = new Map<string, Fate>()
  return ({ column, file, line }) => {
    if (file === undefined || file.includes("node_modules")) return "kept"
    const key = `${file}:${line}:${column}`
    if (!fates.has(key)) {
      const source = Result.try(() => read(pathOf(file)))
      fates.set(key, Result.isSuccess(source) ? fateOfCall(source.success, line, column) : "kept")
    }
    return fates.get(key)!
  }
}
