/**
 * Commits a block once (WF30). Its mutation also writes a _receipt_ with the result, which the database refuses if
 * there is one already, or if this node no longer has the work. So after any doubt the block is simply tried again.
 *
 * A _fence_ is a receipt that stores nothing. After a doubt, its block is tried again under the same idempotency key.
 */
import { DbWrite } from "@distri/functions/DbWrite"
import { NotCommitted, type Run } from "@distri/functions/node/LocalMutations"
import { Database } from "@distri/database/node/Database"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import { logFull } from "@distri/rpc/request/databaseFull"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { writeAll } from "../storage/inMutation.ts"

/** Where the result of one block is kept. */
export interface Receipt {
  /** Names the kind of work, such as "the queue mails". */
  readonly owner: string
  /** Of a fence: what the program calls its block. */
  readonly fenceOf?: "checkpoint" | "onFailed"
  /** The stored result, if any. Does not return if this node knows that it has lost the work. */
  readonly find: Effect.Effect<string | undefined>
  /** False while its lease is overdue: another node may then have stored a result that `find` misses (WF14). */
  readonly isLeased: Effect.Effect<boolean>
  /** Makes the writes that store a result. They are refused unless they are the first, and the work is this node's. */
  readonly writesOf: (text: string) => Effect.Effect<ReadonlyArray<SingleOperation>, never, DbWrite>
  /** Runs before each wait for room in the database, and with false after the last. `isStalled`: the worker waits on. */
  readonly onFull?: (isWaiting: boolean, isStalled?: boolean) => Effect.Effect<void>
  /** Waits before the next try. */
  readonly pause: (ms: number) => Effect.Effect<void>
}

/** Each try on a full database takes an entry of the log, so they become rare. */
const pauseMsAfter = (tries: number) => Math.min(100 * 2 ** tries, 2000)

/** About five seconds, and then five minutes. */
const [triesBeforeWarning, triesPerWarning] = [6, 150]

/** The worker that runs a block. Its next job may be what makes room (FL5). */
export const Worker = Context.Reference<{
  /** Runs before each try, once the block has lacked room for five seconds. */
  readonly free: (obstacle: Error) => Effect.Effect<void>
  /** Runs after the block, however that has ended. */
  readonly resume: () => Effect.Effect<void>
}>("@distri/cluster/Worker", {
  defaultValue: () => ({ free: () => Effect.void, resume: () => Effect.void })
})

const resumeWorker = Worker.use((worker) => worker.resume())

/** Returns the text of the block's result or error. `body` is `run` of `block.ts`. */
export const commitOnce = Effect.fnUntraced(function* (
  run: Run,
  receipt: Receipt,
  body: Effect.Effect<string, string>
) {
  const name = `${receipt.fenceOf ?? "transact"} in ${receipt.owner}`
  let tries = 0
  let hasLackedRoom = false
  const waitAfter = Effect.fnUntraced(function* (obstacle: Error) {
    tries += 1
    if (tries >= triesBeforeWarning && hasTag(obstacle, roomErrors))
      yield* (yield* Worker).free(obstacle)
    if (Predicate.isTagged(obstacle, "DatabaseFull")) {
      hasLackedRoom = true
      yield* logFull(name, `${name} waits, and tries again`)
      yield* receipt.onFull?.(true, tries >= triesBeforeWarning) ?? Effect.void
    } else if (tries % triesPerWarning === triesBeforeWarning)
      yield* warnUnlessHeld(`${name} waits, and tries again: ${obstacle.message}`)
    yield* receipt.pause(pauseMsAfter(tries))
  })
  const beforeRetry = (doubt: NotCommitted) =>
    Effect.asVoid(Effect.andThen(waitAfter(doubt), receipt.find))
  const options = { storedAs: Schema.String, beforeRetry: receipt.fenceOf && beforeRetry }
  let defect: Cause.Cause<never> | undefined
  while (true) {
    const stored = yield* receipt.find
    if (stored !== undefined) return stored
    // Only now, because the writes of an earlier try may have caused it.
    if (defect !== undefined) return yield* Effect.failCause(defect)
    const exit = yield* Effect.exit(
      (yield* receipt.isLeased)
        ? tryOnce((block) => run(name, block, options), receipt, body)
        : Effect.fail(new NotCommitted({ message: "its lease was not renewed in time" }))
    )
    if (Exit.isSuccess(exit)) {
      if (hasLackedRoom) yield* receipt.onFull?.(false) ?? Effect.void
      return exit.value
    }
    const obstacle = obstacleOf(Cause.squash(exit.cause))
    if (obstacle === undefined) defect = exit.cause as Cause.Cause<never>
    else yield* waitAfter(obstacle)
  }
}, Effect.ensuring(resumeWorker))

const warnUnlessHeld = (line: string) =>
  Effect.flatMap(Effect.serviceOption(Database), (database) =>
    WriteHold.unlessHeld(Option.getOrUndefined(database)?.host, Effect.logWarning(line))
  )

const tryOnce = (
  run: (
    block: Effect.Effect<string, string, DbWrite>
  ) => Effect.Effect<Result.Result<string, string>, NotCommitted>,
  receipt: Receipt,
  body: Effect.Effect<string, string>
) => {
  const commit = (block: typeof body) =>
    Effect.suspend(() => {
      let hasBodyEnded = false
      const withReceipt = Effect.gen(function* () {
        hasBodyEnded = false
        const text = yield* block
        hasBodyEnded = true
        yield* Effect.orDie(writeAll(yield* DbWrite, yield* receipt.writesOf(text)))
        return text
      })
      return Effect.catchDefect(run(withReceipt), (defect) =>
        hasBodyEnded && hasTag(defect, refusals)
          ? Effect.fail(new NotCommitted({ message: "this node may have lost the work" }))
          : Effect.die(defect)
      )
    })
  // A mutation that fails writes nothing, so a second one stores its error.
  return Effect.flatMap(commit(body), (ended) =>
    Result.isSuccess(ended)
      ? Effect.succeed(ended.success)
      : Effect.map(commit(Effect.succeed(ended.failure)), Result.merge)
  )
}

const refusals = ["ConditionFailed", "DocumentNotFound", "DuplicateKey", "RevisionMismatch"]
const roomErrors = ["DatabaseFull", "ClusterStorageFull"]
const obstacles = ["NotCommitted", ...roomErrors]

const hasTag = (error: unknown, tags: ReadonlyArray<string>): error is Error =>
  tags.some((tag) => Predicate.isTagged(error, tag))

/** A state of the cloud that may pass, and so is no result. `start` wraps it in a `PersistenceError`. */
const obstacleOf = (error: unknown): Error | undefined => {
  if (hasTag(error, ["PersistenceError"])) return obstacleOf(error.cause)
  return hasTag(error, obstacles) ? error : undefined
}
