/** Refuses the writes of a client's request that relies on a unique index or an expiry that is missing (DB88). */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { InvalidCommand } from "@distri/store/command/Refusal"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { millisOf } from "@distri/rpc/base/millisOf"
import type { Request } from "@distri/rpc/request/RequestContext"
import type { Pacer } from "../caller/pacer.ts"
import { reliedHeader } from "../protocol/MissingIndexes.ts"
import type { MissingIndexes } from "./missingIndexes.ts"
import { type Batch, isRetry, type Propose, proposeValid, single } from "./writes/propose.ts"
import type { Replica } from "./replica/replica.ts"

/** After this long without a leader, the client tries another node. */
const checkMaxMs = 2000

export const make = Effect.fnUntraced(function* (
  propose: Propose,
  replica: Replica,
  pacer: Pacer,
  { findRefusal }: MissingIndexes
) {
  const { documents } = yield* ReplicatedLog
  const checkAndPropose = Effect.fnUntraced(function* (relied: string, batch: Batch) {
    const timeoutMs = millisOf(batch.timeout)
    const finding = findRefusal(relied, Math.min(timeoutMs / 2, checkMaxMs))
    if (finding === undefined) return yield* propose(batch)
    const [elapsed, issue] = yield* Effect.timed(finding)
    const rest = { ...batch, timeout: Math.max(1, timeoutMs - millisOf(elapsed)) }
    if (issue === undefined) return yield* propose(rest)
    const checked = yield* Effect.forEach(batch.proposals, (each) =>
      Effect.map(isRetry(documents, replica.current(), each.command.sender), (passes) =>
        passes ? Result.succeed(each) : Result.fail(new InvalidCommand({ path: "", issue }))
      )
    )
    return yield* proposeValid(propose, checked, rest)
  })
  const proposeFor = (request: Request | undefined): Propose => {
    const relied = request?.headers?.[reliedHeader]
    return relied === undefined ? propose : (batch) => checkAndPropose(relied, batch)
  }
  return {
    proposeFor,
    singleFor: (request: Request | undefined) => single(proposeFor(request), replica, pacer)
  }
})
