/**
 * A simulated file with two versions of its contents: the cached bytes that programs see, and the durable
 * bytes. Between two syncs, any written sector may or may not become durable. A sector is persisted
 * atomically, with the contents that it had after one of the writes.
 *
 * The file is sparse at its end: the zeros with which the log preallocates a segment take neither time nor
 * memory (SIM20).
 */
import { zeros } from "@distri/log/storage/WriteAheadLog"
import type { Random } from "../random/Random.ts"

/** The unit of atomic writes. */
export const sectorBytes = 512

export class SimFile {
  /** The path after the latest rename. */
  path: string
  /** The cached contents, which programs see. The buffer may be longer than the file, or omit its last zeros. */
  private cachedBytes = new Uint8Array(0)
  private cachedSize = 0
  /** The synced contents, which survive a crash. */
  private durableBytes = new Uint8Array(0)
  private durableSize = 0
  /** For each sector written since the last sync: its unsynced versions before the latest write. */
  private dirtySectors = new Map<number, Array<Uint8Array>>()
  /** How many bytes at the end are unsynced zeros that `dirtySectors` does not list yet. */
  private unlistedZeroBytes = 0
  /** Each size that the file has grown to since the last sync. */
  private unsyncedSizes: Array<number> = []

  constructor(path: string) {
    this.path = path
  }

  get size(): number {
    return this.cachedSize
  }

  read(offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(length, this.cachedSize - offset)))
    bytes.set(this.cachedBytes.subarray(offset, offset + bytes.length))
    return bytes
  }

  write(offset: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return
    const end = offset + bytes.length
    if (bytes.buffer === zeros.buffer && offset === this.cachedSize && offset % sectorBytes === 0)
      this.unlistedZeroBytes += bytes.length
    else {
      this.listZeros()
      this.markDirty(offset, bytes.length)
      this.cachedBytes = ensureCapacity(this.cachedBytes, end)
      this.cachedBytes.set(bytes, offset)
    }
    if (end <= this.cachedSize) return
    this.cachedSize = end
    this.unsyncedSizes.push(end)
  }

  sync(): void {
    this.durableSize = this.cachedSize
    for (const sector of this.dirtySectors.keys()) this.persist(sector, this.cachedSector(sector))
    this.markAllClean()
  }

  /** Persists only the sectors of one write, as `O_DSYNC` does. */
  syncWrite(offset: number, length: number): void {
    this.durableSize = Math.max(this.durableSize, offset + length)
    for (const sector of sectorsOf(offset, length)) this.persist(sector, this.cachedSector(sector))
    this.markClean(offset, length)
  }

  /** Simulates a failed `sync`: the sectors stay cached, but count as clean, so the next sync skips them. */
  failSync(): void {
    this.markAllClean()
  }

  /** Simulates a failed `syncWrite`: like `failSync`, for the sectors of one write. */
  failSyncWrite(offset: number, length: number): void {
    this.markClean(offset, length)
  }

  /**
   * Keeps synced data, and each unsynced sector independently with probability `keepRatio` (SIM4). With the
   * same probability the file keeps one of its unsynced sizes. Bytes beyond the resulting size are lost.
   */
  crash(random: Random, keepRatio: number): void {
    this.listZeros()
    const keepsGrowth = random.chance(keepRatio) && this.unsyncedSizes.length > 0
    if (keepsGrowth) this.durableSize = Math.max(this.durableSize, random.pick(this.unsyncedSizes))
    for (const [sector, olderVersions] of this.dirtySectors) {
      if (!random.chance(keepRatio)) continue
      this.persist(sector, random.pick([...olderVersions, this.cachedSector(sector)]))
    }
    this.cachedBytes = this.durableBytes.slice(0, this.durableSize)
    this.cachedSize = this.durableSize
    this.markAllClean()
  }

  /** Simulates bit rot in old data: flips one bit in both the cached and the durable contents. */
  flipBit(bit: number): void {
    const position = bit >>> 3
    if (position >= this.cachedSize) return
    this.cachedBytes = ensureCapacity(this.cachedBytes, position + 1)
    this.durableBytes = ensureCapacity(this.durableBytes, position + 1)
    this.cachedBytes[position]! ^= 1 << (bit & 7)
    if (position < this.durableSize) this.durableBytes[position]! ^= 1 << (bit & 7)
  }

  /** Returns a new file with the durable contents. */
  copy(): SimFile {
    const copy = new SimFile(this.path)
    copy.write(0, this.durableBytes.subarray(0, this.durableSize))
    copy.cachedSize = this.durableSize
    copy.sync()
    return copy
  }

  private markDirty(offset: number, length: number): void {
    for (const sector of sectorsOf(offset, length)) {
      const olderVersions = this.dirtySectors.get(sector)
      if (olderVersions === undefined) this.dirtySectors.set(sector, [])
      else olderVersions.push(this.cachedSector(sector).slice())
    }
  }

  /** Usually a sync comes first, and the zeros are never listed. */
  private listZeros(): void {
    if (this.unlistedZeroBytes === 0) return
    this.markDirty(this.cachedSize - this.unlistedZeroBytes, this.unlistedZeroBytes)
    this.unlistedZeroBytes = 0
  }

  private markClean(offset: number, length: number): void {
    this.listZeros()
    for (const sector of sectorsOf(offset, length)) this.dirtySectors.delete(sector)
  }

  private markAllClean(): void {
    this.dirtySectors = new Map()
    this.unlistedZeroBytes = 0
    this.unsyncedSizes = []
  }

  private cachedSector(sector: number): Uint8Array {
    return this.cachedBytes.subarray(sector * sectorBytes, (sector + 1) * sectorBytes)
  }

  private persist(sector: number, bytes: Uint8Array): void {
    const position = sector * sectorBytes
    const length = Math.min(bytes.length, this.durableSize - position)
    if (length <= 0) return
    this.durableBytes = ensureCapacity(this.durableBytes, position + length)
    this.durableBytes.set(bytes.subarray(0, length), position)
  }
}

const sectorsOf = (offset: number, length: number): ReadonlyArray<number> => {
  const first = Math.floor(offset / sectorBytes)
  const last = Math.floor((offset + length - 1) / sectorBytes)
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

/** Returns a buffer of at least `size` bytes that starts with `bytes` and is padded with zeros. */
const ensureCapacity = (bytes: Uint8Array<ArrayBuffer>, size: number): Uint8Array<ArrayBuffer> => {
  if (size <= bytes.length) return bytes
  const larger = new Uint8Array(Math.max(size, 2 * bytes.length))
  larger.set(bytes)
  return larger
}
