/** What happens beside the ordinary work of the pages. Each scene returns its own figures. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { setTimeout as sleep } from "node:timers/promises"
import { times } from "../limits/operations.ts"
import { type Cloud, leaderOf, meter } from "./cloud.ts"
import { Api, type Page } from "./pages.ts"
import { ticketsPerOrg, wordOf, words } from "./seed.ts"
import { Report } from "./services.ts"
import { type Figures, pick } from "./traffic.ts"
import { openTab, signIn } from "./visitors.ts"

export interface Stage {
  readonly cloud: Cloud
  readonly orgs: number
  readonly pages: ReadonlyArray<Page>
  /** A page of the one organisation that makes no ordinary writes. Its user is the heavy one. */
  readonly heavy: Page
}

export type Scene = (stage: Stage) => Promise<Figures>

const sum = (all: ReadonlyArray<number>) => all.reduce((a, b) => a + b, 0)

export const steady: Scene = async ({ cloud, heavy, orgs }) => {
  const percents = meter(cloud)
  await sleep(60_000)
  const cpuPercent = sum(percents())
  const utilization = await cloud.nodes[0]!.gauge(
    "distri_database_utilization",
    heavy.headers["cookie"]!
  )
  return {
    cpuPercent,
    residentMb: Math.max(...cloud.nodes.map((node) => node.residentMb())),
    ticketsMax: (orgs * ticketsPerOrg) / utilization
  }
}

const heavyMs = 20_000

/** The heavy user keeps 32 calls in flight. */
const calls =
  (service: unknown, payloadOf: (orgId: string) => object): Scene =>
  async ({ cloud, heavy }) => {
    const tab = await openTab(cloud.origin, heavy.headers)
    const endMs = performance.now() + heavyMs
    const counts = { served: 0, refused: 0 }
    const loop = async () => {
      while (performance.now() < endMs)
        await tab.call(service, payloadOf(heavy.orgId)).then(
          () => counts.served++,
          () => counts.refused++
        )
    }
    void Promise.all(times(32, loop))
    await sleep(heavyMs)
    const figures = { ...counts }
    await tab.close()
    return figures
  }

export const reports = calls(Report, (orgId) => ({ orgId, nonce: Math.floor(Math.random() * 1e9) }))

export const searches = calls(Api.Search, (orgId) => ({
  orgId,
  text: `${wordOf(0)} ${pick([..."bcdfg"])}`
}))

/** 20 tabs follow 250 different searches each, and a write to their organisation comes each second. */
export const subscriptions: Scene = async ({ cloud, heavy }) => {
  const { headers, orgId, ticketId } = heavy
  const tabs = await Promise.all(times(20, () => openTab(cloud.origin, headers)))
  const counts = { served: 0, refused: 0 }
  const count = (result: Result.Result<unknown, unknown>) =>
    void (Result.isSuccess(result) ? counts.served++ : counts.refused++)
  for (const [tab, { client, keep }] of tabs.entries()) {
    // The texts differ only in what is no word.
    const texts = times(
      250,
      (at) => wordOf(0) + ",".repeat(tab) + ".".repeat(at % 125) + " ".repeat(at / 125)
    )
    keep(Effect.forEach(texts, (text) => client.subscribe(Api.Search, { orgId, text }, count)))
  }
  const comment = () =>
    heavy.call(Api.AddComment, { ticketId, text: words(9) }).catch(() => counts.refused++)
  const comments: Array<Promise<unknown>> = []
  for (let ms = 0; ms < heavyMs; ms += 1000) {
    comments.push(comment())
    await sleep(1000)
  }
  await Promise.all([...comments, ...tabs.map((tab) => tab.close())])
  return counts
}

/** Within three seconds, each from its own address. */
export const signIns: Scene = async ({ cloud, orgs }) => {
  const statuses = await Promise.all(
    times(100, async (at) => {
      await sleep(30 * at)
      const user = 5 + (Math.floor(at / orgs) % 5)
      return (await signIn(cloud.origin, at % orgs, user, 30_000 + at)).status
    })
  )
  const served = statuses.filter((status) => status === 200).length
  return { served, refused: statuses.length - served }
}

const allLive = (pages: ReadonlyArray<Page>) =>
  Promise.all(pages.map(({ client, run }) => run(Effect.timeout(client.synced, "2 minutes"))))

export const failover: Scene = async ({ cloud, pages }) => {
  const { node } = await leaderOf(cloud)
  await node.stop("SIGKILL")
  const killedAtMs = performance.now()
  await allLive(pages)
  const liveAgainMs = performance.now() - killedAtMs
  await sleep(5000)
  await node.start()
  return { liveAgainMs, restartCpuMs: node.cpuMs(), residentMb: node.residentMb() }
}

export const deploy: Scene = async ({ cloud, heavy, pages }) => {
  const beganMs = performance.now()
  for (const node of cloud.nodes) {
    await node.stop("SIGTERM")
    await Promise.all([allLive(pages), node.start()])
  }
  const ms = performance.now() - beganMs
  await sleep(60_000)
  const counts = await Promise.all(
    cloud.nodes.map((node) => node.gauge("distri_live_subscriptions", heavy.headers["cookie"]!))
  )
  return { ms, busiestPercent: (100 * Math.max(...counts)) / sum(counts) }
}

/** Closes the pages, so it comes last. It waits until the jobs of the last tickets are done. */
export const idle: Scene = async ({ cloud, pages }) => {
  await Promise.all(pages.map((page) => page.close()))
  await sleep(25_000)
  const percents = meter(cloud)
  await sleep(30_000)
  return { cpuPercent: Math.max(...percents()) }
}
