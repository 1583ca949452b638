/**
 * One service as a node runs it: bytes in, bytes out.
 *
 * It puts the service's codecs around its handler, for each form of a body. Whatever the handler does
 * ends as an `Answer`: a result, a typed error or a refusal. Only interruption passes through.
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
import { isDone } from "./codec/bodies.ts"
import { type Check, checkOf, nothingLost } from "./codec/jsonLoss.ts"
import type { Target } from "./Wire.ts"
import { type Identity, PeerIdentity } from "./Access.ts"
import * as Fingerprint from "./codec/Fingerprint.ts"
import { type Form, formsOf, reasonMaxLength, Refused } from "./internal/forms.ts"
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
  readonly fingerprint: string
  readonly flow: Parts.Flow | undefined
  /** Encoded, for a caller whose fingerprint differs. */
  readonly shape: () => Uint8Array
  /**
   * Runs the handler now, and tells `ended` its answer, perhaps before this returns; `undefined` when it
   * was interrupted. Returns the fiber to interrupt, if something has to be waited for.
   */
  readonly start: (
    target: Target,
    body: Uint8Array,
    request: Request,
    identity: Identity,
    ended: (answer: Answer | undefined) => void,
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
  const bound = context.mapUnsafe.get(service.key) as Rpc.Handler<string> | undefined
  if (typeof bound?.handler !== "function")
    throw new Error(
      `${service._tag} has no handler: provide ${service._tag}.toLayer((payload) => Effect.succeed(...)) to the layer of the node`
    )
  const base = Context.merge(context, bound.context)
  const formOf = formsOf(service)
  const handle = handling(service, bound)
  const { answerTo, checked } = answering(service, node, random)
  const begin = (
    form: Form,
    payload: unknown,
    request: Request,
    streams?: StreamHandler.Streams
  ) => {
    if (streams === undefined) return handle(payload, request)
    const items = { input: form.input, output: form.output && checked(form.output) }
    return StreamHandler.run(service, streams, items, payload, (whole) => handle(whole, request))
  }

  const start: Endpoint["start"] = ({ mode, params }, body, request, identity, ended, streams) => {
    const form = formOf(mode)
    const payload = form.decode(body, params ?? none)
    const handled = isDone(payload)
      ? begin(form, payload.value, request, streams)
      : Effect.flatMap(payload, (payload) => begin(form, payload, request, streams))
    // A handler that waits for nothing costs no fiber.
    if (Exit.isExit(handled)) {
      const answer = answerTo(form, handled)
      if (isDone(answer)) return void ended(answer.value)
    }
    // What it acquires is its own: the scope of its layer lasts as long as the node.
    const scope = Scope.makeUnsafe()
    const own = base.pipe(
      Context.add(Scope.Scope, scope),
      Context.add(CurrentRequest, request),
      Context.add(PeerIdentity, identity)
    )
    const answer = handled.pipe(
      Effect.onExit((exit) => Scope.closeUnsafe(scope, exit) ?? Effect.void),
      Effect.exit,
      Effect.flatMap((exit) => answerTo(form, exit))
    )
    return run(own, answer, (stray) => answerTo(form, stray), ended)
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

/** Calls the handler. A stream that it returns is the result of the effect. */
const handling = (service: Service.Any, bound: Rpc.Handler<string>) => {
  const givesStream = Parts.of(service).output !== undefined
  return (payload: unknown, request: Request): Effect.Effect<unknown, unknown> => {
    const options = {
      // For a handler that needs no fiber to answer, and so has no context to look into.
      client: new Rpc.ServerClient(0).annotate(CurrentRequest, request),
      requestId: RequestId("0"),
      headers: Headers.empty,
      remoteParentSpan: undefined,
      rpc: service
    }
    try {
      const returned: unknown = bound.handler(payload, options)
      const isObject = typeof returned === "object" && returned !== null
      const handled = isObject ? Rpc.unwrap(returned as Effect.Effect<unknown, unknown>) : returned
      if (Effect.isEffect(handled)) return handled as Effect.Effect<unknown, unknown>
      return givesStream
        ? Effect.succeed(handled)
        : Effect.die(new Error(noEffect(service, handled)))
    } catch (defect) {
      return Effect.die(defect)
    }
  }
}

/** Without types a handler may return anything. */
const noEffect = ({ _tag }: Service.Any, handled: unknown): string => {
  const handler = `the handler of ${_tag}`
  if (handled instanceof Promise)
    return `${handler} is async, and has to return an Effect: write Effect.promise(() => ...) around what it waits for, or Effect.fn(function* () { ... }) in the place of async`
  if (Stream.isStream(handled))
    return `${handler} returned a Stream: give the service the option stream: true`
  if (handled === undefined)
    return `${handler} returned nothing, and has to return an Effect: is there a return?`
  if (Object.prototype.toString.call(handled) === "[object Generator]")
    return `${handler} is a generator, and has to return an Effect: write Effect.fn(...) around its function`
  return `${handler} returned no Effect: write Effect.succeed(...) around its result`
}

/**
 * Runs a handler up to its answer. An error that escapes it, in a promise that it does not wait for,
 * interrupts it, and the answer is `failed` of that error.
 */
const run = (
  context: Context.Context<never>,
  answer: Effect.Effect<Answer>,
  failed: (stray: Exit.Exit<never>) => Effect.Effect<Answer>,
  ended: (answer: Answer | undefined) => void
): Fiber.Fiber<Answer> => {
  const fork = Effect.runForkWith(context)
  const owned = Context.get(context, HandlerOwner)
  let stray: Exit.Exit<never> | undefined
  const fiber = owned(
    () => fork(answer),
    (error) => {
      stray ??= Exit.die(error)
      fiber.interruptUnsafe()
    }
  )
  const end = (exit: Exit.Exit<Answer>) => ended(Exit.isSuccess(exit) ? exit.value : undefined)
  fiber.addObserver((exit) => {
    if (stray === undefined || Exit.isSuccess(exit)) end(exit)
    else fork(failed(stray)).addObserver(end)
  })
  return fiber
}

/** Makes what the end of a handler is to the caller: a value at once where no encoder has to wait. */
const answering = (
  definition: Service.Any,
  node: string,
  random: SecureRandom.SecureRandom["Service"]
) => {
  const service = definition._tag
  const failed = Effect.fnUntraced(function* (cause: Cause.Cause<unknown>) {
    const reference = (yield* random.uuidV4()).slice(0, 8)
    yield* Effect.logError(`${service} failed (${reference})`, cause)
    return refused(new ServiceFailed({ service: service, node, reference }))
  })
  const broken = (cause: Cause.Cause<unknown>): Effect.Effect<Answer> => {
    if (Cause.hasInterrupts(cause)) return Effect.interrupt
    const back = handedBack(cause, node)
    return back === undefined ? failed(cause) : Effect.succeed(refused(back))
  }

  const unfit = (schema: "success" | "error", ended: unknown) => (why: unknown) => {
    const what =
      schema === "error"
        ? // No caller gets this error, so the log has to tell it.
          `has to catch or declare "${String(ended)}", which`
        : `ended with ${ended === undefined ? "undefined, which" : "what"}`
    return new Error(
      `the handler of ${service} ${what} its \`${schema}\` schema does not allow: ${why instanceof Error ? why.message : String(why)}`
    )
  }

  const warned = warning(service, Parts.of(definition).success)
  const warnedOfItems = warning(service, Schema.Array(Parts.of(definition).output ?? Schema.Never))
  const checked = ({ encode, itemsMax }: Encoder<unknown>): Encoder<never> => ({
    itemsMax,
    encode: (items) =>
      Effect.flatMapEager(warnedOfItems(items), () => encode(items)).pipe(
        Effect.catchEager((why) => Effect.die(unfit("success", items[0])(why)))
      )
  })

  const answerTo = (form: Form, exit: Exit.Exit<unknown, unknown>): Effect.Effect<Answer> => {
    if (Exit.isSuccess(exit)) {
      const { value } = exit
      const body = form.success(value)
      const said = warned(value)
      if (isDone(body) && isDone(said))
        return Exit.succeed({ outcome: "success", body: body.value })
      const sent = Effect.mapError(Effect.andThen(said, body), unfit("success", value))
      return Effect.matchCauseEffect(sent, {
        onSuccess: (body) => Effect.succeed<Answer>({ outcome: "success", body }),
        onFailure: broken
      })
    }
    const typed = exit.cause.reasons.find(Cause.isFailReason)
    if (typed === undefined) return broken(exit.cause)
    const { error } = typed
    if (error instanceof Refused) return Exit.succeed(refused(error.refusal))
    return Effect.matchCauseEffect(Effect.mapError(form.failure(error), unfit("error", error)), {
      onSuccess: (body) => Effect.succeed<Answer>({ outcome: "failure", body }),
      onFailure: broken
    })
  }
  return { answerTo, checked }
}

/** A result of which JSON loses a part is sent all the same, as it always was. The log says so once. */
const warning = (service: string, schema: Schema.Top) => {
  let check: Check | undefined
  return (value: unknown): Effect.Effect<unknown> => {
    check ??= checkOf(schema)
    const checked = check(value)
    if (isDone(checked)) return checked
    return checked.pipe(
      Effect.catch(({ message }) => {
        check = nothingLost
        return Effect.logWarning(`a part of what ${service} answers does not arrive: ${message}`)
      })
    )
  }
}

const handedBack = (cause: Cause.Cause<unknown>, node: string): NotReady | undefined => {
  const defect = Cause.squash(cause)
  if (!(defect instanceof Redirect)) return undefined
  const { started, why } = defect
  return new NotReady({ node, state: why.slice(0, reasonMaxLength), ...(started && { started }) })
}

const none: ReadonlyArray<string> = []

const refused = (refusal: RpcError): Answer => ({ outcome: "refused", refusal })
