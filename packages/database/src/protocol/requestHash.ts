/**
 * Lets an idempotency key recognize the retry of a typed update whose defaults differ between attempts (DB83).
 *
 * The write carries a hash of what the application has requested. The carrier is a constraint that every document
 * meets, so it does not change what the write does.
 */
import type { Operation, Update, UserOperation } from "@distri/store/command/Command"
import * as Validate from "@distri/store/command/validate"
import * as Fingerprint from "@distri/store/value/Fingerprint"

const path = "$request"

const singlesOf = (write: Operation) =>
  (write._tag === "Batch" ? write.operations : [write]) as ReadonlyArray<Update>

export const requestHashOf = (write: Operation): string | undefined => {
  for (const { constraints } of singlesOf(write))
    for (const each of constraints ?? []) if (each.path === path) return each.issue
  return undefined
}

/** An update that matches nothing. */
const noUpdate = (collection: string) =>
  ({ _tag: "UpdateDocuments", collection, filter: { _id: { $in: [] } }, set: {} }) as const

/** Keeps a hash that `write` already has. */
export const withRequestHash = <O extends UserOperation>(write: O, hash: string | undefined): O => {
  if (hash === undefined || requestHashOf(write) !== undefined) return write
  const singles = singlesOf(write)
  const at = singles.findIndex(({ _tag }) => _tag.startsWith("Update"))
  // A delete has no constraints.
  if (at < 0)
    return write._tag === "Batch"
      ? withRequestHash(
          { ...write, operations: [...singles, noUpdate(singles[0]!.collection)] },
          hash
        )
      : write
  const constraints = [...(singles[at]!.constraints ?? []), { filter: {}, path, issue: hash }]
  return write._tag === "Batch"
    ? { ...write, operations: singles.with(at, { ...singles[at]!, constraints }) }
    : { ...write, constraints }
}

/** What is stored with an idempotency key. */
export const fingerprintOf = (write: Operation): number => {
  const hash = requestHashOf(write)
  if (hash === undefined) return Validate.fingerprint(write)
  // A gateway hides the fields of a stored result by these collections, so a retry must name the same ones.
  const returning = singlesOf(write).flatMap((each) => (each.returning ? each.collection : []))
  return Fingerprint.of(JSON.stringify([hash, ...new Set(returning)]))
}
