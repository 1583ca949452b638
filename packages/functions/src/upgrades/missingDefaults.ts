/**
 * Stores the decoding defaults that a mutation's documents lack, if there are too many of those for one commit
 * (DB84). Reads show those values already. Unlike an upgrade, they do not prevent a rollback, so they need no delay.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import type { SingleOperation } from "@distri/store/command/Command"
import { batchMax, commandMaxBytes, pageMax } from "@distri/store/command/Limits"
import { Refusal } from "@distri/store/command/Refusal"
import type { Stored } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { withDefaults } from "@distri/database/collection/upgrades/currentForm"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import { asUpkeep } from "@distri/database/node/triggers/triggerGate"
import type { Documents } from "@distri/database/protocol/Documents"

export interface Candidates {
  readonly definition: Any
  readonly filter: Fields
}

/** The outdated documents that a transaction has had to store whole. */
export class Corrected {
  readonly #ids = new Map<Any, Array<string>>()
  #bytes = 0

  add(definition: Any, { bytes, document }: Stored): void {
    if (!suppliedBy(definition)?.hasDefaults) return
    if (!this.#ids.has(definition)) this.#ids.set(definition, [])
    this.#ids.get(definition)!.push(document._id)
    this.#bytes += bytes + overheadBytes
  }

  /** If they take much of a commit, those of the collection that has the most. */
  get excess(): Candidates | undefined {
    if (this.#bytes < commandMaxBytes / 4) return undefined
    const [definition, ids] = [...this.#ids].toSorted((a, b) => b[1].length - a[1].length)[0]!
    return { definition, filter: { _id: { $in: ids.slice(0, idsMax) } } }
  }
}

/** An estimate for the operation and the defaults. */
const overheadBytes = 200
/** A filter has room for so many ids of the greatest length. */
const idsMax = 3500

const turnsOf = memoize((_documents: Documents) =>
  memoize((_definition: Any) => ({ lock: Semaphore.makeUnsafe(1), stored: 0 }))
)

/** Returns whether any default has been stored since the call, so that another attempt may succeed. */
export const storeDefaults = Effect.fnUntraced(function* (
  documents: Documents,
  { definition, filter }: Candidates
) {
  const [{ collection }, turns] = [definition, turnsOf(documents)(definition)]
  const { stored: storedBefore } = turns
  const $and = [filter, suppliedBy(definition)!.outdated]
  const storing = Effect.gen(function* () {
    if (turns.stored > storedBefore) return
    for (let last: string | undefined = ""; last !== undefined;) {
      const query: Parameters<Documents["read"]>[0] = {
        collection,
        filter: { $and, _id: { $gt: last } },
        sort: [["_id", 1]]
      }
      const { found, next } = yield* documents.read(query, { limit: pageMax })
      const operations: Array<SingleOperation> = []
      for (const { document, rev: ifRev } of found) {
        const [id, replace] = [
          String(document["_id"]),
          yield* withDefaults(definition.document, document)
        ]
        if (replace !== document)
          operations.push({ _tag: "UpdateDocument", collection, id, ifRev, replace })
      }
      for (const batch of Arr.chunksOf(operations, batchMax))
        turns.stored += yield* asUpkeep(write(documents, batch))
      last = next && String(found.at(-1)!.document["_id"])
    }
  })
  yield* turns.lock.withPermit(storing)
  return turns.stored > storedBefore
})

const isRefusal = Schema.is(Refusal)

/** Returns how many it has written. It skips a document that has changed, or whose default a unique index refuses. */
const write = (documents: Documents, operations: ReadonlyArray<SingleOperation>) =>
  Effect.catchIf(
    Effect.as(documents.execute({ _tag: "Batch", operations }), operations.length),
    (error): boolean => isRefusal(error) || Predicate.isTagged(error, "TooLarge"),
    () =>
      Effect.map(
        Effect.filter(operations, (each) => Effect.isSuccess(documents.execute(each)), {
          concurrency: "unbounded"
        }),
        Arr.length
      )
  )
