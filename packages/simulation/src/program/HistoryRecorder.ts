/**
 * Implements `SimClient`. It records calls and results for the checks, and tracks pending calls so that the
 * report can name a stalled one (SIM2).
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { History } from "../checker/History.ts"
import type { SimKernel } from "../kernel/SimKernel.ts"
import { type Journal, formatValue } from "./Journal.ts"
import type { SimClient } from "./Program.ts"

/** A call or round in progress. A round is one iteration of `SimClient.untilEnd`. */
export interface PendingCall {
  readonly client: string
  readonly description: string
  readonly startedAtMs: number
}

export class HistoryRecorder<Input, Output> {
  readonly history = new History<Input, Output>()
  readonly pendingCalls = new Set<PendingCall>()
  /** When true, `untilEnd` starts no further round. */
  isStopping = false
  /** The highest number of rounds that any client has begun. */
  roundsStarted = 0
  private readonly kernel: SimKernel
  private readonly journal: Journal
  /** The maximum number of `untilEnd` rounds per client. */
  private readonly roundsMax: number

  constructor(kernel: SimKernel, journal: Journal, roundsMax: number) {
    this.kernel = kernel
    this.journal = journal
    this.roundsMax = roundsMax
  }

  client(name: string, index: number, nodes: ReadonlyArray<string>): SimClient<Input, Output> {
    return {
      name,
      number: index,
      nodes,
      history: () => this.history.operations,
      call: (input, operation, isRefused = isNeverRefused) =>
        Effect.suspend(() => {
          const recorded = this.history.call(name, input)
          const description = formatValue(input)
          this.journal.add(name, `calls ${description}`)
          return this.trackPending(name, description, operation).pipe(
            Effect.onExit((exit) =>
              Effect.sync(() => {
                if (Exit.isSuccess(exit)) recorded.returned(exit.value)
                else if (failedOnlyWith(exit, isRefused)) recorded.refused()
                else recorded.lost()
                this.journal.add(name, `${description} -> ${describeExit(exit)}`)
              })
            )
          )
        }),
      untilEnd: (round) => {
        let rounds = 0
        return Effect.suspend(() => {
          rounds++
          this.roundsStarted = Math.max(this.roundsStarted, rounds)
          return this.trackPending(name, "a round", round)
        }).pipe(
          Effect.repeat({ while: () => !this.isStopping && rounds < this.roundsMax }),
          // `repeat` checks its condition only after the first round.
          Effect.when(Effect.sync(() => !this.isStopping && this.roundsMax > 0)),
          Effect.asVoid
        )
      }
    }
  }

  private trackPending<A, E, R>(
    client: string,
    description: string,
    effect: Effect.Effect<A, E, R>
  ) {
    const pending: PendingCall = { client, description, startedAtMs: this.kernel.nowMs }
    this.pendingCalls.add(pending)
    return Effect.ensuring(
      effect,
      Effect.sync(() => this.pendingCalls.delete(pending))
    )
  }
}

const isNeverRefused = () => false

const failedOnlyWith = <E>(
  exit: Exit.Failure<unknown, E>,
  predicate: (error: E) => boolean
): boolean => {
  const [reason, ...others] = exit.cause.reasons
  return others.length === 0 && reason?._tag === "Fail" && predicate(reason.error)
}

const describeExit = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isSuccess(exit)
    ? formatValue(exit.value)
    : exit.cause.reasons
        .map((reason) =>
          reason._tag === "Fail"
            ? formatValue(reason.error)
            : reason._tag === "Die"
              ? formatValue(reason.defect)
              : "interrupted"
        )
        .join(", ")
