/**
 * The contents of one simulated machine's disk. The image outlives the machine's processes, which see each
 * other's writes. A machine crash keeps all synced data and a random part of the unsynced data (SIM4).
 *
 * Tests can also limit the capacity, erase the disk, restore an old copy, or flip a bit (`SimFile.flipBit`).
 */
import type { Random } from "../random/Random.ts"
import { SimFile } from "./SimFile.ts"
import { parentOf, DirectoryEntries } from "./DirectoryEntries.ts"

const rootDirectory = ""

/** The lifetime of one process that uses the disk. */
export interface ProcessLifetime {
  isOver: boolean
}

/**
 * The contents of a simulated disk, initially empty. `capacityBytes` may change at any time.
 *
 * @category models
 */
export class DiskImage {
  /** The limit on the total size of all files. */
  capacityBytes = Number.POSITIVE_INFINITY
  private directoryEntries = new DirectoryEntries()
  private directories = new Set([rootDirectory])
  private lifetimes: Array<ProcessLifetime> = []
  private locks = new Map<string, ProcessLifetime>()

  /** The paths of all files visible to programs, sorted by code unit. */
  get paths(): ReadonlyArray<string> {
    return this.directoryEntries.paths()
  }

  get usedBytes(): number {
    let bytes = 0
    for (const { size } of this.directoryEntries.files()) bytes += size
    return bytes
  }

  file(path: string): SimFile | undefined {
    return this.directoryEntries.get(path)
  }

  /** Simulates a power loss: ends all processes and discards a random part of the unsynced data. */
  crash(random: Random): void {
    this.endProcesses()
    // The probability that an unsynced change survives. It is often 0 or 1, to cover the extremes.
    const keepProbability = random.pick([0, 1, random.next()])
    this.directoryEntries.crash(random, keepProbability)
  }

  /** Ends all processes without a machine crash: their writes remain, and their locks are released. */
  endProcesses(): void {
    for (const lifetime of this.lifetimes) lifetime.isOver = true
    this.lifetimes = []
    this.locks = new Map()
  }

  /** Ends all processes and erases the disk, including synced data. */
  lose(): void {
    this.endProcesses()
    this.directoryEntries = new DirectoryEntries()
    this.directories = new Set([rootDirectory])
  }

  /** Copies the durable contents. To simulate restoring an old backup, use the copy instead of this image. */
  copy(): DiskImage {
    const copy = new DiskImage()
    copy.capacityBytes = this.capacityBytes
    copy.directoryEntries = this.directoryEntries.copy()
    copy.directories = new Set(this.directories)
    return copy
  }

  /** Registers a new process. Its lifetime ends at the next `endProcesses`. */
  begin(): ProcessLifetime {
    const lifetime = { isOver: false }
    this.lifetimes.push(lifetime)
    return lifetime
  }

  /** Locks a directory. Returns false if it is already locked. */
  lock(directory: string, lifetime: ProcessLifetime): boolean {
    if (this.locks.has(directory)) return false
    this.locks.set(directory, lifetime)
    return true
  }

  unlock(directory: string, lifetime: ProcessLifetime): void {
    if (this.locks.get(directory) === lifetime) this.locks.delete(directory)
  }

  /** Creates a directory and its ancestors. Unlike files, directories are durable at once. */
  makeDirectory(path: string): void {
    for (let ancestor = path; !this.directories.has(ancestor); ancestor = parentOf(ancestor))
      this.directories.add(ancestor)
  }

  hasDirectory(path: string): boolean {
    return this.directories.has(path)
  }

  /** The sorted names, not paths, of the files and directories in `directory`. */
  list(directory: string): ReadonlyArray<string> {
    return [...this.directoryEntries.paths(), ...this.directories]
      .filter((path) => path !== rootDirectory && parentOf(path) === directory)
      .map((path) => path.slice(directory.length + 1))
      .toSorted()
  }

  create(path: string): void {
    this.directoryEntries.create(new SimFile(path))
  }

  rename(file: SimFile, to: string): void {
    this.directoryEntries.rename(file, to)
  }

  remove(file: SimFile): void {
    this.directoryEntries.remove(file)
  }

  /** Makes the earlier `create`, `rename` and `remove` calls in this directory durable. */
  syncDirectory(path: string): void {
    this.directoryEntries.sync(path)
  }
}
