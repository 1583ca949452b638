/**
 * Runs the guards and handlers of live queries: in turns by party and query, and each for at most a second (FN14).
 *
 * A run that several parties wait for stands in the queue of each, and is charged to the one whose turn comes first.
 * So nobody waits for a shared result behind the other runs of a heavy user (FA3).
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import type { State } from "@distri/store/state/State"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { Task } from "@distri/rpc/admission/task"
import { bulkMsAfter, restMs } from "@distri/rpc/admission/timeshare"
import { TimeQueue } from "@distri/rpc/admission/pure/TimeQueue"
import { type Subject, withSubject } from "@distri/rpc/request/FailureSink"
import type * as Service from "@distri/rpc/service/Service"
import { DbRead } from "../DbRead.ts"
import type { Run } from "./pure/Subscribers.ts"
import type { Meter } from "../meter.ts"
import { ownRun } from "../run/ownRun.ts"
import { makeDbRead } from "../run/reads.ts"
import { type Reader, readerOf } from "../queries/reader.ts"
import { ReadSet } from "../queries/readSet.ts"

/** A guard or a handler with its arguments. Equal keys must mean equal results. */
export interface Job {
  readonly key: string
  readonly service: Service.Any
  /** The value of a guard is the grant of its handler, and is not sent. */
  readonly isGuard: boolean
  /** The services of the handler's layer. */
  readonly context: Context.Context<never>
  readonly effect: Effect.Effect<unknown, unknown>
  /** Its payload and its user, for the record of a failure. */
  readonly subject: () => Subject
}

export interface Ended {
  readonly run: Run<Job>
  readonly exit: Exit.Exit<unknown, unknown>
  readonly reads: ReadSet
  readonly meter: Meter | undefined
  /** Without the time for which it has waited for the thread. */
  readonly ms: number
  readonly task: Task
}

/** The exit of a run that was stopped. */
export const tooSlow = Exit.die(
  new Error(
    "a live query ran for a second; it must wait for nothing but db, and may need an index or a limit"
  )
)

/** The exit of a run whose documents an engine could not load. Nothing is delivered, and the view runs again. */
export const abandoned = Exit.interrupt()

/** A run is stopped after this many ticks in which it did not wait for the thread. Ticks, so that a paused process stops none. */
const ticksMax = 10
const tickMs = 100
/** The paused runs of one query: those of a party, and of all. Runs that wait for an engine share its round trips. */
const pausedMax = { ofParty: 4, ofPartyExternal: 32, ofAll: 64 }
const afterOutageMs = 100
const sliceMs = 5
/** The least time charged for a run, so that a slice also ends under a frozen clock. */
const runMinMs = 0.02
/** In the queues of so many parties a run may stand. They are hardly all heavy. */
const partiesMax = 4

interface Open {
  readonly run: Run<Job>
  readonly state: State
  /** Those in whose queue it stands. Undefined once it has started. */
  parties: Array<string> | undefined
}

interface Queued {
  readonly open: Open
  readonly task: Task
}

/** `wake` is called when `closeEnded` or `runSlice` may have something to do. */
export const make = Effect.fnUntraced(function* (host: FunctionHost, wake: () => void) {
  const { timeshare } = host
  const { nowMs } = timeshare
  const fork = yield* FiberSet.makeRuntime()
  const queue = new TimeQueue<Queued>()
  /** Queued, running or in `ended`; the oldest first. */
  const opens = new Map<Run<Job>, Open>()
  const ended: Array<Ended> = []
  const paused = makePaused(host)
  const start = makeStart(host, fork, (result) => (ended.push(result), wake()))
  let hasTimer = false
  /** When the last slice ended, if it ran out of time. */
  let cutAtMs = Infinity

  const mayGo = ({ open, task }: Queued) => {
    if (open.parties === undefined) return true
    if (!paused.hasRoom(task)) return false
    if (!timeshare.mustRest(task)) return true
    if (!hasTimer) fork(Effect.map(Effect.sleep(restMs), () => ((hasTimer = false), wake())))
    hasTimer = true
    return false
  }
  const close = (result: Ended, onEnd: (ended: Ended) => void) => {
    opens.delete(result.run)
    timeshare.run(result.task, () => onEnd(result))
  }

  return {
    /** Records that `party` waits for `run`, which reads `state` if it is new. */
    add: (run: Run<Job>, state: State, party: string, atMs: number) => {
      timeshare.ask(party, atMs)
      let open = opens.get(run)
      if (open === undefined) opens.set(run, (open = { run, state, parties: [] }))
      const { parties } = open
      if (parties === undefined || parties.length >= partiesMax || parties.includes(party)) return
      parties.push(party)
      const task = new Task(party, run.view.job.service._tag)
      queue.push(party, task.service, { open, task })
    },
    /**
     * Starts queued runs for a few milliseconds, and for at least `checkMs`, because the checks grow while runs are
     * queued. `onEnd` gets those that end without a pause.
     */
    runSlice: (checkMs: number, onEnd: (ended: Ended) => void) => {
      const bulkMaxMs = Math.max(bulkMsAfter(nowMs() - cutAtMs), checkMs)
      const maxMs = Math.max(sliceMs, bulkMaxMs)
      cutAtMs = Infinity
      for (let usedMs = 0, bulkUsedMs = 0; usedMs < maxMs && bulkUsedMs < bulkMaxMs;) {
        const next = queue.take(mayGo)
        if (next === undefined) return
        const { open, task } = next
        if (open.parties === undefined) continue
        open.parties = undefined
        const result = start(open, task)
        if (result === undefined) paused.add(task, 1)
        else close(result, onEnd)
        const ms = Math.max(task.ms, runMinMs)
        queue.charge(ms)
        usedMs += ms
        if (timeshare.isBulk(task, nowMs())) bulkUsedMs += ms
      }
      cutAtMs = nowMs()
    },
    /** Passes the runs that had paused, and have ended, to `onEnd`. */
    closeEnded: (onEnd: (ended: Ended) => void) => {
      for (const result of ended.splice(0)) {
        paused.add(result.task, -1)
        close(result, onEnd)
      }
    },
    isDue: () => ended.length > 0 || queue.has(mayGo),
    oldestVersion: () => opens.keys().next().value?.version ?? Infinity
  }
})

