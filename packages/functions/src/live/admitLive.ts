/**
 * Checks a subscription as the server checks a call: its caller, payload, user and middleware (FN11, FN12).
 * Then describes its runs, in a way that keeps nothing of the request but payload and user (FN9).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { judgeCaller, PeerIdentity } from "@distri/rpc/request/Access"
import * as Claims from "@distri/rpc/request/Claims"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import { NotAuthorized, type RpcError, ServiceNotFound } from "@distri/rpc/request/RpcError"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Intercept from "@distri/rpc/server/intercept"
import { sinkIn } from "@distri/rpc/request/FailureSink"
import * as Party from "@distri/rpc/request/Party"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { UserActor, withGrant } from "../access/actors.ts"
import {
  type Outcome,
  payloadMaxLength,
  payloadTooLong,
  refusal,
  type Subscribe
} from "../protocol/LiveService.ts"
import type { Jobs } from "./pure/Subscribers.ts"
import type { Definition, Handler } from "../definition.ts"
import { type Snapshot, snapshotOf } from "../access/fresh.ts"
import type { OutcomeOf } from "./liveOutcome.ts"
import type { Job } from "./liveRunner.ts"
import { Queries } from "../queries/runQuery.ts"

/** Runs in the fiber of the stream's handler, whose caller it checks. Fails with the reply. */
export type Admit = (message: Subscribe, isRecheck: boolean) => Effect.Effect<Jobs<Job>, Outcome>

/** Whether a later check of a subscription may have another answer than the first (AC15). */
export const needsRechecks = (service: Service.Any): boolean =>
  service.middlewares.size > 0 || typeof Service.optionsOf(service).callers === "function"

class Refused {
  readonly error: RpcError
  constructor(error: RpcError) {
    this.error = error
  }
}

const refuse = (error: RpcError) => Effect.fail(new Refused(error))

/** After a reconnect, a client holds back all its results until each subscription is answered. */
const withinTime = Effect.timeoutOrElse({
  duration: "10 seconds",
  orElse: () => Effect.die(new Error("the middleware of a live query took more than 10 s"))
})

export const make = Effect.fnUntraced(function* (
  queries: ReadonlyArray<Service.Any>,
  node: string,
  outcomeOf: OutcomeOf
) {
  const { definitions } = yield* Queries
  const context = yield* Effect.context<never>()
  const hasTracer = Tracing.hasTracer(context)
  const byName = new Map<string, Admit>()
  for (const service of queries) {
    const check = checker(service, definitions.get(service.key)!, context)
    const attributes = {
      ...Tracing.rpcAttributes(service._tag, undefined, "query"),
      "distri.node": node
    }
    const traced = (message: Subscribe, isRecheck: boolean) => {
      const parent = hasTracer && !isRecheck && Tracing.fromTraceparent(message.traceparent ?? "")
      return parent
        ? Effect.withSpan(check(message, false), service._tag, {
            parent,
            kind: "server",
            attributes
          })
        : check(message, isRecheck)
    }
    byName.set(service._tag, (message, isRecheck) =>
      Effect.catchCause(traced(message, isRecheck), (cause) => {
        const [reason] = cause.reasons
        const { headers, payload, user } = message
        const subject = { service: service._tag, headers, user, payloadJson: payload }
        if (reason?._tag !== "Fail" || !(reason.error instanceof Refused))
          return Effect.fail(outcomeOf(service, Exit.failCause(cause), () => subject))
        sinkIn(context).refusal(reason.error.error, subject)
        return Effect.fail(refusal(reason.error.error))
      })
    )
  }
  const admit: Admit = (message, isRecheck) =>
    byName.get(message.query)?.(message, isRecheck) ??
    Effect.fail(refusal(new ServiceNotFound({ service: message.query, offered: [] })))
  return admit
})

