/**
 * Wraps the handler of a service in its codecs: request bytes in, reply bytes out.
 *
 * Unless the handler is interrupted, every outcome becomes an `Answer`: a result, the service's typed error,
 * or an `RpcError`.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Headers from "effect/http/Headers"
import * as Rpc from "effect/rpc/Rpc"
import { RequestId } from "effect/rpc/RpcMessage"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type { Encoder } from "./Duplex.ts"
import { isSuccessExit } from "./codec/bodies.ts"
import { type Check, checkOf, nothingLost } from "./codec/jsonLoss.ts"
import type { Target } from "./Wire.ts"
import { type Identity, PeerIdentity } from "./Access.ts"
import * as Fingerprint from "./codec/Fingerprint.ts"
import { type BodyCodec, bodyCodecsOf, reasonMaxLength, Refused } from "./internal/serverCodecs.ts"
import * as StreamHandler from "./internal/streamHandler.ts"
import * as Parts from "./codec/Parts.ts"
import { NotReady, type RpcError, ServiceFailed } from "./RpcError.ts"
import { CurrentRequest, Redirect, HandlerOwner, type Request } from "./RequestContext.ts"
import type * as Service from "./Service.ts"
import { optionsOf, type ServiceOptions } from "./Service.ts"
import * as Shape from "./codec/Shape.ts"

/** How a request ended. @category models */
export type Answer =
  | { readonly outcome: "success" | "failure"; readonly body: Uint8Array }
  | { readonly outcome: "refused"; readonly refusal: RpcError; readonly body?: Uint8Array }

/**
 * @category models
 * @since 0.1.0
 */
export interface Endpoint {
  readonly name: string
  readonly options: ServiceOptions
  /** A hash of the service's schemas. */
  readonly fingerprint: string
  /** The directions in which the service streams, if any. */
  readonly flow: Parts.Flow | undefined
  /** An encoded description of the service's schemas, which is sent to a caller whose fingerprint differs. */
  readonly shape: () => Uint8Array
  /**
   * Runs the handler and calls `onEnd` with the answer, or with `undefined` if the handler was interrupted.
   * `onEnd` may be called before `start` returns. If the handler needs a fiber, returns the fiber.
   */
  readonly start: (
    target: Target,
    body: Uint8Array,
    request: Request,
    identity: Identity,
    onEnd: (answer: Answer | undefined) => void,
    streams?: StreamHandler.Streams
  ) => Fiber.Fiber<unknown, unknown> | undefined
}

/**
 * Binds a service to the handler that `context` holds for it.
 *
 * @category constructors
 * @since 0.1.0
 */
export const make = (
  service: Service.Any,
  node: string,
  context: Context.Context<never>,
  random: SecureRandom.SecureRandom["Service"]
): Endpoint => {
  const registration = context.mapUnsafe.get(service.key) as Rpc.Handler<string> | undefined
  if (typeof registration?.handler !== "function")
    throw new Error(
      `${service._tag} has no handler: provide ${service._tag}.toLayer((payload) => Effect.succeed(...)) to the layer of the node`
    )
  const baseContext = Context.merge(context, registration.context)
  const codecFor = bodyCodecsOf(service)
  const handle = makeInvoke(service, registration)
  const { toAnswer, withItemChecks } = makeEncoders(service, node, random)
  const runHandler = (
    codec: BodyCodec,
    payload: unknown,
    request: Request,
    streams?: StreamHandler.Streams
  ) => {
    if (streams === undefined) return handle(payload, request)
    const items = { input: codec.input, output: codec.output && withItemChecks(codec.output) }
    return StreamHandler.run(service, streams, items, payload, (whole) => handle(whole, request))
  }

  const start: Endpoint["start"] = ({ mode, params }, body, request, identity, onEnd, streams) => {
    const codec = codecFor(mode)
    const payload = codec.decode(body, params ?? none)
    const result = isSuccessExit(payload)
      ? runHandler(codec, payload.value, request, streams)
      : Effect.flatMap(payload, (payload) => runHandler(codec, payload, request, streams))
    // Fast path: a handler that returns an `Exit`, such as `Effect.succeed(...)`, needs no fiber.
    if (Exit.isExit(result)) {
      const answer = toAnswer(codec, result)
      if (isSuccessExit(answer)) return void onEnd(answer.value)
    }
    // Each request gets its own scope. The layer's scope would hold resources until the node stops.
    const scope = Scope.makeUnsafe()
    const requestContext = baseContext.pipe(
      Context.add(Scope.Scope, scope),
      Context.add(CurrentRequest, request),
      Context.add(PeerIdentity, identity)
    )
    const answer = result.pipe(
      Effect.onExit((exit) => Scope.closeUnsafe(scope, exit) ?? Effect.void),
      Effect.exit,
      Effect.flatMap((exit) => toAnswer(codec, exit))
    )
    return forkHandler(requestContext, answer, (uncaught) => toAnswer(codec, uncaught), onEnd)
  }

  return {
    name: service._tag,
    options: optionsOf(service),
    fingerprint: Fingerprint.of(service),
    flow: Parts.of(service).flow,
    shape: () => Shape.encode(Shape.of(service)),
    start
  }
}

