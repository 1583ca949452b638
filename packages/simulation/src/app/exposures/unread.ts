/**
 * Finds the documents of other tenants whose values are in an answer, although the call has not read them (SIM81). A
 * plain handler may have them from a cache, which no rule protects.
 */
import { type Leaf, leavesOf } from "./documents.ts"
import type { Case } from "./Exposure.ts"
import type { Marks } from "./Marks.ts"
import { holding, isDistinctive, leafWith } from "./texts.ts"
import { type Read, readBy } from "./uses.ts"

export const findUnread = (
  { before, trace, uses }: Case,
  seen: ReadonlyArray<Leaf>,
  marks: Marks,
  sentBefore: ReadonlyArray<Leaf>
): ReadonlyArray<Read> => {
  const { links } = before
  const read = uses.flatMap(readBy).map(({ located }) => located)
  // A handler may remember what the caller has sent, as a search history does.
  const isUnread = (text: string) => holding(read, text).length === 0 && !leafWith(sentBefore, text)
  const ids = seen.filter(isDistinctive).map(({ value }) => value as string)
  const holders = [
    ...ids.filter(isUnread).flatMap((id) => links.withId(id)),
    ...marks
      .within(seen)
      .filter(isUnread)
      .flatMap((word) => holding(links.all, word))
  ]
  return (
    holders
      .filter(({ document }) =>
        links.isForeign(links.audienceOf(trace.request.user, document), document)
      )
      // Without a read, an equal number or status may be a coincidence.
      .map((located) => ({
        located,
        leaves: leavesOf(located.document).filter(
          (leaf) => isDistinctive(leaf) && !leafWith(sentBefore, String(leaf.value))
        ),
        isTotal: false
      }))
  )
}
