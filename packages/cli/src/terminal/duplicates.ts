/**
 * Finds two equal keys among any number, in bounded memory. What does not fit is spread over temporary files by a
 * hash, so that equal keys share a file, and each file is then searched in the same way.
 */
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { groupBy } from "effect/Array"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import type { PlatformError } from "effect/PlatformError"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as path from "node:path"

type Task<A> = Effect.Effect<A, PlatformError, FileSystem.FileSystem | Scope.Scope>

export interface Duplicate {
  readonly key: string
  readonly holders: readonly [string, string]
}

const filesMax = 64
const entryBytes = 150

export class Duplicates {
  readonly #maxBytes: number
  readonly #depth: number
  readonly #holders = new Map<string, string>()
  #bytes = 0
  #folder: string | undefined
  #found: Duplicate | undefined

  constructor(maxBytes = 16 * 1024 * 1024, depth = 0) {
    this.#maxBytes = maxBytes
    this.#depth = depth
  }

  add(key: string, holder: string): void {
    if (this.#found !== undefined) return
    const other = this.#holders.get(key)
    if (other !== undefined) return void (this.#found = { key, holders: [other, holder] })
    this.#holders.set(key, holder)
    this.#bytes += entryBytes + 2 * (key.length + holder.length)
  }

  /** Call this after every few keys. */
  readonly makeRoom: Task<void> = Effect.suspend(() =>
    this.#bytes > this.#maxBytes ? this.#spill : Effect.void
  )

  readonly find: Task<Duplicate | undefined> = Effect.gen({ self: this }, function* () {
    if (this.#found !== undefined || this.#folder === undefined) return this.#found
    yield* this.#spill
    const fs = yield* FileSystem.FileSystem
    for (const name of yield* fs.readDirectory(this.#folder)) {
      const part = new Duplicates(this.#maxBytes, this.#depth + 1)
      this.#found ??= yield* fs.stream(path.join(this.#folder, name)).pipe(
        Stream.decodeText(),
        Stream.splitLines,
        Stream.runForEachArray((lines) => {
          for (const line of lines) part.add(...(JSON.parse(line) as [string, string]))
          return part.makeRoom
        }),
        Effect.andThen(part.find),
        Effect.scoped
      )
    }
    return this.#found
  })

  readonly #spill: Task<void> = Effect.gen({ self: this }, function* () {
    const fs = yield* FileSystem.FileSystem
    this.#folder ??= yield* fs.makeTempDirectoryScoped({ prefix: "distri-" })
    const fileOf = ([key]: [string, string]) =>
      String(Fingerprint.of(`${this.#depth} ${key}`) % filesMax)
    for (const [file, entries] of Object.entries(groupBy(this.#holders, fileOf))) {
      const text = entries.map((entry) => `${JSON.stringify(entry)}\n`).join("")
      yield* fs.writeFileString(path.join(this.#folder, file), text, { flag: "a" })
    }
    this.#holders.clear()
    this.#bytes = 0
  })
}