/** Returns a function that calls the handler. A returned stream becomes the success value of the effect. */
const makeInvoke = (service: Service.Any, registration: Rpc.Handler<string>) => {
  const returnsStream = Parts.of(service).output !== undefined
  return (payload: unknown, request: Request): Effect.Effect<unknown, unknown> => {
    const options = {
      // A handler on the fast path has no fiber context, so it reads the request from here.
      client: new Rpc.ServerClient(0).annotate(CurrentRequest, request),
      requestId: RequestId("0"),
      headers: Headers.empty,
      remoteParentSpan: undefined,
      rpc: service
    }
    try {
      const returned: unknown = registration.handler(payload, options)
      const isObject = typeof returned === "object" && returned !== null
      const result = isObject ? Rpc.unwrap(returned as Effect.Effect<unknown, unknown>) : returned
      if (Effect.isEffect(result)) return result as Effect.Effect<unknown, unknown>
      return returnsStream
        ? Effect.succeed(result)
        : Effect.die(new Error(notAnEffectMessage(service, result)))
    } catch (defect) {
      return Effect.die(defect)
    }
  }
}

/** Explains the mistake of a JavaScript handler that does not return an Effect. */
const notAnEffectMessage = ({ _tag }: Service.Any, result: unknown): string => {
  const handler = `the handler of ${_tag}`
  if (result instanceof Promise)
    return `${handler} is async, and has to return an Effect: write Effect.promise(() => ...) around the promise, or Effect.fn(function* () { ... }) instead of async`
  if (Stream.isStream(result))
    return `${handler} returned a Stream: give the service the option stream: true`
  if (result === undefined)
    return `${handler} returned nothing, and has to return an Effect: is there a return?`
  if (Object.prototype.toString.call(result) === "[object Generator]")
    return `${handler} is a generator, and has to return an Effect: write Effect.fn(...) around its function`
  return `${handler} returned no Effect: write Effect.succeed(...) around its result`
}

/**
 * Runs a handler in a new fiber. If the handler causes an uncaught error, such as an unhandled promise
 * rejection, the fiber is interrupted and `answerDefect` turns that error into the answer.
 */
const forkHandler = (
  context: Context.Context<never>,
  answer: Effect.Effect<Answer>,
  answerDefect: (uncaught: Exit.Exit<never>) => Effect.Effect<Answer>,
  onEnd: (answer: Answer | undefined) => void
): Fiber.Fiber<Answer> => {
  const fork = Effect.runForkWith(context)
  const runOwned = Context.get(context, HandlerOwner)
  let uncaught: Exit.Exit<never> | undefined
  const fiber = runOwned(
    () => fork(answer),
    (error) => {
      uncaught ??= Exit.die(error)
      fiber.interruptUnsafe()
    }
  )
  const end = (exit: Exit.Exit<Answer>) => onEnd(Exit.isSuccess(exit) ? exit.value : undefined)
  fiber.addObserver((exit) => {
    if (uncaught === undefined || Exit.isSuccess(exit)) end(exit)
    else fork(answerDefect(uncaught)).addObserver(end)
  })
  return fiber
}

