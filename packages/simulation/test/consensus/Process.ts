/**
 * A simulated Raft node: it passes events to the Raft core (the pure state machine of `@distri/raft`) and
 * executes the output in the same order as a real node.
 *
 * `generation` increases at every start and crash. Tasks scheduled under an earlier value are dropped (SIM3),
 * and a restart restores only what is on disk. A paused process buffers incoming work. When it resumes, it
 * runs that work first, then one tick in place of all missed ticks.
 */
import type { Event } from "@distri/raft/Event"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Configuration } from "@distri/raft/membership/Configuration"
import type { Message } from "@distri/raft/Message"
import type { Output } from "@distri/raft/Output"
import * as Raft from "@distri/raft/Raft"
import type { RaftConfig } from "@distri/raft/RaftConfig"
import type { RaftView } from "@distri/raft/RaftView"
import { joining, type Restored } from "@distri/raft/Restored"
import { Random } from "../../src/random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import { Disk } from "./Disk.ts"
import type { Task } from "./EventHeap.ts"
import type { Crash, CrashPoint, Fault } from "./Fault.ts"
import type { SimNode } from "./Invariant.ts"
import { emptySnapshotData, StateMachine } from "./StateMachine.ts"
import { Applier } from "./process/Applier.ts"
import { NodeTiming } from "./process/NodeTiming.ts"
import { Requests } from "./process/Requests.ts"
import { Writer } from "./process/Writer.ts"

export class Process implements SimNode {
  readonly name: string
  readonly nodeIndex: number
  readonly cloud: Cloud
  id: IncarnationId
  /** A read-only view of `core`. Undefined while the process is down. */
  raft: RaftView | undefined = undefined
  disk: Disk
  stateMachine: StateMachine
  config: RaftConfig
  generation = 0
  /** False for a spare node that has never been added to the cluster, and so does not run. */
  isProvisioned: boolean
  applier: Applier
  /** The pending requests of clients. */
  requests: Requests
  /** The membership at the last crash, for use while this node is down. */
  lastConfiguration: Configuration | undefined = undefined
  readonly timing: NodeTiming

  /** The second part of `id`. It increases when the disk is lost. */
  private incarnation = 1
  private core: Raft.Raft | undefined = undefined
  private writer: Writer
  private pendingCrash: Crash | undefined = undefined
  /**
   * The faults that pause this process, which resumes when all have ended. `undefined` stands for a pause
   * without a fault, as the liveness check (`liveness.ts`) causes.
   */
  private readonly pauses = new Set<Fault | undefined>()
  private bufferedTasks: Array<Task> = []
  private missedTicks = 0
  private isFlushing = false
  private isFlushScheduled = false
  private coreEnv = { random: () => 0 }

  /** `restored` is the initial content of the disk. It is undefined for a spare node. */
  constructor(cloud: Cloud, nodeIndex: number, restored: Restored | undefined) {
    this.cloud = cloud
    this.nodeIndex = nodeIndex
    this.name = `n${nodeIndex + 1}`
    this.id = `${this.name}/1`
    this.isProvisioned = restored !== undefined
    this.config = { ...cloud.config, id: this.id }
    this.disk = this.makeDisk(restored)
    this.stateMachine = new StateMachine(emptySnapshotData(this.disk.snapshot.index))
    this.applier = new Applier(this)
    this.requests = new Requests(this)
    this.writer = new Writer(this)
    this.timing = new NodeTiming(cloud.seed, this.name, cloud.profile)
  }

  get isUp(): boolean {
    return this.core !== undefined
  }

  encodeState(): Uint8Array | undefined {
    return this.core === undefined ? undefined : Raft.encode(this.core)
  }

  /** The wall clock of this node. */
  clockMs(): number {
    return this.timing.clockMs(this.cloud.nowMs)
  }

  start(): void {
    if (this.core !== undefined) return
    this.generation++
    const { cloud, disk } = this
    const random = new Random(cloud.seed, `${this.name}#${this.generation}`)
    this.coreEnv = { random: () => random.next() }
    this.stateMachine = new StateMachine(disk.readSnapshot(disk.snapshot.reference)!)
    this.applier = new Applier(this)
    this.requests = new Requests(this)
    this.writer = new Writer(this)
    this.pendingCrash = undefined
    this.pauses.clear()
    this.isFlushing = false
    this.isFlushScheduled = false
    this.missedTicks = 0
    // If the core throws, the simulation attributes the exception to `currentNode`.
    cloud.currentNode = this
    this.core = Raft.make(this.config, disk.restore())
    this.raft = Raft.view(this.core)
    cloud.emit({ _tag: "Started", node: this })
    this.scheduleTick(this.timing.firstTickMs())
    this.scheduleFlush()
  }

  /** Crashes the process, invalidates its scheduled tasks, and schedules its restart. */
  crash(fault: Crash): void {
    if (this.core === undefined) return
    this.generation++
    this.lastConfiguration = this.raft?.configuration
    this.core = undefined
    this.raft = undefined
    this.pendingCrash = undefined
    this.bufferedTasks = []
    this.disk.crash(fault)
    this.cloud.emit({ _tag: "Crashed", node: this })
    if (fault.losesDisk && this.cloud.canLoseDisk(this)) this.loseDisk()
    this.cloud.timers.schedule(this.cloud.nowMs + fault.downMs, () => this.start())
  }

