/**
 * Decodes and caches the pages of an index on `$vector` (`sql/vectors.ts`).
 *
 * A page is expensive to load, and has only ids and vectors. So it stays valid until a write changes a vector or a key
 * in its range, whereas other cached answers end with any write to their collection.
 */
import { parsePath, type Path } from "@distri/store/filter/Path"
import { keysOf } from "@distri/store/state/IndexKeys"
import * as KeyRange from "@distri/store/state/KeyRange"
import type { IndexDefinition, Stored } from "@distri/store/state/State"
import { fieldOf } from "@distri/store/text/TextIndex"
import { vectorAt } from "@distri/store/vector/Near"
import { equals } from "@distri/store/value/Compare"
import type { Change } from "@distri/store/watch/Change"
import { decodeKey } from "./sql/rows.ts"
import { idEnd } from "./sql/vectors.ts"

/** `texts` has the base64 of each vector, one after the other. */
export const decodeRows = (texts: Uint8Array | null, dimensions: number): Uint8Array => {
  if (texts === null) return new Uint8Array()
  const all = Buffer.from(texts.buffer, texts.byteOffset, texts.length).toString("latin1")
  const width = 4 * Math.ceil(dimensions / 3)
  const rows = Buffer.alloc((all.length / width) * dimensions)
  for (let row = 0; row * width < all.length; row += 1)
    rows.write(all.slice(row * width, (row + 1) * width), row * dimensions, "base64")
  return rows
}

/** A search needs few of the ids, so each is decoded on demand. The copy frees the rest of the reply. */
export const idFinder = (packed: Uint8Array | null) => {
  const ids = Buffer.from(packed ?? [])
  const starts = [0]
  return (row: number): string => {
    while (starts.length < row + 2) starts.push(ids.indexOf(idEnd, starts.at(-1)) + 1)
    return decodeKey(ids.subarray(starts[row], starts[row + 1]! - 1))
  }
}

const changesMax = 2048

/** The latest keys of one index whose entries or vectors have changed. */
export class ChangedKeys {
  /** It has every change after this version. */
  #since: number
  #changes: Array<readonly [version: number, key: string]> = []
  readonly #index: IndexDefinition
  readonly #path: Path

  constructor(index: IndexDefinition, since: number) {
    this.#index = index
    this.#path = parsePath(fieldOf(index.keys.at(-1)!)) as Path
    this.#since = since
  }

  add({ after, before, index: version }: Change): void {
    const [old, now] = [this.#entriesOf(before), this.#entriesOf(after)]
    if (equals(old.keys, now.keys) && equals(old.vector, now.vector)) return
    for (const key of new Set([...old.keys, ...now.keys])) this.#changes.push([version, key])
    if (this.#changes.length <= changesMax) return
    this.#since = this.#changes.at(-changesMax / 2 - 1)![0]
    this.#changes = this.#changes.slice(-changesMax / 2)
  }

  /** Whether `range` has the same vectors at both versions, for certain. The node must have seen both. */
  isSameAt(range: KeyRange.KeyRange, one: number, other: number): boolean {
    const [from, to] = [Math.min(one, other), Math.max(one, other)]
    if (from < this.#since) return false
    for (let at = this.#changes.length - 1; at >= 0 && this.#changes[at]![0] > from; at -= 1) {
      const [version, key] = this.#changes[at]!
      if (version <= to && KeyRange.has(range, key)) return false
    }
    return true
  }

  #entriesOf(stored: Stored | undefined) {
    const vector = stored && vectorAt(stored.document, this.#path)
    const computed = vector && keysOf(this.#index, stored.document)
    return { keys: computed?._tag === "Keys" ? computed.keys : [], vector: vector ?? null }
  }
}
