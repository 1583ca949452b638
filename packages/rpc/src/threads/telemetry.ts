/** Sends the logs and spans of a thread to its node, which replays them with its own loggers and tracer. */
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Logger from "effect/Logger"
import type * as LogLevel from "effect/LogLevel"
import * as Option from "effect/Option"
import * as Record from "effect/Record"
import * as References from "effect/References"
import * as Tracer from "effect/Tracer"
import { spanOf } from "../wire/Tracing.ts"
import { cloneCause, forDisplay, restoreError } from "./cloning.ts"
import type { Telemetry } from "./messages.ts"

type Post = (message: Telemetry) => void

export const makeLogger = (post: Post): Logger.Logger<unknown, void> =>
  Logger.make(({ cause, fiber, logLevel, message }) =>
    post({
      _tag: "Logged",
      level: logLevel as LogLevel.Severity,
      parts: Arr.ensure(message).map(forDisplay),
      error: cause.reasons.length === 0 ? undefined : cloneCause(cause),
      annotations: Record.map(fiber.getRef(References.CurrentLogAnnotations), forDisplay),
      logSpans: fiber.getRef(References.CurrentLogSpans)
    })
  )

export const makeTracer = (post: Post): Tracer.Tracer => {
  class ForwardedSpan extends Tracer.NativeSpan {
    override end(time: bigint, exit: Exit.Exit<unknown, unknown>): void {
      super.end(time, exit)
      post({
        _tag: "SpanEnded",
        id: this.spanId,
        attributes: Record.map(Object.fromEntries(this.attributes), forDisplay),
        events: this.events.map(([name, at, values]) => [name, at, Record.map(values, forDisplay)]),
        error: Exit.isFailure(exit) ? cloneCause(exit.cause) : undefined,
        time
      })
    }
  }
  return Tracer.make({
    span: (options) => {
      const { kind, name, parent, sampled, startTime: time } = options
      const span = new ForwardedSpan(options)
      const parentId = Option.getOrUndefined(parent)?.spanId
      post({ _tag: "SpanStarted", id: span.spanId, parentId, name, kind, sampled, time })
      return span
    }
  })
}

/** Replays telemetry in one context: that of a call, or that in which the thread has started. */
export class Replay {
  readonly #context: Context.Context<never>
  /** By their ids in the thread. */
  readonly #openSpans = new Map<string | undefined, Tracer.Span>()

  constructor(context: Context.Context<never>) {
    this.#context = context
  }

  add(message: Telemetry): void {
    if (message._tag === "Logged") this.#log(message)
    else if (message._tag === "SpanStarted") this.#startSpan(message)
    else this.#endSpan(message)
  }

  /** Ends the spans that a stopped thread has left open, so that the trace shows where it was. */
  finish(): void {
    for (const span of this.#openSpans.values())
      span.end(Context.get(this.#context, Clock.Clock).currentTimeNanosUnsafe(), Exit.interrupt())
  }

  #log({ annotations, error, level, logSpans, parts }: Telemetry & { _tag: "Logged" }) {
    const causes = error === undefined ? [] : [Cause.die(restoreError(error))]
    Effect.logWithLevel(level)(...parts, ...causes).pipe(
      Effect.annotateLogs(annotations),
      Effect.updateService(References.CurrentLogSpans, (outer) => [...logSpans, ...outer]),
      // The thread has applied the minimum level, which its handler may have lowered.
      Effect.provideService(References.MinimumLogLevel, "All"),
      Effect.runForkWith(this.#context)
    )
  }

  #startSpan({ id, kind, name, parentId, sampled, time }: Telemetry & { _tag: "SpanStarted" }) {
    const root = parentId === undefined
    const parent = root ? undefined : (this.#openSpans.get(parentId) ?? spanOf(this.#context))
    const span = Context.get(this.#context, Tracer.Tracer).span({
      name,
      kind,
      root,
      sampled,
      parent: Option.fromUndefinedOr(parent),
      startTime: time,
      annotations: Context.empty(),
      links: []
    })
    this.#openSpans.set(id, span)
  }

  #endSpan({ attributes, error, events, id, time }: Telemetry & { _tag: "SpanEnded" }) {
    const span = this.#openSpans.get(id)
    if (span === undefined) return
    this.#openSpans.delete(id)
    for (const [key, value] of Object.entries(attributes)) span.attribute(key, value)
    for (const event of events) span.event(...event)
    span.end(time, error === undefined ? Exit.void : Exit.fail(restoreError(error)))
  }
}
