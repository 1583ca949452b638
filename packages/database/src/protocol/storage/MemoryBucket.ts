/** A storage in memory, which outlives the nodes that use it. It can be slow, and can fail. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import type { Storage } from "./Storage.ts"
import { checkKey, notFound, StorageError } from "./StorageError.ts"

const chunkBytes = 64 * 1024

export class MemoryBucket {
  readonly objects = new Map<string, { readonly bytes: Uint8Array; readonly modifiedMs: number }>()
  /** The share of requests, and of replies, that are lost. With 1 the storage is down. */
  failureRatio = 0
  /** The longest time that a request or a reply takes. */
  delayMaxMs = 0

  readonly storage: Storage["Service"] = {
    put: (key, stream) =>
      Effect.flatMap(Stream.mkUint8Array(stream), (bytes) =>
        this.#request(key, (modifiedMs) => void this.objects.set(key, { bytes, modifiedMs }))
      ),
    get: (key, range) =>
      this.#request(key, () =>
        this.objects.get(key)?.bytes.subarray(range?.start, range?.end)
      ).pipe(
        Effect.map((bytes) => (bytes ? inChunks(bytes) : Stream.fail(notFound(key, "memory")))),
        Stream.unwrap
      ),
    delete: (key) => this.#request(key, () => void this.objects.delete(key)),
    list: (folder) =>
      this.#request(folder, () =>
        [...this.objects]
          .filter(([key]) => key.slice(0, key.lastIndexOf("/") + 1) === `${folder}/`)
          .map(([key, { bytes, modifiedMs }]) => ({ key, size: bytes.length, modifiedMs }))
      ).pipe(Stream.fromIterableEffect)
  }

  #request<A>(key: string, serve: (nowMs: number) => A): Effect.Effect<A, StorageError> {
    const travel = Effect.gen({ self: this }, function* () {
      if (this.delayMaxMs > 0) yield* Effect.sleep(this.delayMaxMs * (yield* Random.next))
      if ((yield* Random.next) < this.failureRatio)
        yield* new StorageError({ reason: "Unavailable", issue: "the simulated storage is down" })
    })
    return checkKey(key).pipe(
      Effect.andThen(travel),
      Effect.andThen(Effect.map(Clock.currentTimeMillis, serve)),
      Effect.tap(travel)
    )
  }
}

const inChunks = (bytes: Uint8Array) =>
  Stream.iterate(0, (at) => at + chunkBytes).pipe(
    Stream.takeWhile((at) => at < bytes.length),
    Stream.map((at) => bytes.slice(at, at + chunkBytes))
  )
