/** Draws the steps of a run, each after the last has ended: calls one by one, and now and then a burst. */
import * as Service from "@distri/core/rpc/Service"
import type { Fault } from "../program/Fault.ts"
import { drawFaults } from "../program/FaultPlan.ts"
import { machineNames } from "../program/Options.ts"
import { Random } from "../random/Random.ts"
import { Caller } from "./Caller.ts"
import { writes } from "./Calls.ts"
import { Explorer } from "./Explorer.ts"
import type { Memory } from "./Memory.ts"
import type { Burst, Call, Step } from "./Script.ts"
import type { Accounts } from "./signUps.ts"

interface Setting {
  readonly seed: number
  readonly nodes: number
  readonly services: ReadonlyArray<Service.Any>
  readonly users: ReadonlyArray<unknown> | undefined
  readonly memory: Memory
  readonly accounts: Accounts | undefined
}

const faultKinds = { partitions: true, slowness: true, resets: true, pauses: true, restarts: true }
const waveMs = 400
const subscriptionsMax = 8
const openingMax = 30
const fewDocuments = 8

/** A single node is three times as cheap, so it gets more calls, and finds the bugs that need no fault. */
export const nodesFor = (seed: number): number => (seed % 2 === 0 ? 1 : 3)

export function* drawSteps(setting: Setting): Generator<Step> {
  const { accounts, memory, nodes, seed, services, users } = setting
  if (services.length === 0) return
  const random = new Random(seed, "calls")
  const caller = new Caller(random, memory, users)
  let [id, subscriptions] = [0, 0]
  const explorer =
    accounts && new Explorer({ random, memory, caller, services, nextId: () => ++id })
  if (explorer) yield* explorer.begin()
  const lasting = services.filter(
    (each) => !explorer?.endsSessions(each) && !explorer?.holdsBack(each)
  )
  // Each run favours other services (Groce et al., "Swarm testing", 2012).
  const urn = (lasting.length > 0 ? lasting : services).flatMap((each) =>
    Array.from({ length: random.pick(writes(each) ? [1, 2, 6] : [1, 2]) }, () => each)
  )
  const writing = urn.some(writes) ? urn.filter(writes) : urn
  const numbered = (call: Call | undefined) => (call === undefined ? [] : [{ ...call, id: ++id }])

  /** Calls at one moment. Most share their payload, so that they meet at one document. */
  const wave = (at: number): ReadonlyArray<Call> => {
    const service = random.pick(writing)
    const first = caller.draw(service)
    const rival = () =>
      first === undefined || random.chance(0.4)
        ? caller.draw(random.pick(random.chance(0.5) ? [service] : urn))
        : random.chance(0.5)
          ? first
          : caller.withUser(service, first)
    const calls = [first, ...Array.from({ length: random.integer(1, 4) }, rival)]
    return calls.flatMap(numbered).map((call) => (at === 0 ? call : { ...call, at }))
  }
  const burst = (waves: number, isFaulty: boolean): Burst => {
    const together = Array.from({ length: waves }, (_, index) => wave(index * waveMs)).flat()
    return { together, ...(isFaulty && { faults: faultsFor(random, nodes, waves) }), id: ++id }
  }

  // An opening stores some documents. Programs tend to list first the services that others depend on.
  for (const service of !explorer && random.chance(0.8)
    ? services.filter(writes).slice(0, openingMax)
    : [])
    for (let tries = 0, grew = true; tries < 3 && grew; tries++) {
      const before = memory.documentCount
      yield* numbered(caller.draw(service, { newRatio: 0.5 }))
      grew = memory.documentCount > before || (tries === 0 && memory.documentCount === before)
    }

  const keyed: Array<number> = []
  const turns = Math.min(120, (nodes === 1 ? 40 : 12) + (nodes === 1 ? 3 : 1) * services.length)
  // The episodes make up for it.
  const count = explorer ? Math.min(turns, 6 + 3 * services.length, 60) : turns
  for (let turn = 1; turn <= count; turn++) {
    const service = random.pick(urn)
    const { kind, repeat } = Service.optionsOf(service)
    const isLive = kind === "query" && random.chance(0.4) && subscriptions++ < subscriptionsMax
    for (const call of numbered(caller.draw(service))) {
      const before = memory.documentCount
      yield isLive ? { ...call, live: true } : call
      // Without this, the services that delete would leave little to work on.
      if (memory.documentCount > before && before < fewDocuments) urn.push(service)
      // A mutation is made to take effect once. Another keyed handler has to see to that itself.
      if (repeat !== "keyed" || (kind === "mutation" && random.chance(0.9))) continue
      keyed.push(call.id)
      yield { again: random.chance(0.5) ? call.id : random.pick(keyed) }
    }
    if (random.chance(0.15)) yield burst(1, false)
    if (nodes > 1 && (turn === count >> 1 || turn === count - 4)) yield burst(5, true)
    if (explorer && turn % 2 === 1) yield* explorer.episode()
    if (explorer && turn === Math.floor(count * 0.9)) yield* explorer.destroy()
    if (explorer && (turn === Math.floor(count * 0.7) || turn === count)) {
      if (turn < count) yield* explorer.intrude()
      else if (accounts.signOut) yield* explorer.signOut()
      yield { id: ++id, wait: "jobs" }
      // A key is not remembered for ever.
      keyed.length = 0
    }
  }
}

/** Faults of any kind, and crashes and resets shortly after a wave, while its calls are under way. */
const faultsFor = (random: Random, nodes: number, waves: number): ReadonlyArray<Fault> => {
  const names = machineNames({ nodes, clients: 1 })
  const aimed = Array.from({ length: random.integer(1, 4) }, (): Fault => {
    const at = random.below(waves) * waveMs + random.below(random.pick([10, 40, 200]))
    const node = random.pick(names.nodes)
    if (random.chance(0.3)) return { kind: "reset", at, from: node, to: "c1", isHalf: false }
    const [downMs, isSilent] = [random.integer(10, 500), random.chance(0.3)]
    return { kind: "crash", at, node, downMs, afterTasks: 0, isSilent, losesDisk: false }
  })
  const durationMs = waves * waveMs
  const others = drawFaults(random.below(2 ** 30), faultKinds, names, durationMs)
  return [...aimed, ...others.filter(({ at }) => at < durationMs)]
}