/** Builds the functions that encode a handler's exit and its stream items, synchronously where possible. */
const makeEncoders = (
  definition: Service.Any,
  node: string,
  random: SecureRandom.SecureRandom["Service"]
) => {
  const service = definition._tag
  const answerDefect = Effect.fnUntraced(function* (cause: Cause.Cause<unknown>) {
    const reference = (yield* random.uuidV4()).slice(0, 8)
    yield* Effect.logError(`${service} failed (${reference})`, cause)
    return refusalAnswer(new ServiceFailed({ service: service, node, reference }))
  })
  const onDefect = (cause: Cause.Cause<unknown>): Effect.Effect<Answer> => {
    if (Cause.hasInterrupts(cause)) return Effect.interrupt
    const redirected = redirectOf(cause, node)
    return redirected === undefined
      ? answerDefect(cause)
      : Effect.succeed(refusalAnswer(redirected))
  }

  const schemaViolation = (schema: "success" | "error", value: unknown) => (why: unknown) => {
    const what =
      schema === "error"
        ? // The caller never receives this error, so include it in the log.
          `has to catch or declare "${String(value)}", which`
        : `ended with ${value === undefined ? "undefined, which" : "a value that"}`
    return new Error(
      `the handler of ${service} ${what} its \`${schema}\` schema does not allow: ${why instanceof Error ? why.message : String(why)}`
    )
  }

  const warnOfLoss = makeLossWarning(service, Parts.of(definition).success)
  const warnOfItemLoss = makeLossWarning(
    service,
    Schema.Array(Parts.of(definition).output ?? Schema.Never)
  )
  const withItemChecks = ({ encode, itemsMax }: Encoder<unknown>): Encoder<never> => ({
    itemsMax,
    encode: (items) =>
      Effect.flatMapEager(warnOfItemLoss(items), () => encode(items)).pipe(
        Effect.catchEager((why) => Effect.die(schemaViolation("success", items[0])(why)))
      )
  })

  const toAnswer = (codec: BodyCodec, exit: Exit.Exit<unknown, unknown>): Effect.Effect<Answer> => {
    if (Exit.isSuccess(exit)) {
      const { value } = exit
      const body = codec.success(value)
      const warning = warnOfLoss(value)
      if (isSuccessExit(body) && isSuccessExit(warning))
        return Exit.succeed({ outcome: "success", body: body.value })
      const sent = Effect.mapError(Effect.andThen(warning, body), schemaViolation("success", value))
      return Effect.matchCauseEffect(sent, {
        onSuccess: (body) => Effect.succeed<Answer>({ outcome: "success", body }),
        onFailure: onDefect
      })
    }
    const typedFailure = exit.cause.reasons.find(Cause.isFailReason)
    if (typedFailure === undefined) return onDefect(exit.cause)
    const { error } = typedFailure
    if (error instanceof Refused) return Exit.succeed(refusalAnswer(error.refusal))
    return Effect.matchCauseEffect(
      Effect.mapError(codec.failure(error), schemaViolation("error", error)),
      {
        onSuccess: (body) => Effect.succeed<Answer>({ outcome: "failure", body }),
        onFailure: onDefect
      }
    )
  }
  return { toAnswer, withItemChecks }
}

/**
 * Logs one warning if JSON encoding drops part of a result. The result is still sent, so that existing
 * handlers keep working.
 */
const makeLossWarning = (service: string, schema: Schema.Top) => {
  let check: Check | undefined
  return (value: unknown): Effect.Effect<unknown> => {
    check ??= checkOf(schema)
    const checked = check(value)
    if (isSuccessExit(checked)) return checked
    return checked.pipe(
      Effect.catch(({ message }) => {
        check = nothingLost
        return Effect.logWarning(`part of the result of ${service} is lost in encoding: ${message}`)
      })
    )
  }
}

const redirectOf = (cause: Cause.Cause<unknown>, node: string): NotReady | undefined => {
  const defect = Cause.squash(cause)
  if (!(defect instanceof Redirect)) return undefined
  const { started, why } = defect
  return new NotReady({ node, state: why.slice(0, reasonMaxLength), ...(started && { started }) })
}

const none: ReadonlyArray<string> = []

const refusalAnswer = (refusal: RpcError): Answer => ({ outcome: "refused", refusal })