  /** Schedules a crash for when the process next reaches `fault.point`, or after one second at the latest. */
  scheduleCrash(fault: Crash): void {
    if (fault.point === "now") return this.crash(fault)
    this.pendingCrash = fault
    this.schedule(1_000, () => {
      if (this.pendingCrash === fault) this.crash(fault)
    })
  }

  /** Crashes the process if a crash is pending for `point`. If this returns true, the caller must stop. */
  crashIfDue(point: CrashPoint): boolean {
    if (this.pendingCrash?.point !== point) return false
    this.crash(this.pendingCrash)
    return true
  }

  cancelPendingCrash(): void {
    this.pendingCrash = undefined
  }

  pause(cause?: Fault): void {
    if (this.core !== undefined) this.pauses.add(cause)
  }

  /** Ends one pause. Does nothing if a restart has already cleared that pause. */
  resume(cause?: Fault): void {
    if (!this.pauses.delete(cause) || this.pauses.size > 0) return
    const { bufferedTasks, generation } = this
    this.bufferedTasks = []
    const missedTicks = this.missedTicks
    this.missedTicks = 0
    for (const task of bufferedTasks) if (generation === this.generation) task()
    if (missedTicks > 0 && generation === this.generation) this.step({ _tag: "Ticked" })
  }

  /** Schedules a task. A crash cancels the task, and a pause defers it. */
  schedule(delayMs: number, task: Task): void {
    const { generation } = this
    this.cloud.timers.schedule(this.cloud.nowMs + delayMs, () => {
      if (generation === this.generation) this.run(task)
    })
  }

  receive(message: Message): void {
    this.run(() => this.step({ _tag: "Received", message }))
  }

  /** Runs a task now. Buffers the task if the process is paused, and drops it if the process is down. */
  run(task: Task): void {
    if (this.core === undefined) return
    if (this.pauses.size > 0) this.bufferedTasks.push(task)
    else task()
  }

  /**
   * Passes an event to the Raft core, and schedules a flush of its output. Returns whether the process is
   * still up.
   */
  step(event: Event): boolean {
    const { core, cloud, generation } = this
    if (core === undefined) return false
    cloud.currentNode = this
    Raft.step(core, event, this.coreEnv)
    cloud.emit({ _tag: "Stepped", node: this, event })
    this.scheduleFlush()
    return generation === this.generation
  }

  /** Returns false if the process crashed between two messages. */
  sendAll(messages: ReadonlyArray<Message>): boolean {
    for (let index = 0; index < messages.length; index++) {
      if (index > 0 && this.crashIfDue("betweenSends")) return false
      this.cloud.send(this, messages[index]!)
    }
    return true
  }

  private loseDisk(): void {
    const { id: oldId, disk: lostDisk, cloud } = this
    this.incarnation++
    this.id = `${this.name}/${this.incarnation}`
    this.config = { ...this.config, id: this.id }
    this.disk = this.makeDisk(undefined)
    this.stateMachine = new StateMachine(emptySnapshotData(this.disk.snapshot.index))
    cloud.updateId(this, oldId)
    cloud.emit({ _tag: "DiskLost", node: this, id: oldId, disk: lostDisk })
  }

  private makeDisk(restored: Restored | undefined): Disk {
    const initial = restored ?? joining
    return new Disk(initial, emptySnapshotData(initial.snapshot.index))
  }

  private scheduleTick(delayMs: number): void {
    const { generation, cloud } = this
    cloud.timers.schedule(cloud.nowMs + delayMs, () => {
      if (generation !== this.generation) return
      this.scheduleTick(this.timing.tickMs())
      if (this.pauses.size > 0) this.missedTicks++
      else this.step({ _tag: "Ticked" })
    })
  }

  /** Flushes after the batch window. Without a window it flushes at once, which may crash the process. */
  private scheduleFlush(): void {
    if (this.isFlushing || this.isFlushScheduled) return
    if (this.cloud.profile.batchWindowMaxMs === 0) return this.flushOutput()
    this.isFlushScheduled = true
    this.schedule(this.timing.batchWindowMs(), () => {
      this.isFlushScheduled = false
      this.flushOutput()
    })
  }

  private flushOutput(): void {
    const { core, generation } = this
    if (core === undefined) return
    this.isFlushing = true
    while (generation === this.generation && Raft.hasOutput(core)) this.execute(Raft.take(core))
    if (generation === this.generation) this.isFlushing = false
  }

  private execute(output: Output): void {
    const { generation } = this
    this.cloud.emit({ _tag: "OutputTaken", node: this, output })
    if (this.crashIfDue("beforeWrite")) return
    if (!this.sendAll(output.messages)) return
    this.requests.onOutput(output)
    if (output.persist !== undefined) this.writer.write(output.persist)
    if (generation === this.generation) this.applier.add(output.commits)
  }
}
