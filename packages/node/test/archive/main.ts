/** Checks the continuous backup on real processes: `pnpm check archive`. */
import { Backup, Client, type Stats, StorageStats } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Fiber, Layer, Random, Stream } from "effect"
import assert from "node:assert"
import { readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { parsed } from "../../../harness/commandLine.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import * as Release from "../../../harness/upgrade/Release.ts"
import { runCheck, say } from "../../../harness/verdict.ts"
import { load, makeCloud } from "./cloud.ts"
import { Orders } from "./program/app.ts"

const help = `Checks the continuous backup on real processes, under load. Needs the npm registry.

  pnpm check archive

1. Upgrades three nodes of the previous release one by one, rolls them back, and upgrades them again. Only
   the new nodes have the option "continuous".
   "distri restore --at" must reproduce a digest from each step since the first upgrade.
2. Kills a single node, deletes its data folder, and restores it. Then does the same to the restored
   node. At most 10 s of acknowledged writes may be lost each time.
`

if (parsed({ options: { help: { type: "boolean" } } }).values.help) {
  process.stdout.write(help)
  process.exit(0)
}

type Cloud = Effect.Success<ReturnType<typeof makeCloud>>

const lossMaxMs = 10_000
const programs = join(import.meta.dirname, "program")

const withClient = ({ addresses: seeds }: Cloud) =>
  Effect.provide(Layer.provide(Client.layer({ seeds }), DistriNode.layer))

const untilShipped = (cloud: Cloud) => {
  const nowMs = Date.now()
  const isShipped = Client.use(({ call }) =>
    Effect.match(call(StorageStats, undefined, { node: cloud.leader()?.address as never }), {
      onSuccess: ({ restorable }) => restorable !== undefined && restorable.toMs >= nowMs,
      onFailure: () => false
    })
  )
  return withClient(cloud)(cloud.until("the log is shipped", isShipped))
}

const acrossUpgrade = Effect.fnUntraced(function* (
  earlier: Release.Release,
  later: Release.Release
) {
  const cloud = yield* makeCloud(3)
  const nodes = [0, 1, 2]
  /** Returns the leader's state after each step. */
  const deploy = (release: Release.Release) =>
    Effect.forEach(
      nodes,
      Effect.fnUntraced(function* (at) {
        yield* cloud.stop(at, "SIGTERM")
        yield* cloud.start(at, release)
        yield* Effect.delay(cloud.whole, "1 second")
        const stats = cloud.leader()!
        yield* say(`node ${at + 1} runs the ${release.side} release, at version ${stats.version}`)
        return stats
      })
    )
  yield* Effect.forEach(nodes, (at) => cloud.start(at, earlier))
  yield* cloud.whole
  const writes = yield* Effect.forkScoped(withClient(cloud)(load(new Map())))
  yield* deploy(later)
  yield* untilShipped(cloud)
  yield* Effect.delay(cloud.whole, "1 second")
  const moments = [cloud.leader()!, ...(yield* deploy(earlier)), ...(yield* deploy(later))]
  yield* untilShipped(cloud)
  yield* Fiber.interrupt(writes)
  yield* Effect.forEach(nodes, (at) => cloud.stop(at, "SIGKILL"))
  yield* Effect.forEach(moments, (moment) => checkMoment(cloud, moment))
  return moments.length
}, Effect.scoped)

const checkMoment = Effect.fnUntraced(function* (cloud: Cloud, { digest, version }: Stats.Stats) {
  const data = yield* newFolder
  yield* cloud.restore("--at", `v${version}`, "--data", data)
  const restored = yield* Backup.verify(Stream.make(readFileSync(join(data, "restore.backup"))))
  assert.deepEqual([restored.version, restored.digest], [version, digest])
  yield* say(`version ${version} is restored with the digest ${digest}`)
})

/** Returns the time between the first lost acknowledgement and the kill. Removes the lost writes from `acknowledged`. */
const loseDisk = Effect.fnUntraced(function* (
  cloud: Cloud,
  release: Release.Release,
  acknowledged: Map<string, number>
) {
  const writes = yield* Effect.forkScoped(withClient(cloud)(load(acknowledged)))
  const before = acknowledged.size
  yield* cloud.until(
    "a write succeeds",
    Effect.sync(() => acknowledged.size > before)
  )
  yield* Effect.sleep(lossMaxMs + (yield* Random.nextIntBetween(2000, 7000)))
  const killedMs = performance.now()
  yield* cloud.stop(0, "SIGKILL")
  yield* Fiber.interrupt(writes)
  rmSync(cloud.dataOf(0), { recursive: true })
  yield* cloud.restore("--data", cloud.dataOf(0))
  yield* cloud.start(0, release)
  yield* cloud.whole
  const lost = yield* Client.use(({ collection }) =>
    Effect.filter(
      acknowledged,
      ([id]) => Effect.map(collection(Orders).get(id), ({ _tag }) => _tag === "None"),
      { concurrency: 64 }
    )
  ).pipe(withClient(cloud))
  const lossMs = Math.round(Math.max(0, ...lost.map(([, atMs]) => killedMs - atMs)))
  yield* say(`lost ${lost.length} of ${acknowledged.size} writes: those of the last ${lossMs} ms`)
  assert.ok(lossMs <= lossMaxMs, cloud.log())
  for (const [id] of lost) acknowledged.delete(id)
  return lossMs
})

Effect.gen(function* () {
  const later = Release.checkout(yield* newFolder, programs)
  const earlier = yield* Release.installPrevious(yield* newFolder, programs)
  const moments = yield* acrossUpgrade(earlier, later)
  const single = yield* makeCloud(1)
  yield* single.start(0, later)
  yield* single.whole
  const acknowledged = new Map<string, number>()
  const losses = [
    yield* loseDisk(single, later, acknowledged),
    yield* loseDisk(single, later, acknowledged)
  ]
  return `${moments} moments of rolling deploys were restored, and a lost disk cost at most ${Math.max(...losses)} ms of writes`
}).pipe(Effect.scoped, runCheck)