const checker = (service: Service.Any, definition: Definition, context: Context.Context<never>) => {
  const { _tag: name, middlewares, payloadSchema } = service
  const options = Service.optionsOf(service)
  const [first, later] = [false, true].map((isRecheck) =>
    Intercept.make(service, context, refuse, isRecheck)
  )
  const jobsOf = makeJobsOf(definition)
  const invalid = (issue: string) => refuse(new InvalidPayload({ service: name, issue }))
  const logDefect = (defect: unknown) =>
    void Effect.runForkWith(context)(
      Effect.logError(`the callers function of ${name} failed`, defect)
    )

  return Effect.fnUntraced(function* (message: Subscribe, isRecheck: boolean) {
    const intercept = isRecheck ? later : first
    const identity = yield* PeerIdentity
    const request = {
      ...(yield* CurrentRequest),
      user: message.user,
      headers: Party.without(message.headers)
    }
    const { isLocal = false } = request
    const reason = judgeCaller(Service.callersOf(options), { identity, isLocal }, logDefect)
    if (reason !== undefined) return yield* refuse(new NotAuthorized({ service: name, reason }))
    const excess = Claims.check(name, message)
    if (excess !== undefined) return yield* refuse(excess)
    if (message.payload.length > payloadMaxLength) return yield* invalid(payloadTooLong)
    const decoded = jsonText(payloadSchema).decode(message.payload)
    // Encoded again, so that the order of fields and unknown fields do not prevent sharing.
    const payload = Result.flatMap(decoded, (value) => snapshotOf(payloadSchema, value))
    if (Result.isFailure(payload)) return yield* invalid(payload.failure)
    if (intercept === undefined) return jobsOf(payload.success, undefined)

    let jobs: Jobs<Job> | undefined
    // In the place of the handler, so it has the user that the handler of a call would have.
    const describe = Effect.map(Effect.context<never>(), (inner) => {
      const { user } = options
      const value: unknown = user && Context.getUnsafe(inner, user)
      const seen = value === undefined ? undefined : snapshotOf(user!.schema, value)
      jobs = jobsOf(payload.success, seen && Result.getOrThrow(seen))
    })
    const checks = intercept(describe, Result.getOrThrow(decoded), request, identity)
    yield* middlewares.size === 0
      ? checks
      : checks.pipe(Effect.provideService(CurrentRequest, request), Effect.scoped, withinTime)
    if (jobs !== undefined) return jobs
    throw new Error("the middleware of a live query must run the effect that it wraps, or fail")
  })
}

const decode = ({ restore }: Snapshot) => Result.getOrThrow(restore())

/** Each run decodes its own payload and user, so no handler or middleware can alter those of another. */
const makeJobsOf = ({ context, guard, handler, service }: Definition) => {
  const { user: definition } = Service.optionsOf(service)
  const policy = definition && Context.getUnsafe(context, Queries).policies.get(definition.key)
  /** The collections with rules that the handler has used on this node. */
  const needed = new Set<string>()

  return (payload: Snapshot, user: Snapshot | undefined): Jobs<Job> => {
    const run = (body: Handler) => Effect.suspend(() => body(decode(payload)))
    // The key of a snapshot is a letter, and then JSON. A run that users share is nobody's.
    const subjectFor = (who: string | undefined) => () => ({
      service: service._tag,
      payloadJson: payload.key.slice(1),
      user: who === user?.key ? who?.slice(1) : undefined
    })
    const jobOf = (effect: Job["effect"], isGuard: boolean, who: string | undefined): Job => {
      const key = JSON.stringify([service._tag, isGuard, who, payload.key])
      return { key, service, isGuard, context, effect, subject: subjectFor(who) }
    }
    const actor = policy && new UserActor(policy, () => user && decode(user))
    // The whole user, and not its id: a result may depend on any field, such as a role.
    const ofUser = (effect: Job["effect"], isGuard: boolean) => {
      const withUser = user
        ? Effect.suspend(() => Effect.provideService(effect, definition!, decode(user)))
        : effect
      return jobOf(actor?.run(withUser) ?? withUser, isGuard, user?.key)
    }
    if (guard === undefined) return { guard, handler: () => ofUser(run(handler), false) }
    const granting = Effect.flatMap(run(guard), () => actor?.grant(needed) ?? Effect.succeed(""))
    return {
      guard: ofUser(granting, true),
      handler: (grant) =>
        jobOf(policy ? withGrant(grant, policy, needed, run(handler)) : run(handler), false, grant)
    }
  }
}
