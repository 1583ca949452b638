/**
 * What the node that leads does for the database now and then: it logs the end of documents whose
 * time has come, and of results and sessions that nobody will ask for again.
 *
 * Nothing ends by a node's own clock, only by what the log says. And no wall clock that is ahead ends
 * what somebody may ask for again: how long it lay still is told by the monotonic clock of the node that
 * leads, which was there all the while.
 */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import { dueMs } from "@distri/store/apply/expiry"
import { language, type Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { LogTime } from "@distri/store/value/LogIndex"
import { ReplicatedLog } from "../../log/ReplicatedLog.ts"
import type { Replica } from "./replica.ts"

/** A session that was silent for this long ends. */
const sessionIdleMs = 60 * 60_000
/** How long the result of a one-shot command is kept. */
const keyLifeMs = 24 * 60 * 60_000
/** The same when there are more than `keysMax`. No call lasts longer than 10 minutes. */
const keyLifeMinMs = 11 * 60_000
const keysMax = 100_000
const lookEveryMs = 1000
/** How often one look proposes what is due: up to 50,000 documents. */
const roundsMax = 50

/** Looks after the database for as long as the scope is open. `sweep`: this node's own leftovers. */
export const run = Effect.fnUntraced(function* (copy: Replica, sweep: Effect.Effect<void>) {
  const log = yield* ReplicatedLog
  const random = yield* SecureRandom.SecureRandom

  const propose = Effect.fnUntraced(function* (operation: Operation) {
    const command = { language, sender: { _tag: "System" } as const, operation }
    const index = yield* log.append(CommandCodec.encode(command), { id: yield* random.ulid })
    yield* copy.applied(index)
  })

  const past = makeLogTimeHistory(keyLifeMs)

  const look = Effect.gen(function* () {
    const monotonicMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
    past.note(monotonicMs, (yield* copy.state).time)
    const ago = (ms: number) => past.timeBefore(monotonicMs - ms)
    // One command ends only so much, not to hold up others. More may be due than one a look.
    for (let round = 0; round < roundsMax; round += 1) {
      if (!(yield* log.leads)) return
      const operations = due(yield* copy.state, yield* Clock.currentTimeMillis, ago)
      if (operations.length === 0) return
      for (const operation of operations) yield* propose(operation)
    }
  })
  yield* Effect.andThen(sweep, look).pipe(
    // What is due stays due: the next look tries again.
    Effect.ignore,
    Effect.andThen(Effect.sleep(lookEveryMs)),
    Effect.forever({ disableYield: true }),
    Effect.forkScoped
  )
})

/** What should be logged at `nowMs`. `ago`: what the log's time was so many milliseconds before. */
export const due = (
  state: State,
  nowMs: number,
  ago: (ms: number) => LogTime | undefined
): ReadonlyArray<Operation> => {
  const operations: Array<Operation> = []
  if (dueMs(state) <= nowMs) operations.push({ _tag: "ExpireDocuments" })
  const sessionsBefore = ago(sessionIdleMs) ?? never
  const keysBefore = ago(state.keys.size > keysMax ? keyLifeMinMs : keyLifeMs) ?? never
  if (hasIdleSession(state, sessionsBefore) || oldestKey(state) <= keysBefore)
    operations.push({ _tag: "ExpireSessions", sessionsBefore, keysBefore })
  return operations
}

/** Before all that a log says. */
const never = LogTime.make(-1)

const hasIdleSession = ({ sessions }: State, before: LogTime) => {
  const scan = Tree.scan(sessions)
  while (scan.next()) if (scan.value.seen <= before) return true
  return false
}

const oldestKey = ({ keyOrder, keys }: State): number => {
  const first = Tree.first(keyOrder)
  const remembered = first === undefined ? undefined : Tree.get(keys, first[1])
  return remembered === undefined ? Infinity : remembered.time
}

/** One time a minute is enough to tell hours. */
const everyMs = 60_000

/**
 * What the log's time was some while ago, by this node's monotonic clock: what is not younger than
 * that has lain still for as long.
 *
 * The log's time comes from the wall clock of whoever leads, and jumps with it. Two times of the log
 * say nothing about how long it was between them.
 */
const makeLogTimeHistory = (keepMs: number) => {
  const noted: Array<{ readonly atMs: number; readonly time: LogTime }> = []
  return {
    /** `time` has been reached by `atMs`. */
    note: (atMs: number, time: LogTime): void => {
      const last = noted.at(-1)
      if (last !== undefined && atMs - last.atMs < everyMs) return
      noted.push({ atMs, time })
      while (noted.length > 1 && noted[1]!.atMs <= atMs - keepMs) noted.shift()
    },
    /**
     * The last time before the one that had been reached by `atMs`, as far as this node was there. Not
     * that one itself: it is all that a log says for hours whose leader's clock was set back.
     */
    timeBefore: (atMs: number): LogTime | undefined => {
      const reached = noted.findLast((known) => known.atMs <= atMs)
      return reached === undefined ? undefined : LogTime.make(reached.time - 1)
    }
  }
}
