/** Draws the steps of a run, each after the last has ended: calls one by one, and now and then a burst. */
import * as Service from "@distri/rpc/service/Service"
import type { Fault } from "../program/Fault.ts"
import { drawFaults } from "../program/FaultPlan.ts"
import { machineNames } from "../program/Options.ts"
import { Random } from "../random/Random.ts"
import { Caller } from "./Caller.ts"
import { writes } from "./Calls.ts"
import { Explorer } from "./Explorer.ts"
import type { Memory } from "./Memory.ts"
import { drawRepeats, repeatRatioOf } from "./repeats.ts"
import type { Burst, Call, Step } from "./script/Script.ts"
import type { Accounts } from "./signUps.ts"
import { isDestructive, isHub, isSweep } from "./tenants.ts"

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
  if (setting.services.length > 0) yield* new Drawing(setting).steps()
}

class Drawing {
  private readonly setting: Setting
  private readonly random: Random
  private readonly caller: Caller
  private readonly explorer: Explorer | undefined
  /** The services to draw from, each as often as it is favoured. */
  private readonly urn: Array<Service.Any> = []
  /** Those that a wave begins with. */
  private writing: ReadonlyArray<Service.Any> = []
  /** The ids of the calls that may be repeated under their key. */
  private readonly keyed: Array<number> = []
  /** The names of the services that have deleted much. */
  private readonly sweepers = new Set<string>()
  private id = 0
  private subscriptions = 0
  private isLate = false

  constructor(setting: Setting) {
    const { accounts, memory, seed, services, users } = setting
    const random = new Random(seed, "calls")
    const caller = new Caller(random, memory, users)
    this.setting = setting
    this.random = random
    this.caller = caller
    const [nextId, waitsMax] = [() => ++this.id, setting.nodes === 1 ? 3 : 1]
    this.explorer = accounts && new Explorer({ random, memory, caller, services, nextId, waitsMax })
  }

  *steps(): Generator<Step> {
    const { explorer, random, setting } = this
    const { accounts, nodes, services } = setting
    if (explorer) yield* explorer.begin()
    const lasting = services.filter((each) => !explorer?.endsSessions(each))
    const early = lasting.filter((each) => !explorer?.holdsBack(each))
    this.favour(early.length > 0 ? early : services)
    if (!explorer && random.chance(0.8)) yield* this.opening()

    const turns = Math.min(120, (nodes === 1 ? 40 : 12) + (nodes === 1 ? 3 : 1) * services.length)
    // The episodes make up for it.
    const count = explorer ? Math.min(turns, 6 + 3 * services.length, 60) : turns
    for (let turn = 1; turn <= count; turn++) {
      yield* this.turn()
      if (random.chance(0.15)) yield this.burst(1, false)
      if (nodes > 1 && (turn === count >> 1 || turn === count - 4)) yield this.burst(5, true)
      if (explorer && random.chance(0.1)) yield* this.repeats(1)
      if (explorer && turn % 2 === 1) yield* explorer.episode()
      if (turn === Math.floor(count * 0.85)) {
        this.isLate = true
        this.favour(lasting.filter((each) => !early.includes(each)))
        if (explorer) yield* explorer.destroy()
      }
      if (explorer && (turn === Math.floor(count * 0.7) || turn === count)) {
        if (turn < count) yield* explorer.intrude()
        else if (accounts!.signOut) yield* explorer.signOut()
        yield { id: ++this.id, wait: "jobs" }
        // A key is not remembered for ever.
        this.keyed.length = 0
        if (turn < count) yield* this.repeats(3)
      }
    }
    if (!explorer) yield* this.repeats(5)
  }

  /** Each run favours other services (Groce et al., "Swarm testing", 2012). */
  private favour(services: ReadonlyArray<Service.Any>): void {
    for (const each of services)
      for (let left = this.random.pick(writes(each) ? [1, 2, 6] : [1, 2]); left > 0; left--)
        this.urn.push(each)
    this.writing = this.urn.some(writes) ? this.urn.filter(writes) : this.urn
  }

  /** Stores some documents. Programs tend to list first the services that others depend on. */
  private *opening(): Generator<Step> {
    const { memory, services } = this.setting
    for (const service of services.filter(writes).slice(0, openingMax))
      for (let tries = 0, grew = true; tries < 3 && grew; tries++) {
        const before = memory.documentCount
        yield* this.numbered(this.caller.draw(service, { newRatio: 0.5 }))
        grew = memory.documentCount > before || (tries === 0 && memory.documentCount === before)
      }
  }

  private *turn(): Generator<Step> {
    const { caller, explorer, keyed, random, urn } = this
    const { memory } = this.setting
    const service = random.pick(urn)
    const { kind, repeat } = Service.optionsOf(service)
    const isLive = kind === "query" && random.chance(0.4) && this.subscriptions++ < subscriptionsMax
    const [call] = this.numbered(caller.draw(service))
    if (call === undefined) return
    const before = memory.documentCount
    yield isLive ? { ...call, live: true } : call
    // Without this, the services that delete would leave little to work on.
    if (memory.documentCount > before && before < fewDocuments) urn.push(service)
    if (isSweep(before, memory.documentCount)) this.sweepers.add(service._tag)
    if (explorer && memory.callWithId(call.id) && random.chance(repeatRatioOf(service)))
      yield* this.numbered(call)
    // A mutation is made to take effect once. Another keyed handler has to see to that itself.
    if (repeat !== "keyed" || (kind === "mutation" && random.chance(0.9))) return
    keyed.push(call.id)
    yield { again: random.chance(0.5) ? call.id : random.pick(keyed) }
  }

  private repeats(count: number): ReadonlyArray<Call> {
    const calls = drawRepeats(this.random, this.setting.memory, [...new Set(this.urn)], count)
    return calls.flatMap((call) => this.numbered(call))
  }

  /** Nothing if it is too early for the call, since it would leave little to work on (SIM64). */
  private numbered(call: Call | undefined): ReadonlyArray<Call & { readonly id: number }> {
    const { memory, services } = this.setting
    if (call === undefined) return []
    const service = services.find(({ _tag }) => _tag === call.call)!
    const destroys =
      this.sweepers.has(call.call) ||
      this.explorer?.holdsBack(service) ||
      (isDestructive(service) && memory.documentsIn(call.payload).some((it) => isHub(memory, it)))
    return this.explorer && destroys && !this.isLate ? [] : [{ ...call, id: ++this.id }]
  }

  /** Calls at one moment. Most share their payload, so that they meet at one document. */
  private wave(at: number): ReadonlyArray<Call> {
    const { caller, random, urn } = this
    const service = random.pick(this.writing)
    const first = caller.draw(service)
    const rival = () =>
      first === undefined || random.chance(0.4)
        ? caller.draw(random.pick(random.chance(0.5) ? [service] : urn))
        : random.chance(0.5)
          ? first
          : caller.withUser(service, first)
    return [first, ...Array.from({ length: random.integer(1, 4) }, rival)]
      .flatMap((call) => this.numbered(call))
      .map((call) => (at === 0 ? call : { ...call, at }))
  }

  private burst(waves: number, isFaulty: boolean): Burst {
    const together = Array.from({ length: waves }, (_, index) => this.wave(index * waveMs)).flat()
    const faults = isFaulty && { faults: faultsFor(this.random, this.setting.nodes, waves) }
    return { together, ...faults, id: ++this.id }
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
