/**
 * Both ends of a snapshot transfer to a lagging member. The leader sends only an offer (Raft's `Snap`
 * message), and the member downloads the data. `makeReceiver` is the member's side, and `OutgoingTransfers`
 * is the leader's.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Snap } from "@distri/raft/Message"
import type { ProgressView } from "@distri/raft/RaftView"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import type { Halt } from "@distri/rpc/base/Halt"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { CurrentStart, describeShare } from "@distri/rpc/base/StartProgress"
import type { Corrupt, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { LogStorage } from "../storage/LogStorage.ts"

/** A download counts as stalled after this long without a chunk. */
const stalledAfterMs = 1000

/**
 * Returns a function that tells whether an offered snapshot is stored. If it is not, the function starts a
 * download, unless one is in progress. The node passes an offer to Raft only after its data is complete and
 * durable, so that Raft never depends on data that could be lost.
 *
 * An offer from a later term replaces a stalled download: the old leader may be hung, and the new one may
 * need this node for a quorum.
 */
export const makeReceiver = Effect.fnUntraced(function* (options: {
  readonly storage: LogStorage["Service"]
  /** The snapshot that this node started with. */
  readonly restored: SnapshotMeta
  readonly halt: Halt["Service"]
  readonly fetch: (offer: Snap) => Stream.Stream<Uint8Array, Unavailable | Corrupt>
  /** Called when the data is stored and the offer can be passed to Raft. */
  readonly onComplete: (offer: Snap) => void
}) {
  const { halt, onComplete, restored, storage } = options
  const forkReplacingPrevious = yield* FiberHandle.makeRuntime<never>()
  /** An interrupted download must close its file before the next one starts. */
  const mutex = yield* Semaphore.make(1)
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  /**
   * The reference (name in the storage) of the last snapshot that was stored completely. The storage may
   * have deleted earlier ones.
   */
  let storedReference = restored.reference
  let offerInDownload: Snap | undefined
  let lastChunkAtMs = 0

  const download = (offer: Snap) =>
    Effect.gen(function* () {
      const { bytes, digest, index, reference } = offer.snapshot
      yield* Effect.logInfo(
        `this node is far behind; downloading a snapshot of ${bytes} bytes at index ${index} from ${offer.from}`
      )
      let receivedBytes = 0
      const chunks = Stream.tap(options.fetch(offer), ({ length }) =>
        Effect.sync(() => {
          lastChunkAtMs = nowMs()
          receivedBytes += length
        })
      )
      const step = () => ({
        doing: `downloads a snapshot, at ${describeShare(receivedBytes, bytes)}`,
        isWork: nowMs() - lastChunkAtMs < idleMaxMs
      })
      const write = storage.snapshots.write(reference, chunks, { bytes, digest })
      yield* (yield* CurrentStart).during(step, write)
      storedReference = reference
      onComplete(offer)
    }).pipe(
      // `halt.guard` below stops the node on this defect.
      Effect.catchTag("StorageFailed", Effect.die),
      // No retry is needed: the leader repeats the offer after the transfer has been idle for a while.
      Effect.catch(({ message }) =>
        Effect.logWarning(`the snapshot ${offer.snapshot.reference} did not arrive: ${message}`)
      ),
      Effect.ensuring(
        Effect.sync(() => {
          if (offerInDownload === offer) offerInDownload = undefined
        })
      ),
      mutex.withPermit,
      halt.guard
    )

  return (offer: Snap): boolean => {
    const { reference } = offer.snapshot
    // The empty snapshot that a cloud starts with has the reference "", and no data to download.
    if (reference === "" || reference === storedReference) return true
    const isStalled = offerInDownload !== undefined && nowMs() - lastChunkAtMs >= stalledAfterMs
    if (offerInDownload === undefined || (isStalled && offerInDownload.term < offer.term)) {
      offerInDownload = offer
      lastChunkAtMs = nowMs()
      forkReplacingPrevious(download(offer))
    }
    return false
  }
})

interface Transfer {
  readonly index: LogIndex
  /** For how long after its last chunk the member counts as catching up. */
  readonly catchUpMs: number
  lastChunkAtMs: number
}

/** A transfer fails if no chunk is fetched for this long. Raft then offers the snapshot again. */
const idleMaxMs = 10_000

/** A member takes few entries while it loads a snapshot. This allows 10 MB per second, and then fetching the entries. */
const catchUpMsFor = (bytes: number) => (bytes === 0 ? 0 : bytes / 10_000 + 3000)

/** Tracks the snapshots that this leader has offered, and when each member (`peer`) last fetched a chunk. */
export class OutgoingTransfers {
  readonly #byPeer = new Map<IncarnationId, Transfer>()
  /** The members whose snapshot has arrived. Here `index` is the last entry that the member has. */
  readonly #catchingUp = new Map<IncarnationId, Transfer>()

  begin(peer: IncarnationId, index: LogIndex, nowMs: number, bytes = 0): void {
    this.#catchingUp.delete(peer)
    this.#byPeer.set(peer, { index, catchUpMs: catchUpMsFor(bytes), lastChunkAtMs: nowMs })
  }

  get isEmpty(): boolean {
    return this.#byPeer.size + this.#catchingUp.size === 0
  }

  /** For each receiver, the index after which it will need the entries. */
  get indexes(): ReadonlyArray<LogIndex> {
    return [...this.#byPeer.values(), ...this.#catchingUp.values()].map(({ index }) => index)
  }

  recordProgress(peer: IncarnationId, nowMs: number): void {
    const transfer = this.#byPeer.get(peer)
    if (transfer !== undefined) transfer.lastChunkAtMs = nowMs
  }

  /**
   * Removes and returns the idle transfers. Also ends those that Raft no longer waits for, and the catch-up of a
   * member that `isSilent`.
   */
  expire(
    nowMs: number,
    raftProgress: ReadonlyArray<ProgressView>,
    isSilent: (peer: IncarnationId) => boolean = () => false
  ): ReadonlyArray<{ readonly peer: IncarnationId; readonly index: LogIndex }> {
    const progressOf = (peer: IncarnationId) => raftProgress.find(({ id }) => id === peer)
    for (const [peer, transfer] of this.#byPeer) {
      if (progressOf(peer)?.state === "snapshot") continue
      this.#byPeer.delete(peer)
      this.#catchingUp.set(peer, transfer)
    }
    for (const [peer, transfer] of this.#catchingUp) {
      const { catchUpMs, index, lastChunkAtMs } = transfer
      const match = progressOf(peer)?.match ?? 0
      const isOver = match < index || nowMs - lastChunkAtMs >= catchUpMs || isSilent(peer)
      if (isOver) this.#catchingUp.delete(peer)
      else this.#catchingUp.set(peer, { ...transfer, index: match })
    }
    const idle = Array.from(this.#byPeer)
      .filter(([, { lastChunkAtMs }]) => nowMs - lastChunkAtMs >= idleMaxMs)
      .map(([peer, { index }]) => ({ peer, index }))
    for (const { peer } of idle) this.#byPeer.delete(peer)
    return idle
  }
}
