/** What happens beside the ordinary work of the pages. Each scene returns its own figures. */
import type { Launched } from "@distri/harness/launch"
import * as Effect from "effect/Effect"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { times } from "../limits/operations.ts"
import { makeTempFolder } from "../programs.ts"
import { type Cloud, leaderOf, meter } from "./cloud.ts"
import * as HeapGraph from "./heapGraph.ts"
import * as HeapOwners from "./heapOwners.ts"
import type { Order } from "./heavyUser.ts"
import type { Page } from "./pages.ts"
import type { Observed } from "./probe.ts"
import { ticketsPerOrg } from "./seed.ts"
import type { Figures } from "./traffic.ts"
import { received, signIn } from "./visitors.ts"

export interface Stage {
  readonly cloud: Cloud
  readonly orgs: number
  readonly pages: ReadonlyArray<Page>
  /** A page of the one organisation that makes no ordinary writes. Its user is the heavy one. */
  readonly heavy: Page
  /** Runs `heavyUser.ts`. */
  readonly heavyUser: Launched
}

export type Scene = (stage: Stage) => Promise<Figures>

const sum = (all: ReadonlyArray<number>) => all.reduce((a, b) => a + b, 0)

export const steady =
  (durationMs: number): Scene =>
  async ({ cloud, orgs }) => {
    const { nodes } = cloud
    const countRuns = async () =>
      sum(await Promise.all(nodes.map((node) => node.gauge(runsMetric))))
    const before = { ...received, runs: await countRuns() }
    await Promise.all(nodes.map((node) => node.probe({ act: "begin" })))
    const percents = meter(cloud)
    await sleep(durationMs)
    const cpuPercent = sum(percents())
    const ends = nodes.map((node) => node.probe({ act: "end" }) as Promise<Observed>)
    const observed = await Promise.all(ends)
    const utilization = await nodes[0]!.gauge("distri_database_utilization")
    return {
      cpuPercent,
      residentMb: Math.max(...nodes.map((node) => node.residentMb())),
      longestStallMs: Math.max(...observed.map((each) => each.longestStallMs)),
      majorCollections: Math.min(...observed.map((each) => each.majorCollections)),
      runs: (await countRuns()) - before.runs,
      frames: received.frames - before.frames,
      bytes: received.bytes - before.bytes,
      ...(utilization > 0 && { ticketsMax: (orgs * ticketsPerOrg) / utilization })
    }
  }

const runsMetric = "distri_live_run_duration_seconds_count"

/** Stops the last node until its heap is written, which can take minutes. */
export const heap: Scene = async ({ cloud }) => {
  const path = join(makeTempFolder("heap", "disk"), "node.heapsnapshot")
  await cloud.nodes.at(-1)!.probe({ act: "writeHeap", path })
  const shares = HeapOwners.split(HeapGraph.read(path))
  rmSync(path)
  return Object.fromEntries(
    Array.from(shares).flatMap(([owner, { bytes, objects }]) => [
      [`${owner}, MB`, bytes / 2 ** 20],
      [`${owner}, objects`, objects]
    ])
  )
}

export const byHeavyUser =
  (act: Order["act"]): Scene =>
  async ({ cloud: { origin }, heavy: { headers, orgId, ticketId }, heavyUser }) =>
    (await heavyUser.ask({ act, origin, headers, orgId, ticketId } satisfies Order)) as Figures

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

/** The failover of a single node: nothing is served until it has started again. */
export const restart: Scene = async ({ cloud, pages }) => {
  const node = cloud.nodes[0]!
  await node.stop("SIGKILL")
  const killedAtMs = performance.now()
  await node.start()
  const restarted = { restartCpuMs: node.cpuMs(), residentMb: node.residentMb() }
  await allLive(pages)
  return { liveAgainMs: performance.now() - killedAtMs, ...restarted }
}

export const deploy: Scene = async ({ cloud, pages }) => {
  const beganMs = performance.now()
  for (const node of cloud.nodes) {
    await node.stop("SIGTERM")
    await Promise.all([allLive(pages), node.start()])
  }
  const ms = performance.now() - beganMs
  await sleep(60_000)
  const counts = await Promise.all(
    cloud.nodes.map((node) => node.gauge("distri_live_subscriptions"))
  )
  return { ms, busiestPercent: (100 * Math.max(...counts)) / sum(counts) }
}

/** Closes the pages, so it comes last. It waits until the jobs of the last tickets and any snapshot are done. */
export const idle: Scene = async ({ cloud, pages }) => {
  await Promise.all(pages.map((page) => page.close()))
  await sleep(60_000)
  // A snapshot may also begin during the measurement, which then starts again.
  let [percents, quietSeconds] = [meter(cloud), 0]
  for (; quietSeconds < 30; quietSeconds += 1) {
    await sleep(1000)
    if (cloud.nodes.some((node) => node.isWritingSnapshot()))
      [percents, quietSeconds] = [meter(cloud), -1]
  }
  return { cpuPercent: Math.max(...percents()) }
}
