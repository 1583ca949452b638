/** Compares what is stored with the collections that a release declares. */
import type * as Collection from "@distri/core/database/collection/Collection"
import type { Database } from "@distri/core/database/node/Database"
import { upgradeFailed } from "@distri/core/functions/node/Inspection"
import { createDeclared } from "@distri/core/database/node/internal/createDeclared"
import { matchesMax } from "@distri/store/command/Limits"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { findMisfit } from "./declared.ts"
import { pathsIn, type Sighting } from "./rehearsalFindings.ts"

type Documents = Database["Service"]["documents"]

const pageSize = 1000
const whileUnavailable = {
  while: ({ _tag }: { readonly _tag: string }) =>
    ["Unavailable", "Ambiguous", "Overloaded"].includes(_tag),
  schedule: Schedule.spaced("200 millis")
}

/** A node only logs that it cannot create a collection or an index, so this tries again to get the error. */
export const refusedDefinitions = (documents: Documents, collection: Collection.Any) =>
  createDeclared(documents, collection).pipe(
    Effect.retry(whileUnavailable),
    Effect.match({
      onSuccess: (): Array<Sighting> => [],
      onFailure: ({ _tag, message }): Array<Sighting> => [
        {
          rule: "DefinitionRefused",
          subject: `the collection ${collection.collection}`,
          what: "cannot be created as it is declared",
          cause: message,
          cure:
            _tag === "DuplicateKey"
              ? "The nodes would serve without this unique index. Remove the duplicates first. If an upgrade supplies its field, they build it after the migration."
              : "The nodes would serve with the stored definition."
        }
      ]
    })
  )

/** What a node lacks of the definitions that it declares, or that its handlers and clients have used. */
export const missingIndexes = (database: Database["Service"] | undefined): Array<Sighting> =>
  (database?.missingIndexes?.now() ?? []).map(({ collection, command, what }) => ({
    rule: "IndexMissing",
    subject: `the collection ${collection}`,
    what: `lacks ${what}`,
    cure: `To add it, run: ${command}`
  }))

/** At twice as many, a mutation fails. */
const examinedMax = matchesMax / 2

/** The reads that have had to upgrade documents. Their results are right, so only a large one is a fault (DB73). */
export const outdatedReads = (database: Database["Service"] | undefined): Array<Sighting> =>
  [...(database?.host?.censuses.slowReads.values() ?? [])].map((read) => ({
    rule: read.examined > examinedMax ? "OutdatedRead" : "Note",
    subject: read.handler,
    what: `reads ${read.collection} by ${read.fields.join(", ")}, which only an upgrade or a default supplies`,
    cause: `it has examined ${read.examined} documents`,
    cure: `Until the migration, no index on those fields can be used, and a mutation fails beyond ${matchesMax} documents. Filter the query by another field too, or deploy it after the migration.`
  }))

/** The documents that fit neither the schema nor one of its upgrades. */
export const misfits = Effect.fnUntraced(function* (
  documents: Documents,
  definition: Collection.Any
) {
  const { collection } = definition
  const all: Array<Sighting> = []
  let cursor: string | undefined
  do {
    const page = yield* Effect.retry(
      documents.read({ collection }, { limit: pageSize, cursor }),
      whileUnavailable
    )
    for (const found of page.found) {
      const misfit = yield* findMisfit(definition, found)
      if (misfit === undefined) continue
      const what = misfit.hasThrown ? "make the schema throw" : describeIssue(misfit.issue)
      const cure = "Make the field optional, give it a default, or add a Collection.upgrade."
      const subject = `documents of ${collection}`
      all.push({ rule: "DocumentMisfit", subject, what, id: String(found.document["_id"]), cure })
    }
    cursor = page.next
  } while (cursor !== undefined)
  return all
})

const describeIssue = (issue: string) =>
  issue.startsWith(upgradeFailed)
    ? "make an upgrade throw"
    : `do not match the schema at ${pathsIn(issue) || "the top level"}`
