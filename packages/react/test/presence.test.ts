/** `usePresence` in StrictMode, with two gateways and the nodes in the simulator. `RUNS=300` tries that many seeds. */
// @module-tag long
import { CloudNode, Presence, User } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { Random, Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { createElement as h, StrictMode } from "react"
import type { Fault } from "../../simulation/src/program/Fault.ts"
import { drawFaults } from "../../simulation/src/program/FaultPlan.ts"
import { DistriProvider, skip, usePresence } from "../src/index.ts"
import { createRoot, flushSync, installBrowser, loadRenderer } from "./model/browser.ts"
import { History } from "./model/History.ts"
import { sleep } from "./model/Page.ts"
import { Uplink, Web } from "./model/Web.ts"

const { Boolean, Int, String, Struct } = Schema
class Me extends User.make("Me", Struct({ id: String, isBanned: Boolean })) {}
class Here extends Presence.make("Here", {
  user: Me,
  show: ["id"],
  room: Struct({ n: Int }),
  state: Int
}) {}

const seeds = (count: number) =>
  Array.from({ length: Number(process.env["RUNS"] ?? count) }, (_, at) => at + 1)

it.live("[RM7] a page has one entry, and another room begins anew", () =>
  run({ seed: 1, nodes: 2 }, async (open) => {
    const [ada, bob, cy] = [open("ada", 0), open("bob", 0), open("cy", 1)]
    ada.set(5)
    await sleep(2000)
    assert.deepEqual([ada.sees, bob.sees, cy.sees], ["bob:0", "ada:5", ""])
    ada.enter(1)
    assert.equal(ada.sees, "")
    await sleep(1000)
    assert.deepEqual([ada.sees, bob.sees, cy.sees], ["cy:0", "", "ada:0"])
    ada.enter(skip)
    await sleep(1000)
    assert.deepEqual([ada.sees, cy.sees], ["", ""])
  })
)

it.live("[RM2] the guard judges a user whom the gateway finds changed", () =>
  run({ seed: 1, nodes: 2 }, async (open, banned) => {
    const [ada, bob] = [open("ada", 0), open("bob", 0)]
    await sleep(2000)
    banned.add("bob")
    await sleep(125_000)
    assert.deepEqual([ada.sees, bob.sees], ["", "NotAuthorized"])
  })
)

it.live.each(seeds(3))("[RM5] a node is killed, with or without a gateway: seed %i", (seed) => {
  const node = `n${1 + (seed % 3)}`
  const how = { downMs: 8000, afterTasks: 0, isSilent: false, losesDisk: false }
  return run(
    { seed, nodes: 3, faults: [{ kind: "crash", at: 6000, node, ...how }] },
    async (open) => {
      const pages = Array.from("abcdefghi", (id, at) => open(id, at % 3))
      await sleep(6000 - performance.now())
      for (const page of pages) page.set(1)
      for (const page of pages.slice(0, 3)) page.enter(skip)
      // The simulated web closes no socket of a dead gateway, so its pages wait for their timeout.
      await sleep(node === "n1" ? 2000 : 18_000)
      assertWhole(pages)
    }
  )
})

it.live.each(seeds(3))(
  "[RM5] after any faults, no room is split and no entry is left over: seed %i",
  (seed) => {
    const nodes = Array.from({ length: seed % 10 === 0 ? 9 : 3 }, (_, at) => `n${at + 1}`)
    const kinds = {
      crashes: true,
      pauses: true,
      partitions: true,
      restarts: true,
      resets: true,
      clocks: true
    }
    const faults = drawFaults(seed, { ...kinds, fromMs: 3000 }, { nodes, all: nodes }, 15_000)
    return run({ seed, nodes: nodes.length, faults }, async (open) => {
      const random = new Random(seed, "users")
      const pages = Array.from("abcdefgh", (id) => open(id, random.below(3)))
      for (let step = 1; performance.now() < 15_000; step++) {
        const page = random.pick(pages)
        if (random.chance(0.05)) page.uplink.disturb()
        else if (random.chance(0.2)) page.enter(random.pick([0, 1, 2, skip] as const))
        else page.set(step)
        await sleep(100)
      }
      await sleep(30_000)
      assertWhole(pages)
      for (const page of pages) page.set(-1)
      await sleep(1000)
      assertWhole(pages)
    })
  }
)

type Room = number | typeof skip
type Page = ReturnType<typeof makePage>

const assertWhole = (pages: ReadonlyArray<Page>) => {
  for (const page of pages) {
    const others = pages.filter(
      ({ id, room }) => id !== page.id && room === page.room && room !== skip
    )
    assert.equal(page.sees, others.map(({ id, state }) => `${id}:${state}`).join(), page.id)
  }
}

/** It has two components in the room. */
const makePage = (id: string, uplink: Uplink) => {
  const root = createRoot()
  let setState: (state: number) => void
  const Probe = ({ room }: { room: Room }) => {
    const [others, set, error] = usePresence(Here, room === skip ? skip : { n: room }, 0)
    page.sees =
      error?._tag ??
      others
        .map(({ state, user }) => `${user.id}:${state}`)
        .toSorted()
        .join()
    setState = set
    return null
  }
  const enter = (room: Room) => {
    if (room !== page.room) Object.assign(page, { room, state: 0 })
    const props = { url: `ws://localhost/distri?${id}`, token: id }
    const app = h(DistriProvider, props, h(Probe, { room }), h(Probe, { room }))
    flushSync(() => root.render(h(StrictMode, null, app)))
  }
  const set = (state: number): void => setState((page.state = state))
  const page = { id, root, uplink, enter, set, room: skip as Room, state: 0, sees: "" }
  return page
}

const run = Effect.fnUntraced(function* (
  options: { seed: number; nodes: number; faults?: ReadonlyArray<Fault> },
  story: (open: (id: string, room: Room) => Page, banned: Set<string>) => Promise<void>
) {
  const [web, pages, banned] = [new Web(), new Map<string, Page>(), new Set<string>()]
  const open = (id: string, room: Room) => {
    const page = makePage(id, new Uplink(id, web, new Random(options.seed, id), new History()))
    pages.set(id, page)
    page.enter(room)
    return page
  }
  // The next run uses the same renderer, which must not be left with a task.
  const close = () => (pages.forEach(({ root }) => root.unmount()), sleep(100))
  const gateway = Gateway.handler({
    services: [Here],
    authenticate: ({ token: id = "" }) => Effect.succeed({ id, isBanned: banned.has(id) })
  })
  // See `model/run.ts`.
  yield* Effect.andThen(Effect.yieldNow, loadRenderer)
  yield* installBrowser(
    (url, protocols) => pages.get(url.split("?")[1]!)!.uplink.openWebSocket(url, protocols, ""),
    () => {}
  )
  const { violations } = yield* Sim.run({
    faults: [],
    ...options,
    clients: 1,
    duration: "15 seconds",
    livenessPhase: "2 minutes",
    network: { delayMinMs: 0.1, delayMaxMs: 5, lossRatio: 0 },
    // The pages use the gateways of the last two nodes.
    node: ({ address, name, others }) =>
      Effect.map(gateway, (it) => web.listen(options.nodes - Number(name.slice(1)), it)).pipe(
        Layer.effectDiscard,
        Layer.provideMerge(
          CloudNode.layer(RpcGroup.make(Here), { listen: address, seeds: others })
        ),
        Layer.provide(Here.toLayer(() => Me.useSync(({ isBanned }) => !isBanned)))
      ),
    client: () =>
      Effect.delay(
        Effect.promise(() => story(open, banned).finally(close)),
        3000
      ),
    check: [Sim.noStalls, Sim.noErrors]
  })
  assert.deepStrictEqual(violations, [])
}, Effect.scoped)
