/**
 * Wraps the handler of a service in its codecs: request bytes in, reply bytes out.
 *
 * Unless the handler is interrupted, every outcome becomes a `Response`: a result, the service's typed error,
 * or an `RpcError`.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import type * as Rpc from "effect/rpc/Rpc"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Tracer from "effect/Tracer"
import * as Verdict from "../base/Verdict.ts"
import type { Encoder } from "../wire/Duplex.ts"
import { isSuccessExit } from "../codec/values/Parts.ts"
import type { Target } from "../wire/Wire.ts"
import { type Identity, PeerIdentity } from "../request/Access.ts"
import * as Fingerprint from "../service/Fingerprint.ts"
import {
  type BodyCodec,
  bodyCodecsOf,
  type OnBody,
  reasonMaxLength,
  WrappedRpcError
} from "./serverCodecs.ts"
import * as Intercept from "./intercept.ts"
import { freeSlot, makeInvoke } from "./invoke.ts"
import { makeLossCheck, toSchemaViolation } from "./schemaViolations.ts"
import { slipOf } from "./results.ts"
import { isTraced, refuseUnsupported } from "../service/rpcFeatures.ts"
import * as StreamHandler from "./streamHandler.ts"
import * as Parts from "../codec/values/Parts.ts"
import { toNotAuthorized } from "../request/denial.ts"
import { keepDefect, notePayload, sinkIn, subjectOf } from "../request/FailureSink.ts"
import { logFailure } from "../request/databaseFull.ts"
import { reasonOf } from "../request/refusedValues.ts"
import { NotReady, type RpcError, ServiceFailed } from "../request/RpcError.ts"
import {
  CurrentRequest,
  Redirect,
  type Request,
  UncaughtErrorHook
} from "../request/RequestContext.ts"
import type * as Service from "../service/Service.ts"
import { optionsOf, type ServiceOptions } from "../service/Service.ts"
import * as Shape from "../codec/Shape.ts"
import { withoutActor } from "../request/Actor.ts"

/**
 * How a request ended. For a `failure`, `error` is the typed error that `body` encodes. A refusal has a
 * `body` only if it carries the endpoint's `shape`.
 */
export type Response =
  | { readonly outcome: "success" | "failure"; readonly body: Uint8Array; readonly error?: unknown }
  | { readonly outcome: "refused"; readonly refusal: RpcError; readonly body?: Uint8Array }

export interface Endpoint {
  readonly name: string
  readonly options: ServiceOptions
  /** A hash of the service's schemas. */
  readonly fingerprint: string
  /** The directions in which the service streams, if any. */
  readonly streamKind: Parts.StreamKind | undefined
  /** False if `Rpc.TracingEnabled` switches off the spans of the server. */
  readonly isTraced: boolean
  /** An encoded description of the service's schemas, which is sent to a caller whose fingerprint differs. */
  readonly shape: () => Uint8Array
  /**
   * Runs the handler and calls `onEnd` with the response, or with `undefined` if the handler was interrupted.
   * `onEnd` may be called before `start` returns. Returns the handler's fiber, if it needed one.
   * `stream` is given only if the service has a `streamKind`. With `turn`, nothing is decoded or run before that has ended.
   */
  readonly start: (
    target: Target,
    body: Uint8Array,
    request: Request,
    identity: Identity,
    onEnd: (response: Response | undefined) => void,
    stream?: StreamHandler.ServerStream,
    span?: Tracer.Span,
    turn?: Effect.Effect<void>
  ) => Fiber.Fiber<unknown, unknown> | undefined
}

/**
 * Binds a service to the handler that `context` holds for it. `node` names this node in errors, and `random`
 * generates the `reference` of a `ServiceFailed`.
 */
