/**
 * Checks a subscription as the server checks a call: its caller, payload, user and middleware (FN11, FN12).
 * The `QuerySpec` that results keeps nothing of the request but payload and user (FN9).
 */
import type * as Cause from "effect/Cause"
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
import type { Definition, Handler } from "../definition.ts"
import { type Snapshot, snapshotOf } from "../access/fresh.ts"
import type { Outcomes } from "./outcome.ts"
import type { QuerySpec } from "./pure/Subscriptions.ts"
import { Queries } from "../queries/runQuery.ts"

/**
 * Runs in the fiber of the stream's handler, whose caller it checks. If a later check may have another answer, it
 * repeats the check for ever (AC15), and calls `onAdmitted` again if the user has changed. Fails with the reply.
 */
export type Admit = (
  message: Subscribe,
  onAdmitted: (spec: QuerySpec) => void
) => Effect.Effect<void, Outcome>

const recheckMs = 5000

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

export const makeAdmit = Effect.fnUntraced(function* (
  queries: ReadonlyArray<Service.Any>,
  node: string,
  outcomes: Outcomes
) {
  const { definitions } = yield* Queries
  const context = yield* Effect.context<never>()
  const hasTracer = Tracing.hasTracer(context)
  const admitTo = (service: Service.Any): Admit => {
    const { _tag: name, middlewares } = service
    const check = checker(service, definitions.get(service.key)!, context)
    const mayChange =
      middlewares.size > 0 || typeof Service.optionsOf(service).callers === "function"
    const attributes = { ...Tracing.rpcAttributes(name, undefined, "query"), "distri.node": node }
    const replyTo = ({ headers, payload, user }: Subscribe, cause: Cause.Cause<unknown>) => {
      const [reason] = cause.reasons
      const subject = { service: name, headers, user, payloadJson: payload }
      if (reason?._tag !== "Fail" || !(reason.error instanceof Refused))
        return outcomes.ofExit(service, Exit.failCause(cause), () => subject)
      sinkIn(context).refusal(reason.error.error, subject)
      return refusal(reason.error.error)
    }
    return (message, onAdmitted) => {
      let admittedAs: string | undefined
      const pass = (checks: ReturnType<typeof check>) =>
        Effect.map(
          Effect.catchCause(checks, (cause) => Effect.fail(replyTo(message, cause))),
          (spec) => {
            if (spec.key !== admittedAs) onAdmitted(spec)
            admittedAs = spec.key
          }
        )
      const parent = hasTracer && Tracing.fromTraceparent(message.traceparent ?? "")
      const checks = check(message, /* isRecheck */ false)
      const first = pass(
        parent ? Effect.withSpan(checks, name, { parent, kind: "server", attributes }) : checks
      )
      if (!mayChange) return first
      return Effect.andThen(
        first,
        Effect.forever(Effect.delay(pass(check(message, true)), recheckMs))
      )
    }
  }
  const byName = new Map(queries.map((service) => [service._tag, admitTo(service)]))
  const admit: Admit = (message, onAdmitted) =>
    byName.get(message.query)?.(message, onAdmitted) ??
    Effect.fail(refusal(new ServiceNotFound({ service: message.query, offered: [] })))
  return admit
})

const checker = (service: Service.Any, definition: Definition, context: Context.Context<never>) => {
  const { _tag: name, middlewares, payloadSchema } = service
  const options = Service.optionsOf(service)
  const [first, later] = [false, true].map((isRecheck) =>
    Intercept.make(service, context, refuse, isRecheck)
  )
  const specOf = makeSpecOf(definition)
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
    if (intercept === undefined) return specOf(payload.success, undefined)

    let spec: QuerySpec | undefined
    // In the place of the handler, so it has the user that the handler of a call would have.
    const describe = Effect.map(Effect.context<never>(), (inner) => {
      const { user } = options
      const value: unknown = user && Context.getUnsafe(inner, user)
      const seen = value === undefined ? undefined : snapshotOf(user!.schema, value)
      spec = specOf(payload.success, seen && Result.getOrThrow(seen))
    })
    const checks = intercept(describe, Result.getOrThrow(decoded), request, identity)
    yield* middlewares.size === 0
      ? checks
      : checks.pipe(Effect.provideService(CurrentRequest, request), Effect.scoped, withinTime)
    if (spec !== undefined) return spec
    throw new Error("the middleware of a live query must run the effect that it wraps, or fail")
  })
}

const decode = ({ restore }: Snapshot) => Result.getOrThrow(restore())

/** Each run decodes its own payload and user, so no handler or middleware can alter those of another. */
const makeSpecOf = ({ context, guard, handler, service }: Definition) => {
  const { user: definition } = Service.optionsOf(service)
  const policy = definition && Context.getUnsafe(context, Queries).policies.get(definition.key)
  /** The collections with rules that the handler has used on this node. */
  const needed = new Set<string>()

  return (payload: Snapshot, user: Snapshot | undefined): QuerySpec => {
    const run = (body: Handler) => Effect.suspend(() => body(decode(payload)))
    const specOf = (
      effect: QuerySpec["effect"],
      who?: string,
      handlerFor?: QuerySpec["handlerFor"]
    ) => {
      const key = JSON.stringify([service._tag, handlerFor !== undefined, who, payload.key])
      // The key of a snapshot is a letter, and then JSON. A run that users share is nobody's.
      const subject = () => ({
        service: service._tag,
        payloadJson: payload.key.slice(1),
        user: who === user?.key ? who?.slice(1) : undefined
      })
      return { key, service, context, effect, subject, handlerFor }
    }
    const actor = policy && new UserActor(policy, () => user && decode(user))
    const asUser = (effect: QuerySpec["effect"]) => {
      const withUser = user
        ? Effect.suspend(() => Effect.provideService(effect, definition!, decode(user)))
        : effect
      return actor?.run(withUser) ?? withUser
    }
    // The key has the whole user, and not its id: a result may depend on any field, such as a role.
    if (guard === undefined) return specOf(asUser(run(handler)), user?.key)
    // Behind a guard, the handler has no user. All users with the same grant share it (AC6).
    const granting = Effect.flatMap(run(guard), () => actor?.grant(needed) ?? Effect.succeed(""))
    return specOf(asUser(granting), user?.key, (grant) =>
      specOf(policy ? withGrant(grant, policy, needed, run(handler)) : run(handler), grant)
    )
  }
}
