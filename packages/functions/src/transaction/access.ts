/** Enforces a collection's access rules (row-level security) on the writes of a transaction (AC4). */
import * as Effect from "effect/Effect"
import type { Stored } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { Permit } from "../access/permit.ts"
import { orphansOf } from "../upgrades/reads.ts"
import type { DbOperation } from "../DbWrite.ts"
import { asTestedBy, upgraded } from "../stored/upgraded.ts"
import type { Applied, Write } from "./apply.ts"
import type { Transaction } from "./Transaction.ts"

/** Checks the target of a write by id, and narrows a write by filter to the visible documents. */
export const authorize = (
  tx: Transaction,
  definition: Any,
  operation: DbOperation,
  permit: Permit
) => {
  const afterCascades = (stored: Stored | undefined) =>
    Effect.flatMapEager(orphansOf(tx.reader, definition), (orphans) =>
      orphans && stored ? orphans.correct(definition, stored) : Effect.succeed(stored)
    )
  return permit.authorize(operation, {
    get: (id) => Effect.flatMapEager(getUpgraded(tx, definition, id), afterCascades),
    deny: (denial) => deny(tx, permit, denial)
  })
}

export const checkWritable = (tx: Transaction, write: Write, documents: ReadonlyArray<Stored>) => {
  const { definition, permit } = write
  if (permit === undefined) return Effect.void
  return Effect.flatMapEager(asTestedBy(permit, definition, documents), (shown) => {
    const denial = permit.check(shown)
    return denial === undefined ? Effect.void : deny(tx, permit, denial)
  })
}

/** The documents must also match the rules after the write. */
export const checkResult = (tx: Transaction, applied: Applied) =>
  checkWritable(tx, applied, writtenIn(applied.changes))

export const writtenIn = (changes: ReadonlyArray<Change | Dropped>): ReadonlyArray<Stored> => {
  // `flatMap` is slow.
  const written: Array<Stored> = []
  for (const change of changes)
    if (change.kind !== "dropped" && change.after) written.push(change.after)
  return written
}

export const getUpgraded = (tx: Transaction, definition: Any, id: string) =>
  Effect.flatMapEager(tx.get(definition.collection, id), (stored) =>
    stored ? upgraded(definition, stored) : Effect.undefined
  )

const deny = (tx: Transaction, permit: Permit, denial: Error) =>
  permit.mayBeRefused ? Effect.die(denial) : tx.abort(denial)