export const make = (
  service: Service.Any,
  node: string,
  context: Context.Context<never>,
  random: SecureRandom.SecureRandom["Service"]
): Endpoint => {
  refuseUnsupported(service)
  const registration = registrationOf(service, context)
  const merged = mergeWithoutSpan(context, registration.context)
  const isMutation = optionsOf(service).kind === "mutation"
  const extend = isMutation ? Context.getOrUndefined(context, Intercept.MutationContext) : undefined
  // Flattened, because Effect copies a context after `maxDepth` additions. A user's mutation makes about ten.
  const extended = extend
    ? Context.makeUnsafe<never>(extend(merged).mapUnsafe, { maxDepth: 16 })
    : merged
  const baseContext = sinkIn(context).attach(withoutActor(extended))
  const codecFor = bodyCodecsOf(service)
  const invoke = makeInvoke(service, registration)
  const { toResponse, withItemChecks } = makeEncoders(service, node, random)
  const run: RunHandler = (codec, payload, request, _identity, stream) => {
    if (stream === undefined) return invoke(payload, request)
    const itemCodecs = { input: codec.input, output: codec.output && withItemChecks(codec.output) }
    return StreamHandler.run(service, stream, itemCodecs, payload, (fullPayload) =>
      invoke(fullPayload, request)
    )
  }
  const intercepted = withInterception(service, baseContext, run)
  const runHandler: RunHandler = (codec, payload, request, identity, stream) => {
    notePayload(request, payload)
    return intercepted(codec, payload, request, identity, stream)
  }

  const start: Endpoint["start"] = (target, body, request, identity, onEnd, stream, span, turn) => {
    const codec = codecFor(target)
    const params = target.params ?? noParams
    const decoded = turn
      ? Effect.flatMap(turn, () => codec.decode(body, params))
      : codec.decode(body, params)
    const handlerEffect = isSuccessExit(decoded)
      ? runHandler(codec, decoded.value, request, identity, stream)
      : Effect.flatMap(decoded, (payload) => runHandler(codec, payload, request, identity, stream))
    // Fast path: a handler that returns an `Exit`, such as `Effect.succeed(...)`, needs no fiber if its
    // response is built synchronously too.
    if (Exit.isExit(handlerEffect) && !hasDeferred(handlerEffect)) {
      const response = toResponse(codec, handlerEffect)
      if (isSuccessExit(response)) return void onEnd(response.value)
    }
    // Each request gets its own scope. The layer's scope would hold resources until the node stops.
    const scope = Scope.makeUnsafe()
    const traced = span ? Context.add(baseContext, Tracer.ParentSpan, span) : baseContext
    const requestContext = Context.add(
      Context.add(Context.add(traced, Scope.Scope, scope), CurrentRequest, request),
      PeerIdentity,
      identity
    )
    const scoped = Effect.onExitPrimitive(handlerEffect, (exit) => Scope.closeUnsafe(scope, exit))
    const respond = Effect.flatMap(Effect.exit(scoped), (exit) =>
      hasDeferred(exit)
        ? Effect.flatMap(awaitResult(exit.value, request), (result) => toResponse(codec, result))
        : toResponse(codec, exit)
    )
    return forkHandler(requestContext, respond, (uncaught) => toResponse(codec, uncaught), onEnd)
  }

  return {
    name: service._tag,
    options: optionsOf(service),
    fingerprint: Fingerprint.of(service),
    streamKind: Parts.of(service).streamKind,
    isTraced: isTraced(service, "server"),
    shape: () => Shape.encode(Shape.of(service)),
    start: withOnBody(start, registration.onBody)
  }
}

type Registration = Rpc.Handler<string> & { readonly onBody?: OnBody }

/** Like `Context.merge` and then `withoutSpan`, with one copy. A node's context has an entry for each service. */
const mergeWithoutSpan = (ofNode: Context.Context<never>, ofHandler: Context.Context<never>) => {
  const services = new Map(ofNode.mapUnsafe)
  for (const [key, value] of ofHandler.mapUnsafe) services.set(key, value)
  services.delete(Tracer.ParentSpan.key)
  return Context.makeUnsafe<never>(services)
}

