/** Expresses the reads of `db` as reads that a commit can validate. `queries/reader.ts` is a query's counterpart. */
import * as Effect from "effect/Effect"
import { getCollection } from "@distri/store/apply/Draft"
import { matchesMax } from "@distri/store/command/Limits"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import type { Reader } from "../upgrades/reads.ts"
import * as Limits from "../limits.ts"
import { correctedIn } from "../queries/reader.ts"
import { Cascades, markerId } from "../references/storage.ts"
import type { Transaction } from "./Transaction.ts"

export const readerOf = (tx: Transaction): Reader => {
  const { host, meter } = tx
  let hasReadMarker = false
  return {
    host,
    meter,
    stored: storedIn(tx),
    source: () => tx.source(),
    followCascades: () => {
      // The collection exists only once a cascade has been too large for its mutation.
      if (hasReadMarker || !getCollection(tx.draft, Cascades.collection)) return Effect.void
      hasReadMarker = true
      return tx.get(Cascades.collection, markerId)
    },
    dependOn: (definition, { candidates, examined }) => {
      if (examined <= matchesMax) return tx.read(candidates, Limits.corrected)
      // A complete census may show that this read needs no correction.
      if (host.censuses.running(definition)?.isComplete === false)
        return tx.abandon(new Error(`it still looks for outdated ${definition.collection}`))
      if (suppliedBy(definition)?.hasDefaults)
        tx.uncorrectable ??= { definition, filter: candidates.filter }
      return tx.abort(Limits.errorOf(meter.name, Limits.corrected))
    },
    readerOf: (state) => correctedIn(host, state, meter)
  }
}

const storedIn = (tx: Transaction): Reader["stored"] => ({
  get: (definition, id) => tx.open(definition) ?? tx.get(definition.collection, id),
  find: (definition, given) => {
    if (!("skip" in given)) return tx.select(definition, given, Limits.found)
    const { skip = 0, ...query } = given
    if (skip === 0) return tx.select(definition, query, Limits.found)
    // A read in the log has no `skip`, so the commit validates the skipped documents too.
    const limit = Math.min(skip + (query.limit ?? Infinity), matchesMax + 1)
    tx.meter.note(Limits.skipped, skip, query.collection)
    const finding = tx.select(definition, { ...query, limit }, Limits.skipped)
    return Effect.map(finding, (found) => found.slice(skip))
  },
  // The hash of a count is the count itself.
  count: (definition, query) =>
    tx.open(definition) ?? Effect.map(tx.read(query, Limits.found), ({ hash }) => hash),
  // The commit cannot validate groups, so it validates their documents.
  group: (definition, query, grouping) =>
    tx.open(definition) ??
    Effect.andThen(
      tx.read({ collection: query.collection, filter: query.filter ?? {} }, Limits.grouped),
      tx.host.groupAt(tx.draft.state, { ...query, isForLog: true }, grouping).pipe(
        Effect.catchTag(["Unavailable", "Overloaded"], (error) => tx.abandon(error)),
        Effect.orDie,
        (groups) => tx.meter.track(groups)
      )
    )
})
