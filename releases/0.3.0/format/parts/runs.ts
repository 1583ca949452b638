/** Runs in the middle of compensating, one of each kind. `app/runs.ts` has their steps. */
import { DescribeRun } from "distri"
import { Effect } from "effect"
import { kinds, Trip } from "../app/runs.ts"
import { becomes, call, same, settled, traceOf } from "./calls.ts"

export const write = Effect.forEach(
  kinds,
  Effect.fnUntraced(function* (kind) {
    yield* Trip.execute({ kind }, { discard: true })
    const lines = yield* settled(traceOf(kind), (lines) =>
      lines.some((line) => line.startsWith("cancel hotel"))
    )
    return { kind, lines }
  }),
  { concurrency: "unbounded" }
)

export type Stored = Effect.Success<typeof write>

const reaches = (workflow: string, id: string, state: string) => {
  const current = Effect.map(call(DescribeRun, { workflow, id }), (run): string => run.state)
  return becomes(`the state of ${workflow} ${id}`, current, state)
}

/** The cloud has to find the runs by itself, so each is awaited only after it has ended. */
export const checkFinished = Effect.fnUntraced(function* (stored: Stored) {
  for (const { kind, lines: before } of stored) {
    yield* reaches("Trip", kind, "failed")
    same(`the error of ${kind}`, yield* Effect.flip(Trip.execute({ kind })), `no visa for ${kind}`)

    const lineOf = (verb: string, item: string) =>
      before.find((line) => line.startsWith(`book ${item}`))!.replace("book", verb)
    const expected = [
      ...["flight", "hotel", "car"].flatMap((item) => [
        lineOf("book", item),
        lineOf("cancel", item)
      ]),
      lineOf("refund", "hotel")
    ]
    const lines = yield* traceOf(kind)
    same(`the first steps of ${kind}`, lines.slice(0, before.length), before)
    // Parallel branches may be compensated in any order.
    same(`the steps of ${kind}`, lines.toSorted(), expected.toSorted())
    same(`the last step of ${kind}`, lines.at(-1), lineOf("cancel", "flight"))
  }
  yield* reaches("Stay", "child", "cancelled")
})
