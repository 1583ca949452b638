/**
 * Records what a call does with `db`: in its handler, and in the jobs and consumers that it sets off.
 *
 * A rule runs in a context of its own, which has no `Origin`. So what it reads is not taken for the call's.
 */
import type { FunctionHost } from "@distri/core/database/node/FunctionHost"
import type { Intermediary } from "@distri/core/unstable/functions/node/Inspection"
import { Acting, CurrentPlace } from "@distri/core/rpc/Actor"
import * as Service from "@distri/core/rpc/Service"
import type { State } from "@distri/store/state/State"
import { copy } from "@distri/store/value/Copy"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Request } from "../Calls.ts"
import { type Leaf, leavesIn } from "./documents.ts"

/** One successful call of a method of `db`. */
export interface Use {
  readonly collection: string
  readonly method: string
  /** An id, a document, a filter or a query, as the method takes it. */
  readonly args: ReadonlyArray<unknown>
  readonly result: unknown
  /** The values in `result`, taken before the program can change them. */
  readonly got: ReadonlyArray<Leaf>
  /** Whether the caller's own rules were in force, and not those of another user, or none. */
  readonly isRuled: boolean
  /** Whether it is of a job or a consumer. */
  readonly isLate: boolean
  /** The database when it ran. */
  readonly state: State
}

export interface Trace {
  readonly request: Request
  readonly before: State
  /** Set when the call has ended. */
  after?: State
  readonly uses: Array<Use>
  /** The values in the jobs that it has offered, and in the events that it has published. */
  readonly passedOn: Array<Leaf>
}

const Origin = Context.Reference<Trace | undefined>("@distri/simulation/app/Origin", {
  defaultValue: () => undefined
})

export class Tracer {
  /** The call that is under way alone. */
  current: Trace | undefined
  /** Those whose `uses` have grown. The reader empties it. */
  readonly grown = new Set<Trace>()
  /** By the id of a job, or the JSON of an event. Null if two calls have published that event. */
  private readonly origins = new Map<string, Trace | null>()
  private readonly host: () => FunctionHost | undefined

  constructor(host: Tracer["host"]) {
    this.host = host
  }

  /** Whether a traced call has offered a job or published an event. */
  get hasWork(): boolean {
    return this.origins.size > 0
  }

  /** Puts the tracing around another witness. */
  around(inner: Record<"handler" | "db", Intermediary>): Record<"handler" | "db", Intermediary> {
    return {
      handler: (name, handler, args) => {
        const trace = this.originOf(name, args[0])
        const running = inner.handler(name, handler, args)
        return trace ? Effect.provideService(running, Origin, trace) : running
      },
      db: (name, method, args) =>
        Effect.withFiber((fiber) => {
          const trace = fiber.getRef(Origin)
          if (trace === undefined) return inner.db(name, method, args)
          const isRuled = fiber.getRef(Acting)?._tag === "Resolved"
          const isLate = fiber.getRef(CurrentPlace)?.isBackground === true
          const given = copy(args)
          return Effect.map(inner.db(name, method, args), (result) => {
            this.record(trace, name, { args: given, result, isRuled, isLate })
            return result
          })
        })
    }
  }

  private originOf(name: string, payload: unknown) {
    if (/^the (handler of the queue|consumer) /.test(name)) return this.origins.get(keyOf(payload))
    const { current } = this
    if (current === undefined) return undefined
    const { service, payload: sent } = current.request
    const [, of] = /^the (?:handler|guard) of (.*)/s.exec(name) ?? []
    // A plain handler has no `db`, so whatever query or mutation runs meanwhile is likely its own.
    if (of !== service._tag) return of !== undefined && isPlain(service) ? current : undefined
    // A live query of another caller may run at the same time.
    return sent === undefined || !isQuery(service) || keyOf(sent) === keyOf(payload)
      ? current
      : undefined
  }

  private record(
    trace: Trace,
    name: string,
    use: Pick<Use, "args" | "isLate" | "isRuled" | "result">
  ) {
    if (/\.(offer|publish)$/.test(name)) trace.passedOn.push(...leavesIn(use.args[0]))
    if (name.endsWith(".offer")) return void this.origins.set(keyOf(use.result), trace)
    if (name.endsWith(".publish")) {
      const key = keyOf(use.args[0])
      const known = this.origins.get(key)
      return void this.origins.set(key, known === undefined || known === trace ? trace : null)
    }
    const [, collection, method] = /^db\((.*)\)\.(\w+)$/s.exec(name) ?? []
    const host = this.host()
    if (collection === undefined || host === undefined) return
    const isRuled = use.isRuled && host.gate.options.ruled.has(collection)
    const got = isRuled ? [] : leavesIn(use.result)
    trace.uses.push({ ...use, collection, method: method!, state: host.current(), got, isRuled })
    this.grown.add(trace)
  }
}

export const isPlain = (service: Service.Any): boolean =>
  Service.optionsOf(service).kind === undefined
export const isQuery = (service: Service.Any): boolean =>
  Service.optionsOf(service).kind === "query"

const keyOf = (value: unknown) =>
  JSON.stringify(value, (_, each) => (typeof each === "bigint" ? String(each) : each)) ?? ""
