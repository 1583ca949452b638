/** Resolves a client's updates whose defaults depend on the stored documents (`collection/defaults/completeUpdate.ts`). */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Read, SingleOperation, Update, UserOperation } from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import { BatchRefused, LimitReached } from "@distri/store/command/Refusal"
import type { Preview, Written } from "@distri/store/command/Result"
import { completionOf, isDependent, resolveAll } from "../../collection/defaults/completeUpdate.ts"
import { insertedIdOf } from "../../collection/defaults/resolve.ts"
import { operationsOf, selectionOf } from "../../collection/validators.ts"
import { checkOf } from "../../collection/writeChecks.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import type * as Attempts from "./attempts.ts"
import { withChecks } from "./checkedBatch.ts"

interface Part {
  readonly operations: ReadonlyArray<SingleOperation>
  /** They are right for as long as this read has the same result. */
  readonly read?: Read & { readonly hash: number }
  readonly matches?: Preview["found"]
}

/** Where a guard holds, it reads only a count, so that concurrent increments do not conflict. */
export const resolveOne = Effect.fnUntraced(function* <E>(
  operation: SingleOperation,
  run: (read: Read) => Effect.Effect<Pick<Preview, "found" | "hash">, E>,
  mayStopEarly = false
): Effect.fn.Return<Part, E> {
  if (!isDependent(operation)) return { operations: [operation] }
  const [read, { guard }] = [selectionOf(operation), completionOf(operation)!]
  if (guard !== undefined) {
    const counting = { ...read, filter: { ...read.filter, ...guard }, count: true as const }
    const { hash } = yield* run(counting)
    if (hash === 1) return { operations: [operation], read: { ...counting, hash } }
  }
  const { found: matches, hash } = yield* run(read)
  const operations = yield* resolveAll(operation as Update, matches, mayStopEarly)
  return { operations, read: { ...read, hash }, matches }
})

export interface ResolvedWrite {
  readonly write: UserOperation
  /** Gives the outcome the form that the original write would have had. */
  readonly translate: <E>(sending: Effect.Effect<Written, E>) => Effect.Effect<Written, E>
}

/**
 * Returns a batch with the reads to validate. An update by filter that needs only one operation stays single, because
 * a batch returns no `id` and no `next`. The caller must commit it with the hash of its preview. An insertion has no
 * `next`, and a known id unless the write `mayBeRetry`.
 */
export const resolveWrite = Effect.fnUntraced(function* <E>(
  write: UserOperation,
  preview: Attempts.Preview<E>,
  mayBeRetry: boolean
): Effect.fn.Return<ResolvedWrite, WriteError | E> {
  const parts = yield* resolveParts(write, preview)
  const operations = parts.flatMap((part) => part.operations)
  if (operations.length > batchMax) {
    const what =
      "different defaults in an update by filter; give it a limit, and continue with `next`"
    return yield* new LimitReached({ what, max: batchMax })
  }
  const origins = parts.flatMap((part, at) => part.operations.map(() => at))
  const { matches } = parts[0]!
  const inserts = !mayBeRetry && "newId" in write && matches?.length === 0
  const translate = translator(
    inserts ? ({ ...write, id: insertedIdOf(write as Update) } as never) : write,
    origins,
    operations.length > 1 ? matches : []
  )
  if ("filter" in write && operations.length === 1 && !inserts)
    return { write: operations[0]!, translate }
  const reads = [
    ...((write._tag === "Batch" && write.reads) || []),
    ...parts.flatMap(({ read }, position) => (read ? { ...read, position } : []))
  ].map((read) => ({ ...read, position: origins.filter((at) => at < read.position).length }))
  const batch = { _tag: "Batch", operations, ...(reads.length > 0 && { reads }) } as const
  return { write: yield* withChecks(batch, preview), translate }
})

const resolveParts = Effect.fnUntraced(function* <E>(
  write: UserOperation,
  preview: Attempts.Preview<E>
): Effect.fn.Return<ReadonlyArray<Part>, WriteError | E> {
  const readAlone = (read: Read) => preview({ read })
  if (write._tag === "UpdateDocuments" && write.limit !== undefined) {
    const limit = Math.floor(write.limit / 2)
    // The store also stops such an update at the size that one preview can return.
    return yield* Effect.catchIf(
      Effect.all([resolveOne(write, readAlone, true)]),
      (error) => Predicate.isTagged(error, "LimitReached") && limit > 0,
      () => resolveParts({ ...write, limit }, preview)
    )
  }
  const singles = operationsOf(write)
  const ids = new Set(singles.flatMap((each) => ("id" in each ? each.id : [])))
  // No operation changes the document of another.
  if (ids.size === singles.length)
    return yield* Effect.forEach(singles, (each) => resolveOne(each, readAlone), {
      concurrency: 16
    })
  const parts: Array<Part> = []
  for (const single of singles) {
    const earlier = { _tag: "Batch", operations: parts.flatMap((part) => part.operations) } as const
    parts.push(yield* resolveOne(single, (read) => preview({ write: earlier, read })))
  }
  return parts
})

/** `origins` has the position in `write` of each operation that is sent. */
export const translator =
  (
    write: UserOperation,
    origins: ReadonlyArray<number> = [],
    matches: Preview["found"] = []
  ): ResolvedWrite["translate"] =>
  <E>(sending: Effect.Effect<Written, E>) =>
    Effect.mapBoth(sending, {
      onFailure: (error) => {
        if (!(error instanceof BatchRefused)) return error
        const [{ reason }, position] = [error, origins[error.position] ?? error.position]
        return (write._tag === "Batch" ? new BatchRefused({ position, reason }) : reason) as E
      },
      onSuccess: (written): Written => {
        if ("id" in write) return { ...written, id: write.id }
        if (write._tag === "Batch" || written.found === undefined) return written
        const ranks = new Map(matches.map(({ document }, at) => [document["_id"], at]))
        const rankOf = ({ document }: Preview["found"][number]) => ranks.get(document["_id"]) ?? 0
        return { ...written, found: written.found.toSorted((a, b) => rankOf(a) - rankOf(b)) }
      }
    })

/** Sends `write` as a batch, because only a batch can have reads. */
export const inBatch = <E>(
  write: SingleOperation,
  send: (batch: UserOperation) => Effect.Effect<Written, E>
) => {
  const member = checkOf(write)?.batchMember(write)
  const sending = translator(write)(
    send({ _tag: "Batch", operations: [member?.operation ?? write] })
  )
  return member ? Effect.map(sending, member.toResult) : sending
}

/** `write` as the application has requested it, without defaults. */
export const asGiven = <O extends UserOperation>(write: O): O =>
  write._tag === "Batch"
    ? { ...write, operations: write.operations.map(asGiven) }
    : ((completionOf(write)?.given ?? write) as O)
