/**
 * Runs seeded writes, crashes, deploys and restores on three nodes with a bounded collection, and compares it with a
 * model. The model knows which bound is in force, and so which documents may be gone, and which must be in the end.
 */
import { Array as Arr, Effect, Schedule, Schema, Stream } from "effect"
import { Base, startClient } from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork, type Running } from "../../../harness/network.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { ApplyBound } from "@distri/features/bounds/BoundServices"
import { Backup, Collection, TakeBackup } from "../../src/index.ts"
import { Disk } from "@distri/log/storage/Disk"
import { replaceFile } from "@distri/log/storage/dataFolder"
import { seeded } from "../cloud/support.ts"

const document = Schema.Struct({ _id: Schema.String, group: Schema.Int, at: Schema.Int })
type Result = typeof document.Type

/** A release is its bound. Infinity stands for none, also in the model. */
const releases = [2, 2, 4, 4, 7, 7, Infinity]
const resultsOf = (newest: number) =>
  Collection.make("results", {
    document,
    ...(newest < Infinity && { keep: { newest, per: "group", by: "at" } })
  })

class Model {
  bound = 4
  documents = new Map<string, Result>()
  /** Those that have been beyond the bound since the last comparison. */
  doomed = new Set<string>()

  excess(): Array<Result> {
    return Object.values(Arr.groupBy(this.documents.values(), ({ group }) => `${group}`)).flatMap(
      (all) => all.toSorted((a, b) => b.at - a.at || (a._id < b._id ? 1 : -1)).slice(this.bound)
    )
  }

  put(all: ReadonlyArray<Result>): void {
    for (const each of all) this.documents.set(each._id, each)
    for (const { _id } of this.excess()) this.doomed.add(_id)
  }

  /** Goes on from `stored`, and returns the broken rule, if any. */
  compare(stored: ReadonlyArray<Result>, hasSettled: boolean): string | undefined {
    const found = new Map(stored.map((each) => [each._id, each]))
    const lost = [...this.documents.keys()].find((id) => !found.has(id) && !this.doomed.has(id))
    if (lost !== undefined) return `${lost} was deleted within the bound ${this.bound}`
    const revived = stored.find(({ _id }) => !this.documents.has(_id))
    if (revived !== undefined) return `${revived._id} is back`
    this.documents = found
    this.doomed = new Set(this.excess().map(({ _id }) => _id))
    const [left] = this.doomed
    return hasSettled && left ? `${left} stays beyond the bound ${this.bound}` : undefined
  }
}

const makeCloud = Effect.gen(function* () {
  const network = yield* makeNetwork
  const disk = SimDisk.make(new DiskImage())
  const declared = [4, 4, 4]
  let [ports, options] = [[7401, 7402, 7403], {}]
  const start = (at: number) =>
    network
      .start(ports[at]!, ports, {
        collections: [resultsOf(declared[at]!)],
        data: `/${ports[at]}`,
        log: { segmentBytes: 65_536 },
        leaveOnStop: false,
        ...options
      })
      .pipe(Effect.provideService(Disk, disk))
  const startAll = Effect.forEach([0, 1, 2], start, { concurrency: "unbounded" })
  let nodes: Array<Running> = yield* startAll
  let client = yield* startClient(ports, 3)
  return {
    declared,
    nodes: () => nodes,
    client: () => client,
    restart: Effect.fnUntraced(function* (at: number, how: "stop" | "crash") {
      yield* nodes[at]![how]
      nodes[at] = yield* start(at)
    }),
    /** Replaces the cloud with a new one at other addresses. */
    startFrom: Effect.fnUntraced(function* (backup: Uint8Array) {
      for (const { crash } of nodes) yield* crash
      yield* disk.makeDirectory("/backups")
      yield* replaceFile({ disk, directory: "/backups" }, `${ports[0]}`, backup)
      options = { restore: `/backups/${ports[0]}` }
      ports = ports.map((port) => port + 10)
      nodes = yield* startAll
      client = yield* startClient(ports, 3)
    })
  }
})

export type Step = (typeof steps)[number]
const steps = [
  ...(["write", "write", "write", "write", "move", "settle", "apply", "apply"] as const),
  ...(["crash", "crash the leader", "deploy one", "deploy all", "back up"] as const),
  ...(["restore", "restore with drop", "restore a new cloud"] as const)
]

