/** A simulated machine that starts, pauses, crashes and restarts the process of one node or client. */
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as EffectRandom from "effect/Random"
import type * as Scope from "effect/Scope"
import { Load } from "@distri/rpc/base/Load"
import { type SimulatedProcess, simulatedProcess, Simulator } from "@distri/core/cloud/Simulator"
import type { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { simRandom, simSecureRandom } from "../kernel/simRandom.ts"
import { SimProcess } from "../kernel/SimProcess.ts"
import type { Host } from "../net/Host.ts"
import type { SimNet } from "../net/SimNet.ts"
import * as SimTransport from "../net/SimTransport.ts"
import { Random } from "../random/Random.ts"
import { builtInDisk, type BuiltInDisk } from "./disks.ts"
import type { Crash } from "./Fault.ts"
import type { Journal } from "./Journal.ts"
import type { Hardware, Services } from "./Program.ts"
import { active } from "../kernel/platform/replace.ts"

interface Options {
  readonly seed: number
  readonly net: SimNet
  readonly journal: Journal
  readonly bucket: MemoryBucket
  readonly host: Host
  /** Unique among the machines of a run. */
  readonly id: number
  /** Devices that outlive the machine's processes, such as a disk. */
  readonly hardware: Hardware<never> | undefined
  /** The program to run at each start. */
  readonly program: (machine: Machine) => Effect.Effect<unknown, unknown, any>
  /** Called if the program ends by itself, and not through `stop` or `crash`. */
  readonly onExit: (machine: Machine, exit: Exit.Exit<unknown, unknown>) => void
}

/** `isSilent`: the machine loses power; otherwise only the process is killed. */
type CrashOptions = Pick<Crash, "afterTasks" | "downMs" | "isSilent" | "losesDisk">

/** An upper bound on the starts per machine, used to give each process a unique number. */
const startsMax = 10_000

/** The downtime of a node that could not start because its disk is full. */
const restartOnFullDiskMs = 1_000

export class Machine {
  startCount = 0
  /** When the process last started. */
  startedAtMs = 0
  /** `process` and the program's `fiber` are undefined while the machine is down. */
  process: SimProcess | undefined = undefined
  fiber: Fiber.Fiber<unknown, unknown> | undefined = undefined
  /** The services of the running node. `World` sets them once the node's layer is built. */
  services: Context.Context<any> | undefined = undefined
  /** Set by `crash` and `stop`. Cleared by the next start, or when `heal` cancels the crash. */
  isTerminating = false
  /** What the latest `CloudNode` on this machine has told of itself. */
  readonly cloud: Simulator = {}
  private readonly options: Options
  /** Only in a run without `hardware`. */
  private readonly disk: BuiltInDisk | undefined
  private replicaProblem: string | undefined = undefined
  private wallOffsetMs = 0
  /** The number of `fullDisk` faults that have not ended. */
  private fullDiskCount = 0
  /** Whether the disk was full at any time since the process started. */
  private wasDiskFull = false
  /** The downtime before the next start. Set by `stop` and by a crash, and cleared by `boot`. */
  private restartAfterMs: number | undefined = undefined
  /** The pauses that have not ended. They do not pause a process that starts later. */
  private readonly pauseFaults = new Set<object>()

  constructor(options: Options) {
    this.options = options
    if (options.hardware === undefined)
      this.disk = builtInDisk(new Random(options.seed, `${this.name}/hardware`))
  }

  get host(): Host {
    return this.options.host
  }

  get name(): string {
    return this.host.name
  }

  /** Whether the process has ended and no restart is scheduled. */
  get isDone(): boolean {
    return this.startCount > 0 && this.process === undefined && this.restartAfterMs === undefined
  }

  /** Why the replica of a node on this machine has differed, in this life or an earlier one (DB56). */
  findReplicaProblem(): string | undefined {
    return (this.replicaProblem ??= this.cloud.findReplicaProblem?.())
  }

  boot(): void {
    if (this.process !== undefined) return
    // The next node replaces what this machine knows of the last one.
    this.findReplicaProblem()
    const { net, host, journal, hardware = this.disk, id, program, onExit } = this.options
    this.restartAfterMs = undefined
    this.isTerminating = false
    this.startCount++
    this.startedAtMs = net.kernel.nowMs
    this.wasDiskFull = this.fullDiskCount > 0
    host.isPoweredOff = false
    const process = new SimProcess(net.kernel, this.name, id * startsMax + this.startCount)
    process.wallOffsetMs = this.wallOffsetMs
    this.process = process
    journal.add(this.name, `starts, life ${this.startCount}`)
    const fiber = this.run(process, Effect.scoped(program(this)))
    this.fiber = fiber
    fiber.addObserver((exit) => {
      if (!process.isAlive || this.process !== process) return
      if (this.wasDiskFull && this.services === undefined)
        this.restartAfterMs ??= restartOnFullDiskMs
      const wasStopped = this.restartAfterMs !== undefined
      this.endProcess(process, "has ended")
      hardware?.onEnd?.("exit")
      if (!wasStopped) onExit(this, exit)
    })
  }

  /**
   * Forks an additional program in the running process. It is given the same random sequences as the main
   * program, from their start. Returns undefined if the process is down.
   */
  fork<A, E>(effect: Effect.Effect<A, E, any>): Fiber.Fiber<A, E> | undefined {
    return this.process === undefined ? undefined : this.run(this.process, Effect.scoped(effect))
  }

  /**
   * Kills the process once it has run `fault.afterTasks` more tasks (scheduler, timer or network callbacks).
   * No finalizer runs.
   */
  crash(fault: CrashOptions): void {
    const { process } = this
    this.isTerminating = true
    if (process === undefined) return
    if (fault.afterTasks === 0) this.crashNow(process, fault)
    else process.afterTasks(fault.afterTasks, () => this.crashNow(process, fault))
  }

  /** Interrupts the program, so that its finalizers run, and restarts it `downMs` after it has ended. */
  stop(downMs: number): void {
    const { process, fiber } = this
    if (process === undefined || fiber === undefined || this.restartAfterMs !== undefined) return
    this.options.journal.add(this.name, "is asked to end")
    this.restartAfterMs = downMs
    this.isTerminating = true
    process.kernel.enter(() => process.deliver(() => fiber.interruptUnsafe()))
  }

  /** Pauses the process. `fault` only identifies this pause for `resume`. */
  pause(fault: object): void {
    this.pauseFaults.add(fault)
    this.process?.pause()
  }

  /** Ends one pause. The process resumes when all pauses have ended. */
  resume(fault: object): void {
    if (this.pauseFaults.delete(fault) && this.pauseFaults.size === 0) this.process?.resume()
  }

  /** Begins (`sign` 1) or ends (-1) a `fullDisk` fault. */
  fillDisk(sign: 1 | -1): void {
    const wasFull = this.fullDiskCount > 0
    this.fullDiskCount += sign
    this.wasDiskFull = true
    const { hardware = this.disk } = this.options
    if (wasFull !== this.fullDiskCount > 0) hardware?.setFull?.(!wasFull)
  }

  // Does not advance the log's time (RL18), so it does not make jobs due. See `uptimeMs` in `app/runScript.ts`.
  shiftWallClock(byMs: number): void {
    this.wallOffsetMs += byMs
    if (this.process !== undefined) this.process.wallOffsetMs = this.wallOffsetMs
  }

  /** Cancels a pending crash, ends all pauses, and starts the process if it is waiting to restart. */
  heal(): void {
    this.process?.afterTasks(Infinity, () => {})
    // A graceful shutdown continues.
    this.isTerminating = this.restartAfterMs !== undefined
    for (const fault of this.pauseFaults) this.resume(fault)
    if (this.process === undefined && this.restartAfterMs !== undefined) this.boot()
  }

  private run<A, E>(process: SimProcess, effect: Effect.Effect<A, E, any>): Fiber.Fiber<A, E> {
    const { seed, net, host, hardware, journal } = this.options
    const randomStreamName = `${this.name}#${this.startCount}`
    const simulatedServices: Layer.Layer<Services> = Layer.mergeAll(
      SimTransport.layer(net, { host, process }),
      Load.layerNoop,
      Layer.succeed(
        SecureRandom.SecureRandom,
        simSecureRandom(new Random(seed, `${randomStreamName}/secure`))
      )
    )
    const services =
      hardware === undefined
        ? simulatedServices
        : Layer.merge(simulatedServices, hardware.services(this.startCount) as never)
    const references = Context.make(
      EffectRandom.Random,
      simRandom(new Random(seed, `${randomStreamName}/random`))
    ).pipe(
      Context.add(Simulator, this.cloud),
      Context.add(StandIn, this.options.bucket),
      Context.add(Logger.CurrentLoggers, new Set([journal.logger(this.name)]))
    )
    exposeProcess(process, {
      context: process.contextWith(references),
      platform: simulatedServices
    })
    return process.start(
      Effect.provide(effect as Effect.Effect<A, E, Services | Scope.Scope>, services) as never,
      Context.merge(references, this.disk?.context() ?? Context.empty())
    )
  }

  private crashNow(process: SimProcess, fault: CrashOptions): void {
    if (!process.isAlive || this.process !== process) return
    const { host, hardware = this.disk } = this.options
    host.isPoweredOff = fault.isSilent
    this.restartAfterMs = fault.downMs
    this.endProcess(process, "crashes")
    hardware?.onEnd?.(fault.losesDisk ? "diskLost" : fault.isSilent ? "powerLoss" : "kill")
  }

  /** Ends the process, releases its sockets, and schedules the restart, if any. */
  private endProcess(process: SimProcess, description: string): void {
    const { net, host, journal } = this.options
    this.process = undefined
    this.fiber = undefined
    this.services = undefined
    process.end()
    net.onProcessEnd({ host, process })
    journal.add(this.name, description)
    const { startCount, restartAfterMs } = this
    if (restartAfterMs === undefined) return
    net.kernel.setTimer(net.process, restartAfterMs, () => {
      const hasRestarted = this.startCount !== startCount
      if (!hasRestarted) this.boot()
    })
  }
}

const exposed = new WeakMap<SimProcess, SimulatedProcess>()

/** Lets `connect` of `distri/promises`, which is called outside of any fiber, find its process (SIM23). */
const exposeProcess = (process: SimProcess, parts: SimulatedProcess): void => {
  exposed.set(process, parts)
  simulatedProcess.current = current
}

const current = () => {
  const caller = active.kernel?.currentProcess
  return caller && exposed.get(caller)
}
