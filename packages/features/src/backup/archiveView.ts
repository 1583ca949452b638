/**
 * What a node knows of the log archive, and reports (CB9). The leader knows its own uploads. Every node also lists the
 * archive when it has listed the backups, unless nothing can have changed (CB3).
 *
 * Segments may vanish (CB23). The leader searches its chain for a hole when it takes over, and then hourly if it has
 * uploaded since. Every node searches an ended chain once, to report where the gap after it begins.
 */
import * as Effect from "effect/Effect"
import * as Archive from "./Archive.ts"
import type { History } from "./History.ts"
import * as LiveChain from "./pure/LiveChain.ts"
import * as LogArchive from "./pure/LogArchive.ts"
import type { LogTail } from "./pure/LogTail.ts"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import type { Head } from "./chainWriter.ts"

const lagMaxMs = 60_000
/** A node looks once a minute. */
const lookMaxAgeMs = 90_000
const searchEveryMs = 3_600_000

const backupsLost =
  "all backups have vanished from the storage, so no moment before the next backup can be restored; check that no lifecycle rule or other program deletes from its folder backups"

export class ArchiveView {
  isLeader = false
  /** Whether this node has reached the end of a chain since it took over. */
  hasResumed = false
  /** Where this leader continues. Undefined if it must ask the storage. */
  head: Head | undefined
  /** Why the last upload has failed. */
  failure: string | undefined
  archive: LogArchive.LogArchive = { ownership: undefined, backups: [], chains: [] }
  #cloud = ""
  #lastShipped: Head | undefined
  #noBackupSinceMs: number | undefined
  #lastLook: { atMs: number; lagMs: number; backups: string; index: number | undefined } | undefined
  #lastSearch: { atMs: number; index: number } | undefined
  #searchedEnded = new Set<string>()
  readonly #storage: Storage["Service"]
  readonly #tail: LogTail

  constructor(storage: Storage["Service"], tail: LogTail) {
    this.#storage = storage
    this.#tail = tail
  }

