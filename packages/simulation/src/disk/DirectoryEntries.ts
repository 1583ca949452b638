/**
 * The directory entries of a simulated disk, in two versions: the one that programs see, and the durable one.
 * A create, rename or remove is persisted atomically, at the latest when its directory is synced. A change is
 * persisted only if all earlier changes to the same path are.
 */
import type { Random } from "../random/Random.ts"
import type { SimFile } from "./SimFile.ts"

/** A rename has `from` and `to`, a create only `to`, and a remove only `from`. */
interface Change {
  readonly from: string | undefined
  readonly to: string | undefined
  readonly file: SimFile
}

export class DirectoryEntries {
  private visible = new Map<string, SimFile>()
  private durable = new Map<string, SimFile>()
  private unsyncedChanges: Array<Change> = []

  get(path: string): SimFile | undefined {
    return this.visible.get(path)
  }

  paths(): ReadonlyArray<string> {
    return [...this.visible.keys()].toSorted()
  }

  files(): ReadonlyArray<SimFile> {
    return [...this.visible.values()]
  }

  create(file: SimFile): void {
    this.recordChange({ from: undefined, to: file.path, file })
  }

  remove(file: SimFile): void {
    this.recordChange({ from: file.path, to: undefined, file })
  }

  rename(file: SimFile, to: string): void {
    if (file.path === to) return
    this.recordChange({ from: file.path, to, file })
    file.path = to
  }

  /** Persists the changes in `directory`, and the earlier changes to the same paths. */
  sync(directory: string): void {
    const requiredPaths = new Set<string>()
    const stillUnsynced: Array<Change> = []
    const persisted: Array<Change> = []
    // Newest first, because a persisted change requires the earlier changes to its paths.
    for (const change of this.unsyncedChanges.toReversed()) {
      const paths = pathsOf(change)
      const mustPersist = paths.some(
        (path) => parentOf(path) === directory || requiredPaths.has(path)
      )
      if (mustPersist) {
        for (const path of paths) requiredPaths.add(path)
        persisted.push(change)
      } else stillUnsynced.push(change)
    }
    for (const change of persisted.toReversed()) apply(this.durable, change)
    this.unsyncedChanges = stillUnsynced.toReversed()
  }

  /**
   * Crashes all files, and keeps each unsynced change with probability `keepRatio`, unless an earlier change
   * to one of its paths is lost (SIM4).
   */
  crash(random: Random, keepRatio: number): void {
    // Include removed files: if the removal was not synced, the file may reappear.
    const changedFiles = this.unsyncedChanges.map(({ file }) => file)
    const files = new Set([...this.visible.values(), ...this.durable.values(), ...changedFiles])
    for (const file of files) file.crash(random, keepRatio)
    const lostPaths = new Set<string>()
    for (const change of this.unsyncedChanges) {
      const paths = pathsOf(change)
      if (random.chance(keepRatio) && !paths.some((path) => lostPaths.has(path))) {
        apply(this.durable, change)
      } else for (const path of paths) lostPaths.add(path)
    }
    this.unsyncedChanges = []
    this.visible = new Map(this.durable)
    for (const [path, file] of this.visible) file.path = path
  }

  /** Copies the durable entries and their files. */
  copy(): DirectoryEntries {
    const copy = new DirectoryEntries()
    const fileCopies = new Map<SimFile, SimFile>()
    for (const [path, file] of this.durable) {
      if (!fileCopies.has(file)) fileCopies.set(file, file.copy())
      copy.durable.set(path, fileCopies.get(file)!)
    }
    copy.visible = new Map(copy.durable)
    return copy
  }

  private recordChange(change: Change): void {
    apply(this.visible, change)
    this.unsyncedChanges.push(change)
  }
}

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf("/")))

const pathsOf = ({ from, to }: Change): ReadonlyArray<string> =>
  [from, to].filter((path) => path !== undefined)

const apply = (entries: Map<string, SimFile>, { from, to, file }: Change): void => {
  if (from !== undefined) entries.delete(from)
  if (to !== undefined) entries.set(to, file)
}
