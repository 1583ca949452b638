/**
 * The network of the Raft simulator. It delays, duplicates, reorders and drops messages. Each direction of
 * each link has its own random stream, so traffic on one link does not affect another.
 *
 * Partitions apply at send time: a message that is in flight when a partition begins still arrives.
 */
import { isCut } from "../../src/fault/isCut.ts"
import { Random } from "../../src/random/Random.ts"
import type { EventHeap } from "./EventHeap.ts"
import type { Fault, Partition, SlowLink, Storm } from "./Fault.ts"
import type { Profile } from "./Profile.ts"

interface Link {
  readonly random: Random
  /** The number of active partitions that cut this link. */
  partitionCount: number
  /** How much active `slowLink` faults add to the maximum delay. */
  slowLinkExtraMs: number
}

/** A fault that acts on the network as long as it lasts. */
export type NetworkFault = Partition | Storm | SlowLink

export const isNetworkFault = (fault: Fault): fault is NetworkFault =>
  fault.kind === "partition" || fault.kind === "storm" || fault.kind === "slowLink"

/** Identifies a node (`from`, `to`) by its index in `names`. */
export class Network<Message> {
  sentCount = 0
  droppedCount = 0
  private readonly names: ReadonlyArray<string>
  private readonly links: ReadonlyArray<ReadonlyArray<Link>>
  private readonly timers: EventHeap
  private readonly profile: Profile
  private readonly deliver: (to: number, message: Message) => void
  private lossRatio: number
  private duplicateRatio: number
  /** How much active `storm` faults add to the maximum delay of every link. */
  private stormExtraMs = 0
  /** The fraction of messages whose jitter is up to `Profile.stragglerMs`. */
  private stragglerRatio: number

  constructor(
    seed: number,
    names: ReadonlyArray<string>,
    profile: Profile,
    timers: EventHeap,
    deliver: (to: number, message: Message) => void
  ) {
    this.names = names
    this.timers = timers
    this.profile = profile
    this.deliver = deliver
    this.lossRatio = profile.lossRatio
    this.duplicateRatio = profile.duplicateRatio
    this.stragglerRatio = profile.stragglerRatio
    this.links = names.map((from) =>
      names.map((to) => ({
        random: new Random(seed, `network/${from}>${to}`),
        partitionCount: 0,
        slowLinkExtraMs: 0
      }))
    )
  }

  /** Draws the same count of random numbers for every message, so dropping one does not shift later draws. */
  send(nowMs: number, from: number, to: number, message: Message): void {
    const link = this.links[from]![to]!
    const { random } = link
    this.sentCount++
    const isLost = random.chance(this.lossRatio)
    const delayMs = this.drawDelayMs(link)
    const isDuplicated = random.chance(this.duplicateRatio)
    const duplicateDelayMs = this.drawDelayMs(link)
    // The duplicate arrives even if the original is lost.
    if (isDuplicated && link.partitionCount === 0)
      this.scheduleDelivery(nowMs + duplicateDelayMs, to, message)
    if (isLost || link.partitionCount > 0) this.droppedCount++
    else this.scheduleDelivery(nowMs + delayMs, to, message)
  }

  /** Whether no partition cuts the link from `from` to `to`. */
  isConnected(from: number, to: number): boolean {
    return this.links[from]![to]!.partitionCount === 0
  }

  begin(fault: NetworkFault): void {
    this.applyFault(fault, 1)
  }

  end(fault: NetworkFault): void {
    this.applyFault(fault, -1)
  }

  /** Turns off message loss, duplication and stragglers (SIM5). Call it after all faults have ended. */
  heal(): void {
    this.lossRatio = 0
    this.duplicateRatio = 0
    this.stragglerRatio = 0
    this.stormExtraMs = 0
  }

  /** Adds the effect of a fault (`sign` 1), or removes it (-1). */
  private applyFault(fault: NetworkFault, sign: 1 | -1): void {
    switch (fault.kind) {
      case "storm":
        this.lossRatio += sign * fault.lossRatio
        this.duplicateRatio += sign * fault.duplicateRatio
        this.stormExtraMs += sign * fault.extraMs
        return
      case "slowLink": {
        const link = this.links[this.names.indexOf(fault.from)]![this.names.indexOf(fault.to)]!
        link.slowLinkExtraMs += sign * fault.extraMs
        return
      }
      case "partition":
        for (let from = 0; from < this.names.length; from++) {
          for (let to = 0; to < this.names.length; to++) {
            if (isCut(fault, this.names[from]!, this.names[to]!))
              this.links[from]![to]!.partitionCount += sign
          }
        }
    }
  }

  private drawDelayMs(link: Link): number {
    const { delayMinMs: baseMs, delayMaxMs: usualJitterMs, stragglerMs } = this.profile
    const isStraggler = link.random.chance(this.stragglerRatio)
    const jitterMaxMs =
      (isStraggler ? stragglerMs : usualJitterMs) + this.stormExtraMs + link.slowLinkExtraMs
    return baseMs + link.random.next() * jitterMaxMs
  }

  private scheduleDelivery(atMs: number, to: number, message: Message): void {
    this.timers.schedule(atMs, () => this.deliver(to, message))
  }
}
