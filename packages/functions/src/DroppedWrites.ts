/**
 * Fails the handler that has forgotten the `yield*` of a write (FN48). A write outside any handler
 * is only logged. Each write takes a stack trace, which is read only if the write has not run. A mutation can run
 * again, so it takes none until it has once left a write unrun (`mutations/runHandler.ts`).
 *
 * The source at the call says whether the effect is dropped (`pure/fateOfCall.ts`). So neither the outcome of the
 * handler counts, nor the branch that it takes.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import { type CallSite, callSitesOf, pathOf, placeOf } from "@distri/rpc/base/callSites"
import { finalChecks } from "@distri/rpc/server/invoke"
import { type Admitted, CurrentRequest } from "@distri/rpc/request/RequestContext"
import { outsideFibers, passOn, Witness, type WriteWitness } from "./witness.ts"
import { type Fate, fateOfCall } from "./pure/fateOfCall.ts"

/** Provide it to a node and its handlers. `read` returns the text of a source file, or throws. @internal */
export const layer = (read: (path: string) => string): Layer.Layer<never> =>
  Layer.effect(
    Witness,
    Effect.gen(function* () {
      const fateAt = makeFates(read)
      const fork = Effect.runForkWith(yield* Effect.context<never>())
      const logged = new Set<string>()
      const logIfDropped = (unrun: ReadonlySet<Write>) =>
        Effect.forEach(describeDrops(unrun, fateAt, "the program"), ([line, text]) =>
          logged.has(line) ? Effect.void : (logged.add(line), Effect.logError(text))
        )
      /** For a plain service. */
      const unrunOf = memoize((admitted: Admitted) => {
        const unrun = new Set<Write>()
        finalChecks.set(admitted, () => errorOf(unrun, fateAt, "the program"))
        return unrun
      })
      const write: WriteWitness = (name, effect, trace) => {
        const fiber = Fiber.getCurrent()
        const ofHandler = fiber?.getRef(Unrun)
        const { admitted, service } = fiber?.getRef(CurrentRequest) ?? {}
        const own = { name, trace, service }
        const unrun = (ofHandler ?? (admitted && unrunOf(admitted)) ?? new Set<Write>()).add(own)
        const log = () => logIfDropped(new Set(unrun.has(own) ? [own] : []))
        if (!ofHandler) fork(Effect.andThen(Effect.yieldNow, log))
        return Effect.suspend(() => (unrun.delete(own), effect))
      }
      yield* Effect.acquireRelease(
        Effect.sync(() => outsideFibers.add(write)),
        () => Effect.sync(() => outsideFibers.delete(write))
      )
      return {
        write,
        traced: new WeakSet(),
        db: passOn,
        handler: (name, call, args) => {
          const unrun = new Set<Write>()
          const run = Effect.suspend(() => call(...args))
          return Effect.flatMap(Effect.provideService(run, Unrun, unrun), (result) => {
            const error = errorOf(unrun, fateAt, name)
            return error ? Effect.die(error) : Effect.succeed(result)
          })
        }
      }
    })
  )

interface Write {
  readonly name: string
  readonly trace: Error
  readonly service: string | undefined
}

/** The writes that the running handler has made, and not run. */
const Unrun = Context.Reference<Set<Write> | undefined>("@distri/core/functions/Unrun", {
  defaultValue: () => undefined
})

type FateAt = (site: CallSite) => Fate

const errorOf = (unrun: ReadonlySet<Write>, fateAt: FateAt, handler: string) => {
  const texts = unrun.size === 0 ? [] : [...describeDrops(unrun, fateAt, handler).values()]
  return texts.length === 0 ? undefined : new TypeError(texts.join("\n"))
}

/** Returns one message for each line of the source. */
const describeDrops = (unrun: ReadonlySet<Write>, fateAt: FateAt, handler: string) => {
  const texts = new Map<string, string>()
  for (const { name, service, trace } of unrun) {
    const sites = callSitesOf(trace).slice(1)
    const site = findDrop(sites, fateAt)
    if (site === undefined) continue
    const who = service ? `the handler of ${service}` : handler
    // The file has the version of the program in its query.
    const line = `${site.file}:${site.line}`
    const text = `${who} calls ${name} without yield* at ${placeOf(site)}, so it has no effect; ${cureOf(sites)}`
    if (!texts.has(line)) texts.set(line, text)
  }
  return texts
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
