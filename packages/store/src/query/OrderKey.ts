/**
 * Encodes a document's position in a sort as strings, for use as the key of a tree. Comparing two keys never
 * traverses a nested value, so it never has to pause (`Work.ts`).
 */
import * as KeyText from "../state/KeyText.ts"
import * as Tree from "../tree/Tree.ts"
import type { Document, Fields } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Sort from "./Sort.ts"

/** Each sort value, and then `_id`, as a string that sorts like the value (`KeyText`). @category models */
export type OrderKey = ReadonlyArray<string>

/**
 * The key of `document`, whose size is `bytes`. It may be a row of an aggregation, whose `_id` is any value.
 *
 * @category constructors
 */
export const of = (sort: Sort.Sort, document: Fields, bytes: number): Work.Work<OrderKey> =>
  Work.andThen(Sort.positionOf(sort, { bytes, document: document as Document }), ({ id, values }) =>
    Work.map([...values, id], (value) => {
      const text = KeyText.of(value)
      Work.spend(Work.entryCost + text.length)
      return text
    })
  )

/** Negative if `a` comes first. @category comparing */
export const compare = (
  { idSign, keys: sortFields }: Sort.Sort,
  a: OrderKey,
  b: OrderKey
): number => {
  for (let at = 0; at < a.length; at += 1) {
    const order = KeyText.byText(a[at]!, b[at]!)
    // The last string is `_id`, which has no entry in `sortFields`.
    if (order !== 0) return order * (sortFields[at]?.sign ?? idSign)
  }
  return 0
}

/** The memory of a key's characters, at 2 bytes each, which is an upper bound. @category getters */
export const size = (key: OrderKey): number => key.reduce((sum, text) => sum + 2 * text.length, 0)

/** The last key of `tree`, which must not be empty. @category getters */
export const last = <V>(tree: Tree.Tree<OrderKey, V>): OrderKey => {
  const scan = Tree.scan(tree, { reverse: true })
  scan.next()
  return scan.key
}
