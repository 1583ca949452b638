/**
 * The faults that `Sim.run` can inject. Faults are plain data, so a list can be printed, parsed and shrunk to
 * the faults that reproduce a failure. Each fault holds all its parameters, so removing one leaves the others
 * unchanged (SIM6).
 */
import * as Schema from "effect/Schema"

const Milliseconds = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))
/** A node (n1, n2, ...) or a client (c1, c2, ...). Only nodes crash, restart, move or fill their disk. */
const MachineName = Schema.String

/** `at` is when the fault begins, in simulated milliseconds since the start of the run. */
const startField = { at: Milliseconds }
/** With `ifSurvivable`, which drawn faults have, the fault is skipped unless the cloud promises to survive it. */
const terminationFields = { ...startField, ifSurvivable: Schema.optionalKey(Schema.Boolean) }
const periodFields = { ...startField, forMs: Milliseconds }

/**
 * Cuts links between machines, both nodes and clients. A connection over a cut link stays open until one side
 * times out. If neither does, the data sent meanwhile arrives when the partition ends.
 *
 * - `split`: `nodes` on one side, all others on the other.
 * - `oneWay`: what `nodes` send to others does not arrive; what others send to them does.
 * - `ring`: `nodes` form a ring in list order: among them, only neighbours reach each other.
 */
export const Partition = Schema.Struct({
  kind: Schema.Literal("partition"),
  ...periodFields,
  shape: Schema.Literals(["split", "oneWay", "ring"]),
  nodes: Schema.NonEmptyArray(MachineName)
})
export type Partition = typeof Partition.Type

/**
 * Slows one direction of a link: each packet takes up to `extraMs` longer, and `bytesPerSecond` limits the
 * bandwidth.
 */
export const SlowLink = Schema.Struct({
  kind: Schema.Literal("slowLink"),
  ...periodFields,
  from: MachineName,
  to: MachineName,
  extraMs: Milliseconds,
  bytesPerSecond: Schema.optionalKey(Schema.Finite.check(Schema.isGreaterThan(0)))
})
export type SlowLink = typeof SlowLink.Type

/** Delays packets on every link by up to `extraMs`. */
export const Storm = Schema.Struct({
  kind: Schema.Literal("storm"),
  ...periodFields,
  extraMs: Milliseconds
})
export type Storm = typeof Storm.Type

/**
 * Resets all connections between two machines, truncating data in flight at a random byte. With `isHalf`,
 * only `from` sees the reset; `to` notices only if it sends.
 */
export const Reset = Schema.Struct({
  kind: Schema.Literal("reset"),
  ...startField,
  from: MachineName,
  to: MachineName,
  isHalf: Schema.Boolean
})
export type Reset = typeof Reset.Type

/**
 * From time `at`, lets the process run `afterTasks` more tasks (scheduler, timer or network callbacks). Then
 * kills it, and restarts it `downMs` later.
 *
 * - `isSilent`: the machine loses power too, so its connections hang instead of being closed.
 * - `losesDisk`: the node restarts with an empty disk.
 */
export const Crash = Schema.Struct({
  kind: Schema.Literal("crash"),
  ...terminationFields,
  node: MachineName,
  downMs: Milliseconds,
  afterTasks: Schema.Natural,
  isSilent: Schema.Boolean,
  losesDisk: Schema.Boolean
})
export type Crash = typeof Crash.Type

/** Shuts the process down gracefully, as SIGTERM does, and restarts it `downMs` later. */
export const Restart = Schema.Struct({
  kind: Schema.Literal("restart"),
  ...terminationFields,
  node: MachineName,
  downMs: Milliseconds
})
export type Restart = typeof Restart.Type

/**
 * Moves nodes to new addresses permanently, and restarts them after `downMs`. The simulator has a ring of
 * twice as many addresses as nodes, and each of `nodes` advances `by` positions in it. If one of `nodes` is
 * down or stopping, or a target address is in use, the fault is skipped.
 *
 * - `isKilled`: the machines lose power. Otherwise the nodes shut down gracefully.
 */
export const Move = Schema.Struct({
  kind: Schema.Literal("move"),
  ...terminationFields,
  nodes: Schema.NonEmptyArray(MachineName),
  by: Schema.Natural,
  downMs: Milliseconds,
  isKilled: Schema.Boolean
})
export type Move = typeof Move.Type

/** Suspends the process, as SIGSTOP does. */
export const Pause = Schema.Struct({
  kind: Schema.Literal("pause"),
  ...periodFields,
  node: MachineName
})
export type Pause = typeof Pause.Type

/** Shifts the wall clock of a machine permanently. */
export const ClockJump = Schema.Struct({
  kind: Schema.Literal("clockJump"),
  ...startField,
  node: MachineName,
  byMs: Schema.Finite
})
export type ClockJump = typeof ClockJump.Type

/**
 * Fills the disk of a node: its files cannot grow, except into the space that it frees itself. A node that
 * fails to start meanwhile is started again every second, as by a supervisor. Needs `hardware: Sim.disks`.
 */
export const FullDisk = Schema.Struct({
  kind: Schema.Literal("fullDisk"),
  ...periodFields,
  node: MachineName
})
export type FullDisk = typeof FullDisk.Type

/**
 * Slows the name lookups of a machine: each of its dials waits `extraMs` before it sends anything. The wait
 * counts towards the dial's timeout. Open connections are not affected.
 */
export const SlowLookups = Schema.Struct({
  kind: Schema.Literal("slowLookups"),
  ...periodFields,
  node: MachineName,
  extraMs: Milliseconds
})
export type SlowLookups = typeof SlowLookups.Type

/** @category schemas */
export const Fault = Schema.Union([
  Partition,
  SlowLink,
  Storm,
  Reset,
  Crash,
  Restart,
  Move,
  Pause,
  ClockJump,
  FullDisk,
  SlowLookups
])
/** @category models */
export type Fault = typeof Fault.Type

/** A fault that ends processes. */
export type Termination = Crash | Restart | Move

export const isTermination = (fault: Fault): fault is Termination =>
  fault.kind === "crash" || fault.kind === "restart" || fault.kind === "move"

/** The machines that a fault names. */
export const machinesOf = (fault: Fault): ReadonlyArray<string> => {
  switch (fault.kind) {
    case "partition":
    case "move":
      return fault.nodes
    case "slowLink":
    case "reset":
      return [fault.from, fault.to]
    case "storm":
      return []
    default:
      return [fault.node]
  }
}
