/**
 * Checks RA12 (Ongaro's Raft thesis, §6.3): an acknowledged command is never lost. Even if it appears in the
 * log several times, it takes effect once, at the same index on every node.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import { type Command, decodeCommand } from "../Command.ts"
import type { Operation } from "../History.ts"
import type { Invariant, SimNode } from "../Invariant.ts"

interface AppliedCommand {
  readonly command: Command
  readonly tookEffect: boolean
}

export const exactlyOnce: Invariant = {
  rule: "RA12",
  title: "ExactlyOnce",
  on: ["Applied", "Answered", "Ended"],
  make: () => {
    const appliedByIndex = new Map<LogIndex, AppliedCommand>()
    const executionIndexByCommand = new Map<string, LogIndex>()
    /** Each has an `index`, which came with its reply. */
    const acknowledgedWrites: Array<Operation> = []
    return (world, event) => {
      switch (event._tag) {
        case "Applied": {
          const { entry, node, tookEffect } = event
          if (entry.kind !== "command") return undefined
          const firstApply = appliedByIndex.get(entry.index)
          if (firstApply !== undefined) {
            return firstApply.tookEffect === tookEffect
              ? undefined
              : `the command at ${entry.index} took effect on some nodes, and ${tookEffect ? "again" : "not"} on ${node.name}`
          }
          const command = decodeCommand(entry.data)
          appliedByIndex.set(entry.index, { command, tookEffect })
          return tookEffect
            ? recordExecution(executionIndexByCommand, command, entry.index)
            : undefined
        }
        case "Answered":
          if (event.operation.kind === "read") return undefined
          acknowledgedWrites.push(event.operation)
          return checkAppliedAtItsIndex(appliedByIndex, event.operation)
        case "Ended":
          for (const node of world.nodes) {
            const isDown = node.raft === undefined
            const problem = isDown ? undefined : checkSessions(acknowledgedWrites, node)
            if (problem !== undefined) return problem
          }
          return undefined
        default:
          return undefined
      }
    }
  }
}

/** Records where a command took effect. Returns a violation if it has taken effect before. */
const recordExecution = (
  executionIndexByCommand: Map<string, LogIndex>,
  { session, seq }: Command,
  index: LogIndex
): string | undefined => {
  const name = `${session}/${seq}`
  const previous = executionIndexByCommand.get(name)
  if (previous !== undefined)
    return `command ${seq} of session ${session} took effect at ${previous} and at ${index}`
  executionIndexByCommand.set(name, index)
  return undefined
}

const checkAppliedAtItsIndex = (
  appliedByIndex: ReadonlyMap<LogIndex, AppliedCommand>,
  { session, seq, index }: Operation
): string | undefined => {
  const command = appliedByIndex.get(index!)?.command
  if (command?.session === session && command.seq === seq) return undefined
  return `command ${seq} of session ${session} was acknowledged at ${index}, where no node applied it`
}

const checkSessions = (
  acknowledgedWrites: ReadonlyArray<Operation>,
  { name, stateMachine }: SimNode
): string | undefined => {
  for (const { session, seq, index } of acknowledgedWrites) {
    if (index! > stateMachine.appliedIndex) continue
    const state = stateMachine.session(session)
    if (state === undefined || state.seq < seq) {
      return `${name} lacks the acknowledged command ${seq} of session ${session}`
    }
    // A session numbers its commands from 1, so at most `state.seq` of them can have taken effect.
    if (state.executedCount > state.seq)
      return `${name} applied more commands of session ${session} than its client sent`
  }
  return undefined
}
