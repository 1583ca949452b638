/**
 * Gives the liveness check its chance. Drawn faults seldom leave one majority alone for long, and when they
 * end, all do. So half of the runs get a further period in which only one node stays faulty.
 */
import type { Fault } from "../../src/program/Fault.ts"
import type { FaultPlan } from "../../src/program/FaultPlan.ts"
import { durationMs, faultsOf, machineNames } from "../../src/program/Options.ts"
import type * as Sim from "../../src/Sim.ts"
import { Random } from "../../src/random/Random.ts"
import { progressWithinMs } from "./liveness.ts"

/** Long enough for the clients to use up the space that a log has reserved. */
const fillMs = 10_000
const lastingMs = fillMs + progressWithinMs + 2_000

export const withLastingFault = <Input, Output, Extra>(
  options: Sim.Options<Input, Output, Extra>
): Sim.Options<Input, Output, Extra> => {
  const random = new Random(options.seed, "lasting")
  const at = durationMs(options)
  if (at < lastingMs || random.chance(0.5)) return options
  const duration = at + lastingMs
  // A list that was saved from such a run has the lasting fault already.
  if (Array.isArray(options.faults)) return { ...options, duration }
  const drawn = faultsOf(options as never)
    .filter((fault) => fault.at < at)
    .map((fault) =>
      "forMs" in fault ? { ...fault, forMs: Math.min(fault.forMs, at - fault.at) } : fault
    )
  const { all, nodes } = machineNames(options)
  // The first nodes are the likeliest to vote.
  const choices = lastingFaults(
    options.faults as FaultPlan,
    at,
    random.pick(nodes.slice(0, 3)),
    nodes,
    all
  )
  return {
    ...options,
    duration,
    faults: [...drawn, ...(choices.length > 0 ? random.pick(choices) : [])]
  }
}

/** The ways in which `node` may stay faulty. One that is listed several times is drawn more often. */
const lastingFaults = (
  plan: FaultPlan,
  at: number,
  node: string,
  nodes: ReadonlyArray<string>,
  all: ReadonlyArray<string>
): ReadonlyArray<ReadonlyArray<Fault>> => {
  const period = { at, forMs: lastingMs }
  const cut = (
    shape: "split" | "oneWay",
    [first = node, ...rest]: ReadonlyArray<string>
  ): Array<Fault> => [{ kind: "partition", ...period, shape, nodes: [first, ...rest] }]
  const onlyOneStaysFull = nodes.map((one): Fault => ({
    kind: "fullDisk",
    at,
    forMs: one === node ? lastingMs : fillMs,
    node: one
  }))
  const others = all.filter((other) => other !== node)
  return [
    ...(plan.partitions === true
      ? [cut("split", [node]), cut("oneWay", [node]), cut("oneWay", others)]
      : []),
    ...(plan.pauses === true ? [[{ kind: "pause", ...period, node } as const]] : []),
    ...(plan.fullDisks === true
      ? [onlyOneStaysFull, onlyOneStaysFull, onlyOneStaysFull, onlyOneStaysFull]
      : [])
  ]
}
