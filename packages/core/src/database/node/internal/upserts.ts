/** At `maxDocuments`, asks an engine whether the documents of upserts exist, so that those are accepted (PG73). */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Base from "@distri/store/state/Base"
import type { ExternalDocuments } from "../../../log/ExternalDocuments.ts"
import { type Limits, mayAddDocument } from "./limits.ts"
import type { Appender, Proposal } from "./propose.ts"
import type { Replica } from "./replica.ts"

export const withUpserts = (
  appender: Appender,
  documents: ExternalDocuments | undefined,
  replica: Replica,
  { maxDocuments }: Limits
): Appender => {
  if (documents === undefined) return appender
  const hasRoom = () => replica.current().documents < maxDocuments
  const lookUp = (proposals: ReadonlyArray<Proposal>, state = replica.current()) =>
    documents.run(() =>
      proposals.map((each) => ({
        ...each,
        addsDocument: mayAddDocument(state, each.command.operation, Base.get)
      }))
    )
  return {
    ...appender,
    one: (proposal, plan) =>
      hasRoom()
        ? appender.one(proposal, plan)
        : Effect.flatMap(lookUp([proposal]), ([known]) => appender.one(known!, plan)),
    tryAll: (proposals, timeoutMs) =>
      hasRoom()
        ? appender.tryAll(proposals, timeoutMs)
        : Effect.matchEffect(lookUp(proposals), {
            onSuccess: (known) => appender.tryAll(known, timeoutMs),
            onFailure: (error) => Effect.succeed(proposals.map(() => Result.fail(error)))
          })
  }
}
