/**
 * Simulates a cloud with continuous backup, the loss of all its disks, and the cloud that is restored from the
 * storage. Each of the two goes through these phases, and `audit.ts` checks the storage in all of them:
 *
 * ```
 * start | faults of nodes, network, clocks and storage | recovery | health: at most 10 s may be lost
 * ```
 *
 * In some seeds, a deposed leader of the first cloud leaves a dead chain before those faults (`deposal.ts`).
 *
 * After its recovery, a cloud starts on stale disks, and must refuse them. At any other time, no node may refuse.
 */
import { Client, CloudNode, StorageStats } from "@distri/core"
import { Context, Effect, Schedule, Stream } from "effect"
import assert from "node:assert/strict"
import { ranges } from "../../../features/src/backup/pure/LogArchive.ts"
import type { Steps } from "../../src/kernel/SimKernel.ts"
import { drawFaults } from "../../src/program/FaultPlan.ts"
import { type AnyOptions, machineNames } from "../../src/program/Options.ts"
import { simulate } from "../../src/program/Simulation.ts"
import type { World } from "../../src/program/World.ts"
import { Random } from "../../src/random/Random.ts"
import * as Audit from "./audit.ts"
import { depose } from "./deposal.ts"
import { Disks, type Images } from "./Disks.ts"
import * as FaultyBucket from "./FaultyBucket.ts"
import { drawProfile, housekeeping, node, type Profile, write } from "./program.ts"
import { Timeline } from "./Timeline.ts"

const plan = {
  partitions: true,
  crashes: true,
  blackouts: true,
  restarts: true,
  pauses: true,
  clocks: true
}
const faultStepMs = 7000
const faultSteps = 4
const recoveryMs = 25_000

export const run = (seed: number) => {
  const random = new Random(seed, "archive")
  const profile = drawProfile(random)
  const disks = new Disks()
  let story: Story
  const options: AnyOptions = {
    seed,
    nodes: profile.nodes,
    clients: 1,
    hardware: disks.hardware,
    network: { delayMaxMs: 5, lossRatio: 0 },
    node: (self) => node(self, story.setup(self.name)),
    client: ({ nodes: seeds }) =>
      Effect.suspend(() => (story.isWriting ? write(random) : housekeeping)).pipe(
        Effect.andThen(() => Effect.sleep(random.below(1000))),
        Effect.forever,
        Effect.provide(Client.layer({ seeds }))
      )
  }
  return simulate(options, function* (world) {
    story = new Story(world, disks, profile, random)
    yield* story.play()
    return []
  }).pipe(
    Effect.map((report) => ({
      ...report,
      profile,
      tally: story.tally,
      objects: story.world.bucket.objects
    }))
  )
}

class Story {
  readonly tally = Audit.makeTally()
  isWriting = true
  readonly world: World
  private readonly profile: Profile
  private readonly random: Random
  private readonly bucket: FaultyBucket.FaultyBucket
  private readonly timelines = [new Timeline()]
  private backup: Uint8Array | undefined
  private readonly disks: Disks
  /** Of the running cloud. */
  private snapshots: Array<Images> = []
  /** Defined while the disks are stale. */
  private refusals: Array<string> | undefined
  private abandon: string | undefined
  private operatorCount = 0

  constructor(world: World, disks: Disks, profile: Profile, random: Random) {
    this.disks = disks
    this.world = world
    this.profile = profile
    this.random = random
    this.bucket = FaultyBucket.make(world, random)
  }

  setup(name: string): Parameters<typeof node>[1] {
    const { abandon, backup, bucket, profile, refusals, timelines, world } = this
    return {
      abandon,
      backup,
      profile,
      storage: bucket.storageOf(name),
      onStop: (message) =>
        refusals && message.includes("DISTRI_ABANDON")
          ? refusals.push(message)
          : world.recordViolation("NodeEnded", message),
      onState: (state) => refusals ?? timelines.at(-1)!.record(state, world.kernel.nowMs)
    }
  }

  *play(): Steps {
    const { random, world } = this
    // The archive has a folder for each hour, so most runs cross one.
    world.shiftWallClocks(3_600_000 - random.below(120_000))
    for (const each of world.nodes) each.shiftWallClock(random.pick([0, 0, -3000, 40_000]))
    const deposal = this.profile.deposes ? [this.leaveDeadChain()] : []
    const faults = [
      this.suffer(),
      ...(random.chance(0.3) ? [this.recover(), this.startStale()] : [])
    ]
    // Before a later leader can repair anything, only the live chain shows that a disk is stale.
    const isStaleAtOnce = this.profile.deposes && random.chance(0.5)
    const first = [this.start(), ...deposal, ...(isStaleAtOnce ? [this.startStale()] : faults)]
    const second = [this.start(), this.suffer(), this.recover(), this.choose()]
    for (const phase of [...first, this.loseAllDisks(), ...second])
      if (!world.hasFailed) yield* phase
  }

