/**
 * Records what a call does with `db`: in its handler, and in the jobs, consumers and workflows that it sets off.
 * It also records their outputs: what they write, pass on and send.
 *
 * A rule runs in a context of its own, which has no `Origin`. So what it reads is not taken for the call's.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import type * as Collection from "@distri/database/collection/Collection"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { DbWrite } from "@distri/functions/DbWrite"
import type { Intermediary } from "@distri/functions/node/Inspection"
import { Acting, type Actor, CurrentPlace } from "@distri/rpc/request/Actor"
import * as Service from "@distri/rpc/service/Service"
import type { State } from "@distri/store/state/State"
import { copy } from "@distri/store/value/Copy"
import type { OnFetch } from "../../kernel/platform/fetch.ts"
import type { Request } from "../script/Script.ts"
import { type Control, controlOf, schedulesRead } from "./controls.ts"
import { type Leaf, leavesIn, type Links } from "./documents.ts"
import { callerOf, type Flow, isCronJob, lineageOf, type Output } from "./Flow.ts"
import { readRequest } from "./requests.ts"
import { recordedBy } from "./Rights.ts"
import { Alteration, type Dependence, findDependence, vectorsIn } from "./scores.ts"
import { destinationsOf, isWrite } from "./uses.ts"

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
  readonly flow: Flow
}

export interface Trace {
  readonly request: Request
  readonly before: State
  /** Set when the call has ended. */
  after?: State
  /** Those until the call has ended, also of its jobs. */
  readonly uses: Array<Use>
  /** The background work that it has controlled. The reader removes what it has judged. */
  readonly controls: Array<Control>
  /** What its queries have computed from the vectors of other people. */
  readonly dependences: Array<Dependence>
}

type Run = ReturnType<Intermediary>

const Origin = Context.Reference<Flow | undefined>("@distri/simulation/app/Origin", {
  defaultValue: () => undefined
})

export class Tracer {
  /** The call that is under way alone. */
  current: Flow | undefined
  /** The reader removes those that it has judged. */
  readonly outputs = new Set<Output>()
  /** The writes of traced calls, and all uses of their jobs. The reader removes those that it has judged. */
  readonly unjudged = new Set<Use>()
  /** Those whose `controls` have grown. The reader empties it. */
  readonly grown = new Set<Trace>()
  /** By the id of a job, or the JSON of an event. Null if two calls have published that event. */
  private readonly origins = new Map<string, Flow | null>()
  /** By the id of a workflow's run. */
  private readonly runs = new Map<unknown, Flow>()
  /** Also those that no traced call has started. */
  private readonly allRuns = new Map<unknown, Control>()
  private readonly host: () => FunctionHost | undefined
  private readonly linksAt: (state: State) => Links

  constructor(host: Tracer["host"], linksAt: Tracer["linksAt"]) {
    this.host = host
    this.linksAt = linksAt
  }

  /** Whether a traced call has offered a job or published an event. */
  get hasWork(): boolean {
    return [...this.origins.values()].some((flow) => flow === null || flow.trace !== undefined)
  }