const withOnBody = (start: Endpoint["start"], onBody: OnBody | undefined): Endpoint["start"] =>
  onBody === undefined
    ? start
    : (target, body, request, ...others) => {
        onBody(request, target, body)
        return start(target, body, request, ...others)
      }

const registrationOf = ({ _tag, key }: Service.Any, context: Context.Context<never>) => {
  const registration = context.mapUnsafe.get(key) as Registration | undefined
  if (typeof registration?.handler === "function") return registration
  throw new Error(
    `${_tag} has no handler: provide ${_tag}.toLayer((payload) => Effect.succeed(...)) to the layer of the node`
  )
}

type Pending = Deferred.Deferred<unknown, unknown>

/** As in Effect's `RpcServer`, a handler may succeed with a `Deferred`, which gets its result later. */
const hasDeferred = (exit: Exit.Exit<unknown, unknown>): exit is Exit.Success<Pending> =>
  Exit.isSuccess(exit) && Deferred.isDeferred(exit.value)

const awaitResult = (result: Pending, request: Request) =>
  Effect.exit(Effect.andThen(freeSlot(request), Deferred.await(result)))

type RunHandler = (
  codec: BodyCodec,
  payload: unknown,
  request: Request,
  identity: Identity,
  stream: StreamHandler.ServerStream | undefined
) => Effect.Effect<unknown, unknown>

const refuse = (error: RpcError) => Effect.fail(new WrappedRpcError(error))

/** Adds the check of the user, the limit and the middleware. Returns `run` itself if there is none. */
const withInterception = (
  service: Service.Any,
  context: Context.Context<never>,
  run: RunHandler
): RunHandler => {
  const intercept = Intercept.make(service, context, refuse)
  if (intercept === undefined) return run
  return (codec, payload, request, identity, stream) => {
    // Suspended, so that no part of the handler runs if the request is refused.
    const handler = (opened: typeof stream) =>
      Effect.suspend(() => run(codec, payload, request, identity, opened))
    if (stream === undefined) return intercept(handler(undefined), payload, request, identity)
    // A typed error must follow the first reply of a stream, so the stream opens before its middleware runs.
    return Effect.flatMap(Effect.cached(stream.open), (open) =>
      intercept(handler({ ...stream, open }), payload, request, identity, open)
    )
  }
}

/**
 * Runs a handler in a new fiber. If the handler causes an uncaught error, such as an unhandled promise
 * rejection, the fiber is interrupted and `respondToUncaught` turns that error into the response.
 */
const forkHandler = (
  context: Context.Context<never>,
  respond: Effect.Effect<Response>,
  respondToUncaught: (uncaught: Exit.Exit<never>) => Effect.Effect<Response>,
  onEnd: (response: Response | undefined) => void
): Fiber.Fiber<Response> => {
  const fork = Effect.runForkWith(context)
  const runWithErrorHook = Context.get(context, UncaughtErrorHook)
  let uncaught: Exit.Exit<never> | undefined
  const fiber = runWithErrorHook(
    () => fork(respond),
    (error) => {
      uncaught ??= Exit.die(error)
      fiber.interruptUnsafe()
    }
  )
  const end = (exit: Exit.Exit<Response>) => onEnd(Exit.isSuccess(exit) ? exit.value : undefined)
  fiber.addObserver((exit) => {
    if (uncaught === undefined || Exit.isSuccess(exit)) end(exit)
    else fork(respondToUncaught(uncaught)).addObserver(end)
  })
  return fiber
}

