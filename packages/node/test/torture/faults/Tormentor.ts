/** Injects random faults, in sequence or concurrently, until it is interrupted. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Hang from "../../../../harness/hang.ts"
import type { Random } from "../../../../simulation/src/random/Random.ts"
import type { Findings } from "../Findings.ts"
import type { Tally } from "../workload/Tally.ts"
import type { Drawn, Fault, Victim } from "./Fault.ts"

export interface Options {
  readonly victim: Victim
  readonly random: Random
  readonly faults: ReadonlyArray<Fault>
  readonly tally: Tally
  readonly findings: Findings
  readonly say: (line: string) => void
  /** If given, faults come in rounds. After each, this checks that the cloud heals, and returns how long that took. */
  readonly heal: Effect.Effect<number> | undefined
}

export interface Tormentor {
  /** Runs until interrupted. Interruption also ends the active faults. */
  readonly run: Effect.Effect<never>
  /** How often each kind happened. */
  readonly counts: ReadonlyMap<string, number>
  /** By kind, the longest time from the end of a round until all nodes served. */
  readonly healMs: ReadonlyMap<string, number>
}

/** The limit on concurrent faults, if the cloud may lose more than one node. */
const overlapMax = 3

/** As long as the start of a few nodes takes, and the copy of their data. */
const wholeMax = "120 seconds"

export const make = (options: Options): Tormentor => {
  const { faults, findings, heal, random, say, tally, victim } = options
  const counts = new Map<string, number>()
  const healMs = new Map<string, number>()
  const busy = new Set<string>()
  let active = 0

  const happen = (kind: string, { nodes, run, what }: Drawn) =>
    Effect.acquireUseRelease(
      Effect.sync(() => {
        say(`fault: ${what}`)
        counts.set(kind, (counts.get(kind) ?? 0) + 1)
        for (const node of nodes) busy.add(node)
        active += 1
        return tally.suffer(kind)
      }),
      () =>
        Effect.map(Effect.scoped(run), (ended) => {
          if (ended !== "missed") return
          say(`missed: ${what}`)
          counts.set(kind, counts.get(kind)! - 1)
        }),
      (recovered) =>
        Effect.sync(() => {
          say(`  over: ${what}`)
          for (const node of nodes) busy.delete(node)
          active -= 1
          recovered()
        })
    )

  const free = () => {
    const names = victim.cloud.running().map(({ name }) => name)
    return names.filter((name) => !busy.has(name))
  }

  const whole = until(
    Effect.suspend(() => (active > 0 ? Effect.succeed(false) : victim.cloud.isWhole))
  ).pipe(
    Effect.as(true),
    Hang.timeoutOrElse({
      duration: wholeMax,
      orElse: () =>
        Effect.sync(() => {
          findings.add("heal", `the cloud was not whole again within ${wholeMax}`)
          return false
        })
    })
  )

  const one = Effect.fnUntraced(function* () {
    const fault = pick(faults, random)
    if (fault.isAlone && !(yield* whole)) return
    const isMany = victim.hasDisk ? overlapMax : 1
    yield* until(Effect.sync(() => active < isMany))
    const nodes = free()
    if (nodes.length === 0) return
    const drawn = yield* fault.draw(victim, random, nodes)
    if (drawn === undefined) return
    if (!fault.isAlone) return yield* Effect.forkScoped(happen(fault.kind, drawn))
    yield* happen(fault.kind, drawn)
    yield* whole
  })

  /** Each kind has its turn to begin a round, and up to two others join it. */
  let rounds = 0
  const round = Effect.fnUntraced(function* (healed: Effect.Effect<number>) {
    const first = faults[rounds++ % faults.length]!
    const others = Array.from({ length: random.below(overlapMax) }, () => pick(faults, random))
    const kinds = first.isAlone ? [first] : [first, ...others.filter(({ isAlone }) => !isAlone)]
    const fibers = []
    for (const { draw, kind } of kinds) {
      const drawn = free().length === 0 ? undefined : yield* draw(victim, random, free())
      if (drawn !== undefined)
        fibers.push(yield* Effect.forkScoped(happen(kind, drawn), { startImmediately: true }))
      yield* Effect.sleep(random.between(0, 1000))
    }
    yield* Fiber.joinAll(fibers)
    const stalls = kinds.map(({ kind }) => tally.suffer(kind))
    const ms = Math.round(yield* healed)
    for (const end of stalls) end()
    for (const { kind } of kinds) healMs.set(kind, Math.max(ms, healMs.get(kind) ?? 0))
  })

  const run = Effect.suspend(() => Effect.sleep(random.between(0, heal ? 2000 : 4000))).pipe(
    Effect.andThen(() => (heal ? round(heal) : one())),
    Effect.forever,
    Effect.scoped
  )
  return { run, counts, healMs }
}

const until = (condition: Effect.Effect<boolean>) =>
  Effect.repeat(Effect.delay(condition, "200 millis"), { until: (holds) => holds })

const pick = (faults: ReadonlyArray<Fault>, random: Random): Fault => {
  const total = faults.reduce((sum, { weight }) => sum + weight, 0)
  let at = random.next() * total
  return faults.find(({ weight }) => (at -= weight) < 0) ?? faults[0]!
}
