/**
 * Jobs under two keys. Of the `busy` key, two are done, one is claimed and half done, and three are
 * pending. Of the `blocked` key, the first is given up, and holds back the second.
 */
import { ListJobs, SteerJobs } from "distri"
import { Effect } from "effect"
import { parcelId, Parcels, Send } from "../app/jobs.ts"
import { lookalikes as values } from "../app/values.ts"
import { becomes, call, same, traceOf } from "./calls.ts"

const queue = "parcels"

const isGivenUp = (id: string) =>
  Effect.map(call(ListJobs, { queue, state: "failed" }), ({ jobs }) =>
    jobs.some((job) => job.id === id)
  )

export const write = Effect.fnUntraced(function* (round: number) {
  const busy = `busy key ${round}`
  // The order of the offers is not that of the ids.
  yield* call(Send, { key: busy, names: ["one", "two", "claimed", "zebra", "mole"] })
  const id = parcelId(busy, "ant")
  yield* Parcels.offer({ key: busy, name: "ant", values }, { id, key: busy })

  const blocked = `blocked key ${round}`
  yield* call(Send, { key: blocked, names: ["broken", "behind"] })
  yield* becomes(`${blocked} is blocked`, isGivenUp(parcelId(blocked, "broken")), true)
  return { busy, blocked, lines: yield* traceOf(busy, 5) }
})

export type Stored = Effect.Success<ReturnType<typeof write>>

/** Each job is packed and delivered with one label, before the next begins. Returns the trace. */
const ranInOrder = Effect.fnUntraced(function* (key: string, names: ReadonlyArray<string>) {
  const lines = yield* traceOf(key, 2 * names.length)
  const expected = names.flatMap((name, index) => {
    const label = lines[2 * index]!.split(" ").at(-1)
    return [`${name} packed ${label}`, `${name} delivered ${label}, intact`]
  })
  same(key, lines, expected)
  return lines
})

const busyRanInOrder = Effect.fnUntraced(function* ({ busy, lines }: Stored) {
  const names = ["one", "two", "claimed", "zebra", "mole", "ant", "new"]
  const all = yield* ranInOrder(busy, names)
  same(`what ${busy} had done`, all.slice(0, lines.length), lines)
})

/** A new job queues behind the old ones, and the id of one that is done is still taken. */
export const offerMore = ({ busy }: Stored) => call(Send, { key: busy, names: ["one", "new"] })

export const finish = Effect.fnUntraced(function* (stored: Stored) {
  yield* busyRanInOrder(stored)

  const { blocked } = stored
  const id = parcelId(blocked, "broken")
  same(`${id} is given up`, yield* isGivenUp(id), true)
  same(blocked, yield* traceOf(blocked), [])
  yield* call(SteerJobs, { queue, id, action: "retry" })
})

export const checkFinished = Effect.fnUntraced(function* (stored: Stored) {
  yield* busyRanInOrder(stored)
  yield* ranInOrder(stored.blocked, ["broken", "behind"])
})
