/**
 * One seed of the model test: two pages, two gateways and three nodes in the simulator.
 *
 * ```
 *   start | calls, logins and faults | the pages settle | checks | calls that must succeed | checks
 * ```
 *
 * With an even seed the gateways are in two of the nodes, and crash with them. Otherwise they are clients.
 * Every fifth seed has disks, which cost time. In every third only the web fails, so that calls are quick.
 */
import { Client, CloudNode } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { Sim } from "@distri/simulation"
import { Effect, Latch, Layer } from "effect"
import { drawFaults } from "../../../simulation/src/program/FaultPlan.ts"
import { Api, ForUsers, handlers, Lists } from "./app.ts"
import { installBrowser, loadRenderer } from "./browser.ts"
import { checks } from "./checks.ts"
import { hasSucceeded, History } from "./History.ts"
import { Page, sleep, type World } from "./Page.ts"
import { faultMaxMs, Web } from "./Web.ts"

const startMs = 2_000
const faultsEndMs = 14_000
/** A page that is online follows its token function within this time. */
const settleMaxMs = 40_000

const nodes = ["n1", "n2", "n3"]
/** For all machines but c1, which has the pages. */
const plan = {
  crashes: true,
  pauses: true,
  partitions: true,
  restarts: true,
  resets: true,
  fromMs: startMs
}

export const run = Effect.fnUntraced(function* (seed: number) {
  const history = new History()
  const world: World = { seed, history, web: new Web(), sessions: new Map() }
  const pages: Array<Page> = []
  /** The first of each rule. */
  const violations = new Map<string, string>()
  const done = Latch.makeUnsafe(false)
  const hosts = seed % 2 === 0 ? ["n1", "n2"] : ["c2", "c3"]
  const gatewayOf = (name: string) =>
    Layer.effectDiscard(hosts.includes(name) ? serve(world, hosts.indexOf(name)) : Effect.void)

  const check = Effect.fnUntraced(function* (calmSinceMs: number) {
    const collection = (yield* Client).collection(Lists)
    // The faults may have let no write create it.
    yield* collection.create
    const { found } = yield* collection.read()
    const lists = found.map(({ document }) => document)
    const stored = (list: string) => lists.find(({ _id }) => _id === list)?.ids ?? []
    const renders = new Map(pages.map((page) => [page.login.page, page.renders]))
    for (const [rule, find] of Object.entries(checks)) {
      const [first] = find({ calls: history.calls, renders, stored, calmSinceMs })
      if (first !== undefined && !violations.has(rule)) violations.set(rule, first)
    }
  })

  const visit = Effect.fnUntraced(function* (seeds: ReadonlyArray<string>) {
    yield* Effect.sleep(startMs)
    pages.push(new Page("p1", world), new Page("p2", world))
    yield* Effect.promise(() => Promise.all(pages.map((page) => page.actUntil(faultsEndMs))))
    yield* Effect.sleep(faultMaxMs)
    yield* Effect.promise(() => settle(pages, history))
    const checkNow = Effect.provide(
      check(performance.now()),
      Client.layer({ seeds, operator: true })
    )
    yield* checkNow
    for (const page of pages) page.burst("plain")
    yield* Effect.promise(() => settle(pages, history))
    yield* checkNow
    for (const page of pages) page.close()
    // The next run uses the same renderer, which must not be left with a task.
    yield* Effect.sleep(100)
    yield* done.open
  })

  // A tick after a test begins, Vitest resets `process.nextTick`, which would undo the simulator's replacement.
  yield* Effect.yieldNow
  yield* loadRenderer
  yield* installBrowser(
    (url, protocols) => pages.find((page) => page.url === url)!.openWebSocket(protocols),
    (line) => history.add("", "page: log line", line)
  )
  const report = yield* Sim.run({
    seed,
    nodes: 3,
    clients: hosts.includes("c3") ? 3 : 1,
    duration: faultsEndMs,
    livenessPhase: "22 seconds",
    faults: drawFaults(
      seed,
      seed % 3 === 0 ? {} : plan,
      { nodes, all: [...new Set([...nodes, ...hosts])] },
      faultsEndMs
    ),
    node: ({ address, name, others }) =>
      gatewayOf(name).pipe(
        Layer.provideMerge(
          CloudNode.layer(Api, {
            listen: address,
            seeds: others,
            ...(seed % 5 === 0 && { data: "data" })
          })
        ),
        Layer.provide(handlers)
      ),
    client: ({ name, nodes: seeds }) =>
      name === "c1"
        ? visit(seeds)
        : Effect.provide(done.await, Layer.provide(gatewayOf(name), Client.layer({ seeds }))),
    check: [Sim.noStalls, Sim.noErrors]
  })
  for (const { detail, rule } of report.violations) violations.set(rule, detail)
  const { calls, counts, lines } = history
  const faults = report.faults.filter((fault) => !report.skipped.includes(fault))
  for (const { kind } of faults) history.count(`cloud: ${kind}`)
  return {
    violations: Object.fromEntries(violations),
    hash: report.hash,
    trace: [...faults.map((fault) => JSON.stringify(fault)), ...lines],
    calls: calls.length,
    successes: calls.filter(hasSucceeded).length,
    counts
  }
}, Effect.scoped)

const serve = ({ seed, sessions, web }: World, number: number) =>
  Gateway.handler({
    services: seed % 4 < 2 ? Api : ForUsers,
    authenticate: ({ cookies, token }) => {
      const id = sessions.get(token ?? cookies["session"] ?? "")
      return Effect.succeed(id === undefined ? undefined : { id })
    }
  }).pipe(Effect.map((handler) => web.listen(number, handler)))

/** Waits until all calls have their answers and each page shows its user, and then for the last results. */
const settle = async (pages: ReadonlyArray<Page>, { calls }: History) => {
  const lastResultsMs = 5_000
  const endMs = performance.now() + settleMaxMs - lastResultsMs
  const isSettled = () =>
    calls.every(({ answer }) => answer) &&
    pages.every(({ login, renders }) => renders.at(-1)!.mine.value?.reader === login.user)
  while (!isSettled() && performance.now() < endMs) await sleep(250)
  await sleep(lastResultsMs)
}