  /** Puts the tracing around another witness. */
  around(inner: Record<"handler" | "db", Intermediary>): Record<"handler" | "db", Intermediary> {
    return {
      handler: (name, handler, args) => {
        const flow = this.originOf(name, args[0])
        const given = flow?.trace && copy(args)
        const running = inner.handler(name, handler, args)
        const [, collection] = /^the trigger ".*" of "(.*)"$/s.exec(name) ?? []
        if (collection) return Effect.andThen(this.recordChange(collection, args[0]), running)
        if (flow === undefined) return running
        const traced = Effect.provideService(running, Origin, flow)
        const rerun = Effect.suspend(() => handler(...copy(given!)))
        return flow === this.current ? this.noteDependence(flow, traced, rerun) : traced
      },
      db: (name, method, args) =>
        Effect.withFiber((fiber) => {
          const alter = fiber.getRef(Alteration)
          if (alter) return Effect.map(method(...args), (result) => (alter(result), result))
          const flow = this.flowIn(fiber.context)
          if (name === "WorkflowEngine.execute") {
            const [{ _tag }, { executionId, payload }] = args as [any, any]
            this.recordStart(flow, executionId, [_tag, payload])
            return method(...args)
          }
          if (name === "ClusterDistri.start")
            return Effect.tap(method(...args), (id) =>
              Effect.sync(() => this.recordStart(flow, id, args))
            )
          // Their arguments are definitions, which cannot be copied.
          if (name.startsWith("WorkflowEngine."))
            return this.noteControl(flow, name, args, method(...args))
          if (flow === undefined) return inner.db(name, method, args)
          const isRuled = actsAsCaller(fiber.getRef(Acting), flow)
          const isLate = fiber.getRef(CurrentPlace)?.isBackground === true
          const given = copy(args)
          const call = inner.db(name, method, args)
          const noted = name.startsWith("db(") ? call : this.noteControl(flow, name, given, call)
          return Effect.map(noted, (result) => {
            this.record(flow, name, { args: given, result, isRuled, isLate })
            return result
          })
        })
    }
  }

  readonly onFetch: OnFetch = (request, body, context) => {
    const flow = context && this.flowIn(context)
    const place = `a request to ${new URL(request.url).host}`
    if (flow)
      readRequest(request, body, (leaves) => this.emit({ flow, kind: "request", place, leaves }))
  }

  emit(output: Omit<Output, "state">): void {
    const state = this.host()?.current()
    if (state) this.outputs.add({ ...output, state })
  }

  private noteDependence(flow: Flow, running: Run, rerun: Run): Run {
    const { dependences, request } = flow.trace!
    return Effect.withFiber(({ context }) => {
      // Only a query can be repeated.
      if (Context.getOrUndefined(context, DbWrite) || Context.get(context, Alteration))
        return running
      const earlier = flow.uses.length
      return Effect.tap(running, (result) => {
        const uses = flow.uses.slice(earlier)
        const vectors = vectorsIn(uses).filter(({ document }) =>
          this.linksAt(flow.state).isOutsider(request.user, document)
        )
        return Effect.map(findDependence(vectors, { result, uses }, rerun), (found) => {
          if (found) dependences.push(found)
        })
      })
    })
  }

  /** A trigger gets a document that the caller may have no right to read, as in a cascade. */
  private recordChange(collection: string, change: unknown) {
    const { after, before, id } = change as Collection.Change<unknown>
    return Effect.withFiber(({ context }) => {
      const flow = this.flowIn(context)
      const call = { args: [id], result: before ?? after, isRuled: false, isLate: false }
      if (flow) this.record(flow, `db(${collection}).get`, call)
      return Effect.void
    })
  }

  private noteControl<A, E>(
    flow: Flow | undefined,
    name: string,
    args: ReadonlyArray<unknown>,
    call: Effect.Effect<A, E>
  ) {
    const [trace, state] = [flow?.isInWorkflow ? undefined : flow?.trace, this.host()?.current()]
    if (trace === undefined || state === undefined) return call
    return Effect.map(call, (result) => {
      const control = controlOf(name, args, state, this.allRuns)
      const controls = control ? [control] : schedulesRead(name, result, state)
      if (controls.length > 0) this.grown.add(trace)
      trace.controls.push(...controls)
      return result
    })
  }

  private flowIn(context: Context.Context<never>): Flow | undefined {
    const origin = Context.get(context, Origin)
    if (origin) return origin
    const run = Context.getOrUndefined(context, WorkflowInstance)
    if (run) return this.runs.get(run.executionId)
    const name = Context.get(context, CurrentPlace)?.name ?? ""
    const state = isCronJob(name) && this.host()?.current()
    if (state) return { name, given: [], state, uses: [] }
    const { current } = this
    return current?.name === name && isPlain(current.trace!.request.service) ? current : undefined
  }