/** Builds the functions that encode a handler's exit and its stream items, synchronously where possible. */
const makeEncoders = (
  service: Service.Any,
  node: string,
  random: SecureRandom.SecureRandom["Service"]
) => {
  const name = service._tag
  /** Logs the cause on this node. The caller gets only a `reference`, by which `distri logs` finds it. */
  const defectResponse = Effect.fnUntraced(function* (cause: Cause.Cause<unknown>) {
    const id = (yield* random.uuidV4()).slice(0, 8)
    const subject = subjectOf(Fiber.getCurrent()!.getRef(CurrentRequest))
    const line = keepDefect(`${name} failed (${id})`, { ...subject, cause, reference: id })
    yield* logFailure(name, line, cause)
    const reason = reasonOf(Cause.squash(cause))
    const reference = reason === undefined ? id : `${id}: ${reason.slice(0, reasonMaxLength)}`
    return refusalResponse(new ServiceFailed({ service: name, node, reference }))
  })
  /** Handles an interruption, a defect, a schema violation, or a `redirect`, which is raised as a defect. */
  const onUnexpected = (cause: Cause.Cause<unknown>): Effect.Effect<Response> => {
    if (Cause.hasInterrupts(cause)) return Effect.interrupt
    const refusal = redirectOf(cause, node) ?? toNotAuthorized(name, cause)
    return refusal === undefined ? defectResponse(cause) : Effect.succeed(refusalResponse(refusal))
  }

  const { error: errorSchema, output: itemSchema, success: successSchema } = Parts.of(service)
  const checkErrorLoss = makeLossCheck(errorSchema)
  const checkLoss = makeLossCheck(successSchema)
  const checkItemLoss = makeLossCheck(Schema.Array(itemSchema ?? Schema.Never))
  /** Makes the encoder of a stream's items die on lost data, and on a schema violation. */
  const withItemChecks = ({ encode, itemsMax }: Encoder<unknown>): Encoder<never> => ({
    itemsMax,
    encode: (items) =>
      Effect.flatMapEager(checkItemLoss(items), () => encode(items)).pipe(
        Effect.catchEager((issue) =>
          Effect.die(toSchemaViolation(service, "success", items[0])(issue))
        )
      )
  })

  const toResponse = (
    codec: BodyCodec,
    exit: Exit.Exit<unknown, unknown>
  ): Effect.Effect<Response> => {
    if (Exit.isSuccess(exit)) {
      const { value } = exit
      const slip = slipOf(service, value)
      if (slip) return defectResponse(Cause.die(Verdict.errorOf(`the handler of ${name}`, slip)))
      const body = codec.success(value)
      const lossless = checkLoss(value)
      if (isSuccessExit(body) && isSuccessExit(lossless))
        return Exit.succeed({ outcome: "success", body: body.value })
      const toError = toSchemaViolation(service, "success", value)
      const bytes = Effect.mapError(Effect.andThen(lossless, body), toError)
      return Effect.matchCauseEffect(bytes, {
        onSuccess: (body) => Effect.succeed<Response>({ outcome: "success", body }),
        onFailure: onUnexpected
      })
    }
    const typedFailure = exit.cause.reasons.find(Cause.isFailReason)
    if (typedFailure === undefined) return onUnexpected(exit.cause)
    const { error } = typedFailure
    if (error instanceof WrappedRpcError) return Exit.succeed(refusalResponse(error.error))
    return Effect.matchCauseEffect(
      Effect.mapError(
        Effect.andThen(checkErrorLoss(error), codec.failure(error)),
        toSchemaViolation(service, "error", error)
      ),
      {
        onSuccess: (body) => Effect.succeed<Response>({ outcome: "failure", body, error }),
        onFailure: onUnexpected
      }
    )
  }
  return { toResponse, withItemChecks }
}

/** If the handler called `redirect`, returns the error that sends the caller to another node. */
const redirectOf = (cause: Cause.Cause<unknown>, node: string): NotReady | undefined => {
  const defect = Cause.squash(cause)
  if (!(defect instanceof Redirect)) return undefined
  const { started, reason } = defect
  return new NotReady({
    node,
    state: reason.slice(0, reasonMaxLength),
    ...(started && { started })
  })
}

const noParams: ReadonlyArray<string> = []

export const refusalResponse = (refusal: RpcError): Response => ({ outcome: "refused", refusal })
