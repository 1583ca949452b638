/** Runs of a workflow in their journals, one of each kind. `app/runs.ts` has their steps. */
import { DescribeRun, SteerRun } from "distri"
import { Effect } from "effect"
import { DurableDeferred } from "effect/workflow"
import { Approval, type Kind, kinds, StartTrip, Trip } from "../app/runs.ts"
import { lookalikes as values } from "../app/values.ts"
import { becomes, call, same, traceOf } from "./calls.ts"

interface Course {
  /** The state at the kill, and the number of lines in the trace by then. */
  readonly left: readonly [state: string, lines: number]
  readonly end: "completed" | "failed" | "cancelled"
  /** The whole trace after the two bookings. */
  readonly lines: ReadonlyArray<string>
}

const ending = ["unpack intact, intact", "end WORD"]
const undoing = ["cancel hotel WORD", "cancel flight WORD"]
const withChild = ["begin child WORD", "end child WORD", "meet child WORD"]

const courses: Record<Kind, Course> = {
  finished: { left: ["completed", 4], end: "completed", lines: ending },
  failed: { left: ["failed", 4], end: "failed", lines: undoing },
  busy: { left: ["running", 2], end: "completed", lines: ending },
  asleep: { left: ["suspended", 2], end: "completed", lines: ending },
  started: { left: ["suspended", 2], end: "completed", lines: ending },
  undone: { left: ["suspended", 2], end: "failed", lines: undoing },
  undoing: { left: ["suspended", 3], end: "failed", lines: undoing },
  waiting: { left: ["suspended", 2], end: "completed", lines: ["hear intact", ...ending] },
  signalled: { left: ["suspended", 2], end: "completed", lines: ["hear intact", ...ending] },
  parent: { left: ["suspended", 3], end: "completed", lines: [...withChild, ...ending] },
  dormant: { left: ["suspended", 2], end: "cancelled", lines: undoing }
}

const payloadOf = (kind: Kind, round: number) => ({ id: `${kind} ${round}`, kind, values })

const reaches = (id: string, state: string) => {
  const run = call(DescribeRun, { workflow: "Trip", id })
  return becomes(
    `the state of ${id}`,
    Effect.map(run, ({ state }): string => state),
    state
  )
}

const tokenOf = (kind: Kind, round: number) =>
  DurableDeferred.tokenFromPayload(Approval, { workflow: Trip, payload: payloadOf(kind, round) })

const start = Effect.fnUntraced(function* (kind: Kind, round: number) {
  const payload = payloadOf(kind, round)
  const { id } = payload
  const executionId =
    kind === "started"
      ? yield* call(StartTrip, id)
      : yield* Trip.execute(payload, { discard: true })
  const [state, length] = courses[kind].left
  const lines = yield* traceOf(id, length)
  yield* reaches(id, state)
  return { id, kind, executionId, word: lines[0]!.split(" ").at(-1)! }
})

export const write = Effect.fnUntraced(function* (round: number) {
  const runs = yield* Effect.forEach(kinds, (kind) => start(kind, round), { concurrency: 4 })
  const early = yield* tokenOf("signalled", round)
  yield* DurableDeferred.succeed(Approval, { token: early, value: values })
  return { runs, token: yield* tokenOf("waiting", round) }
})

export type Stored = Effect.Success<ReturnType<typeof write>>

/** For make.ts: no run has gone further than it should. */
export const checkLeft = Effect.fnUntraced(function* ({ runs }: Stored) {
  for (const { id, kind } of runs) {
    const [state, length] = courses[kind].left
    yield* reaches(id, state)
    same(`the lines of ${id}`, (yield* traceOf(id)).length, length)
  }
})

const hasEnded = Effect.fnUntraced(function* ({ id, kind, word }: Stored["runs"][number]) {
  const { end, lines } = courses[kind]
  const steps = ["book flight WORD", "book hotel WORD", ...lines]
  const expected = steps.map((line) => line.replace("WORD", word))
  yield* traceOf(id, expected.length)
  yield* reaches(id, end)
  same(id, yield* traceOf(id), expected)
})

/** Only two runs are prodded. The cloud has to find the others by itself. */
export const finish = Effect.fnUntraced(function* ({ runs, token }: Stored) {
  const named = (kind: Kind) => runs.find((run) => run.kind === kind)!
  for (const run of runs) {
    if (run.kind !== "waiting" && run.kind !== "dormant") yield* hasEnded(run)
  }

  yield* reaches(named("waiting").id, "suspended")
  yield* DurableDeferred.succeed(Approval, { token, value: values })
  yield* hasEnded(named("waiting"))

  const { id } = named("dormant")
  yield* reaches(id, "suspended")
  yield* call(SteerRun, { workflow: "Trip", id, action: "cancel" })
  yield* hasEnded(named("dormant"))
})

/** Whoever asks for a run again gets its stored result, and no step runs. */
export const checkFinished = Effect.fnUntraced(function* ({ runs }: Stored) {
  for (const run of runs) {
    const { id, kind, executionId, word } = run
    const payload = { id, kind, values }
    same(`the execution of ${id}`, yield* Trip.executionId(payload), executionId)
    const { end } = courses[kind]
    if (end === "completed") same(id, yield* Trip.execute(payload), word)
    if (end === "failed") same(id, yield* Effect.flip(Trip.execute(payload)), word)
    yield* hasEnded(run)
  }
})
