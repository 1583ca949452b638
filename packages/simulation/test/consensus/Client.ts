/**
 * A simulated client that writes and reads the registers of `StateMachine.ts`, one operation at a time. After
 * a timeout or a rejection it retries with the same sequence number, possibly on another node; the state
 * machine's sessions deduplicate the retries (RA12). After ten attempts the client gives up, and the outcome
 * stays unknown.
 */
import { Random } from "../../src/random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import type { Operation } from "./History.ts"
import { registerCount } from "./StateMachine.ts"
import type { Process } from "./Process.ts"
import type { Reply } from "./process/Requests.ts"
import { leaderOf, oldestLeader } from "./quorums.ts"

const attemptsMax = 10
/** The chance that a request or a reply is lost while faults are injected. */
const lossRatio = 0.01

const networkDelayMs = (random: Random) => random.between(0.2, 5)

export class Client {
  private readonly cloud: Cloud
  private readonly clientIndex: number
  private readonly random: Random
  private operation: Operation | undefined = undefined
  private lastKind: Operation["kind"] = "read"
  /** The sequence number of the latest write. Reads have none. */
  private seq = 0
  /** Never resets, so that the rejection or timeout of an older attempt does not trigger a retry. */
  private attemptId = 0
  private attemptsLeft = 0
  private leaderHint: Process | undefined = undefined
  private isStopped = false

  constructor(cloud: Cloud, clientIndex: number) {
    this.cloud = cloud
    this.clientIndex = clientIndex
    this.random = new Random(cloud.seed, `client/${clientIndex}`)
    this.scheduleNextOperation()
  }

  stop(): void {
    this.isStopped = true
  }

  private schedule(ms: number, task: () => void): void {
    this.cloud.timers.schedule(this.cloud.nowMs + ms, task)
  }

  private scheduleNextOperation(): void {
    this.operation = undefined
    this.schedule(this.random.next() * this.cloud.profile.thinkTimeMaxMs, () =>
      this.startOperation()
    )
  }

  private startOperation(): void {
    if (this.isStopped) return
    const { random, cloud, clientIndex } = this
    // Once the faults have ended, a write follows each read, because the liveness check waits for a write.
    const mayRead = cloud.isFaultPhase || this.lastKind !== "read"
    const isRead = random.chance(cloud.profile.readRatio) && mayRead
    const isCompareAndSet = random.chance(0.25)
    const operation = cloud.history.call({
      client: clientIndex,
      // Session 0 belongs to the filler commands, which only add load.
      session: clientIndex + 1,
      seq: isRead ? 0 : ++this.seq,
      kind: isRead ? "read" : isCompareAndSet ? "compareAndSet" : "write",
      key: random.below(registerCount),
      // With up to 1,000 clients, each value is unique, so a read identifies the write that it saw.
      value: isRead ? 0 : 1_000 * this.seq + clientIndex + 1,
      expected: this.guessValue()
    })
    this.operation = operation
    this.lastKind = operation.kind
    this.attemptsLeft = attemptsMax
    cloud.emit({ _tag: "Called", operation })
    this.sendAttempt(operation)
  }

  /** Guesses a register's value for a compare-and-set: 0, or the value of a recent operation. */
  private guessValue(): number {
    const { operations } = this.cloud.history
    return this.random.chance(0.3) ? 0 : (operations.at(-1 - this.random.below(8))?.value ?? 0)
  }

  private sendAttempt(operation: Operation): void {
    if (this.attemptsLeft === 0) return this.scheduleNextOperation()
    this.attemptsLeft--
    const { random, cloud } = this
    const attemptId = ++this.attemptId
    const prefersLeader = random.chance(operation.kind === "read" ? 0.4 : 0.9)
    const randomNode = random.pick(cloud.nodes)
    // Once the faults have ended, the client is told the true leader: leader discovery is not under test.
    const leader = cloud.isFaultPhase ? this.leaderHint : leaderOf(cloud)
    // Send some reads to a deposed leader, which is the node most likely to return stale data.
    const staleLeader =
      operation.kind === "read" && random.chance(0.2) ? oldestLeader(cloud) : undefined
    const target = staleLeader ?? (prefersLeader ? leader : undefined) ?? randomNode
    const paddingBytes = random.below(cloud.profile.paddingMaxBytes + 1)
    const sendReply = (reply: Reply) => this.deliverReply(operation, attemptId, target, reply)
    const isLost = random.chance(lossRatio) && cloud.isFaultPhase
    const delayMs = networkDelayMs(random)
    if (!isLost) {
      this.schedule(delayMs, () =>
        target.run(() => target.requests.add({ operation, paddingBytes, sendReply }))
      )
    }
    this.schedule(cloud.profile.clientTimeoutMs, () => {
      if (this.attemptId !== attemptId || this.operation !== operation) return
      this.leaderHint = undefined
      this.sendAttempt(operation)
    })
  }

  /** Loses or delays the reply, as a network would, and then handles it. */
  private deliverReply(operation: Operation, attemptId: number, from: Process, reply: Reply): void {
    const { random, cloud } = this
    if (random.chance(lossRatio) && cloud.isFaultPhase) return
    this.schedule(networkDelayMs(random), () => {
      if (this.operation !== operation) return
      if (reply._tag === "Done") {
        cloud.history.recordReply(operation, reply.result, reply.index)
        cloud.emit({ _tag: "Answered", operation })
        if (operation.kind !== "read") this.leaderHint = from
        this.scheduleNextOperation()
      } else if (this.attemptId === attemptId) {
        const { leader } = reply
        this.leaderHint = leader === undefined ? undefined : cloud.nodeByName(leader)
        // Cancels the timeout of this attempt, which would retry a second time.
        this.attemptId++
        this.schedule(random.between(20, 200), () => {
          if (this.operation === operation) this.sendAttempt(operation)
        })
      }
    })
  }
}