  private *start(): Steps {
    const { bucket, world } = this
    bucket.become("healthy")
    this.isWriting = true
    world.kernel.enter(() => world.machines.forEach((machine) => machine.boot()))
    yield* world.advance(60_000, () => world.nodes.every(({ services }) => services !== undefined))
    yield* world.advance(Audit.lossMaxMs + 1000)
    yield* this.operate(Audit.checkLoss)
    this.snapshots = [this.disks.snapshot()]
  }

  /** Leaves one snapshot, which has all that the dead chain has. */
  private *leaveDeadChain(): Steps {
    const { bucket, profile, random, tally, world } = this
    yield* depose({ bucket, cron: profile.cron, random, world })
    yield* world.advance(1000)
    this.snapshots = [this.disks.snapshot()]
    let liveSince: number | undefined
    // The longer runs include the successor's next rotation.
    for (let step = random.pick([7, 7, 32]); step > 0; step--) {
      yield* world.advance(2000)
      yield* this.operate((audit) => {
        liveSince ??= Audit.findOvertaking(audit)?.start.index
        if (liveSince === undefined) return Effect.void
        tally.deadChains = 1
        return Audit.checkLiveChain(audit, random, liveSince)
      })
    }
    yield* this.operate(Audit.checkLoss)
  }

  private *suffer(): Steps {
    const { bucket, profile, random, world } = this
    const names = machineNames({ nodes: profile.nodes, clients: 0 })
    // A cloud that never has a leader ships nothing, so at most six of the faults are injected.
    const faults = drawFaults(
      random.uint32(),
      { ...plan, lostDisks: profile.compacts },
      names,
      faultSteps * faultStepMs
    )
    const times = new Set(random.sample(faults, 6).map(({ at }) => at))
    const injector = world.inject(faults.filter(({ at }) => times.has(at)))
    for (let step = 0; step < faultSteps; step++) {
      if (step === 0 || random.chance(0.6))
        bucket.become(random.pick(["healthy", "down", "flaky", "slow", "late"] as const))
      this.isWriting = random.chance(0.8)
      yield* world.advance(faultStepMs)
      yield* this.checkMoments(2)
    }
    injector.heal()
  }

  private *recover(): Steps {
    const { bucket, random, world } = this
    bucket.become("healthy")
    this.isWriting = random.chance(0.3)
    yield* world.advance(recoveryMs)
    this.snapshots.push(this.disks.snapshot())
    const beganMs = world.kernel.nowMs
    for (const isWriting of [true, true, false, false, false]) {
      this.isWriting = isWriting
      yield* world.advance(isWriting ? 3000 : 4000)
      yield* this.operate(Audit.checkLoss)
    }
    const lastWrite = (atMs: number) => this.timelines.at(-1)!.until(atMs).at(-1)!.written
    yield* this.operate(() =>
      Effect.sync(() => assert.ok(lastWrite(Infinity) > lastWrite(beganMs), "writes have stopped"))
    )
    yield* this.checkMoments(10)
    yield* this.operate(() => this.checkReport())
  }

  private *killAll(): Steps {
    const { world } = this
    const crash = { afterTasks: 0, downMs: 1e9, isSilent: false, losesDisk: false }
    yield* world.advance(100)
    world.kernel.enter(() => world.machines.forEach((machine) => machine.crash(crash)))
    // Until then, their puts may land.
    yield* world.advance(10_000)
  }

