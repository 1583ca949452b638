/** A storage with outages, and with a clock of its own. */
import type { Storage } from "@distri/core"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StorageError } from "@distri/database/protocol/storage/StorageError"
import { Clock, Effect, Stream } from "effect"
import { epochMs } from "../../src/kernel/simClock.ts"
import type { World } from "../../src/program/World.ts"
import type { Random } from "../../src/random/Random.ts"

const healthy = { failureRatio: 0, delayMaxMs: 50 }

export const conditions = {
  healthy,
  down: { ...healthy, failureRatio: 1 },
  /** Loses replies too, so a request that fails may have taken effect. */
  flaky: { ...healthy, failureRatio: 0.15 },
  slow: { ...healthy, delayMaxMs: 2000 },
  /** The put of a segment fails, and takes effect seconds later. */
  late: healthy,
  /** The nodes see an empty folder in its place. */
  unmounted: healthy
}

export interface FaultyBucket {
  readonly storageOf: (node: string) => Storage["Service"]
  readonly become: (condition: keyof typeof conditions) => void
  /** What a restore would find if all nodes were lost now. */
  readonly copy: () => Storage["Service"]
  /** Delays or fails the puts of single nodes. */
  beforePut: ((node: string, key: string) => Effect.Effect<void, StorageError>) | undefined
}

export const make = ({ bucket, kernel, net }: World, random: Random): FaultyBucket => {
  let isLate = false
  let mountPoint: Storage["Service"] | undefined
  const nowMs = () => Math.floor(epochMs + kernel.nowMs)
  const putLate = (key: string) => (bytes: Uint8Array) => {
    const land = () => void bucket.objects.set(key, { bytes, modifiedMs: nowMs() })
    kernel.setTimer(net.process, random.between(0, 8000), land)
    return Effect.fail(new StorageError({ reason: "Unavailable", issue: "the put timed out" }))
  }
  const put: Storage["Service"]["put"] = (key, bytes) =>
    Clock.clockWith((clock) =>
      isLate && key.endsWith(".log")
        ? Effect.flatMap(Stream.mkUint8Array(bytes), putLate(key))
        : Effect.provideService(bucket.storage.put(key, bytes), Clock.Clock, {
            ...clock,
            currentTimeMillis: Effect.sync(nowMs)
          })
    )
  const mounted = { ...bucket.storage, put }
  const current = () => mountPoint ?? mounted
  const self: FaultyBucket = {
    storageOf: (node) => ({
      put: (key, bytes) =>
        Effect.suspend(() => self.beforePut?.(node, key) ?? Effect.void).pipe(
          Effect.andThen(() => current().put(key, bytes))
        ),
      get: (key, range) => Stream.suspend(() => current().get(key, range)),
      delete: (key) => Effect.suspend(() => current().delete(key)),
      list: (folder) => Stream.suspend(() => current().list(folder))
    }),
    become: (condition) => {
      Object.assign(bucket, conditions[condition])
      isLate = condition === "late"
      mountPoint = condition === "unmounted" ? new MemoryBucket().storage : undefined
    },
    copy: () => {
      const { objects, storage } = new MemoryBucket()
      for (const [key, object] of bucket.objects) objects.set(key, object)
      return storage
    },
    beforePut: undefined
  }
  return self
}
