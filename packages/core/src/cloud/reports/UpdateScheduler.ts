/**
 * Schedules the reports (`UpdateInfo`) that this node sends to other nodes.
 *
 * One fiber sleeps until the next report is due, or until a signal wakes it. `pure/UpdateSchedule` decides
 * the timing.
 *
 * **Gotchas**
 *
 * - `broadcast` is interrupted after one second, or when an urgent report is due, so slow connections do not
 *   block the scheduler. The report after an interrupted broadcast includes the list of collections, which is
 *   otherwise omitted if unchanged.
 * - The scheduler does not handle new connections. The `Announcer` sends them a full report.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import { Halt } from "@distri/rpc/base/Halt"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import * as UpdateSchedule from "./pure/UpdateSchedule.ts"
import { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"

const broadcastTimeout = "1 second"

/**
 * A change in this node's load, services or state, which may trigger a report.
 *
 * @category models
 */
export type Signal = UpdateSchedule.Signal

/** @category services */
export class UpdateScheduler extends Context.Service<
  UpdateScheduler,
  {
    /** Signals a change and returns immediately. Several signals are coalesced into one report. */
    readonly signal: (signal: Signal) => Effect.Effect<void>
  }
>()("@distri/core/cloud/UpdateScheduler") {
  /**
   * - `current`: the report as of now, with a new sequence number (`seq`) and with all collections.
   * - `broadcast`: sends a report to all its recipients.
   * - `tryHeartbeat`: sends a cheap heartbeat instead of an unchanged report. Returns `false` if a new
   *   report is needed. Without `tryHeartbeat`, a new report is always sent.
   */
  static readonly layer = (options: {
    readonly current: Effect.Effect<UpdateInfo>
    readonly broadcast: (info: UpdateInfo) => Effect.Effect<void>
    readonly tryHeartbeat?: Effect.Effect<boolean>
  }) =>
    Layer.effect(
      UpdateScheduler,
      Effect.gen(function* () {
        const halt = yield* Halt
        const wake = yield* Latch.make()
        const interruptBroadcast = yield* Latch.make()
        let state = UpdateSchedule.initial

        const sendReportOrHeartbeat = Effect.gen(function* () {
          const needsReport = UpdateSchedule.needsReport(state)
          state = UpdateSchedule.recordReportStart(state, yield* monotonicMs)
          const hasSentHeartbeat =
            !needsReport && options.tryHeartbeat !== undefined && (yield* options.tryHeartbeat)
          if (hasSentHeartbeat) return
          const info = yield* options.current
          const needsCollections = UpdateSchedule.needsCollections(state, info)
          const isSent = yield* options
            .broadcast(needsCollections ? info : UpdateInfo.withoutCollections(info))
            .pipe(
              Effect.as(true),
              Effect.raceFirst(Effect.as(interruptBroadcast.await, false)),
              Effect.timeoutOrElse({
                duration: broadcastTimeout,
                orElse: () => Effect.succeed(false)
              })
            )
          state = isSent
            ? UpdateSchedule.recordSent(state, info)
            : UpdateSchedule.recordInterrupted(state)
        })

        const sendOrWait = Effect.gen(function* () {
          // Closes the latches before reading the state, so that no signal is missed.
          yield* wake.close
          yield* interruptBroadcast.close
          const waitMs = UpdateSchedule.dueAtMs(state) - (yield* monotonicMs)
          if (waitMs <= 0) return yield* sendReportOrHeartbeat
          yield* Effect.timeoutOption(wake.await, waitMs)
        })
        yield* sendOrWait.pipe(
          Effect.forever({ disableYield: true }),
          halt.guard,
          Effect.forkScoped
        )

        return UpdateScheduler.of({
          signal: (signal) =>
            Effect.suspend(() => {
              const previousDueAtMs = UpdateSchedule.dueAtMs(state)
              state = UpdateSchedule.recordSignal(state, signal)
              if (state.urgency === "now") return Effect.andThen(wake.open, interruptBroadcast.open)
              // Most signals do not change the due time, and need not wake the fiber.
              return UpdateSchedule.dueAtMs(state) === previousDueAtMs ? Effect.void : wake.open
            })
        })
      })
    )
}
