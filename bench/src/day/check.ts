/** Checks that each acknowledged write is there once, that no page is stale, and that each room is whole. */
import { groupBy } from "effect/Array"
import * as Effect from "effect/Effect"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import { Api, markOf, type Page } from "./pages.ts"
import { ticketsPerOrg } from "./seed.ts"
import { Subjects } from "./services.ts"
import type { Write } from "./traffic.ts"

/** Returns what is wrong. */
export const check = async (
  pages: ReadonlyArray<Page>,
  writes: ReadonlyMap<string, Write>
): Promise<ReadonlyArray<string>> => {
  const faults: Array<string> = []
  /** The comments by their ticket, and the subjects by their organisation. */
  const texts = new Map<string, ReadonlyArray<string>>()
  await inParallel(pages, async (page) => {
    const { call, orgId, ticketId, user } = page
    faults.push(...(await staleParts(page, pages)).map((name) => `a page shows a stale ${name}`))
    const { comments, ticket } = await call(Api.Thread, { ticketId })
    if (ticket.comments !== comments.length) faults.push("a ticket has a wrong count of comments")
    texts.set(
      ticketId,
      comments.map(({ text }: any) => text)
    )
    if (user === 0) texts.set(orgId, await call(Subjects, { orgId, after: ticketsPerOrg }))
  })
  const stored = groupBy([...texts.values()].flat(), markOf)
  for (const [mark, { isAcknowledged }] of writes) {
    const count = stored[mark]?.length ?? 0
    if (count > 1) faults.push("a write is doubled")
    if (count === 0 && isAcknowledged) faults.push("an acknowledged write is lost")
  }
  return faults
}

/** A job may escalate a ticket between the call and the comparison, so a difference counts only if it lasts. */
const attemptsMax = 20

const staleParts = async (page: Page, pages: ReadonlyArray<Page>) => {
  const { call, orgId, shown, ticketId } = page
  const viewers = pages.filter((other) => other !== page && other.ticketId === ticketId).length
  for (let attempt = 1; ; attempt++) {
    const expected = {
      Home: await call(Api.Home),
      Team: await call(Api.Team, { orgId }),
      Counts: await call(Api.Counts, { orgId }),
      Thread: await call(Api.Thread, { ticketId }),
      Inbox: (await call(Api.Inbox, { orgId, status: "open" })).documents,
      Viewers: viewers
    }
    // A live page of a list grows, so that no row moves between pages.
    const actual: Page["shown"] = { ...shown, Inbox: shown["Inbox"].documents?.slice(0, 10) }
    const stale = Object.entries(expected).filter(
      ([name, value]) => !isDeepStrictEqual(value, actual[name])
    )
    if (stale.length === 0 || attempt === attemptsMax) return stale.map(([name]) => name)
    await sleep(500)
  }
}

export const inParallel = <A, B>(all: ReadonlyArray<A>, run: (one: A) => Promise<B>) =>
  Effect.runPromise(
    Effect.forEach(all, (one) => Effect.promise(() => run(one)), { concurrency: 8 })
  )
