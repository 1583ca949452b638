/** For the tests of a node that is behind its own backup (CB24, DP2). */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { type CloudNodeOptions, Storage, StorageStats } from "../core/src/index.ts"
import { Deployment } from "../core/src/cloud/options/Deployment.ts"
import { MemoryBucket } from "../database/src/protocol/storage/MemoryBucket.ts"
import { Base, startClient, startNode } from "./cloud.ts"
import { Tasks } from "./damage.ts"

/** The message with which a node refuses to start behind its backup. */
export const refusal = <E, R>(started: Effect.Effect<unknown, E, R>) =>
  Effect.as(started, "it has started").pipe(
    Effect.catchDefect((defect) => Effect.succeed(String(defect))),
    Effect.tap((message) => Effect.sync(() => assert.include(message, "behind")))
  )

export const choiceIn = (message: string) => ({ abandon: /DISTRI_ABANDON=(\S+)/.exec(message)![1] })

const schedule = { cron: "0 3 29 2 *", zone: "UTC" }

interface Server {
  readonly engine: NonNullable<CloudNodeOptions["engine"]>
  readonly continuous?: boolean
  readonly restart: Effect.Effect<unknown>
  /** Saves the server's data, and returns the effect that puts it back. */
  readonly save: Effect.Effect<Effect.Effect<unknown>, never, Scope.Scope>
}

export const checkRewoundEngine = Effect.fnUntraced(function* (server: Server) {
  const { continuous = false, engine, restart, save } = server
  const backup = { ...schedule, continuous }
  const bucket = new MemoryBucket()
  const storage = Layer.succeed(Storage, bucket.storage)
  /** Runs a node until it has passed the check, and has a backup. */
  const run = (options?: Partial<CloudNodeOptions>) =>
    Effect.gen(function* () {
      const node = yield* startNode(1, [], { engine, storage, backup, drainTimeout: 0, ...options })
      const { call } = yield* startClient([1])
      yield* Effect.repeat(call(StorageStats, undefined), {
        until: ({ backupAgeMs }): boolean => typeof backupAgeMs === "number",
        schedule: Schedule.spaced(20)
      }).pipe(Effect.raceFirst(node.halted))
    }).pipe(Effect.scoped, Effect.provide(Base))

  yield* run()
  const rewind = yield* save
  // The next run takes a later backup. It could do so before it has created a collection, so another node does that.
  yield* startNode(1, [], { engine, collections: [Tasks], drainTimeout: 0 }).pipe(
    Effect.scoped,
    Effect.provide(Base)
  )
  for (const key of bucket.objects.keys())
    if (/^(backups|log)\//.test(key)) bucket.objects.delete(key)
  yield* run()
  yield* Effect.andThen(restart, run())

  yield* rewind
  const before = [...bucket.objects]
  const message = yield* refusal(run())
  assert.include(message, "distri engine copy --from STORAGE")
  assert.deepStrictEqual(choiceIn(yield* refusal(run())), choiceIn(message))
  assert.deepStrictEqual([...bucket.objects], before)
  yield* Effect.andThen(run(choiceIn(message)), run())
})

/** `engine` has no database yet. */
export const checkEmptyEngine = Effect.fnUntraced(function* (engine: Server["engine"]) {
  const [used, unused] = [new MemoryBucket(), new MemoryBucket()]
  yield* used.storage.put("backups/old.backup", Stream.empty)
  const start = ({ storage }: MemoryBucket) =>
    startNode(1, [], {
      engine,
      storage: Layer.succeed(Storage, storage),
      backup: schedule,
      drainTimeout: 0
    }).pipe(
      Effect.as("it has started"),
      Effect.scoped,
      Effect.provide(Base),
      Effect.provideService(Deployment, { allowsMemory: false }),
      Effect.catchDefect((defect) => Effect.succeed(String(defect)))
    )
  // A refused start leaves nothing that the next could take for a database.
  for (let restart = 0; restart < 2; restart++)
    assert.match(yield* start(used), /not start an empty cloud.*engine copy --from STORAGE/)
  assert.strictEqual(yield* start(unused), "it has started")
  yield* unused.storage.put("backups/new.backup", Stream.empty)
  assert.strictEqual(yield* start(unused), "it has started")
})
