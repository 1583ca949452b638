/**
 * Deposes a leader while it begins a chain, so that its uploads arrive after its successor has continued the earlier
 * chain. It only injects faults, at the moments that the leader's own requests reveal:
 *
 * 1. Leaders are paused until n1 leads, which is the only node that compacts its log.
 * 2. The uploads of n1 fail, until it can no longer continue the chain.
 * 3. When a backup is due, the first upload of its new chain is slow, and a partition cuts n1 off from the other nodes.
 * 4. The partition ends, and n1 finishes the backup that it has begun. It may be paused before it deletes old ones.
 */
import { StorageError } from "@distri/database/protocol/storage/StorageError"
import { Cron, Effect } from "effect"
import { segmentsAmong } from "../../../features/src/backup/pure/ArchiveKeys.ts"
import { epochMs } from "../../src/kernel/simClock.ts"
import type { Steps } from "../../src/kernel/SimKernel.ts"
import type { World } from "../../src/program/World.ts"
import type { Random } from "../../src/random/Random.ts"
import type { FaultyBucket } from "./FaultyBucket.ts"
import { compacting } from "./program.ts"

interface Stage {
  readonly world: World
  readonly bucket: FaultyBucket
  readonly random: Random
  readonly cron: string
}

const timedOut = new StorageError({ reason: "Unavailable", issue: "the put timed out" })

const isFirstSegment = (key: string) =>
  segmentsAmong([{ key, size: 0, modifiedMs: 0 }]).some(({ from, to }) => from.index === to.index)

export function* depose(stage: Stage): Steps {
  yield* electCompacting(stage)
  yield* failUploads(stage)
  yield* delayFirstUpload(stage)
  stage.bucket.beforePut = undefined
}

function* electCompacting({ bucket, world }: Stage): Steps {
  let leader: string | undefined
  bucket.beforePut = (node, key) =>
    Effect.sync(() => void (leader = key.endsWith(".log") ? node : leader))
  for (let tries = 0; tries < 6; tries++) {
    leader = undefined
    yield* world.advance(10_000, () => leader !== undefined)
    if (leader === undefined || leader === compacting) break
    world.inject([{ kind: "pause", at: 500, forMs: 3000, node: leader }])
    yield* world.advance(6000)
  }
}

/** Ends when the next backup is due. */
function* failUploads({ bucket, cron, world }: Stage): Steps {
  let hasBegunChain = false
  bucket.beforePut = (node, key) => {
    if (node !== compacting || !key.endsWith(".log")) return Effect.void
    hasBegunChain ||= isFirstSegment(key)
    return Effect.fail(timedOut)
  }
  yield* world.advance(60_000, () => hasBegunChain)
  const nowMs = epochMs + world.kernel.nowMs + (world.nodes[0]!.process?.wallOffsetMs ?? 0)
  yield* world.advance(Cron.next(Cron.parseUnsafe(cron, "UTC"), nowMs).getTime() - nowMs)
}

function* delayFirstUpload({ bucket, random, world }: Stage): Steps {
  let [isCutOff, hasBackedUp] = [false, false]
  bucket.beforePut = (node, key) => {
    if (node !== compacting) return Effect.void
    if (isCutOff && key.endsWith(".verified")) {
      hasBackedUp = true
      if (random.chance(0.5))
        world.inject([{ kind: "pause", at: 0, forMs: random.between(1000, 6000), node }])
    }
    if (isCutOff || !isFirstSegment(key)) return Effect.void
    isCutOff = true
    const forMs = random.between(2500, 4000)
    world.inject([{ kind: "partition", at: 0, forMs, shape: "split", nodes: [node] }])
    // Longer than an election, and shorter than the timeout of an upload.
    return Effect.sleep(random.between(2300, 2800))
  }
  yield* world.advance(15_000, () => hasBackedUp)
}
