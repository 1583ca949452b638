/**
 * Commits mutations, and stores the outcome of each under its key (language 3).
 *
 * The mutations of one command ran one after the other on one draft, so each depends on those before it. They
 * commit in order, up to the first that cannot. Nothing is stored for that one and the rest: they run again.
 *
 * A key holds one outcome. A mutation with a higher `seq` replaces it, which is how a client acknowledges a
 * result, and one with a lower `seq` is a late duplicate. A key that a user gives always has `seq` 0.
 */
import type { Batch, CommitMutations, Mutation, Sender } from "../command/Command.ts"
import type { Result } from "../command/Result.ts"
import { conflict } from "../command/retries.ts"
import type { State, StoredResult } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import { putKey } from "./deduplication.ts"
import * as Draft from "./Draft.ts"

/** The `owner` of the idempotency keys under which mutations commit before language 3. */
export const owner = "mutation"

/**
 * Whether the sender commits a mutation in the way of language 2 although language 3 is enabled. That is
 * refused: its key would not show that the same call has committed by `CommitMutations`.
 *
 * @category predicates
 */
export const isOutdated = ({ language }: State, sender: Sender): boolean =>
  sender._tag === "Key" && sender.owner === owner && language >= 3

/** No idempotency key has this name (`keyName` in `state/resultFingerprints.ts`). @category getters */
export const nameOf = (key: string): string => `${owner} ${key}`

/** What the last mutation with this key has stored. @category getters */
export const find = ({ keys }: State, key: string): StoredResult | undefined =>
  Tree.get(keys, nameOf(key))

/** Applies a batch to a draft that has a savepoint. */
type ApplyBatch = (draft: Draft.Draft, batch: typeof Batch.Type) => Work.Work<Result>

/**
 * Applies `CommitMutations`. `matched` is the number of mutations that have committed. If none has, the result
 * is the refusal of the first.
 *
 * @category combinators
 */
export const commit = Work.fn(function* (
  draft: Draft.Draft,
  { mutations }: typeof CommitMutations.Type,
  applyBatch: ApplyBatch
): Work.Steps<Result> {
  const initial = draft.state
  const written = Draft.writtenResult(draft, 0, 0)
  // One savepoint serves all mutations. After a refusal, those before it are applied again without it.
  for (let count = mutations.length; ;) {
    Draft.savepoint(draft)
    draft.state = { ...initial }
    draft.changes.length = 0
    let position = 0
    for (; position < count; position += 1) {
      const mutation = mutations[position]!
      draft.updatedBytes = 0
      draft.isLarge = mutation.large === true
      const work = hasEnded(draft.state, mutation) ? conflict : applyBatch(draft, mutation.batch)
      const result = Work.isReady(work) ? work : yield* Work.wait(work)
      if (result._tag !== "Written" && position === 0) return result
      if (result._tag !== "Written") break
      storeOutcome(draft, mutation, position, written)
    }
    if (position === count) return { ...written, matched: count }
    count = position
  }
})

/** `position` is the mutation's place in its command. @category combinators */
export const storeOutcome = (
  draft: Draft.Draft,
  { fingerprint, key, outcome, seq }: Mutation,
  position: number,
  result: Result
): void => {
  const { index, time } = draft.state
  const mutation = { position, seq, outcome }
  putKey(draft, nameOf(key), { index, time, fingerprint, result, mutation })
}

const hasEnded = (state: State, { key, seq }: Mutation) =>
  (find(state, key)?.mutation?.seq ?? -1) >= seq