  /**
   * Starts on a snapshot, or on empty disks with the settings of the last restore, as often as a supervisor would
   * (CB24 to CB26). Leaves the machines down, and `abandon` as the refusal has printed it.
   */
  private *startStale(isEmpty = false): Steps {
    const { bucket, random, tally, world } = this
    const boot = () => world.kernel.enter(() => world.machines.forEach((machine) => machine.boot()))
    yield* this.killAll()
    const before = new Map(world.bucket.objects)
    const refusals: Array<string> = (this.refusals = [])
    this.disks.images = isEmpty ? new Map() : random.pick(this.snapshots)
    this.isWriting = true
    const hasOutage = !isEmpty && random.chance(0.6)
    const isUnmounted = hasOutage && random.chance(0.3)
    const outage = isUnmounted ? "staleUnmounted" : "staleInOutage"
    tally[isEmpty ? "leftoverRestores" : hasOutage ? outage : "staleDisks"]++
    if (hasOutage) {
      bucket.become(isUnmounted ? "unmounted" : "down")
      boot()
      // Often long enough to overtake the stored version.
      yield* world.advance(random.between(5000, 45_000))
      if (random.chance(0.5)) yield* this.killAll()
      bucket.become("healthy")
    }
    for (let starts = random.integer(1, 3); starts > 0; starts--) {
      const booted = world.nodes.filter(({ process }) => process === undefined)
      refusals.length = 0
      boot()
      yield* world.advance(20_000, () => refusals.length > 0)
      if (refusals.length === 0 || booted.some(({ services }) => services !== undefined))
        return world.recordViolation(
          isUnmounted ? "SO12" : "CB24",
          "a node has started behind its own backup"
        )
      yield* this.killAll()
    }
    yield* this.operate(() =>
      Effect.sync(() =>
        assert.deepEqual(world.bucket.objects, before, "a stale node has changed the storage")
      )
    )
    this.abandon = /DISTRI_ABANDON=(\S+)/.exec(refusals[0]!)![1]
    this.refusals = undefined
  }

  /** After the refusal, the operator finds the current disks, or abandons the later writes. */
  private *choose(): Steps {
    const { disks, random, timelines, world } = this
    const current = disks.images
    yield* this.startStale(random.chance(0.2))
    if (world.hasFailed) return
    if (random.chance(0.3)) {
      disks.images = current
      this.abandon = undefined
      return yield* this.start()
    }
    let end: readonly [chain: string, digest: string]
    yield* this.operate((audit) =>
      Effect.map(Audit.restore(audit), ({ digest }) => {
        end = [ranges(audit.archive)[0]!.chain!.name, digest]
      })
    )
    timelines.push(new Timeline())
    yield* this.start()
    yield* this.operate((audit) => Audit.checkAbandoned(audit, ...end))
  }

  /** Restores the latest moment, or an earlier one, whose later versions the new cloud then uses again. */
  private *loseAllDisks(): Steps {
    const { random, timelines } = this
    yield* this.killAll()
    this.disks.images = new Map()
    this.abandon = timelines[0]!.cloud
    const { index } = random.pick(timelines[0]!.until(Infinity))
    yield* this.operate((audit) =>
      Effect.firstSuccessOf([
        Audit.restore(audit, random.chance(0.5) ? { version: index } : undefined),
        Effect.catchTag(Audit.restore(audit), "ReplayError", ({ alternatives }) =>
          Audit.restore(audit, { version: alternatives[0]!.index })
        )
      ]).pipe(
        Effect.flatMap(({ bytes }) => Stream.mkUint8Array(bytes)),
        Effect.map((bytes) => (this.backup = bytes))
      )
    )
    timelines.push(new Timeline())
  }

  private checkMoments(count: number): Steps {
    return this.operate((audit) => {
      if (!this.profile.compacts) Audit.checkNoGap(audit)
      return Audit.checkMoments(audit, this.random, count)
    })
  }

  /** A backup may be rotated at this moment, so the report gets a few tries. */
  private checkReport() {
    return Effect.gen({ self: this }, function* () {
      const all = yield* Effect.forEach(
        this.world.nodes,
        ({ services }) => Context.get(services!, CloudNode).stats
      )
      const { address } = all.find(({ role }) => role === "leader")!
      const ask = Client.use(({ call }) =>
        call(StorageStats, undefined, { node: address as never })
      )
      const report = yield* Effect.provide(ask, Client.layer({ seeds: [address] }))
      Audit.checkReport(yield* this.openAudit(), report)
    }).pipe(
      Effect.catchDefect(Effect.fail),
      Effect.retry({ times: 3, schedule: Schedule.spaced("1 second") })
    )
  }

  private openAudit() {
    const { bucket, tally, timelines, world } = this
    return Audit.open({ storage: bucket.copy(), timelines, tally, nowMs: world.kernel.nowMs })
  }

  /** Runs `task` on an operator's machine. Its failure is a violation. */
  private *operate(task: (audit: Audit.Audit) => ReturnType<AnyOptions["client"]>): Steps {
    const { world } = this
    if (world.hasFailed) return
    const number = ++this.operatorCount
    const operator = world.makeClient(
      `c${number + 1}`,
      number,
      () => Effect.flatMap(this.openAudit(), task),
      "CB21"
    )
    operator.boot()
    yield* world.advance(60_000, () => operator.isDone)
    if (!operator.isDone && !world.hasFailed) world.recordViolation("CB21", "a check did not end")
  }
}
