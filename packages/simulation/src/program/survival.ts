/**
 * Decides whether a cloud promises to survive a crash, restart or move (SIM21); see `docs/concepts/consistency.md`. A
 * node that keeps its state may stop at any time. One that loses it needs a voter to spare.
 */
import * as Effect from "effect/Effect"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import { machinesOf, type Termination } from "./Fault.ts"
import type { FaultPlan } from "./FaultPlan.ts"
import type { Machine } from "./Machine.ts"

const isInMemory = ({ data, engine }: CloudNodeOptions) => data === undefined && !engine

/** Without a name, a data folder belongs to the node's address. */
const isTiedToAddress = ({ data, name }: CloudNodeOptions) =>
  data !== undefined && name === undefined

/** `machines` may include clients, and nodes that are no `CloudNode`. Those survive anything. */
export const isSurvivable = (fault: Termination, machines: ReadonlyArray<Machine>): boolean => {
  const members = machines.filter(({ cloud }) => cloud.options !== undefined)
  const victims = members.filter(({ name }) => machinesOf(fault).includes(name))
  if (fault.kind === "move" && victims.some(({ cloud }) => isTiedToAddress(cloud.options!)))
    return false
  const losesDisk = fault.kind === "crash" && fault.losesDisk
  const [lost, ...alsoLost] = victims.filter(
    ({ cloud: { options } }) => isInMemory(options!) || (losesDisk && !options!.engine)
  )
  return lost === undefined || (alsoLost.length === 0 && canSpare(lost, members))
}

const isUp = ({ cloud, isTerminating, services }: Machine) =>
  services !== undefined && !isTerminating && cloud.node !== undefined

/** The leader notices a loss late, so its word counts only while every node is up. */
const canSpare = (lost: Machine, members: ReadonlyArray<Machine>): boolean => {
  if (!members.every(isUp)) return false
  const all = members.map(({ cloud }) => Effect.runSync(cloud.node!.stats))
  const term = Math.max(...all.map((stats) => stats.term))
  const leader = all.find((stats) => stats.role === "leader" && stats.term === term)
  if (leader === undefined) return false
  const isPresent = (voter: string) => all.some(({ node }) => node === voter)
  const needed = leader.voters.includes(lost.cloud.node!.node) ? 1 : 0
  return leader.voters.every(isPresent) && leader.survives >= needed
}

/** Names a kind of `plan` that these nodes can never survive, with cause and cure (SIM22). */
export const findImpossibleKind = (
  plan: FaultPlan,
  nodes: ReadonlyArray<Machine>
): string | undefined => {
  const all = nodes.flatMap(({ cloud }) => cloud.options ?? [])
  if (all.length < nodes.length) return undefined
  const [inMemory, isAlone] = [all.every(isInMemory), all.length === 1 && !all[0]!.engine]
  const rules: ReadonlyArray<readonly [boolean, ReadonlyArray<keyof FaultPlan>, string]> = [
    [inMemory, ["blackouts"], 'a cloud in memory loses everything; give the nodes data: "/data"'],
    [isAlone, ["lostDisks"], "a single node has the only copy; use 3 nodes"],
    [
      isAlone && inMemory,
      ["crashes", "restarts", "moves"],
      'a single node in memory loses everything; give it data: "/data", or use 3 nodes'
    ],
    [
      all.every(isTiedToAddress),
      ["moves"],
      "a node with data needs a name to change its address; give the nodes the option name"
    ]
  ]
  for (const [applies, kinds, reason] of rules) {
    const kind = kinds.find((name) => applies && plan[name] === true)
    if (kind !== undefined)
      return `${kind} would never be injected: ${reason}. To inject them anyway, set canLose: () => true`
  }
  return undefined
}
