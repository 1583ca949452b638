/**
 * The messages between a node and one of its threads. Both run the same release, so this is no wire format.
 *
 * ```
 *   start ──> Ready      Call ──> Items ──> Continue ──> ... ──> Outcome      Close ──> Closed
 * ```
 *
 * A thread runs one call at a time, so messages need no ids. Values travel in the encoding of their schema.
 */
import type * as LogLevel from "effect/LogLevel"
import type * as Tracer from "effect/Tracer"
import type { Identity } from "../request/Access.ts"
import type { Request } from "../request/RequestContext.ts"
import type { Target } from "../wire/Wire.ts"
import type { ClonedError } from "./cloning.ts"

/** A payload as its caller has sent it. */
export interface Body {
  readonly bytes: Uint8Array
  readonly mode: Target["mode"]
  readonly params: ReadonlyArray<string>
  /** If the service has middleware: the encoding of the payload after that has run. */
  readonly snapshot?: Uint8Array | undefined
}

export interface Call extends Body {
  readonly _tag: "Call"
  readonly service: string
  readonly request: Request
  readonly identity: Identity
  /** Replaces `request.deadlineMs`, because the clocks of two threads may have different origins. */
  readonly timeLeftMs: number
  /** The handler's user as JSON. */
  readonly user: string | undefined
  /** The plain data that middleware has provided, by key. */
  readonly provided: ReadonlyArray<readonly [string, unknown]>
  readonly logLevel: LogLevel.LogLevel
  readonly traceparent: string | undefined
}

export type ToThread = Call | { readonly _tag: "Continue" | "Interrupt" | "Close" }

/** Each call ends with exactly one. `reason` is what the caller may learn. */
export type Outcome =
  | { readonly _tag: "Succeeded"; readonly bytes: Uint8Array }
  | { readonly _tag: "Failed"; readonly bytes: Uint8Array }
  | { readonly _tag: "Died"; readonly error: ClonedError; readonly reason?: string | undefined }
  | { readonly _tag: "Redirected"; readonly reason: string; readonly started: boolean }
  | { readonly _tag: "Interrupted" }

/** With `isSettling`, work of the call may still run. The thread is busy until it sends `Settled`. */
export type Reply =
  | (Outcome & { readonly isSettling?: true })
  | { readonly _tag: "Ready"; readonly schemas: string }
  | { readonly _tag: "Items"; readonly bytes: Uint8Array }
  | { readonly _tag: "Settled" | "Closed" }

type Attributes = Readonly<Record<string, unknown>>

export type Telemetry =
  | {
      readonly _tag: "Logged"
      readonly level: LogLevel.Severity
      readonly parts: ReadonlyArray<unknown>
      readonly error: ClonedError | undefined
      readonly annotations: Attributes
      readonly logSpans: ReadonlyArray<[label: string, startMs: number]>
    }
  | {
      readonly _tag: "SpanStarted"
      readonly id: string
      readonly parentId: string | undefined
      readonly name: string
      readonly kind: Tracer.SpanKind
      readonly sampled: boolean
      readonly time: bigint
    }
  | {
      readonly _tag: "SpanEnded"
      readonly id: string
      readonly attributes: Attributes
      readonly events: ReadonlyArray<readonly [name: string, time: bigint, Attributes]>
      readonly error: ClonedError | undefined
      readonly time: bigint
    }

/** `ExitingIdle` precedes a failure between two calls. A call that is on its way has not started. */
export type FromThread = Reply | Telemetry | { readonly _tag: "ExitingIdle" }
