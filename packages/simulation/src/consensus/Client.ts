/**
 * A simulated client that writes and reads the registers of `StateMachine.ts`, one operation at a time. After
 * a timeout or a rejection it retries with the same sequence number, possibly on another node; the state
 * machine's sessions deduplicate the retries (RA12). After ten attempts the client gives up, and the outcome
 * stays unknown.
 */
import { Random } from "../random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import type { Operation } from "./History.ts"
import { registersMax } from "./StateMachine.ts"
import type { Process } from "./Process.ts"
import type { Reply } from "./process/Requests.ts"
import { leaderOf, oldestLeader } from "./quorums.ts"

const attemptsMax = 10

export class Client {
  private readonly cloud: Cloud
  private readonly number: number
  private readonly random: Random
  private operation: Operation | undefined = undefined
  private lastKind: Operation["kind"] = "read"
  private seq = 0
  /** Increases across operations, so that a reply to an older attempt does not trigger a retry. */
  private attempt = 0
  private attemptsLeft = 0
  private believedLeader: Process | undefined = undefined
  private isStopped = false

  constructor(cloud: Cloud, number: number) {
    this.cloud = cloud
    this.number = number
    this.random = new Random(cloud.seed, `client/${number}`)
    this.scheduleNextCall()
  }

  stop(): void {
    this.isStopped = true
  }

  private after(ms: number, task: () => void): void {
    this.cloud.heap.set(this.cloud.nowMs + ms, task)
  }

  private scheduleNextCall(): void {
    this.operation = undefined
    this.after(this.random.next() * this.cloud.profile.thinkMaxMs, () => this.call())
  }

  private call(): void {
    if (this.isStopped) return
    const { random, cloud, number } = this
    // Once the faults have ended, a write follows each read, because `checkCommits` waits for a write.
    const mayRead = cloud.isFaulty || this.lastKind !== "read"
    const isRead = random.chance(cloud.profile.readRatio) && mayRead
    const isCompareAndSet = random.chance(0.25)
    const operation = cloud.history.call({
      client: number,
      session: number + 1,
      seq: isRead ? 0 : ++this.seq,
      kind: isRead ? "read" : isCompareAndSet ? "compareAndSet" : "write",
      key: random.below(registersMax),
      // Values are unique within a run, so that a read identifies the write that it saw.
      value: isRead ? 0 : 1_000 * this.seq + number + 1,
      expected: this.guessValue()
    })
    this.operation = operation
    this.lastKind = operation.kind
    this.attemptsLeft = attemptsMax
    cloud.emit({ _tag: "Called", operation })
    this.send(operation)
  }

  /** Guesses a register's value for a compare-and-set: 0, or the value of a recent operation. */
  private guessValue(): number {
    const { operations } = this.cloud.history
    return this.random.chance(0.3) ? 0 : (operations.at(-1 - this.random.below(8))?.value ?? 0)
  }

  private send(operation: Operation): void {
    if (this.attemptsLeft-- === 0) return this.scheduleNextCall()
    const { random, cloud } = this
    const attempt = ++this.attempt
    const prefersLeader = random.chance(operation.kind === "read" ? 0.4 : 0.9)
    const randomNode = random.pick(cloud.nodes)
    // After the faults, the run tests whether writes commit, not leader discovery, so the leader is given.
    const leader = cloud.isFaulty ? this.believedLeader : leaderOf(cloud)
    // Send some reads to a deposed leader, which is the node most likely to return stale data.
    const deposed =
      operation.kind === "read" && random.chance(0.2) ? oldestLeader(cloud) : undefined
    const target = deposed ?? (prefersLeader ? leader : undefined) ?? randomNode
    const paddingBytes = random.below(cloud.profile.paddingMaxBytes + 1)
    const sendReply = (reply: Reply) => this.onReply(operation, attempt, target, reply)
    const isLost = random.chance(0.01) && cloud.isFaulty
    const delayMs = random.between(0.2, 5)
    if (!isLost) {
      this.after(delayMs, () =>
        target.run(() => target.requests.add({ operation, paddingBytes, sendReply }))
      )
    }
    this.after(cloud.profile.clientTimeoutMs, () => {
      if (this.attempt !== attempt || this.operation !== operation) return
      this.believedLeader = undefined
      this.send(operation)
    })
  }

  private onReply(operation: Operation, attempt: number, from: Process, reply: Reply): void {
    const { random, cloud } = this
    if (random.chance(0.01) && cloud.isFaulty) return
    this.after(random.between(0.2, 5), () => {
      if (this.operation !== operation) return
      if (reply._tag === "Done") {
        cloud.history.recordReply(operation, reply.result, reply.index)
        cloud.emit({ _tag: "Answered", operation })
        if (operation.kind !== "read") this.believedLeader = from
        this.scheduleNextCall()
      } else if (this.attempt === attempt) {
        const { leader } = reply
        this.believedLeader = leader === undefined ? undefined : cloud.named(leader)
        this.attempt++
        this.after(random.between(20, 200), () => {
          if (this.operation === operation) this.send(operation)
        })
      }
    })
  }
}
