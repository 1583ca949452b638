/** Distri in `day`. Its one run is the whole day, from the start of the servers to their end. */
import { withChannel } from "@distri/harness/launch"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { besideBusyLoops } from "../busyLoops.ts"
import { times } from "../limits/operations.ts"
import * as Programs from "../programs.ts"
import { check, inParallel } from "./check.ts"
import * as Cloud from "./cloud.ts"
import type { SceneName } from "./day.ts"
import { openPage } from "./pages.ts"
import * as Scenes from "./scenes.ts"
import { seed, ticketsPerOrg } from "./seed.ts"
import { type Figures, makeTraffic, type Traffic } from "./traffic.ts"

const options = new URL(import.meta.url).searchParams
const checkout = options.get("checkout")!
const chosen = options.get("scenes")!.split(",")
const nodes = Number(options.get("nodes"))
const isOnPostgres = options.get("engine") === "postgres"
const steadyMs = Number(options.get("steadyMs"))
const busyLoops = Number(options.get("busyLoops"))

const busyScenes: Record<Exclude<SceneName, "heap" | "idle">, Scenes.Scene> = {
  reports: Scenes.byHeavyUser("reports"),
  searches: Scenes.byHeavyUser("searches"),
  subscriptions: Scenes.byHeavyUser("subscriptions"),
  "sign-ins": Scenes.signIns,
  failover: nodes === 1 ? Scenes.restart : Scenes.failover,
  deploy: Scenes.deploy
}

export const connect: Contender["connect"] =
  async () =>
  async ({ inFlight: tickets }) => {
    try {
      return { operations: 1, seconds: 1, extraMetrics: await runDay(tickets) }
    } finally {
      await Programs.stopAll()
    }
  }

const say = (text: string) =>
  process.stderr.write(`day ${new Date().toISOString().slice(11, 19)}: ${text}\n`)

const runDay = async (tickets: number): Promise<Figures> => {
  const traffic = makeTraffic()
  const stage = await prepare(Math.ceil(tickets / ticketsPerOrg), traffic)
  const figures: Record<string, number> = {}
  const note = (scene: string, own: Figures) => {
    const entries = Object.entries(own)
    for (const [name, value] of entries) figures[`${scene}.${name}`] = value
    say(`${scene}: ${entries.map(([name, value]) => `${name} ${Math.round(value)}`).join(", ")}`)
  }
  try {
    await play("the warm-up", () => sleep(30_000, {}), stage, traffic)
    note("steady", await play("steady", Scenes.steady(steadyMs), stage, traffic))
    for (const [name, scene] of Object.entries(busyScenes))
      if (chosen.includes(name)) note(name, await play(name, scene, stage, traffic))
    if (chosen.includes("heap")) note("heap", await Scenes.heap(stage))
    if (chosen.includes("idle")) note("idle", await Scenes.idle(stage))
    return figures
  } finally {
    await Promise.all(stage.pages.map((page) => page.close()))
    // Otherwise, they would report that PostgreSQL stops.
    if (isOnPostgres) await Promise.all(stage.cloud.nodes.map((node) => node.stop("SIGKILL")))
  }
}

/** Five pages for each two organisations. */
const prepare = async (orgs: number, { onMark }: Traffic): Promise<Scenes.Stage> => {
  say(`starting the nodes of ${checkout}`)
  const cloud = await Cloud.start({ checkout, nodes, isOnPostgres })
  const variables = Object.entries(cloud.variables).map(([name, value]) => `${name}=${value}`)
  say(`to look at them: ${variables.join(" ")} distri stats`)
  say(`storing ${orgs * ticketsPerOrg} tickets`)
  await seed(orgs)
  const seats = times(Math.floor(orgs * 2.5), (at) => ({
    org: at % orgs,
    user: Math.floor(at / orgs)
  }))
  say(`opening ${seats.length} pages`)
  const pages = await inParallel(seats, ({ org, user }) =>
    openPage(cloud.origin, org, user, onMark)
  )
  const program = join(import.meta.dirname, "heavyUser.ts")
  const heavyUser = await Programs.start(process.execPath, [program], {
    stdio: withChannel,
    ...Programs.inOneGroup
  })
  await heavyUser.nextMessage()
  return { cloud, orgs, pages, heavy: pages[0]!, heavyUser }
}

/** Throws if the check after the scene finds a fault. */
const play = async (name: string, scene: Scenes.Scene, stage: Scenes.Stage, traffic: Traffic) => {
  const { cloud, heavy, pages } = stage
  const before = await Cloud.leaderOf(cloud)
  say(`${name} begins`)
  const others = pages.filter(({ org }) => org !== heavy.org)
  const figures = await besideBusyLoops(busyLoops, () => traffic.during(others, () => scene(stage)))
  const after = await Cloud.leaderOf(cloud)
  const faults = await check(pages, traffic.writes)
  if (faults.length > 0)
    throw new Error(`${faults.length} faults after ${name}: ${[...new Set(faults)].join(", ")}`)
  say(`${pages.length} pages are right, and ${traffic.writes.size} writes`)
  return { ...figures, newLeaders: after.term - before.term }
}
