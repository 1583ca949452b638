/** Pages that follow what the help desk's page follows: six live queries, and the room of a ticket. */
import { joinRoom, paged } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { pollUntil } from "../programs.ts"
import { importHelpdesk } from "./helpdesk.ts"
import { idOf, ticketsPerOrg, usersPerOrg } from "./seed.ts"
import { type Headers, openTab, signIn, type Tab } from "./visitors.ts"

export const Api = await importHelpdesk("api")

export interface Page extends Tab {
  readonly org: number
  readonly user: number
  readonly orgId: string
  /** The ticket that it has open, as one other page may. */
  readonly ticketId: string
  readonly headers: Headers
  /** The last result of each query by its name, or the tag of its error. `Viewers`: how many others it shows. */
  readonly shown: Record<string, any>
  setState: (state: "looking" | "typing") => void
}

/** The first word of a text, by which the driver knows its writes again. */
export const markOf = (text: string) => text.split(" ", 1)[0]!

/** Resolves when the page shows everything. `onMark` gets the mark of each comment and ticket, once. */
export const openPage = async (
  origin: string,
  org: number,
  user: number,
  onMark: (mark: string) => void
): Promise<Page> => {
  const { headers, status, text } = await signIn(origin, org, user, org * usersPerOrg + user)
  if (status !== 200) throw new Error(`a sign-in failed with ${status}: ${text}`)
  const page: Page = {
    ...(await openTab(origin, headers)),
    org,
    user,
    orgId: idOf("org", org),
    ticketId: idOf("ticket", org, ticketsPerOrg - (user >> 1)),
    headers,
    shown: {},
    setState: () => {}
  }
  page.keep(followAll(page, onMark))
  await pollUntil("a page to open", async () => Object.keys(page.shown).length === 7)
  return page
}

const followAll = Effect.fnUntraced(function* (page: Page, onMark: (mark: string) => void) {
  const { client, orgId, shown, ticketId } = page
  const seen = new Set<string>()
  const follow = (query: any, payload?: object, textsOf?: (value: any) => Array<string>) =>
    client.subscribe(query, payload as never, (result: Result.Result<any, any>) => {
      if (Result.isFailure(result)) return void (shown[query._tag] = result.failure._tag)
      shown[query._tag] = result.success.value
      for (const mark of textsOf?.(result.success.value).map(markOf) ?? []) {
        if (!seen.has(mark)) onMark(mark)
        seen.add(mark)
      }
    })

  yield* follow(Api.Home)
  yield* follow(paged(Api.Inbox), { orgId, status: "open" }, ({ documents }) =>
    documents.map(({ subject }: any) => subject)
  )
  yield* follow(Api.Counts, { orgId })
  yield* follow(Api.Team, { orgId })
  yield* follow(Api.Thread, { ticketId }, ({ comments }) => comments.map(({ text }: any) => text))
  yield* follow(Api.Suggestion, { ticketId })
  page.setState = yield* joinRoom(client, Api.Viewers, ticketId, "looking", (others) => {
    shown["Viewers"] = Result.isSuccess(others) ? others.success.length : others.failure._tag
  })
  // As `useConnection` does.
  return yield* Effect.forever(Effect.delay(client.synced, "5 seconds"))
})
