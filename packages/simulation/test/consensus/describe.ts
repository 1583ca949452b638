/** Formats the Raft simulator's events, faults, failures and replay commands. `7/2` is index 7 of term 2. */
import type { Event } from "@distri/raft/Event"
import type { Message } from "@distri/raft/Message"
import type { Batch } from "@distri/raft/Output"
import type { Fault } from "./Fault.ts"
import type { Operation } from "./History.ts"
import type { TimedEvent } from "./Journal.ts"
import type { Report, RunOptions } from "./Report.ts"
import { schedules } from "./Schedule.ts"

const formatEntries = (entries: Batch["entries"]): string => {
  const first = entries[0]
  const last = entries.at(-1)
  if (first === undefined || last === undefined) return "nothing"
  const confChangeIndexes = entries
    .filter(({ kind }) => kind === "confChange")
    .map(({ index }) => index)
  const range = first === last ? `${first.index}` : `${first.index}-${last.index}`
  const terms = first.term === last.term ? `${first.term}` : `${first.term}-${last.term}`
  const changes = confChangeIndexes.length > 0 ? ` (changes: ${confChangeIndexes.join(", ")})` : ""
  return `${range} of term ${terms}${changes}`
}

const formatBatch = ({ batch, snapshot, truncateFrom, entries, hardState }: Batch): string =>
  `batch ${batch}: ${snapshot === undefined ? "" : `snapshot ${snapshot.index}, `}` +
  `${truncateFrom === undefined ? "" : `truncate from ${truncateFrom}, `}${formatEntries(entries)}, ` +
  `term ${hardState.term} vote ${hardState.vote ?? "-"} commit ${hardState.commit}`

const formatMessage = (message: Message): string => {
  const prefix = `${message._tag} ${message.from} -> ${message.to} term ${message.term}`
  switch (message._tag) {
    case "App": {
      const { prevIndex, prevTerm, entries, commit } = message
      return `${prefix}: after ${prevIndex}/${prevTerm} ${formatEntries(entries)}, commit ${commit}`
    }
    case "AppResp": {
      const { index, hint } = message
      return hint === undefined
        ? `${prefix}: accepted ${index}`
        : `${prefix}: refused ${index}, hint ${hint.index}/${hint.term}`
    }
    case "Heartbeat":
      return `${prefix}: commit ${message.commit}, read ${message.read}`
    case "HeartbeatResp":
      return `${prefix}: read ${message.read}`
    case "Vote":
    case "PreVote":
      return `${prefix}: last ${message.lastIndex}/${message.lastTerm}${message.transfer ? ", transfer" : ""}`
    case "VoteResp":
    case "PreVoteResp":
      return `${prefix}: ${message.granted ? "granted" : "refused"}`
    case "Snap":
      return `${prefix}: ${message.snapshot.index}/${message.snapshot.term} ${message.snapshot.reference}`
    case "TransferLeader":
      return `${prefix}: to ${message.transferee}`
    case "ReadIndex":
      return `${prefix}: token ${message.token}`
    case "ReadIndexResp":
      return `${prefix}: token ${message.token} at ${message.index}`
    case "TimeoutNow":
      return prefix
  }
}

const formatRaftEvent = (event: Event): string => {
  switch (event._tag) {
    case "Received":
      return `received ${formatMessage(event.message)}`
    case "Proposed":
      return `was asked to append ${event.entries.length} entries`
    case "ConfChangeProposed": {
      const { transition, changes } = event.change
      const steps = changes.map(({ kind, node }) => `${kind} ${node}`).join(", ")
      return `was asked for a change: ${transition} ${steps === "" ? "leave joint" : steps}`
    }
    case "Persisted":
      return `persisted batch ${event.batch}`
    case "Applied":
      return `applied up to ${event.index}`
    case "SnapshotTaken":
      return `took snapshot ${event.snapshot.index}, keeps from ${event.keepFrom}`
    case "SnapshotSent":
    case "SnapshotFailed":
      return `${event._tag} ${event.index} to ${event.peer}`
    case "PeerUnreachable":
      return `cannot reach ${event.peer}`
    case "TransferRequested":
      return `was asked to transfer leadership to ${event.to}`
    default:
      return event._tag
  }
}

