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
import { encode, hasOutput, make, type Raft, step, take, view } from "@distri/raft/Raft"
import type { RaftConfig } from "@distri/raft/RaftConfig"
import type { RaftView } from "@distri/raft/RaftView"
import { joining, type Restored } from "@distri/raft/Restored"
import { Random } from "../random/Random.ts"
import type { Breaks } from "./Breaks.ts"
import type { Cloud } from "./Cloud.ts"
import { Disk } from "./Disk.ts"
import type { Task } from "./EventHeap.ts"
import type { Crash, CrashPoint, Fault } from "./Fault.ts"
import type { SimNode } from "./Invariant.ts"
import { emptyImage, StateMachine } from "./StateMachine.ts"
import { Applier } from "./process/Applier.ts"
import { SpeedProfile } from "./process/SpeedProfile.ts"
import { Requests } from "./process/Requests.ts"
import { Writer } from "./process/Writer.ts"

export class Process implements SimNode {
  readonly name: string
  readonly number: number
  readonly cloud: Cloud
  /** The deliberate bugs that are switched on. */
  readonly breaks: Breaks
  id: IncarnationId
  raft: RaftView | undefined = undefined
  disk: Disk
  machine: StateMachine
  limits: RaftConfig
  generation = 0
  /** False for a spare node that has never been added to the cluster, and so does not run. */
  isProvisioned: boolean
  applier: Applier
  requests: Requests
  /** The configuration at the last crash, for use while this node is down. */
  lastConfiguration: Configuration | undefined = undefined
  readonly speed: SpeedProfile

  /** The second part of `id`. It increases when the disk is lost. */
  private incarnation = 1
  private core: Raft | undefined = undefined
  private writer: Writer
  private pendingCrash: Crash | undefined = undefined
  /**
   * The faults that pause this process; `undefined` stands for a pause by `scheduleStalls`. The process
   * resumes when all have ended.
   */
  private readonly pauses = new Set<Fault | undefined>()
  private buffered: Array<Task> = []
  private missedTicks = 0
  private isFlushing = false
  private isFlushScheduled = false
  private env = { random: () => 0 }

  constructor(cloud: Cloud, number: number, restored: Restored | undefined) {
    this.cloud = cloud
    this.number = number
    this.name = `n${number + 1}`
    this.breaks = cloud.breaks
    this.id = `${this.name}/1`
    this.isProvisioned = restored !== undefined
    this.limits = { ...cloud.config, id: this.id, breaks: cloud.breaks }
    this.disk = this.emptyDisk(restored)
    this.machine = new StateMachine(emptyImage(this.disk.snapshot.index))
    this.applier = new Applier(this)
    this.requests = new Requests(this)
    this.writer = new Writer(this)
    this.speed = new SpeedProfile(cloud.seed, this.name, cloud.profile)
  }

  get isUp(): boolean {
    return this.core !== undefined
  }

  encoded(): Uint8Array | undefined {
    return this.core === undefined ? undefined : encode(this.core)
  }

  /** The wall clock of this node. */
  clockMs(): number {
    return this.speed.clockMs(this.cloud.nowMs)
  }

  start(): void {
    if (this.core !== undefined) return
    this.generation++
    const { cloud, disk } = this
    const random = new Random(cloud.seed, `${this.name}#${this.generation}`)
    this.env = { random: () => random.next() }
    this.machine = new StateMachine(disk.image(disk.snapshot.reference)!)
    this.applier = new Applier(this)
    this.requests = new Requests(this)
    this.writer = new Writer(this)
    this.pendingCrash = undefined
    this.pauses.clear()
    this.isFlushing = false
    this.isFlushScheduled = false
    this.missedTicks = 0
    cloud.stepping = this
    this.core = make(this.limits, disk.restored())
    this.raft = view(this.core)
    cloud.emit({ _tag: "Started", node: this })
    this.scheduleTick(this.speed.firstTickMs())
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
    this.buffered = []
    this.disk.crash(fault)
    this.cloud.emit({ _tag: "Crashed", node: this })
    if (fault.losesDisk && this.cloud.canLoseDisk(this)) this.loseDisk()
    this.cloud.heap.set(this.cloud.nowMs + fault.downMs, () => this.start())
  }

