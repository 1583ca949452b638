/**
 * Creates an index or alters a collection of any size, and waits until the change is whole.
 *
 * The leader builds in steps, while writes go on. The build is part of the database: it survives a change of
 * leader, a restart, and the end of the program that waits for it.
 *
 * `create` and `alter` of a typed collection use this module.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Schedule from "effect/Schedule"
import type { AlterCollection, CreateIndex } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import { isSameDefinition, isSameIndex } from "@distri/store/state/definitions"
import * as Options from "@distri/rpc/base/Options"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { BuildStatus, Description, Documents } from "../protocol/Documents.ts"
import { pickDefined } from "../protocol/pickDefined.ts"

/** @category models */
export type Operation = typeof CreateIndex.Type | typeof AlterCollection.Type

/** @category models */
export interface RunOptions {
  /** Called about twice a second while the build runs. Default: a line in the log every 5 s. */
  readonly onProgress?: ((status: BuildStatus) => Effect.Effect<unknown>) | undefined
}

const checkOptions = Options.checker<RunOptions>("IndexBuilds.run", {
  onProgress: (value) => typeof value === "function" || "a function"
})

/**
 * If a document violates the new definition, fails with the refusal that writing it would get, and changes
 * nothing. `version` of the result is that at which the build began.
 *
 * @category combinators
 */
export const run = Effect.fnUntraced(function* <E>(
  documents: Documents<E>,
  operation: Operation,
  options: RunOptions = {}
): Effect.fn.Return<Written, WriteError | E> {
  checkOptions(options)
  const begun = yield* documents.execute({ ...operation, background: true })
  if (begun.matched > 0)
    yield* awaitEnd(documents, operation, options.onProgress ?? (yield* logProgress))
  return { ...begun, matched: 0 }
})

/** Says what a build does and how far it is, as in `"users": index "email", 40 % of 900000 documents`. */
export const format = ({ collection, done, expires, indexes, total }: BuildStatus): string => {
  const parts = indexes.map((name) => `index "${name}"`)
  if (expires !== undefined) parts.push(expires === null ? "no expiry" : `expiry by "${expires}"`)
  const percent = Math.floor((100 * done) / Math.max(1, total))
  return `"${collection}": ${parts.join(", ")}, ${percent} % of ${total} documents`
}

class BuildCancelled extends InvalidCommand {}

/** @internal */
export const isCancelled = (error: unknown): boolean => error instanceof BuildCancelled

const logEveryMs = 5000

const logProgress = Effect.map(Clock.currentTimeMillis, (startMs) => {
  let nextMs = startMs + 1000
  return (status: BuildStatus) =>
    Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
      if (nowMs < nextMs) return Effect.void
      nextMs = nowMs + logEveryMs
      return Effect.logInfo(`building ${format(status)}`)
    })
})

/** The build outlasts an election or a restart of the cloud, so its caller does too. */
const throughOutages = <A, E>(read: Effect.Effect<A, E>) =>
  Effect.retry(read, {
    schedule: Schedule.spaced("1 second"),
    times: 60,
    while: (error) =>
      !["CollectionNotFound", "NotAuthorized"].some((tag) => Predicate.isTagged(error, tag))
  })

const awaitEnd = Effect.fnUntraced(function* <E>(
  { builds, describe }: Documents<E>,
  operation: Operation,
  onProgress: (status: BuildStatus) => Effect.Effect<unknown>
) {
  const { collection } = operation
  const poll = Effect.map(throughOutages(builds()), (all) =>
    all.find((each) => each.collection === collection)
  )
  /** The new indexes, with those of other senders that have extended the build. */
  const built = new Set<string>()
  let status = yield* poll
  for (let pauseMs = 10; status !== undefined && status.failure === undefined; pauseMs *= 2) {
    for (const name of status.indexes) built.add(name)
    yield* onProgress(status)
    yield* Effect.sleep(Math.min(pauseMs, 500))
    status = yield* poll
  }
  // Only the definition tells a finished build from one that another command has replaced.
  const stored = yield* throughOutages(describe(collection))
  if (isDone(stored, operation, built)) return
  return yield* (
    status?.failure ??
    new BuildCancelled({
      path: "",
      issue: `the build of "${collection}" was cancelled, because another command has changed the collection's definition; run it again`
    })
  )
})

const isDone = (stored: Description, operation: Operation, built: ReadonlySet<string>): boolean => {
  const actual = toDefinition(stored)
  if (operation._tag === "CreateIndex")
    return actual.indexes.some(isSameIndex(toIndex(operation.index)))
  const wanted = toDefinition(operation)
  const indexes = actual.indexes.filter(
    (index) => !built.has(index.name) || wanted.indexes.some(isSameIndex(index))
  )
  return isSameDefinition({ ...actual, indexes }, wanted)
}

const toDefinition = (description: Partial<Description>) => ({
  options: pickDefined(description, ["expires", "documentsMax", "bytesMax"]),
  indexes: (description.indexes ?? []).map(toIndex)
})

const toIndex = (index: Description["indexes"][number]) => ({
  ...index,
  unique: index.unique === true
})
