/** What runs between the admission of a request and its handler: the check of its user, its limit, and middleware. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Headers from "effect/http/Headers"
import * as Result from "effect/Result"
import * as Rpc from "effect/rpc/Rpc"
import { RequestId } from "effect/rpc/RpcMessage"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Verdict from "../base/Verdict.ts"
import type { Identity } from "../request/Access.ts"
import { needsUser } from "../request/denial.ts"
import { compiledJson } from "../codec/json/compiledJson.ts"
import * as Parts from "../codec/values/Parts.ts"
import { Limiter } from "../service/Limit.ts"
import { CurrentRequest, type Request } from "../request/RequestContext.ts"
import { NotAuthorized, type RpcError } from "../request/RpcError.ts"
import * as Service from "../service/Service.ts"
import { fromTraceparent } from "../wire/Tracing.ts"
import type * as User from "../service/User.ts"
import { slipOf } from "./results.ts"

/** The options that Effect gives to handlers and middleware. The ids of a live query are 0. */
export const handlerOptions = (service: Service.Any, request: Request) => {
  const { connection = 0, id = 0, traceparent } = request.admitted ?? {}
  return {
    // A handler on the fast path has no fiber context, so it reads the request from here.
    client: new Rpc.ServerClient(connection).annotate(CurrentRequest, request),
    requestId: RequestId(id),
    headers: request.headers === undefined ? Headers.empty : Headers.fromInput(request.headers),
    remoteParentSpan: traceparent === undefined ? undefined : fromTraceparent(traceparent),
    rpc: service
  }
}

/** Decodes the user of a request, if its caller may vouch for one (FN11). */
export const userOf = (
  service: Service.Any,
  { key, schema, trust }: User.Any,
  { isLocal, user: text }: Request,
  identity: Identity
): Result.Result<{ readonly id: string }, NotAuthorized> => {
  const refuse = (reason: string) =>
    Result.fail(new NotAuthorized({ service: service._tag, reason }))
  if (text === undefined)
    return refuse(
      `${needsUser}, and the call has none; log in at the gateway, or give the call a user`
    )
  if (isLocal !== true && !mayVouch(identity, trust))
    return refuse(
      `this caller may not vouch for ${key.replace("User/", "the user ")}; list its key's name in that user's option trust, as in trust: ["gateway"]`
    )
  const decoded = compiledJson(schema).decode(text)
  if (Result.isFailure(decoded))
    return refuse(`its user does not fit the schema: ${decoded.failure}`)
  const user = decoded.success as { readonly id: string } | null
  return typeof user?.id === "string"
    ? Result.succeed(user)
    : refuse("its user needs an id that is a string")
}

export const mayVouch = (identity: Identity, trust: ReadonlyArray<string>) =>
  identity._tag === "Node" ||
  identity._tag === "Cloud" ||
  (identity._tag === "Client" && trust.includes(identity.name))

type Handler = Effect.Effect<unknown, unknown>
/** `prepare` runs once user and limit have accepted the request, before any middleware. */
export type Intercept = (
  handler: Handler,
  payload: unknown,
  request: Request,
  identity: Identity,
  prepare?: Effect.Effect<unknown>
) => Handler

/** What a node wraps around the middleware and the handler of a service, for lookups and rules (`functions/access`). */
export type UserCheck = (
  service: Service.Any,
  isRecheck?: boolean
) => ((handler: Handler) => Handler) | undefined
export const UserCheck = Context.Service<UserCheck>("@distri/core/UserCheck")

/** What a node checks in the payload of a service, and in each item of its input stream (`functions/files/access.ts`). */
export type PayloadCheck = (service: Service.Any) => CheckValue | undefined
export const PayloadCheck = Context.Service<PayloadCheck>("@distri/core/PayloadCheck")

/** Undefined if the value has nothing to check. */
type CheckValue = (value: unknown) => Effect.Effect<void> | undefined

/** Extends the context of each mutation service once, when the node starts (`functions/run/plainForks.ts`). */
export const MutationContext = Context.Service<
  (context: Context.Context<never>) => Context.Context<never>
>("@distri/core/MutationContext")