const formatOperation = (operation: Operation): string => {
  const { client, session, seq, kind, key, value, expected, result, index } = operation
  const description =
    kind === "read"
      ? `reads ${key}`
      : kind === "write"
        ? `writes ${value} to ${key}`
        : `sets ${key} from ${expected} to ${value}`
  const commandId = seq > 0 ? ` (${session}, ${seq})` : ""
  return `client ${client}${commandId} ${description}${result === undefined ? "" : ` = ${result} at ${index}`}`
}

const formatFault = ({ at, kind, ...rest }: Fault): string =>
  `${String(at).padStart(7)} ms  ${kind} ${JSON.stringify(rest)}`

/** Formats an event as one line: time, node, description. */
export const describeEvent = ({ atMs, event }: TimedEvent): string => {
  const time = atMs.toFixed(3).padStart(11)
  const line = (node: string, description: string) => `${time}  ${node.padEnd(3)} ${description}`
  switch (event._tag) {
    case "Stepped":
      return line(event.node.name, formatRaftEvent(event.event))
    case "OutputTaken": {
      const { persist, commits, messages, status } = event.output
      const batchText = persist === undefined ? "" : formatBatch(persist)
      const commitsText = commits.length > 0 ? ` commits ${formatEntries(commits)}` : ""
      const statusText =
        status === undefined
          ? ""
          : ` now ${status.role}, leader ${status.leader ?? "unknown"}, term ${status.term}`
      return line(
        event.node.name,
        `output: ${messages.length} messages ${batchText}${commitsText}${statusText}`
      )
    }
    case "Sent":
      return line(event.node.name, `sends ${formatMessage(event.message)}`)
    case "Synced":
      return line(
        event.node.name,
        `synced batch ${event.batch.batch}: ${formatEntries(event.batch.entries)}`
      )
    case "Applied": {
      const { entry, node, tookEffect } = event
      return line(
        node.name,
        `state machine applied ${entry.kind} ${entry.index}/${entry.term}${tookEffect ? "" : " without effect"}`
      )
    }
    case "SnapshotStored":
    case "SnapshotInstalled":
      return line(event.node.name, `${event._tag} ${event.snapshot.index}`)
    case "Crashed":
    case "Started":
      return line(event.node.name, event._tag.toLowerCase())
    case "DiskLost":
      return line(event.node.name, `lost the disk of ${event.id}`)
    case "ReadIndexAssigned":
      return line(
        event.node.name,
        `may read at ${event.index}, highest acknowledged index ${event.acknowledgedIndex}`
      )
    case "Called":
    case "Answered":
      return line("", `${formatOperation(event.operation)} ${event._tag.toLowerCase()}`)
    case "FaultInjected":
      return line("", `fault ${event.fault.kind} ${JSON.stringify(event.fault)}`)
    default:
      return line("", event._tag)
  }
}

/**
 * The command that replays a run. Faults that the seed does not generate are read from `faultsFile`. The
 * command cannot express a `config` that differs from the one that `Schedule.ts` generates. `bugs` are the
 * values of `--break` with which the source was loaded.
 */
export const replayCommand = (
  options: RunOptions,
  faultsFile = "FILE",
  bugs: ReadonlyArray<string> = []
): string => {
  const { seed, nodes, durationMs, clients, faults, schedule = "swarm" } = options
  const generated = schedules[schedule](seed)
  const areFaultsGenerated =
    faults === undefined || JSON.stringify(faults) === JSON.stringify(generated.faults)
  const args = [
    ...(schedule === "swarm" ? [] : ["--schedule", schedule]),
    `--seed ${seed} --nodes ${nodes}`,
    ...(durationMs === undefined || durationMs === generated.durationMs
      ? []
      : ["--seconds", durationMs / 1_000]),
    ...(clients === undefined ? [] : ["--clients", clients]),
    ...(areFaultsGenerated ? [] : ["--faults", faultsFile]),
    ...bugs.flatMap((name) => ["--break", name])
  ]
  return `npx -y pnpm@12 simulate raft ${args.join(" ")}`
}

/** Formats a failed run: the replay command, the violation, the last events and the faults. */
export const describeFailure = (
  options: RunOptions,
  report: Report,
  faultsFile?: string,
  bugs?: ReadonlyArray<string>
): string => {
  const { violation, lastEvents, faults } = report
  if (violation === undefined) return `seed ${report.seed} breaks no rule`
  return [
    replayCommand(options, faultsFile, bugs),
    `${violation.rule} after ${violation.atMs} ms: ${violation.detail}`,
    `the last ${lastEvents.length} events:`,
    ...lastEvents,
    `${faults.length} faults:`,
    ...faults.map(formatFault)
  ].join("\n")
}