/** Returns the steps that have taken effect, and the first disagreement. */
export const run = (seed: number) =>
  Effect.gen(function* () {
    const random = seeded(seed)
    const below = (count: number) => Math.floor(random() * count)
    const [cloud, model, done] = [yield* makeCloud, new Model(), [] as Array<Step>]
    const results = () => cloud.client().collection(resultsOf(Infinity))
    let [count, issue] = [0, undefined as string | undefined]
    let saved: { bytes: Uint8Array; bound: number; all: ReadonlyArray<Result> } | undefined
    const compare = (hasSettled = false) =>
      Effect.map(results().read({}, { limit: 1000 }), ({ found }) => {
        issue ??= model.compare(
          found.map((each) => each.document),
          hasSettled
        )
      })
    const restart = Effect.fnUntraced(function* (at: number, how: "stop" | "crash") {
      yield* cloud.restart(at, how)
      model.bound = Math.max(model.bound, cloud.declared[at]!)
    })
    const take = Effect.fnUntraced(function* (step: Step) {
      const release = releases[below(releases.length)]!
      if (step === "write") {
        const all = Arr.makeBy(1 + below(12), () => ({
          _id: `r${++count}`,
          group: below(3),
          at: count - below(9)
        }))
        yield* results().addAll(all)
        model.put(all)
      } else if (step === "move") {
        // One that the bound cannot have deleted.
        const safe = [...model.documents.values()].filter(({ _id }) => !model.doomed.has(_id))
        if (safe.length === 0) return false
        const [{ _id }, set] = [
          safe[below(safe.length)]!,
          { group: below(3), at: count - below(9) }
        ]
        yield* results().update(_id, { set })
        model.put([{ _id, ...set }])
      } else if (step === "settle") yield* Effect.delay(compare(true), "5 seconds")
      else if (step === "apply") {
        const request = { collection: "results", force: false, isDryRun: false }
        const applying = cloud.client().call(ApplyBound, request)
        const isAgreed = cloud.declared.every((it) => it === cloud.declared[0] && it < Infinity)
        if (!isAgreed) {
          if (yield* Effect.isSuccess(applying)) issue ??= "a bound was applied during a deploy"
          return false
        }
        yield* Effect.retry(applying, { schedule: Schedule.spaced("1 second"), times: 9 })
        model.bound = cloud.declared[0]!
        model.put([])
      } else if (step === "crash") yield* restart(below(3), "crash")
      else if (step === "crash the leader")
        yield* restart(cloud.nodes().indexOf(yield* leaderOf(cloud.nodes())), "crash")
      else if (step === "deploy one" || step === "deploy all")
        for (const at of step === "deploy one" ? [below(3)] : [0, 1, 2]) {
          cloud.declared[at] = release
          yield* restart(at, "stop")
        }
      else if (step === "back up") {
        const bytes = yield* Stream.mkUint8Array(cloud.client().stream(TakeBackup, {}))
        const { collections } = yield* Backup.read(Stream.make(bytes))
        const all = (yield* Stream.runCollect(collections[0]!.documents)) as Array<never>
        saved = { bytes, bound: model.bound, all }
      } else if (saved === undefined) return false
      else yield* restore(step, saved)
      return true
    })
    const restore = Effect.fnUntraced(function* (step: Step, from: NonNullable<typeof saved>) {
      if (step === "restore a new cloud") {
        yield* cloud.startFrom(from.bytes)
        model.bound = from.bound
      } else {
        const { collections } = yield* Backup.read(Stream.make(from.bytes))
        const options = step === "restore" ? { onConflict: "keep" as const } : { drop: true }
        yield* Backup.restore(cloud.client().documents, collections, options)
        model.bound = Infinity
      }
      if (step !== "restore") model.documents.clear()
      for (const { _id } of from.all) model.doomed.delete(_id)
      model.put(from.all)
      // Each new node relaxes the backup's bound as it starts.
      model.bound = Math.max(model.bound, ...cloud.declared)
    })
    for (const step of ["write", "back up"] as const) yield* take(step)
    for (let at = 0; at < 30; at += 1) {
      if (issue !== undefined) break
      const step = steps[below(steps.length)]!
      // Otherwise a bound would rarely be in force, and later writes would hide what a step has left.
      const isFollowedUp = /restore|deploy/.test(step) && below(5) > 0
      const finish =
        new Set(cloud.declared).size > 1 || step === "deploy one" ? "deploy all" : "write"
      const followUp = [finish, "write", "settle", "apply", "settle"] as const
      for (const each of isFollowedUp ? [step, ...followUp] : [step]) {
        if (yield* take(each)) done.push(each)
        yield* compare()
      }
    }
    yield* take("settle")
    return { done, issue }
  }).pipe(Effect.scoped, Effect.provide(Base))
