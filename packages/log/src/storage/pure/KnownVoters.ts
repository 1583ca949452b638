/**
 * Reconstructs the set of voters from the readable records of a damaged log. Recovery uses the result to
 * decide whether other nodes have the data that this node has lost.
 */
import { applyChange } from "@distri/raft/membership/change"
import { decodeChange } from "@distri/raft/membership/ConfChangeCodec"
import type { Configuration } from "@distri/raft/membership/Configuration"
import type { Entry } from "@distri/raft/Entry"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import { findRecord, headerBytes, readHeader, type Header } from "./Record.ts"
import { decodeBatches, decodeCompaction, decodeHead } from "./RecordBody.ts"
import { pageBytes } from "./SegmentHeader.ts"

export class KnownVoters {
  /** The latest snapshot found. Its configuration is the base to which `changes` apply. */
  private snapshot: SnapshotMeta | undefined
  /** The entries that change the membership, by index. */
  private readonly changes = new Map<number, Entry>()

  /**
   * Reads all intact records of a segment (one file of the log), including those after the damage. `salt`
   * seeds their checksums; see `Record.ts`.
   */
  scan(bytes: Uint8Array, salt: number): void {
    // The first page is the segment's header. Each record starts on a page boundary.
    let position = findRecord(bytes, pageBytes, salt)
    while (position !== undefined) {
      const header = readHeader(bytes, position, salt)!
      this.readRecord(
        header,
        bytes.subarray(position + headerBytes, position + headerBytes + header.length)
      )
      position = findRecord(bytes, position + pageBytes, salt)
    }
  }

  /**
   * Whether `node` is the only voter. Also true if no record names a snapshot, so that the voters are
   * unknown: the node then refuses to start, instead of discarding what may be the only copy of the data.
   */
  isSoleVoter(node: string): boolean {
    const configuration = this.latestConfiguration()
    if (configuration === undefined) return true
    const { voters, votersOutgoing } = configuration
    const voterIds = [...voters, ...votersOutgoing]
    // A voter's id is its node's name, a slash and its incarnation.
    return voterIds.length > 0 && voterIds.every((id) => id.startsWith(`${node}/`))
  }

  private latestConfiguration(): Configuration | undefined {
    if (this.snapshot === undefined) return undefined
    let { configuration } = this.snapshot
    const inLogOrder = [...this.changes.values()].toSorted((a, b) => a.index - b.index)
    for (const { index, data } of inLogOrder) {
      if (index <= this.snapshot.index) continue
      const change = decodeChange(data)
      if (change === undefined) continue
      const nextOrError = applyChange(configuration, change)
      if (typeof nextOrError !== "string") configuration = nextOrError
    }
    return configuration
  }

  private readRecord({ kind }: Header, body: Uint8Array): void {
    if (kind === "compact") return this.collect(decodeCompaction(body)?.snapshot, [])
    if (kind === "head") {
      const segmentHead = decodeHead(body)
      return this.collect(segmentHead?.state.snapshot, segmentHead?.entries ?? [])
    }
    for (const { snapshot, entries } of decodeBatches(body) ?? []) this.collect(snapshot, entries)
  }

  private collect(snapshot: SnapshotMeta | undefined, entries: ReadonlyArray<Entry>): void {
    if (snapshot !== undefined && snapshot.index >= (this.snapshot?.index ?? 0)) {
      this.snapshot = snapshot
    }
    for (const entry of entries) {
      if (entry.kind === "confChange") this.changes.set(entry.index, entry)
    }
  }
}
