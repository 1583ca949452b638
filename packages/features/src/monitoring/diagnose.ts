/** Collects a node's reply to `Diagnosis` from the parts that know. */
import * as Effect from "effect/Effect"
import { Database } from "@distri/database/node/Database"
import { LogMember } from "@distri/log/protocol/LogMember"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import type { Usage } from "@distri/rpc/admission/pure/TimeAccount"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { CurrentStart, describeStep } from "@distri/rpc/base/StartProgress"
import type { Diagnosis } from "./StatusServices.ts"
import { stallMinMs } from "./pure/Stall.ts"
import type { Stalls } from "./stalls.ts"

type Reply = typeof Diagnosis.successSchema.Type

const subscribersMax = 5

/** Only the list of stalls knows whether a very long stretch was its handler's doing. */
const withoutStall = ({ longest, ...usage }: Usage) =>
  longest !== undefined && longest.ms < stallMinMs ? { ...usage, longest } : usage

const withoutNames = ({ forecast, ...database }: NonNullable<Reply["database"]>) => ({
  ...database,
  largest: [],
  ...(forecast && { forecast: { fullInMs: forecast.fullInMs, isSoon: forecast.isSoon } })
})

/** Makes the effect that answers the current caller. */
export const makeDiagnose = Effect.fnUntraced(function* (stalls: Stalls) {
  const { fullness, host } = yield* Database
  const { leaderChanges } = yield* LogMember
  const progress = yield* CurrentStart
  return Effect.gen(function* (): Effect.fn.Return<Reply> {
    const isOperator = (yield* CurrentRequest).isOperator === true
    const step = yield* progress.current
    const nowMs = yield* monotonicMs
    const withAge = <A extends { readonly atMs: number }>({ atMs, ...rest }: A) => ({
      agoMs: nowMs - atMs,
      ...rest
    })
    // A node that starts has only a past state.
    const database = progress.stage === undefined ? fullness?.() : undefined
    const forAnyone = {
      ...(step && { loading: step.doing }),
      ...(database && { database: withoutNames(database) }),
      leaderChanges: (leaderChanges?.recent() ?? []).map(withAge),
      stalls: stalls.recent().map(({ party: _party, ...stall }) => withAge(stall))
    }
    if (!isOperator) return forAnyone
    return {
      ...forAnyone,
      ...(step && { loading: describeStep(step) }),
      ...(database && { database }),
      stalls: stalls.recent().map(withAge),
      ...(host && {
        time: withoutStall(host.timeshare.usage()),
        subscribers: host.subscriptions
          .largest(subscribersMax)
          .map(([party, subscriptions]) => ({ party, subscriptions }))
      })
    }
  })
})
