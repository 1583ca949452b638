/**
 * The program of a thread: builds the handlers once, and runs one call at a time. It knows its node only through
 * messages, so tests and the simulator run the same code without a thread.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as References from "effect/References"
import * as Result from "effect/Result"
import type * as Rpc from "effect/rpc/Rpc"
import * as Tracer from "effect/Tracer"
import { monotonicMsOf } from "../base/monotonicMs.ts"
import { PeerIdentity } from "../request/Access.ts"
import * as Fingerprint from "../service/Fingerprint.ts"
import { compiledJson } from "../codec/json/compiledJson.ts"
import { reasonOf } from "../request/refusedValues.ts"
import { CurrentRequest, Redirect } from "../request/RequestContext.ts"
import * as Service from "../service/Service.ts"
import { fromTraceparent } from "../wire/Tracing.ts"
import { cloneCause } from "./cloning.ts"
import { makeEncodedHandler } from "./encodedHandler.ts"
import type { Call, FromThread, Outcome, ToThread } from "./messages.ts"
import { makeLogger, makeTracer } from "./telemetry.ts"

/** What a thread runs. */
export interface Program {
  readonly services: ReadonlyArray<Service.Any>
  readonly handlers: Layer.Layer<never, unknown>
  readonly resultBytesMax?: number | undefined
}

export const namesOf = ({ services }: Program): string =>
  services.map(({ _tag }) => _tag).join(", ")

/** A node and its thread must agree on this, or they would misread each other's bytes. */
export const schemasOf = ({ services }: Program): string =>
  services.map((service) => Fingerprint.of(service)).join()

/** Starts the program, and returns the function that takes the node's messages. */
export const start = (
  program: Program,
  platform: Context.Context<never>,
  post: (message: FromThread) => void,
  endCall: (outcome: Outcome) => void = post
): ((message: ToThread) => void) => {
  const context = Context.add(platform, Logger.CurrentLoggers, new Set([makeLogger(post)]))
  const tracer = makeTracer(post)
  const mayContinue = Latch.makeUnsafe()
  const sendItems = (bytes: Uint8Array) =>
    Effect.suspend(() => {
      mayContinue.closeUnsafe()
      post({ _tag: "Items", bytes })
      return mayContinue.await
    })
  const startByService = new Map<string, (call: Call) => Fiber.Fiber<Outcome, unknown>>()

  const serve = Effect.gen(function* () {
    const built = yield* Layer.build(Layer.fresh(program.handlers))
    for (const service of program.services) {
      const registration = registrationOf(service, built)
      const handler = makeEncodedHandler(service, registration, sendItems, program.resultBytesMax)
      const base = Context.merge(context, registration.context)
      startByService.set(service._tag, (call) =>
        Effect.runForkWith(contextOf(base, service, call, tracer))(handler(call))
      )
    }
    post({ _tag: "Ready", schemas: schemasOf(program) })
    return yield* Effect.never
  })
  const serving = Effect.runForkWith(context)(Effect.scoped(serve))
  serving.addObserver((exit) =>
    post(
      Exit.isFailure(exit) && !Exit.hasInterrupts(exit) ? outcomeOf(exit.cause) : { _tag: "Closed" }
    )
  )

  let running: Fiber.Fiber<Outcome, unknown> | undefined
  return (message) => {
    switch (message._tag) {
      case "Call":
        running = startByService.get(message.service)!(message)
        return void running.addObserver((exit) => {
          running = undefined
          endCall(Exit.isSuccess(exit) ? exit.value : outcomeOf(exit.cause))
        })
      case "Continue":
        return void mayContinue.openUnsafe()
      case "Interrupt":
        return running?.interruptUnsafe()
      case "Close":
        return serving.interruptUnsafe()
    }
  }
}

const registrationOf = ({ _tag, key }: Service.Any, built: Context.Context<never>) => {
  const registration = built.mapUnsafe.get(key) as Rpc.Handler<string> | undefined
  if (registration !== undefined) return registration
  throw new TypeError(`${_tag} has no handler; pass ${_tag}.toLayer(...) to Threads.layer`)
}

const contextOf = (
  base: Context.Context<never>,
  service: Service.Any,
  call: Call,
  tracer: Tracer.Tracer
) => {
  const nowMs = monotonicMsOf(Context.get(base, Clock.Clock))
  const entries = new Map(call.provided)
    .set(CurrentRequest.key, { ...call.request, deadlineMs: nowMs + call.timeLeftMs })
    .set(PeerIdentity.key, call.identity)
    .set(References.MinimumLogLevel.key, call.logLevel)
  const { user } = Service.optionsOf(service)
  if (user !== undefined && call.user !== undefined)
    entries.set(user.key, Result.getOrThrow(compiledJson(user.schema).decode(call.user)))
  if (call.traceparent !== undefined)
    entries
      .set(Tracer.Tracer.key, tracer)
      .set(Tracer.ParentSpan.key, fromTraceparent(call.traceparent))
  return Context.merge(base, Context.makeUnsafe<never>(entries))
}

const outcomeOf = (cause: Cause.Cause<unknown>): Outcome => {
  if (Cause.hasInterruptsOnly(cause)) return { _tag: "Interrupted" }
  const defect = Cause.squash(cause)
  if (defect instanceof Redirect)
    return { _tag: "Redirected", reason: defect.reason, started: defect.started }
  const error = cloneCause(cause)
  // After a comma, Distri's keys suggest a fix that applies only to the main thread.
  const missing = /^Service not found: ([^,\n]+)/.exec(error.message)?.[1]
  if (missing === undefined) return { _tag: "Died", error, reason: reasonOf(defect) }
  const message = missing.startsWith("@distri/")
    ? `a thread has no ${missing.split("/").at(-1)}: it cannot use the database or call services. Do that in the caller, and pass the data in the payload`
    : `a thread has no ${missing}; provide its layer to the handlers inside Threads.layer. Middleware can provide only plain data to a thread`
  const stack = error.stack?.replace(error.message, () => message)
  return { _tag: "Died", error: { ...error, message, stack } }
}
