/** Clouds that restart, or are restored, while the clock of a node is wrong. */
import { date } from "@distri/store/value/Compare"
import { assert } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Logger, Schedule, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { address, Base } from "../../../harness/cloud.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { CloudNode, type CloudNodeOptions, Database, Disk } from "../../src/index.ts"
import { replaceFile } from "@distri/log/storage/dataFolder"

const dayMs = 86_400_000
const collection = "tokens"
const seeds = [7401, 7402, 7403].map(address)

const test = (name: string, body: () => Generator<Effect.Effect<any, any, any>, void, any>) =>
  long(simulated)(
    name,
    () =>
      Effect.gen(body).pipe(
        Effect.scoped,
        Effect.provide(Base),
        Effect.provideService(Disk, SimDisk.make(new DiskImage()))
      ) as Effect.Effect<void>
  )

test("[RL24] a leader whose clock is a year ahead expires only what is due", function* () {
  yield* fillAndStop
  const { database, logged } = yield* startCloud([365, 30, 30])
  assert.deepStrictEqual(yield* stateOf(database), { day: 30, ids: ["day 60"] })
  assert.match(logged.join(), /clock of this node is 33[45]d.* ahead of/)
  // By its own clock a document is due, which must not flood the log.
  const version = yield* database.version
  yield* Effect.sleep("3 seconds")
  assert.isBelow((yield* database.version) - version, 10)
})

test("[RL24] two voters that disagree use the earlier clock, until the third decides", function* () {
  yield* fillAndStop
  const { database } = yield* startCloud([30, 0])
  assert.deepStrictEqual(yield* stateOf(database), { day: 1, ids: ["day 10", "day 60"] })
  yield* startNode(2, 30)
  yield* Effect.sleep("5 seconds")
  assert.deepStrictEqual(yield* stateOf(database), { day: 30, ids: ["day 60"] })
})

test("[RL24] a restored cloud does not take the wrong clock of its founder", function* () {
  const backup = yield* fillAndStop
  const disk = yield* Disk
  yield* disk.makeDirectory("/saved")
  yield* replaceFile({ disk, directory: "/saved" }, "backup", backup)
  const { database } = yield* startCloud([365, 30, 30], {
    data: undefined,
    restore: "/saved/backup"
  })
  assert.deepStrictEqual(yield* stateOf(database), { day: 30, ids: ["day 60"] })
})

/** Its clock shows `day`. Only node 0 campaigns in time, so it leads. */
const startNode = Effect.fnUntraced(function* (
  at: number,
  day: number,
  options?: Partial<CloudNodeOptions>
) {
  const { clock, shift } = shiftedClock(yield* Clock.Clock)
  shift(day * dayMs - clock.currentTimeMillisUnsafe())
  const logged: Array<string> = []
  const logger = Logger.make(({ message }) => void logged.push(String(message)))
  const log = { segmentBytes: 65_536, raft: { electionTicks: at === 0 ? 10 : 1000 } }
  const given = {
    listen: seeds[at]!,
    seeds,
    data: `/${at}`,
    log,
    drainTimeout: 0,
    leaveOnStop: false
  }
  const context = yield* Layer.build(
    CloudNode.layer(RpcGroup.make(), { ...given, ...options })
  ).pipe(
    Effect.provideService(Clock.Clock, clock),
    Effect.provideService(Logger.CurrentLoggers, new Set([logger]))
  )
  return { database: Context.get(context, Database), logged }
})

/** Returns the leader. */
const startCloud = Effect.fnUntraced(function* (
  days: ReadonlyArray<number>,
  options?: Partial<CloudNodeOptions>
) {
  const [first] = yield* Effect.forEach(days, (day, at) => startNode(at, day, options), {
    concurrency: 3
  })
  yield* Effect.retry(first!.database.barrier, Schedule.spaced(100))
  return first!
})

/** Runs on day 1, and returns a backup. */
const fillAndStop = Effect.gen(function* () {
  const { backup, documents } = (yield* startCloud([1, 1, 1])).database
  yield* documents.execute({ _tag: "CreateCollection", collection, expires: "until" })
  for (const day of [10, 60]) {
    const document = { _id: `day ${day}`, until: date(day * dayMs) }
    yield* documents.execute({ _tag: "AddDocument", collection, document })
  }
  return Buffer.concat(yield* Stream.runCollect(backup))
}).pipe(Effect.scoped)

/** The log time of a new entry, and the documents that have not expired by then. */
const stateOf = Effect.fnUntraced(function* ({ documents, time }: Database["Service"]) {
  yield* documents.execute({ _tag: "DeleteDocuments", collection, filter: { _id: "none" } })
  const { found } = yield* documents.read({ collection })
  return {
    day: Math.round((yield* time!) / dayMs),
    ids: found.map(({ document }) => document["_id"])
  }
})
