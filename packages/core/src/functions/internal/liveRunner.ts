/** Runs the guards and handlers of live queries: in turns by query, and each for at most a second (FN14). */
import * as Clock from "effect/Clock"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import type { State } from "@distri/store/state/State"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import type * as Service from "../../rpc/Service.ts"
import { DbRead } from "../DbRead.ts"
import { FairQueue } from "../pure/FairQueue.ts"
import type { Run } from "../pure/Subscribers.ts"
import type { Meter } from "./meter.ts"
import { ownRun } from "./ownRun.ts"
import { type Reader, readerOf } from "./reader.ts"
import { ReadSet } from "./readSet.ts"

/** A guard or a handler with its arguments. Equal keys must mean equal results. */
export interface Job {
  readonly key: string
  readonly service: Service.Any
  /** The value of a guard is the grant of its handler, and is not sent. */
  readonly isGuard: boolean
  /** The services of the handler's layer. */
  readonly context: Context.Context<never>
  readonly effect: Effect.Effect<unknown, unknown>
}

export interface Ended {
  readonly run: Run<Job>
  readonly exit: Exit.Exit<unknown, unknown>
  readonly reads: ReadSet
  readonly meter: Meter | undefined
  readonly ms: number
}

/** The exit of a run that was stopped. */
export const tooSlow = Exit.die(
  new Error(
    "a live query ran for a second; it must wait for nothing but db, and may need an index or a limit"
  )
)

/** The exit of a run whose documents an engine could not load. Nothing is delivered, and the view runs again. */
export const abandoned = Exit.interrupt()

/** A run is stopped after this many ticks of 100 ms. Ticks, so that a paused process stops none. */
const ticksMax = 10
/** Runs that pause share the processor. With many at once, all would reach the time limit. */
const runningMax = 4
/** Runs that wait for an engine share its round trips. */
const runningExternalMax = 32
const afterOutageMs = 100
/** The least time charged for a run, so that a slice also ends under a frozen clock. */
const runMinMs = 0.02

/** `onPausedEnd` is called when a run ends that had paused. `takeEnded` then returns it. */
export const make = Effect.fnUntraced(function* (host: FunctionHost, onPausedEnd: () => void) {
  const fork = yield* FiberSet.makeRuntime()
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const queue = new FairQueue<readonly [Run<Job>, State]>(
    host.isExternal ? runningExternalMax : runningMax
  )
  /** Queued, running or in `ended`; the oldest first. */
  const open = new Set<Run<Job>>()
  const ended: Array<Ended> = []

  const giveUp = Effect.as(Effect.sleep(afterOutageMs), abandoned)
  const timeLimit = Effect.matchEffect(Effect.repeat(tickOf(host), { times: ticksMax - 1 }), {
    onSuccess: () => Effect.succeed(tooSlow),
    onFailure: () => giveUp
  })

  const close = (result: Ended) => {
    open.delete(result.run)
    queue.release(result.run.view.job.service._tag)
    return result
  }

  /** Returns `undefined` if the run has paused. */
  const start = (run: Run<Job>, state: State, startMs: number): Ended | undefined => {
    const { job, members } = run.view
    const reads = new ReadSet()
    let meter: Meter | undefined
    const endWith = (exit: Ended["exit"]) => ({ run, exit, reads, meter, ms: nowMs() - startMs })
    if (members.size === 0) return endWith(Exit.void)
    let reader!: Reader
    const running = ownRun({ host, name: job.service._tag }, (own) => {
      reader = readerOf(host, state, (meter = own.meter), reads)
      return Effect.provideService(job.effect, DbRead, own.reading(reader))
    })
    const fiber = Effect.runForkWith(job.context)(running)
    const exit = fiber.pollUnsafe()
    if (exit !== undefined && reader.redirected() === undefined) return endWith(exit)
    Effect.raceFirst(Fiber.await(fiber), timeLimit).pipe(
      Effect.ensuring(Effect.sync(() => fiber.interruptUnsafe())),
      Effect.flatMap((lateExit) => (reader.redirected() ? giveUp : Effect.succeed(lateExit))),
      Effect.map((lateExit) => {
        ended.push(endWith(lateExit))
        onPausedEnd()
      }),
      fork
    )
    return undefined
  }

  return {
    add: (run: Run<Job>, state: State) => {
      open.add(run)
      queue.push(run.view.job.service._tag, [run, state])
    },
    /** Starts queued runs for about `sliceMs`. `onEnd` gets those that end without a pause. */
    runSlice: (sliceMs: number, onEnd: (ended: Ended) => void) => {
      for (let usedMs = 0, next; usedMs < sliceMs && (next = queue.take());) {
        const [run, state] = next
        const startMs = nowMs()
        const result = start(run, state, startMs)
        if (result !== undefined) onEnd(close(result))
        const ms = Math.max(nowMs() - startMs, runMinMs)
        queue.charge(run.view.job.service._tag, ms)
        usedMs += ms
      }
    },
    takeEnded: () => ended.splice(0).map(close),
    isDue: () => ended.length > 0 || queue.isReady,
    oldestVersion: () => open.values().next().value?.version ?? Infinity
  }
})

/** A tick ends only when the engine answers and has memory, so that no outage or overload counts as the time of a run. */
const tickOf = ({ isExternal, latest, memory }: FunctionHost): Effect.Effect<unknown, Error> =>
  isExternal
    ? Effect.andThen(
        Effect.repeat(Effect.sleep(100), { while: () => memory?.isShort() === true }),
        latest
      )
    : Effect.sleep(100)
