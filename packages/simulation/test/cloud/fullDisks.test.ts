/** Tests full disks and slow name lookups, and the liveness check of `simulate cloud`. */
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { long } from "../../../harness/tags.ts"
import type { Fault } from "../../src/program/Fault.ts"
import * as Sim from "../../src/Sim.ts"
import { cloudOptionsWith } from "./broken.ts"
import { cloudOptions } from "./cloud.ts"
import { withLiveness } from "./liveness.ts"

const quiet = { network: { delayMinMs: 0.1, delayMaxMs: 2, lossRatio: 0 }, livenessPhase: 4_000 }
const full = (node: string, forMs: number): Fault => ({ kind: "fullDisk", at: 1_500, forMs, node })

/** Three nodes. After 2 s, a burst of writes uses up their segments. */
const cloud = (seconds: number, faults: ReadonlyArray<Fault>, optionsOf = cloudOptions) => ({
  ...optionsOf({ seed: 1, nodes: 3, seconds, clients: 1, hasDisk: true, faults }),
  ...quiet,
  hardware: Sim.disksThatSyncWithin(1),
  client: (client: Sim.Client<any, any>) =>
    Effect.gen(function* () {
      const { documents } = yield* Client
      yield* Effect.sleep("2 seconds")
      yield* documents.execute({ _tag: "CreateCollection", collection: "big" })
      const document = { text: "x".repeat(60_000) }
      const add = documents.execute(
        { _tag: "AddDocument", collection: "big", document },
        { timeout: 200 }
      )
      yield* Effect.replicateEffect(Effect.ignore(add), 6)
      yield* client.untilEnd(Effect.sleep("1 second"))
    }).pipe(Effect.provide(Client.layer({ seeds: client.nodes })))
})

/** Records the role and `survives` of each node at the first check after `atMs`. */
const observeAt = (atMs: number, seen: Array<string>) =>
  Sim.invariant("Observe", ({ nowMs, running }) => {
    if (nowMs < atMs || seen.length > 0) return undefined
    for (const services of running().values()) {
      const { role, survives } = Effect.runSync(Context.get(services, CloudNode).stats)
      seen.push(`${role} ${survives}`)
    }
    return undefined
  })

const nodes = ["n1", "n2", "n3"]

/** All disks fill up. After 5.5 s all get room again, except that of the node which leads by then. */
const onlyLeaderStaysFull = Effect.fnUntraced(function* (optionsOf: typeof cloudOptions) {
  const seen: Array<string> = []
  const allFull = cloud(
    5.5,
    nodes.map((node) => full(node, 60_000)),
    optionsOf
  )
  yield* Sim.run({ ...allFull, livenessPhase: 0, check: [observeAt(5_400, seen)] })
  assert.sameMembers(seen, ["leader -1", "voter -1", "voter -1"])
  const leader = seen.indexOf("leader -1")
  return { leader, faults: nodes.map((node, at) => full(node, at === leader ? 60_000 : 4_000)) }
})

long(it.effect)("[RL19] [RL20] when all disks fill up, a voter that gets room takes over", () =>
  Effect.gen(function* () {
    const { faults, leader } = yield* onlyLeaderStaysFull(cloudOptions)
    const seen: Array<string> = []
    const { violations } = yield* Sim.run({
      ...cloud(9.1, faults),
      check: [observeAt(9_000, seen)]
    })
    assert.deepStrictEqual(violations, [])
    assert.strictEqual(seen[leader], "voter 0")
    assert.sameMembers(seen, ["leader 0", "voter 0", "voter 0"])
  })
)

long(it.effect)("[SIM8] [SIM11] the liveness check finds a full leader that stays", () =>
  Effect.gen(function* () {
    const broken = yield* cloudOptionsWith("keepLeading")
    const { faults } = yield* onlyLeaderStaysFull(broken)
    const { violations } = yield* Sim.run(withLiveness(cloud(23, faults, broken)))
    assert.include(violations[0]?.detail, "no write of c1 succeeded for 15 s")
  })
)

it.effect("[SIM10] a node that cannot start on its full disk starts when there is room", () =>
  Effect.gen(function* () {
    const restart: Fault = { kind: "restart", at: 4_000, node: "n3", downMs: 0 }
    const lives: Array<number> = []
    const options = cloud(8, [full("n3", 5_000), restart])
    const { violations } = yield* Sim.run({
      ...options,
      node: (node) => (lives.push(node.life), options.node(node))
    })
    assert.deepStrictEqual(violations, [])
    assert.isAbove(Math.max(...lives), 2)
  })
)

it.effect("[SIM10] slow lookups delay a dial, and full disks need hardware", () =>
  Effect.gen(function* () {
    let connectedMs = 0
    const slow: Fault = { kind: "slowLookups", at: 0, forMs: 500, node: "c1", extraMs: 3_000 }
    const options = cloudOptions({ seed: 1, nodes: 1, seconds: 5, clients: 1, faults: [slow] })
    yield* Sim.run({
      ...options,
      ...quiet,
      client: ({ nodes }) =>
        Effect.gen(function* () {
          yield* (yield* Client).documents.execute({ _tag: "CreateCollection", collection: "c" })
          connectedMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
        }).pipe(Effect.provide(Client.layer({ seeds: nodes })))
    })
    assert.closeTo(connectedMs, 3_200, 200)
    const { problem } = yield* Effect.flip(Sim.run({ ...options, faults: { fullDisks: true } }))
    assert.include(problem, "Sim.disks")
  })
)