  /** Schedules a crash for when the process next reaches `fault.point`, or after one second at the latest. */
  scheduleCrash(fault: Crash): void {
    if (fault.point === "now") return this.crash(fault)
    this.pendingCrash = fault
    this.after(1_000, () => {
      if (this.pendingCrash === fault) this.crash(fault)
    })
  }

  /** Crashes the process if a crash is pending for `point`. If this returns true, the caller must stop. */
  crashesAt(point: CrashPoint): boolean {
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
    const { buffered, generation } = this
    this.buffered = []
    const missed = this.missedTicks
    this.missedTicks = 0
    const catchesUp = this.breaks.catchUpMissedTicks === true
    if (catchesUp) for (let tick = 0; tick < missed; tick++) this.step({ _tag: "Ticked" })
    for (const task of buffered) if (generation === this.generation) task()
    if (missed > 0 && !catchesUp && generation === this.generation) this.step({ _tag: "Ticked" })
  }

  /** Schedules a task. A crash cancels the task, and a pause defers it. */
  after(ms: number, task: Task): void {
    const { generation } = this
    this.cloud.heap.set(this.cloud.nowMs + ms, () => {
      if (generation === this.generation) this.run(task)
    })
  }

  receive(message: Message): void {
    if (this.core === undefined) return
    if (this.pauses.size > 0) this.buffered.push(() => this.step({ _tag: "Received", message }))
    else this.step({ _tag: "Received", message })
  }

  /** Runs a task now. Buffers the task if the process is paused, and drops it if the process is down. */
  run(task: Task): void {
    if (this.core === undefined) return
    if (this.pauses.size > 0) this.buffered.push(task)
    else task()
  }

  /** Passes an event to the Raft core and processes the output. Returns whether the process is still up. */
  step(event: Event): boolean {
    const { core, cloud, generation } = this
    if (core === undefined) return false
    cloud.stepping = this
    step(core, event, this.env)
    cloud.emit({ _tag: "Stepped", node: this, event })
    this.scheduleFlush()
    return generation === this.generation
  }

  /** Returns false if the process crashed between two messages. */
  sendAll(messages: ReadonlyArray<Message>): boolean {
    for (let at = 0; at < messages.length; at++) {
      if (at > 0 && this.crashesAt("betweenSends")) return false
      this.cloud.send(this, messages[at]!)
    }
    return true
  }

  private loseDisk(): void {
    const { id, disk, cloud } = this
    const keepsId = this.breaks.memoryKeepsId === true
    if (!keepsId) {
      this.incarnation++
      this.id = `${this.name}/${this.incarnation}`
      this.limits = { ...this.limits, id: this.id }
    }
    this.disk = this.emptyDisk(keepsId ? cloud.founding : undefined)
    this.machine = new StateMachine(emptyImage(this.disk.snapshot.index))
    cloud.rename(this, keepsId ? undefined : id)
    cloud.emit({ _tag: "DiskLost", node: this, id, disk })
  }

  private emptyDisk(restored: Restored | undefined): Disk {
    const initial = restored ?? joining
    return new Disk(initial, emptyImage(initial.snapshot.index), this.breaks)
  }

  private scheduleTick(ms: number): void {
    const { generation, cloud } = this
    cloud.heap.set(cloud.nowMs + ms, () => {
      if (generation !== this.generation) return
      this.scheduleTick(this.speed.tickMs())
      if (this.pauses.size > 0) this.missedTicks++
      else this.step({ _tag: "Ticked" })
    })
  }

  private scheduleFlush(): void {
    if (this.isFlushing || this.isFlushScheduled) return
    if (this.cloud.profile.turnMaxMs === 0) return this.flushOutput()
    this.isFlushScheduled = true
    this.after(this.speed.turnMs(), () => {
      this.isFlushScheduled = false
      this.flushOutput()
    })
  }

  private flushOutput(): void {
    const { core, generation } = this
    if (core === undefined) return
    this.isFlushing = true
    while (generation === this.generation && hasOutput(core)) this.execute(take(core))
    if (generation === this.generation) this.isFlushing = false
  }

  private execute(output: Output): void {
    const { generation } = this
    this.cloud.emit({ _tag: "Took", node: this, output })
    if (this.crashesAt("beforeWrite")) return
    if (!this.sendAll(output.messages)) return
    this.requests.onOutput(output)
    if (output.persist !== undefined) this.writer.write(output.persist)
    if (generation === this.generation) this.applier.add(output.commits)
  }
}
