/** A storage with outages, and with a clock of its own. */
import type { Storage } from "@distri/core"
import { MemoryBucket } from "@distri/core/storage/MemoryBucket"
import { StorageError } from "@distri/core/storage/StorageError"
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
  late: healthy
}

export const make = ({ bucket, kernel, net }: World, random: Random) => {
  let isLate = false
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
  return {
    storage: { ...bucket.storage, put },
    become: (condition: keyof typeof conditions) => {
      Object.assign(bucket, conditions[condition])
      isLate = condition === "late"
    },
    /** What a restore would find if all nodes were lost now. */
    copy: () => {
      const { objects, storage } = new MemoryBucket()
      for (const [key, object] of bucket.objects) objects.set(key, object)
      return storage
    }
  }
}
