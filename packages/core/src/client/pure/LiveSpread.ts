/**
 * Chooses the pages that move from a gateway's fullest node to its emptiest (FA27).
 *
 * A node runs equal subscriptions once, so pages that share some, such as those of one organisation, form a *family*
 * and move together. A move covers at most half of the gap. So the fuller node never becomes the emptier one, and
 * nothing has a reason to move back.
 */

export interface Page {
  /** For each subscription, its query and payload. Equal ones may share a run. */
  readonly topics: ReadonlyArray<string>
  /** For each subscription, its topic and user. Each different one is work for a node. */
  readonly works: ReadonlyArray<string>
}

/** A smaller gap is not worth a move. */
const gapMin = 60

/** How many subscriptions may move from a node with `fullest` to one with `emptiest`. */
export const excess = (fullest: number, emptiest: number): number =>
  fullest - emptiest < Math.max(gapMin, fullest / 3) ? 0 : (fullest - emptiest) / 2

/** The families to move, with at most `most` subscriptions together. None if that would mostly duplicate work. */
export const choose = <P extends Page>(
  pages: ReadonlyArray<P>,
  most: number
): ReadonlyArray<ReadonlyArray<P>> => {
  let left = most
  const chosen = familiesOf(pages, most)
    .toSorted((a, b) => b.size - a.size)
    .filter(({ size }) => size <= left && (left -= size) >= 0)
    .map((family) => family.pages)
  const moving = new Set(chosen.flat())
  const moved = new Set(Array.from(moving).flatMap(({ works }) => works))
  const kept = new Set(pages.flatMap((page) => (moving.has(page) ? [] : page.works)))
  const duplicated = Array.from(moved).filter((work) => kept.has(work)).length
  return 2 * duplicated < moved.size ? chosen.toReversed() : []
}

interface Family<P> {
  readonly pages: Array<P>
  /** Its subscriptions. */
  size: number
}

/** Joins the pages of each topic, the rarest first. A topic that too many follow has to run on several nodes. */
const familiesOf = <P extends Page>(pages: ReadonlyArray<P>, sizeMax: number) => {
  const familyOf = new Map<P, Family<P>>()
  const followers = new Map<string, Array<P>>()
  for (const page of pages) {
    familyOf.set(page, { pages: [page], size: page.topics.length })
    for (const topic of page.topics)
      if (followers.get(topic)?.push(page) === undefined) followers.set(topic, [page])
  }
  for (const some of Array.from(followers.values()).toSorted((a, b) => a.length - b.length)) {
    const families = Array.from(new Set(some.map((page) => familyOf.get(page)!)))
    const size = families.reduce((sum, family) => sum + family.size, 0)
    if (size > sizeMax) continue
    const [largest, ...others] = families.toSorted((a, b) => b.size - a.size)
    largest!.size = size
    for (const page of others.flatMap((family) => family.pages)) {
      largest!.pages.push(page)
      familyOf.set(page, largest!)
    }
  }
  return Array.from(new Set(familyOf.values()))
}
