/**
 * Finds a query that keeps a result of `db` in a variable, for its later runs (SIM46). A node cannot see that. Here
 * each guard and handler of a query runs twice at one version, and must make the same kinds of read.
 */
import { DbRead } from "@distri/functions/DbRead"
import { DbWrite } from "@distri/functions/DbWrite"
import type { Intermediary } from "@distri/functions/node/Inspection"
import { copy } from "@distri/store/value/Copy"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { Violation } from "./Violation.ts"

type Witness = Record<"handler" | "db", Intermediary>

/** The reads of the outermost run so far, such as "db(posts).get". */
const Reads = Context.Reference<Set<string> | undefined>("@distri/simulation/app/Reads", {
  defaultValue: () => undefined
})

export const withSecondRuns = (inner: Witness, report: (found: Violation) => void): Witness => ({
  db: (name, method, args) =>
    Effect.flatMap(Reads, (reads) => {
      reads?.add(name)
      return inner.db(name, method, args)
    }),
  handler: Effect.fnUntraced(function* (name, handler, [payload]) {
    const context = yield* Effect.context<never>()
    const again = copy(payload)
    const isShared = again === payload && Object(payload) === payload
    // The handler of a job has neither.
    const isQuery =
      Context.getOrUndefined(context, DbRead) && !Context.getOrUndefined(context, DbWrite)
    if (isShared || !isQuery || Context.get(context, Reads))
      return yield* inner.handler(name, handler, [payload])
    const [first, second] = [new Set<string>(), new Set<string>()]
    const run = (value: unknown, reads: Set<string>) =>
      Effect.exit(Effect.provideService(inner.handler(name, handler, [value]), Reads, reads))
    const exit = yield* run(payload, first)
    if (Exit.hasDies(exit) || Exit.hasDies(yield* run(again, second))) return yield* exit
    const kept = [...first].find((read) => !second.has(read))
    if (kept !== undefined) {
      const detail = `${name} calls ${kept}, but not when it runs again at the same version. A result that is cached in a variable becomes stale: read it in every run`
      report(new Violation({ rule: "ReadKept", subject: name, detail }))
    }
    return yield* exit
  })
})
