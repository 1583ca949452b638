/**
 * Keeps the bytes of files and backups outside the database, in one place that all nodes share.
 *
 * A key is a path such as `files/a1`. Its names have letters, digits and `. _ -`, and begin with no dot. No key is
 * the folder of another. `StorageContract` of `distri/simulation` tests an implementation.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import { MemoryBucket } from "./MemoryBucket.ts"
import type { StorageError } from "./StorageError.ts"

/** @category models */
export interface StoredObject {
  readonly key: string
  readonly size: number
  /** By the clock of the storage, at some time during the `put`. */
  readonly modifiedMs: number
}

/** @category services */
export class Storage extends Context.Service<
  Storage,
  {
    /** Stores all bytes durably, or none (SO1). After a `StorageError`, either may have happened. */
    readonly put: <E, R>(
      key: string,
      bytes: Stream.Stream<Uint8Array, E, R>
    ) => Effect.Effect<void, E | StorageError, R>
    /** `range` starts within the object, is not empty, and excludes `end`. */
    readonly get: (
      key: string,
      range?: { readonly start: number; readonly end: number }
    ) => Stream.Stream<Uint8Array, StorageError>
    /** Also succeeds if there is no such object. */
    readonly delete: (key: string) => Effect.Effect<void, StorageError>
    /** The objects directly in a folder such as `files`, in any order. Reads them page by page. */
    readonly list: (folder: string) => Stream.Stream<StoredObject, StorageError>
    /** The folders directly in a folder, such as `log/a` in `log`. With it, a restore finds the log of an incomplete copy. */
    readonly listFolders?: (folder: string) => Stream.Stream<string, StorageError>
    /** Whether an empty folder may take its place at any time. A node then checks its mark around each put and delete. */
    readonly canBeUnmounted?: boolean
    /** Removes what crashes have left of puts that began before this time. */
    readonly removeAbandoned?: (beforeMs: number) => Effect.Effect<void, StorageError>
  }
>()("@distri/core/storage/Storage") {
  /** For a test with one node. */
  static readonly layerMemory: Layer.Layer<Storage> = Layer.effect(
    Storage,
    Effect.suspend(() => unlessSimulated(Effect.succeed(new MemoryBucket().storage)))
  )
}

/** The storage of all nodes in a simulation or a `TestCloud`. */
export const StandIn = Context.Reference<MemoryBucket | undefined>("@distri/core/storage/StandIn", {
  defaultValue: () => undefined
})

/** Keeps a test of a program away from the program's real storage (SO4). */
export const unlessSimulated = (
  make: Effect.Effect<Storage["Service"], never, Scope.Scope>
): Effect.Effect<Storage["Service"], never, Scope.Scope> =>
  StandIn.use((bucket) => (bucket === undefined ? make : Effect.succeed(bucket.storage)))
