/**
 * Before a limit refuses a write, asks an engine what the state does not tell: whether the write is a retry of one that
 * was applied, and whether the documents of its upserts exist (PG73).
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Base from "@distri/store/state/Base"
import type { ExternalDocuments } from "../../../log/ExternalDocuments.ts"
import { limitError, type Limits, mayAddDocument } from "./limits.ts"
import type { Appender, Proposal } from "./propose.ts"
import type { Replica } from "./replica.ts"

export const askAtLimit = (
  appender: Appender,
  documents: ExternalDocuments | undefined,
  replica: Replica,
  limits: Limits
): Appender => {
  if (documents === undefined) return appender
  const fits = ({ command, grows }: Proposal) =>
    limitError(replica.current(), command, limits, grows) === undefined
  const lookUp = Effect.fnUntraced(function* (proposal: Proposal) {
    if (fits(proposal)) return proposal
    const [{ command }, state] = [proposal, replica.current()]
    if (documents.isRetry && (yield* documents.isRetry(command)))
      return { ...proposal, grows: false }
    const addsDocument = yield* documents.run(() =>
      mayAddDocument(state, command.operation, Base.get)
    )
    return { ...proposal, addsDocument }
  })
  return {
    ...appender,
    one: (proposal, plan) =>
      fits(proposal)
        ? appender.one(proposal, plan)
        : Effect.flatMap(lookUp(proposal), (known) => appender.one(known, plan)),
    tryAll: (proposals, timeoutMs) =>
      proposals.every(fits)
        ? appender.tryAll(proposals, timeoutMs)
        : Effect.matchEffect(Effect.forEach(proposals, lookUp, { concurrency: 4 }), {
            onSuccess: (known) => appender.tryAll(known, timeoutMs),
            onFailure: (error) => Effect.succeed(proposals.map(() => Result.fail(error)))
          })
  }
}
