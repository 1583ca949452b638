/** Decides what `distri dev` restarts next (DA7), and says what a change or a start waits for (DA15). */
import type { Stats } from "@distri/features/monitoring/Stats"
import type { ProcessState } from "@distri/dashboard/protocol/Supervisor"

interface NodeState {
  readonly name: string
  readonly state: ProcessState
}

/** What a node knows of the log. */
export type Report = Pick<Stats, "leader" | "survives" | "voters">

export interface Reports {
  /** The reports of the `candidates` that have answered. */
  readonly byName: ReadonlyMap<string, Report | undefined>
  /** Whether the nodes have stayed as they are for much longer than an election takes. */
  readonly isOverdue: boolean
}

/** The button that ends each fault. */
const buttonByState: Partial<Record<ProcessState, string>> = {
  killed: "Start",
  paused: "Resume",
  cut: "Reconnect"
}

const isRunning = ({ state }: Pick<NodeState, "state">) => state === "running"
const hasFault = ({ state }: Pick<NodeState, "state">) => state in buttonByState
/** Whether no node is stopping, starting or has failed. */
const isSettled = (nodes: ReadonlyArray<Pick<NodeState, "state">>) =>
  nodes.every((node) => isRunning(node) || hasFault(node))

/** The running nodes whose turn it is, if the cloud can spare them. */
export const candidates = <Node extends NodeState>(
  nodes: ReadonlyArray<Node>,
  isOutdated: (node: Node) => boolean
): ReadonlyArray<Node> =>
  isSettled(nodes) ? nodes.filter((node) => isRunning(node) && isOutdated(node)) : []

/**
 * Starting and failed nodes restart together, because none becomes ready without a majority. Running nodes
 * restart one at a time, only while no node is starting or has failed, and only if the majority does not depend
 * on them. Nodes that the user has killed, paused or partitioned are skipped.
 */
export const nextRestarts = <Node extends NodeState>(
  nodes: ReadonlyArray<Node>,
  isOutdated: (node: Node) => boolean,
  reports: Reports
): ReadonlyArray<Node> => {
  const startingOrFailed = nodes.filter(({ state }) => state === "starting" || state === "failed")
  if (startingOrFailed.length > 0) return startingOrFailed.filter(isOutdated)
  const next = candidates(nodes, isOutdated).find((node) => !obstacle(node, nodes, reports))
  return next ? [next] : []
}

/** Why the cloud cannot spare a running node: a `fault` that the user must end, or the `lag` of a voter. */
const obstacle = (
  { name }: NodeState,
  nodes: ReadonlyArray<NodeState>,
  { byName, isOverdue }: Reports
): "fault" | "lag" | undefined => {
  // No restart of a single node keeps its majority.
  if (nodes.length === 1) return undefined
  const report = byName.get(name)
  // The program may hang, and the change may be the cure.
  if (report === undefined) return !isOverdue ? "lag" : nodes.some(hasFault) ? "fault" : undefined
  const { survives, voters } = report
  const running = nodes.filter(isRunning)
  const runningVoters = running.filter((node) => voters.includes(node.name)).length
  const isMajority = (count: number) => 2 * count > voters.length
  if (!voters.includes(name) || !isMajority(runningVoters)) return undefined
  // A sole voter hands its vote to another node when it stops (LM24).
  if (voters.length === 1) return running.length > 1 ? undefined : "fault"
  if (runningVoters < voters.length && !isMajority(runningVoters - 1)) return "fault"
  // A node can be ready before it votes (LM18). Writes that stay stopped have no majority to lose.
  return survives > 0 || (survives < 0 && isOverdue) ? undefined : "lag"
}

/** A gateway that serves restarts after the nodes, which by then offer the services that it will call. */
export const isGatewaysTurn = (
  gateway: { readonly isServing: boolean },
  nodes: ReadonlyArray<{ readonly state: ProcessState }>,
  nodesToRestart: ReadonlyArray<unknown>
): boolean => !gateway.isServing || (nodesToRestart.length === 0 && isSettled(nodes))

/** What keeps a change from taking effect, and how to go on. Undefined while it is on its way. */
export const describeHold = <Node extends NodeState>(
  nodes: ReadonlyArray<Node>,
  isOutdated: (node: Node) => boolean,
  reports: Reports
): string | undefined => {
  const held = candidates(nodes, isOutdated)
  const obstacles = held.map((node) => obstacle(node, nodes, reports))
  if (!isSettled(nodes) || obstacles.includes(undefined)) return undefined
  const reason = `The old program keeps running on ${held.map(({ name }) => name).join(", ")}, because a restart could lose the quorum.`
  if (obstacles.includes("lag"))
    return reports.isOverdue
      ? `the reload is waiting for a voter that is behind or not responding. ${reason} If this persists, restart distri dev.`
      : undefined
  const faulty = nodes.filter(hasFault)
  if (faulty.length === 0) return undefined
  const buttons = faulty.map(({ name, state }) => `${buttonByState[state]} beside ${name}`)
  const advice = `To continue, click ${buttons.join(" and ")} in the dashboard.`
  return `the reload is waiting: ${describeStates(faulty)}. ${held.length > 0 ? `${reason} ` : ""}${advice}`
}

/** What a starting node waits for. `serves`: whether the program is known to import `distri/serve`. */
export const describeSlowStart = (
  { address, name }: { readonly name: string; readonly address: string },
  nodes: ReadonlyArray<NodeState>,
  report: Report | undefined,
  serves: boolean
): string => {
  const start = `${name} is not ready yet`
  if (report === undefined) {
    const hint = `. If this persists, check that the program calls "serve", or passes "await DistriNode.settings()" to CloudNode.layer`
    return `${start}: its process runs, but does not answer at ${address}${serves ? "" : hint}`
  }
  if (report.leader !== undefined) return `${start}: it is catching up with the leader`
  const absent = nodes.filter((node) => node.name !== name && !isRunning(node))
  return `${start}: it is waiting for a leader${absent.length > 0 ? `; ${describeStates(absent)}` : ""}`
}

const describeStates = (nodes: ReadonlyArray<NodeState>) =>
  nodes.map(({ name, state }) => `${name} ${state === "failed" ? "has" : "is"} ${state}`).join(", ")
