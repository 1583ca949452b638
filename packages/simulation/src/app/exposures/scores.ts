/**
 * Finds a result that is computed from hidden vectors, such as a rounded similarity (VE10). Its value cannot be traced.
 * So a query that has read the vectors or scores of other people runs again with altered ones, and the results are
 * compared.
 */
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Predicate from "effect/Predicate"
import { type Leaf, leavesIn, type Located } from "./documents.ts"
import { isDistinctive } from "./texts.ts"
import type { Use } from "./Trace.ts"
import { readBy, vectorFieldOf } from "./uses.ts"

/** Values in the result of a query that depend on the vectors of these documents. */
export interface Dependence {
  readonly vectors: ReadonlyArray<StoredVector>
  readonly leaves: ReadonlyArray<Leaf>
}

interface StoredVector extends Located {
  readonly field: string
}

/** In a repeated run: changes the result of each call of `db` in place. */
export const Alteration = Context.Reference<((result: unknown) => void) | undefined>(
  "@distri/simulation/app/Alteration",
  { defaultValue: () => undefined }
)

/** Opposite extremes, since a result may be a minimum or a maximum. Four such bytes are a large float. */
const extremes = [
  { score: 0.987_654, number: 48, byte: 0x42 },
  { score: -0.123_456, number: -48, byte: 0xc2 }
]

/** Other bytes may be the hash of a secret, on which an answer rightly depends. */
const isVectorName = (field: string) => /vector|embedding/i.test(field)

/** The vectors that `uses` have read or searched without the caller's rules. */
export const vectorsIn = (uses: ReadonlyArray<Use>): ReadonlyArray<StoredVector> =>
  uses.flatMap((use) =>
    readBy(use).flatMap(({ located }) => {
      const searched = vectorFieldOf(use)
      const fields =
        searched === undefined ? Object.keys(located.document).filter(isVectorName) : [searched]
      return fields.map((field) => ({ ...located, field }))
    })
  )

const alter = (vectors: ReadonlyArray<StoredVector>, to: (typeof extremes)[number]) => {
  const byId = Arr.groupBy(vectors, ({ document }) => String(document._id))
  const visit = (value: unknown): void => {
    if (!Predicate.isObjectOrArray(value) || ArrayBuffer.isView(value)) return
    const found = Object(value)
    if (!Object.hasOwn(byId, found._id)) return Object.values(value).forEach(visit)
    if ("$score" in found) found.$score = to.score
    for (const { field } of byId[found._id]!) {
      if (found[field] instanceof Uint8Array) found[field].fill(to.byte)
      else if (typeof found[field]?.fill === "function") found[field].fill(to.number)
    }
  }
  return visit
}

/** Texts and ids can be traced, and a changed ranking only reorders them. */
const untraceableIn = (result: unknown) => leavesIn(result).filter((leaf) => !isDistinctive(leaf))

const without = (leaves: ReadonlyArray<Leaf>, others: ReadonlyArray<Leaf>) =>
  leaves.filter(
    (leaf) => !others.some(({ key, value }) => key === leaf.key && value === leaf.value)
  )

/** An altered ranking may select another document, whose values are no more computed than the first one's. */
const storedIn = (uses: ReadonlyArray<Use>): ReadonlySet<unknown> =>
  new Set(
    leavesIn(uses.map(({ result }) => result))
      .filter(({ key }) => key !== "$score" && !isVectorName(key))
      .map(({ value }) => value)
  )

/** `rerun` repeats the query that has made `uses` and returned `result`. */
export const findDependence = Effect.fnUntraced(function* (
  vectors: ReadonlyArray<StoredVector>,
  { result, uses }: { readonly result: unknown; readonly uses: ReadonlyArray<Use> },
  rerun: Effect.Effect<unknown, unknown>
) {
  if (vectors.length === 0) return undefined
  const runWith = (alteration: (result: unknown) => void) =>
    Effect.exit(Effect.provideService(rerun, Alteration, alteration))
  const [stored, repeated] = [storedIn(uses), yield* runWith(() => {})]
  const computedIn = (value: unknown) =>
    untraceableIn(value).filter((leaf) => !stored.has(leaf.value))
  const original = computedIn(result)
  // A query that uses random numbers differs in any case.
  if (Exit.isFailure(repeated) || without(original, computedIn(repeated.value)).length > 0)
    return undefined
  for (const extreme of original.length > 0 ? extremes : []) {
    const exit = yield* runWith(alter(vectors, extreme))
    if (Exit.isFailure(exit)) continue
    const altered = computedIn(exit.value)
    const leaves = without(original, altered)
    // A threshold that only drops some hits computes nothing.
    if (leaves.length > 0 && without(altered, original).length > 0)
      return { vectors, leaves } satisfies Dependence
  }
  return undefined
})
