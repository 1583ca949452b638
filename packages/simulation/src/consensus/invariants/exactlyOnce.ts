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
    const seenByIndex = new Map<LogIndex, AppliedCommand>()
    const effectIndexes = new Map<string, LogIndex>()
    const acknowledged: Array<Operation> = []
    return (world, event) => {
      switch (event._tag) {
        case "Applied": {
          const { entry, node, tookEffect } = event
          if (entry.kind !== "command") return undefined
          const seen = seenByIndex.get(entry.index)
          if (seen !== undefined) {
            return seen.tookEffect === tookEffect
              ? undefined
              : `the command at ${entry.index} took effect on some nodes, and ${tookEffect ? "again" : "not"} on ${node.name}`
          }
          const command = decodeCommand(entry.data)
          seenByIndex.set(entry.index, { command, tookEffect })
          return tookEffect ? recordAndCheckEffect(effectIndexes, command, entry.index) : undefined
        }
        case "Answered":
          if (event.operation.kind === "read") return undefined
          acknowledged.push(event.operation)
          return checkApplied(seenByIndex, event.operation)
        case "Ended":
          for (const node of world.nodes) {
            const problem =
              node.raft === undefined ? undefined : checkHasAcknowledged(acknowledged, node)
            if (problem !== undefined) return problem
          }
          return undefined
        default:
          return undefined
      }
    }
  }
}

const recordAndCheckEffect = (
  effectIndexes: Map<string, LogIndex>,
  { session, seq }: Command,
  index: LogIndex
): string | undefined => {
  const name = `${session}/${seq}`
  const before = effectIndexes.get(name)
  if (before === undefined) effectIndexes.set(name, index)
  return before === undefined
    ? undefined
    : `command ${seq} of session ${session} took effect at ${before} and at ${index}`
}

const checkApplied = (
  seenByIndex: ReadonlyMap<LogIndex, AppliedCommand>,
  { session, seq, index }: Operation
): string | undefined => {
  const command = seenByIndex.get(index ?? 0)?.command
  if (command?.session === session && command.seq === seq) return undefined
  return `command ${seq} of session ${session} was acknowledged at ${index}, where no node applied it`
}

const checkHasAcknowledged = (
  acknowledged: ReadonlyArray<Operation>,
  { name, machine }: SimNode
): string | undefined => {
  for (const { session, seq, index } of acknowledged) {
    if (index! > machine.applied) continue
    const state = machine.session(session)
    if (state === undefined || state.seq < seq) {
      return `${name} lacks the acknowledged command ${seq} of session ${session}`
    }
    if (state.effects > state.seq)
      return `${name} applied more commands of session ${session} than its client sent`
  }
  return undefined
}
