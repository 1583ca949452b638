/** Sends the requests of all reads of a node to the server, many in one statement. Each statement is also a barrier. */
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Semaphore from "effect/Semaphore"
import * as Batcher from "./batcher.ts"
import type { Follower } from "./follower.ts"
import * as Requests from "./requests.ts"
import { type Load, versionGone } from "./run.ts"
import type { Server } from "./server/server.ts"
import { Kind } from "./sql/read.ts"
import { quickCountMax } from "./table.ts"

export interface Loader {
  /** Waits for up to 5 s for a server that is down. */
  readonly load: Load<Unavailable>
  /** May send the requests at once. The effect waits for that attempt, and does not keep them alive. */
  readonly start: (
    requests: ReadonlyArray<Requests.Request>,
    onEnd: () => void
  ) => Effect.Effect<void>
  /** The server's last version. */
  readonly barrier: Effect.Effect<LogIndex, Unavailable>
}

/** About the rows of one statement. With a few statements at a time, node and server work side by side. */
const weightMax = 400
/** Only so many loads of this weight or more are queued at a time, so that light ones and barriers wait for few. */
const [heavyMax, heavyWeight] = [16, 100]
/** A notification only shortens the wait for a commit, so none has to arrive. */
const pollMs = 200
const longTimeoutMs = 5 * 60_000

const stopped = new Unavailable({ reason: "Stopping" })
const throughOutage = {
  schedule: Schedule.upTo(Schedule.spaced(100), { duration: "5 seconds" }),
  while: ({ reason }: Unavailable) => reason === "NoLeader"
}

export const make = Effect.fnUntraced(function* (server: Server, follower: Follower) {
  const serve = (timeoutMs?: number) => (lists: ReadonlyArray<ReadonlyArray<Requests.Request>>) => {
    const requests = lists.flat()
    const statement = Requests.statement(server.schema, follower.head(), requests)
    return Effect.flatMap(server.query(statement, timeoutMs), (rows) => {
      const receipt = Requests.deliver(requests, rows)
      return Effect.as(
        follower.confirm(receipt),
        lists.map(() => receipt)
      )
    })
  }
  const quick = yield* Batcher.make({ concurrency: 3, weightMax, stopped }, serve())
  const long = yield* Batcher.make({ concurrency: 2, weightMax: 0, stopped }, serve(longTimeoutMs))

  const heavy = Semaphore.makeUnsafe(heavyMax)

  const send = (requests: ReadonlyArray<Requests.Request>) => {
    const weight = weightOf(requests)
    if (requests.some(isLong)) return long.run(requests, weight)
    const sending = quick.run(requests, weight)
    return weight < heavyWeight ? sending : heavy.withPermit(sending)
  }
  const loadOnce = (requests: ReadonlyArray<Requests.Request>) =>
    Effect.flatMap(send(requests), ({ gone }) =>
      gone.size > 0 && requests.some((each) => gone.has(each))
        ? Effect.fail(versionGone)
        : Effect.void
    )
  const barrier = Effect.map(quick.run([], 0), ({ head }) => head as LogIndex)
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.ignore(barrier), pollMs)))

  const loader: Loader = {
    load: (requests) =>
      Effect.catchIf(loadOnce(requests), throughOutage.while, () =>
        Effect.retry(loadOnce(requests), throughOutage)
      ),
    start: (requests, onEnd) => {
      const weight = weightOf(requests)
      const mustWait = weight >= heavyWeight && quick.backlog() > weightMax
      if (requests.length === 0 || mustWait || requests.some(isLong)) return Effect.void
      const ended = Deferred.makeUnsafe<void>()
      const resume = () => (onEnd(), Deferred.doneUnsafe(ended, Effect.void))
      quick.submit({ input: requests, weight, resume })
      return Deferred.await(ended)
    },
    barrier
  }
  return loader
})

const isLong = ({ kind, limit }: Requests.Request) =>
  (kind === Kind.count || kind === Kind.skip) && Math.abs(limit) > quickCountMax

const weightOf = (requests: ReadonlyArray<Requests.Request>) =>
  requests.reduce(
    (sum, { kind, limit }) =>
      sum + (kind === Kind.page || kind === Kind.vectors ? Math.abs(limit) : 4),
    0
  )
