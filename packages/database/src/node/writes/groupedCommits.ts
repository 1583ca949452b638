/** Proposes the commits that mutations make in one tick together, with one append, one fiber and no timer. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import * as Result from "effect/Result"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import { Ambiguous } from "@distri/log/protocol/ReplicatedLog"
import type { Batch, CommitMutations, Sender } from "@distri/store/command/Command"
import type { Written } from "@distri/store/command/Result"
import type { Pacer } from "../../caller/pacer.ts"
import { decode, type Proposal, type Propose } from "./propose.ts"
import type { Replica } from "../replica/replica.ts"
import type { Growth } from "../replica/limits.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"

interface Waiting {
  readonly proposal: Proposal
  readonly timeoutMs: number
  readonly resume: (result: Effect.Effect<Written, WriteError>) => void
}

export const make = Effect.fnUntraced(function* (replica: Replica, propose: Propose, pacer: Pacer) {
  // Not in the fiber of the first mutation, whose caller may give up.
  const fork = yield* FiberSet.makeRuntime()
  let gathering: Array<Waiting> | undefined

  const proposeGroup = (group: ReadonlyArray<Waiting>) =>
    Effect.andThen(Effect.yieldNow, () => {
      gathering = undefined
      return propose({
        kind: "commits",
        proposals: group.map(({ proposal }) => proposal),
        timeout: group.reduce((longest, { timeoutMs }) => Math.max(longest, timeoutMs), 0),
        caller: "remote"
      })
    })

  const join = (waiting: Waiting) => {
    if (gathering !== undefined) return void gathering.push(waiting)
    const group = (gathering = [waiting])
    fork(proposeGroup(group)).addObserver((exit) => {
      // If the node is stopping, the fiber may not have begun.
      if (gathering === group) gathering = undefined
      for (const [at, { proposal, resume }] of group.entries())
        resume(
          Exit.hasInterrupts(exit)
            ? Effect.fail(new Ambiguous({ id: proposal.id }))
            : Effect.flatMap(exit, (results) => Effect.fromResult(results[at]!))
        )
    })
  }

  const commit: RunCommit = ({ grows, id, onEncoded, operation, sender, timeoutMs }) =>
    Effect.suspend(() => {
      const data = CommandCodec.encode({ language: Language.of(operation), sender, operation })
      onEncoded?.(data.length)
      // An entry that does not decode would stop every replica.
      return Effect.flatMap(
        pacer.start(() => decode(data)),
        (decoded) => {
          if (Result.isFailure(decoded)) return Effect.fail(decoded.failure)
          const command = decoded.success
          replica.cacheDecoded(data, command)
          return Effect.callback<Written, WriteError>((resume) =>
            join({ proposal: { id, command, data, grows }, timeoutMs, resume })
          )
        }
      )
    })
  return commit
})

export interface Commit {
  /** Its writes have been validated. */
  readonly operation: typeof Batch.Type | typeof CommitMutations.Type
  readonly sender: Sender
  /** Differs for each commit, because a log engine may drop an append whose id it has seen. */
  readonly id: string
  /** False if the writes do not make the database larger, so that a full one accepts them. */
  readonly grows: Growth
  readonly timeoutMs: number
  /** Gets the size of the command. */
  readonly onEncoded?: ((bytes: number) => void) | undefined
}

export type RunCommit = (commit: Commit) => Effect.Effect<Written, WriteError>