  /** Lists the chains. One that has ended before the live chain's last hour can overtake it only in a new hour. */
  readonly list = Effect.suspend(() => {
    const liveHour = LiveChain.of(this.archive.chains, this.#cloud)?.hours.at(-1)
    const ended = this.archive.chains.filter(
      ({ cloud, hours }) => liveHour && (cloud !== this.#cloud || hours.at(-1)! < liveHour)
    )
    return Archive.chains(this.#storage, ended)
  })

  look(cloud: string, history: History) {
    return Effect.gen({ self: this }, function* () {
      const backups = history.backups.map(({ isVerified, name }) => `${name} ${isVerified}`).join()
      const [before, index, { head }] = [this.#lastLook, this.#lastShipped?.end.index, this]
      const isSame =
        before?.backups === backups && before.index === index && this.#tail.lagMs === undefined
      const isDue = this.#isSearchDue()
      const hadBackup = this.archive.backups.some(({ isVerified }) => isVerified)
      const listed = isSame && !isDue ? this.archive.chains : yield* this.list
      const chains = listed.map((chain) => ({ ...chain, holes: this.#chain(chain.name)?.holes }))
      this.archive = { ...history, chains }
      this.#cloud = cloud
      const current = LiveChain.of(chains, cloud)
      if (head && (head.chain !== current?.name || current.last!.to.index < head.end.index)) {
        this.head = this.#lastSearch = undefined
        // Wakes the shipper, which may have no write to wait for.
        this.#tail.onChange?.()
      }
      if (this.isLeader && hadBackup && !history.backups.some(({ isVerified }) => isVerified))
        yield* Effect.logWarning(backupsLost)
      // A failure must not delay a backup. The next look searches again.
      if (current) yield* Effect.ignore(this.#search(current, isDue && this.head !== undefined))
      if (!this.isLeader && current?.last !== undefined) this.#tail.shipped(current.last.to)
      const atMs = this.#tail.nowMs()
      this.#noBackupSinceMs = this.needsBackup ? (this.#noBackupSinceMs ?? atMs) : undefined
      this.#lastLook = { atMs, lagMs: this.#lagMs(), backups, index }
    })
  }

  #isSearchDue(): boolean {
    const [last, { head }] = [this.#lastSearch, this]
    if (head === undefined) return false
    return !last || (last.index < head.end.index && this.#tail.nowMs() - last.atMs >= searchEveryMs)
  }

  #search(current: LogArchive.ListedChain, isDue: boolean) {
    return Effect.gen({ self: this }, function* () {
      if (isDue) {
        yield* this.#findHoles(current)
        this.#lastSearch = { atMs: this.#tail.nowMs(), index: current.last!.to.index }
      }
      for (const chain of this.archive.chains) {
        const isEnded = chain.cloud === current.cloud && chain.name !== current.name
        if (!isEnded || this.#searchedEnded.has(chain.name)) continue
        yield* this.#findHoles(chain)
        this.#searchedEnded.add(chain.name)
      }
    })
  }

  #findHoles(chain: LogArchive.ListedChain) {
    const newest = LogArchive.basesOf(this.archive, chain).slice(0, 1)
    return Effect.map(Archive.holes(this.#storage, chain, newest), (holes) => {
      const chains = this.archive.chains.map((each) =>
        each.name === chain.name ? { ...each, holes } : each
      )
      this.archive = { ...this.archive, chains }
    })
  }

  #chain(name: string | undefined) {
    return this.archive.chains.find((each) => each.name === name)
  }

  /** The hole after a chain's newest backup. An upload to such a chain protects nothing. */
  holeIn(name: string | undefined) {
    const chain = this.#chain(name)
    const [newest] = chain?.holes?.length ? LogArchive.basesOf(this.archive, chain) : []
    return newest && LogArchive.holeAfter(chain!, newest)
  }

  /** Takes the end of the chain that the storage has. Returns whether an upload of this node has vanished. */
  found(stored: Head | undefined): boolean {
    const own = this.#lastShipped
    const isLost =
      own !== undefined &&
      (stored === undefined || (stored.chain === own.chain && stored.end.index < own.end.index))
    if (isLost) this.#lastSearch = undefined
    return isLost
  }

  shipped(head: Head): void {
    this.head = this.#lastShipped = head
    this.hasResumed = true
    this.failure = undefined
    this.#tail.shipped(head.end)
    if (this.needsBackup) this.#noBackupSinceMs ??= this.#tail.nowMs()
  }

  stepDown(): void {
    this.isLeader = this.hasResumed = false
    this.head = this.failure = this.#lastSearch = undefined
  }

  /** Whether the current chain lacks a backup to start from. */
  get needsBackup(): boolean {
    const { archive, head } = this
    const name = head?.chain ?? LiveChain.of(archive.chains, this.#cloud)?.name
    const chain = this.#chain(name)
    if (this.holeIn(name)) return true
    return chain
      ? !LogArchive.backupsOf(archive, chain).some(({ isVerified }) => isVerified)
      : name !== undefined
  }

  /** An upload protects nothing until its chain has a backup. */
  #lagMs(): number {
    return Math.max(
      0,
      this.#tail.lagMs ?? 0,
      this.#tail.nowMs() - (this.#noBackupSinceMs ?? Infinity)
    )
  }

  status() {
    const [look, shipped] = [this.#lastLook, this.#lastShipped]
    const isFresh = look !== undefined && this.#tail.nowMs() - look.atMs < lookMaxAgeMs
    const archiveLagMs = Math.round(isFresh && !this.isLeader ? look.lagMs : this.#lagMs())
    const all = LogArchive.rangesOf(this.archive, this.#cloud)
    const chained = all.filter(({ chain }) => chain !== undefined)
    const [newest, oldest] = [chained[0], chained.at(-1)]
    const hole = this.holeIn(newest?.chain?.name)
    const shippedMs =
      shipped && !hole && shipped.chain === newest?.chain?.name ? shipped.end.time : 0
    const cause =
      this.failure ??
      (this.needsBackup ? "it waits for a full backup" : "see the log of the leader")
    return {
      archiveLagMs,
      restorable: newest && {
        fromMs: oldest!.from.time,
        toMs: Math.max(newest.to.time, shippedMs)
      },
      gap: hole ? { fromMs: hole.time, toMs: this.#tail.state.time } : LogArchive.gaps(all)[0],
      problem:
        archiveLagMs > lagMaxMs
          ? `continuous backup is more than a minute behind: ${cause}`
          : undefined
    }
  }
}
