/**
 * Builds and holds the parts of one run: kernel (the event loop), network, machines, journal (the last
 * events, as text) and the recorder of the clients' calls.
 */
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { withDefaults } from "@distri/rpc/base/withDefaults"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import { defaultBudget } from "../kernel/Budget.ts"
import { Internet } from "../kernel/platform/fetch.ts"
import { SimKernel, type Steps } from "../kernel/SimKernel.ts"
import { drawNetProfile } from "../net/NetProfile.ts"
import { SimNet } from "../net/SimNet.ts"
import { Random } from "../random/Random.ts"
import type { Fault } from "./Fault.ts"
import { FaultInjector } from "./FaultInjector.ts"
import { Journal } from "./Journal.ts"
import { Machine } from "./Machine.ts"
import { type AnyOptions, faultsOf, makeNames } from "./Options.ts"
import { ipOf, AddressPool } from "./AddressPool.ts"
import { HistoryRecorder } from "./HistoryRecorder.ts"
import type { Report, Violation } from "./Report.ts"

/** The real clock, which neither a simulation nor a `TestClock` replaces. */
const realNowMs = () => process.uptime() * 1_000

export class World {
  readonly kernel: SimKernel
  readonly net: SimNet
  /** Answers `fetch`. */
  readonly internet: Internet
  /** The storage of all nodes. */
  readonly bucket = Object.assign(new MemoryBucket(), { delayMaxMs: 20 })
  readonly journal: Journal
  readonly recorder: HistoryRecorder<any, any>
  readonly nodes: ReadonlyArray<Machine>
  readonly clients: ReadonlyArray<Machine>
  readonly violations: Array<Violation> = []
  /** The faults that were not injected, for the report. */
  skipped: Report["skipped"] = []
  readonly addressPool: AddressPool
  private readonly options: AnyOptions
  /** What clients dial: the nodes' addresses, or the whole pool if a fault can move a node within it. */
  private readonly addressesForClients: ReadonlyArray<string>

  constructor(options: AnyOptions) {
    const { seed, interleave = seed, rounds: roundsMax = Infinity } = options
    this.options = options
    this.kernel = new SimKernel({
      seed,
      interleaving: new Random(interleave, "interleave"),
      budget: withDefaults(defaultBudget, options.budget),
      realNowMs: realNowMs
    })
    const netProfile = drawNetProfile(new Random(seed, "network"))
    this.net = new SimNet(this.kernel, seed, withDefaults(netProfile, options.network))
    this.internet = new Internet(this.net.process, seed, options.fetch)
    this.kernel.internet = this.internet
    this.journal = new Journal(this.kernel)
    this.recorder = new HistoryRecorder(this.kernel, this.journal, roundsMax)
    const nodeNames = makeNames("n", options.nodes)
    this.addressPool = new AddressPool(this.net, nodeNames)
    const hasMoveFault = faultsOf(options).some(({ kind }) => kind === "move")
    this.addressesForClients = hasMoveFault
      ? this.addressPool.addresses
      : nodeNames.map((name) => this.addressPool.addressOf(name))
    this.nodes = nodeNames.map((name, index) => this.makeNode(name, index))
    this.clients = makeNames("c", options.clients).map((name, index) =>
      this.makeClient(name, index, options.client)
    )
  }

  get machines(): ReadonlyArray<Machine> {
    return [...this.nodes, ...this.clients]
  }

  get hasFailed(): boolean {
    return this.violations.length > 0 || this.kernel.stopReason !== undefined
  }

  recordViolation(rule: string, detail: string): void {
    this.violations.push({ rule, detail, atMs: Math.round(this.kernel.nowMs) })
  }

  /** Advances simulated time by `ms`. Returns early if `isDone` returns true or the run has failed. */
  *advance(ms: number, isDone: () => boolean = () => false): Steps {
    const { kernel } = this
    yield* kernel.stepsUntil(kernel.nowMs + ms, () => this.hasFailed || isDone())
  }

  /** Schedules faults, whose times count from now. */
  inject(faults: ReadonlyArray<Fault>): FaultInjector {
    const { addressPool, journal, net, options } = this
    const machines = new Map(this.machines.map((machine) => [machine.name, machine]))
    return new FaultInjector(net, journal, machines, addressPool, faults, options.canLose)
  }

  readonly shiftWallClocks = (byMs: number): void => {
    for (const machine of this.machines) machine.shiftWallClock(byMs)
  }

  /** Creates a client's machine. If `program` fails, the world records a violation of `rule`. */
  makeClient(
    name: string,
    clientIndex: number,
    program: AnyOptions["client"],
    rule = "ClientFailed"
  ): Machine {
    return this.makeMachine(name, this.options.nodes + clientIndex, {
      program: () =>
        Effect.suspend(() =>
          program(this.recorder.client(name, clientIndex, this.addressesForClients))
        ),
      onExit: (_, exit) => {
        if (Exit.isFailure(exit))
          this.recordViolation(rule, `${name} failed: ${describeExit(exit)}`)
      }
    })
  }

  private makeNode(name: string, index: number): Machine {
    const { node: nodeLayer } = this.options
    return this.makeMachine(name, index, {
      program: (machine) =>
        Effect.suspend(() => {
          const address = this.addressPool.addressOf(name)
          const others = this.addressPool.otherAddresses(name)
          const { startCount } = machine
          return Layer.build(
            nodeLayer({ name, address, others, life: startCount }) as Layer.Layer<unknown, unknown>
          )
        }).pipe(
          Effect.tap((services) =>
            Effect.sync(() => {
              machine.services = services
              this.journal.add(name, "is built")
            })
          ),
          Effect.andThen(Effect.never)
        ),
      onExit: (_, exit) => this.recordViolation("NodeEnded", `${name} ended: ${describeExit(exit)}`)
    })
  }

  private makeMachine(
    name: string,
    machineIndex: number,
    parts: Pick<ConstructorParameters<typeof Machine>[0], "program" | "onExit">
  ): Machine {
    const { net, journal } = this
    const { seed, hardware } = this.options
    return new Machine({
      seed,
      net,
      journal,
      bucket: this.bucket,
      host: net.addHost(name, ipOf(name)),
      id: machineIndex + 1,
      // The first random stream is this machine's own. The second yields the same numbers on every machine.
      hardware: hardware?.(
        name,
        new Random(seed, `${name}/hardware`),
        new Random(seed, "hardware")
      ),
      ...parts
    })
  }
}

const describeExit = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isSuccess(exit) ? "by itself" : Cause.pretty(exit.cause)
