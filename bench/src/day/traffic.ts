/** The ordinary work of the day: ten writes and one search a second, each from a random page. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Api, type Page } from "./pages.ts"
import { idOf, words } from "./seed.ts"

/** A comment or a ticket that a page has sent. */
export interface Write {
  readonly sentAtMs: number
  isAcknowledged: boolean
}

export type Figures = Readonly<Record<string, number>>

export interface Traffic {
  /** All of the day, by their marks. */
  readonly writes: ReadonlyMap<string, Write>
  /** A page has begun to show a comment or a ticket. */
  readonly onMark: (mark: string) => void
  /** Lets the pages work until `act` ends, and waits for what they have begun. Adds their figures to those of `act`. */
  readonly during: (pages: ReadonlyArray<Page>, act: () => Promise<Figures>) => Promise<Figures>
}

export const pick = <A>(all: ReadonlyArray<A>): A => all[Math.floor(Math.random() * all.length)]!

export const makeTraffic = (): Traffic => {
  const writes = new Map<string, Write>()
  let liveMs: Array<number> = []
  let writeMs: Array<number> = []

  const write = async (page: Page) => {
    const mark = `m${writes.size}x`
    const { isMarked, payload, service } = drawWrite(page, mark)
    const sent = { sentAtMs: performance.now(), isAcknowledged: false }
    if (isMarked) writes.set(mark, sent)
    if (service === Api.AddComment) page.setState("typing")
    try {
      await page.call(service, payload)
      sent.isAcknowledged = true
    } finally {
      writeMs.push(performance.now() - sent.sentAtMs)
      page.setState("looking")
    }
    await page.run(Effect.timeout(page.client.synced, "30 seconds"))
  }

  const during: Traffic["during"] = async (pages, act) => {
    liveMs = []
    writeMs = []
    const begun: Array<Promise<unknown>> = []
    const failures: Array<string> = []
    const every = (ms: number, work: (page: Page) => Promise<unknown>) =>
      setInterval(
        () => begun.push(work(pick(pages)).catch((error) => failures.push(`${error}`))),
        ms
      )
    const timers = [every(100, write), every(1000, search)]
    const own = await act().finally(() => timers.forEach(clearInterval))
    await Promise.all(begun)
    for (const failure of new Set(failures))
      process.stderr.write(`a page's call failed: ${failure}\n`)
    return {
      liveP50Ms: percentile(liveMs, 0.5),
      liveP90Ms: percentile(liveMs, 0.9),
      liveP99Ms: percentile(liveMs, 0.99),
      writeP50Ms: percentile(writeMs, 0.5),
      writeP99Ms: percentile(writeMs, 0.99),
      writes: writeMs.length,
      failures: failures.length,
      ...own
    }
  }

  const onMark = (mark: string) => {
    const sent = writes.get(mark)
    if (sent !== undefined) liveMs.push(performance.now() - sent.sentAtMs)
  }
  return { writes, onMark, during }
}

const drawWrite = ({ org, orgId, ticketId }: Page, mark: string) => {
  const dice = Math.random()
  if (dice < 0.6) {
    const payload = { ticketId, text: `${mark} ${words(30)}` }
    return { service: Api.AddComment, payload, isMarked: true }
  }
  if (dice < 0.8) {
    const payload = { orgId, subject: `${mark} ${words(5)}`, body: words(60), requester: "Cy" }
    return { service: Api.OpenTicket, payload, isMarked: true }
  }
  if (dice < 0.9) {
    const payload = { ticketId, status: pick(Api.Status.literals) }
    return { service: Api.SetStatus, payload, isMarked: false }
  }
  const payload = { ticketId, userId: idOf("user", org, pick([0, 1, 2, 3])) }
  return { service: Api.Assign, payload, isMarked: false }
}

/** Until the first result of a live search, as in the page. */
const search = ({ client, orgId, run }: Page) =>
  run(Stream.runHead(client.live(Api.Search, { orgId, text: words(2) })) as never)

const percentile = (all: ReadonlyArray<number>, share: number) =>
  all.toSorted((a, b) => a - b)[Math.floor(share * all.length)] ?? NaN