/** A count of zero takes no memory. */
export const addCount = (counts: Map<string, number>, key: string, amount: number): void => {
  const count = (counts.get(key) ?? 0) + amount
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}

const keyOf = ({ party, service }: Task) => `${service}\n${party}`

const makePaused = ({ isExternal }: FunctionHost) => {
  const [ofAll, ofParty] = [new Map<string, number>(), new Map<string, number>()]
  const ofPartyMax = isExternal ? pausedMax.ofPartyExternal : pausedMax.ofParty
  return {
    hasRoom: (task: Task) => {
      const count = ofAll.get(task.service) ?? 0
      if (count < ofPartyMax) return true
      return count < pausedMax.ofAll && (ofParty.get(keyOf(task)) ?? 0) < ofPartyMax
    },
    add: (task: Task, amount: number) => {
      addCount(ofAll, task.service, amount)
      addCount(ofParty, keyOf(task), amount)
    }
  }
}

/** Makes the function that starts a run. That returns undefined if the run has paused, and `onLateEnd` follows. */
const makeStart = (
  host: FunctionHost,
  fork: (effect: Effect.Effect<unknown>) => void,
  onLateEnd: (ended: Ended) => void
) => {
  const { isExternal, timeshare } = host
  const giveUp = Effect.as(Effect.sleep(afterOutageMs), abandoned)
  const tick = tickOf(host)

  return ({ run, state }: Open, task: Task): Ended | undefined => {
    const { job, members } = run.view
    const reads = new ReadSet()
    let meter: Meter | undefined
    let ticks = 0
    const endWith = (exit: Ended["exit"]) => {
      // An engine works for it while it waits.
      const ms = isExternal ? Math.max(task.ms, ticks * tickMs) : task.ms
      return { run, exit, reads, meter, ms, task }
    }
    if (members.size === 0) return endWith(Exit.void)
    let reader!: Reader
    const running = ownRun({ host, name: job.service._tag, task }, (own) => {
      reader = readerOf(host, state, (meter = own.meter), reads)
      return Effect.provideService(
        job.effect,
        DbRead,
        withSubject(makeDbRead(own, reader), job.subject)
      )
    })
    const begin = () => Effect.runForkWith(job.context)(running)
    const fiber = timeshare.run(task, begin, /* isChosen */ true)
    const exit = fiber.pollUnsafe()
    if (exit !== undefined && reader.redirected() === undefined) return endWith(exit)
    const isOverdue = () => {
      if (task.waiting === 0) ticks += 1
      return ticks >= ticksMax || task.ms >= ticksMax * tickMs
    }
    const timeLimit = Effect.matchEffect(Effect.repeat(tick, { until: isOverdue }), {
      onSuccess: () => Effect.succeed(tooSlow),
      onFailure: () => giveUp
    })
    Effect.raceFirst(Fiber.await(fiber), timeLimit).pipe(
      Effect.ensuring(Effect.sync(() => fiber.interruptUnsafe())),
      Effect.flatMap((lateExit) => (reader.redirected() ? giveUp : Effect.succeed(lateExit))),
      Effect.map((lateExit) => onLateEnd(endWith(lateExit))),
      fork
    )
    return undefined
  }
}

/** A tick ends only when the engine answers and has memory, so that no outage or overload counts as the time of a run. */
const tickOf = ({ isExternal, latest, memory }: FunctionHost): Effect.Effect<unknown, Error> =>
  isExternal
    ? Effect.andThen(
        Effect.repeat(Effect.sleep(tickMs), { while: () => memory?.isShort() === true }),
        latest
      )
    : Effect.sleep(tickMs)
