/** Appends the maintenance commands of the leader. They need no limits and no retries: its loops repeat them. */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type { Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import * as Hold from "@distri/store/apply/hold"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { heldError } from "../replica/limits.ts"
import type { Replica } from "../replica/replica.ts"

/** The function returns the index of the entry, once the replica has applied it. */
export const proposeAsLeader = Effect.fnUntraced(function* (replica: Replica) {
  const log = yield* ReplicatedLog
  const random = yield* SecureRandom.SecureRandom
  return Effect.fnUntraced(function* (operation: Operation) {
    if (Hold.holds(replica.current(), operation)) return yield* heldError()
    const sender = { _tag: "System" } as const
    const data = CommandCodec.encode({ language: Language.of(operation), sender, operation })
    const index = yield* log.append(data, { id: yield* random.ulid })
    yield* replica.awaitApplied(index)
    return index
  })
})
