/** Compares what is stored with the collections that a release declares. */
import type * as Collection from "@distri/database/collection/Collection"
import type { Database } from "@distri/database/node/Database"
import { upgradeFailed } from "@distri/functions/node/Inspection"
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

/** Recognizes the end of a node whose declarations the stored data does not allow. Only its first line has no data. */
export const refusalIn = (cause: string): Sighting | undefined => {
  const [, problem, cure] = /this release cannot start, because (.*?)\. ([A-Z].*)/.exec(cause) ?? []
  if (problem === undefined) return undefined
  const paths = pathsIn(cause)
  const what = `ended, because ${problem}${paths && ` at ${paths}`}`
  return { rule: "DefinitionRefused", subject: "the run", what, cure: `${cure}.` }
}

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