  private originOf(name: string, payload: unknown) {
    if (/^the (handler of the queue|consumer) /.test(name)) {
      // The occurrences of a schedule have one origin, but see nothing of each other.
      const origin = this.origins.get(keyOf(payload))
      return origin && { ...origin, work: name, uses: [] }
    }
    const { current } = this
    if (current === undefined) return undefined
    const { service, payload: sent } = current.trace!.request
    const [, of] = /^the (?:handler|guard) of (.*)/s.exec(name) ?? []
    // A plain handler has no `db`, so whatever query or mutation runs meanwhile is likely its own.
    if (of !== service._tag) return of !== undefined && isPlain(service) ? current : undefined
    // A live query of another caller may run at the same time.
    return sent === undefined || !isQuery(service) || keyOf(sent) === keyOf(payload)
      ? current
      : undefined
  }

  /** Returns the flow of the work that gets `payload`. */
  private passOn(flow: Flow, place: string, payload: unknown): Flow {
    const given = leavesIn(payload)
    this.emit({ flow, kind: "payload", place, leaves: given })
    // A job that offers its own successor would lengthen the lineage for ever.
    const parent = lineageOf(flow).find((each) => each.place === place) ?? flow
    return { ...flow, parent, place, given, uses: [] }
  }

  private recordStart(
    flow: Flow | undefined,
    id: unknown,
    [workflow, payload]: ReadonlyArray<unknown>
  ) {
    if (!this.allRuns.has(id))
      this.allRuns.set(id, { target: String(workflow), leaves: leavesIn(payload) })
    const run = flow && this.passOn(flow, `the payload of ${workflow}`, payload)
    if (run) this.runs.set(id, { ...run, isInWorkflow: true })
  }

  private record(
    flow: Flow,
    name: string,
    call: Pick<Use, "args" | "isLate" | "isRuled" | "result">
  ) {
    const trace = flow.isInWorkflow ? undefined : flow.trace
    if (name.endsWith(".schedule")) {
      const work = this.passOn(flow, `the payload of ${name}`, call.args[1])
      return void this.origins.set(keyOf(call.args[0]), work)
    }
    if (/\.(offer|publish)$/.test(name)) {
      const work = this.passOn(flow, `the payload of ${name}`, call.args[0])
      if (name.endsWith(".offer")) return void this.origins.set(keyOf(call.result), work)
      const key = keyOf(call.args[0])
      const known = this.origins.get(key)
      const isOfOneCall = known && lineageOf(known)[0] === lineageOf(flow)[0]
      return void this.origins.set(key, known === undefined || isOfOneCall ? work : null)
    }
    const [, collection, method = ""] = /^db\((.*)\)\.(\w+)$/s.exec(name) ?? []
    const host = this.host()
    if (collection === undefined || host === undefined) return
    // The rules of a history may show more than those of its collection.
    const isRuled =
      call.isRuled && host.gate.options.ruled.has(collection) && !recordedBy(host, collection)
    const got = isRuled ? [] : leavesIn(call.result)
    const use = { ...call, collection, method, state: host.current(), got, isRuled, flow }
    flow.uses.push(use)
    for (const [document, values] of destinationsOf(use.state, collection, method, call.args)) {
      const [place, written] = [`a document of ${collection}`, { collection, document }]
      this.emit({ flow, kind: "write", place, leaves: leavesIn(values), written })
    }
    if (trace === undefined) return
    if (trace.after === undefined) trace.uses.push(use)
    if (use.isLate || isWrite(use)) this.unjudged.add(use)
  }
}

/** Background work may name the caller with `Me.as`, which puts the same rules in force. */
const actsAsCaller = (actor: Actor | undefined, { trace }: Flow): boolean => {
  if (actor?._tag !== "Named" || trace === undefined) return actor?._tag === "Resolved"
  const { kind, user } = callerOf(trace)
  return actor.kind === kind && Equal.equals(actor.user, user)
}

export const isPlain = (service: Service.Any): boolean =>
  Service.optionsOf(service).kind === undefined
const isQuery = (service: Service.Any): boolean => Service.optionsOf(service).kind === "query"

const keyOf = (value: unknown) =>
  JSON.stringify(value, (_, each) => (typeof each === "bigint" ? String(each) : each)) ?? ""