/**
 * Keeps a middleware that means to refuse from reporting a success (SE17). It may answer in the handler's place,
 * as a cache does, but only with a result.
 */
const checked = (service: Service.Any, name: string, middleware: RpcMiddleware.Any) => {
  const role = `the middleware ${name}`
  const { output, success } = Parts.of(service)
  const hasResult = output === undefined && success.ast._tag !== "Void"
  const die = (what: string, cure: string) =>
    Effect.die(Verdict.errorOf(`${role} of ${service._tag}`, { what, cure }))
  return (inner: Handler, options: Parameters<RpcMiddleware.Any>[1]): Handler =>
    Effect.suspend(() => {
      let hasRun = false
      let result: unknown
      const noted = Effect.suspend(() => {
        hasRun = true
        return Effect.map(inner, (value) => (result = value))
      })
      const run: unknown = middleware(noted as never, options)
      if (!Effect.isEffect(run))
        return die(
          Verdict.describe(run),
          "it has to return an Effect, such as the one that it gets"
        )
      return Effect.flatMap(run as Handler, (value) => {
        // The slip of the handler itself is reported under that name.
        const slip = value === result ? undefined : slipOf(service, value)
        if (slip !== undefined) return die(slip.what, slip.cure)
        return hasRun || (hasResult && value !== undefined)
          ? Effect.succeed(value)
          : die("without running the handler", "run the effect that it gets, or fail")
      })
    })
}

/**
 * Undefined if the service has no user, rules, limit or middleware, so that its requests cost nothing more. The user is
 * checked first, so the others can read it (FN12). As in Effect, the last middleware is the outermost.
 * `isRecheck`: for a subscription that is checked again. That is no call to count, and its runs follow the lookups.
 */
export const make = (
  service: Service.Any,
  context: Context.Context<never>,
  refuse: (error: RpcError) => Handler,
  isRecheck = false
): Intercept | undefined => {
  const { isUserOptional, limit, user } = Service.optionsOf(service)
  const middlewares = Array.from(service.middlewares, (key) => {
    const found = Context.getOrUndefined(context, key) as RpcMiddleware.Any | undefined
    if (found !== undefined) return checked(service, key.key, found)
    throw new Error(
      `${service._tag} has the middleware ${key.key}: provide its layer to the layer of the node (in an App: handlers)`
    )
  })
  const checkUser = Context.getOrUndefined(context, UserCheck)?.(service, isRecheck)
  const checkPayload = isRecheck
    ? undefined
    : Context.getOrUndefined(context, PayloadCheck)?.(service)
  if (!user && !checkUser && !checkPayload && !limit && middlewares.length === 0) return undefined
  const countCall =
    limit && !isRecheck ? Context.getUnsafe(context, Limiter)(service, limit) : undefined
  const withinLimit = (handler: Handler, payload: unknown, request: Request, identity: Identity) =>
    Effect.withFiber(({ context }) => {
      const found: { readonly id: string } | undefined = user && Context.getUnsafe(context, user)
      return Effect.matchEffect(countCall!(payload, request, identity, found?.id), {
        onFailure: refuse,
        onSuccess: () => handler
      })
    })
  const wrap = (handler: Handler, payload: unknown, request: Request) => {
    const options = { ...handlerOptions(service, request), payload }
    return middlewares.reduce((inner, middleware) => middleware(inner, options), handler)
  }
  return (handler, payload, request, identity, prepare) => {
    const inner = middlewares.length === 0 ? handler : wrap(handler, payload, request)
    const prepared = prepare === undefined ? inner : Effect.andThen(prepare, inner)
    const checking = checkPayload?.(payload)
    const guarded = checking === undefined ? prepared : Effect.andThen(checking, prepared)
    const admitted = checkUser?.(guarded) ?? guarded
    const wrapped =
      countCall === undefined ? admitted : withinLimit(admitted, payload, request, identity)
    if (user === undefined) return wrapped
    // This also hides a user in the context in which the node was built.
    if (isUserOptional && request.user === undefined)
      return Effect.provideService(wrapped, user, undefined)
    const found = userOf(service, user, request, identity)
    return Result.isSuccess(found)
      ? Effect.provideService(wrapped, user, found.success)
      : refuse(found.failure)
  }
}
