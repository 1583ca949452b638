/** What the rules of a collection allow one write (AC4). */
import * as Effect from "effect/Effect"
import { DocumentNotFound, DuplicateKey } from "@distri/store/command/Refusal"
import type { Stored } from "@distri/store/state/State"
import type { Any } from "@distri/database/collection/schema/Definition"
import { denialOf } from "@distri/rpc/request/denial"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Restriction } from "./restriction.ts"

interface Lookup {
  /** The commit validates this read. */
  readonly get: (id: string) => Effect.Effect<Stored | undefined>
  readonly deny: (error: Error) => Effect.Effect<never>
}

/** What the writer may read of another collection. Undefined if it has no rule there. */
export type VisibleIn = (definition: Any) => Effect.Effect<Restriction | undefined>

export class Permit {
  /** Whether the run may go on after a denial, which has changed nothing. */
  readonly mayBeRefused: boolean

  readonly #collection: string
  readonly #visible: Restriction
  readonly #writable: Restriction

  constructor(
    collection: string,
    visible: Restriction,
    writable: Restriction,
    mayBeRefused: boolean
  ) {
    this.mayBeRefused = mayBeRefused
    this.#collection = collection
    this.#visible = visible
    this.#writable = writable
  }

  /** The top-level fields that its rules test. */
  get fields(): ReadonlyArray<string> {
    return [...this.#visible.fields, ...this.#writable.fields]
  }

  narrow(operation: DbOperation): DbOperation {
    return "filter" in operation ? this.#visible.narrow(operation) : operation
  }

  /** For the documents that a write has matched, and for what it has made of them. */
  check(documents: ReadonlyArray<Stored | undefined>): Error | undefined {
    const refusal = (rule: string, restriction: Restriction) =>
      documents.every((each) => !each || restriction.has(each))
        ? undefined
        : denialOf(
            `its user may not write this document of ${this.#collection}, which has to match the rule ${rule} before and after`
          )
    return refusal("write", this.#writable) ?? refusal("read", this.#visible)
  }

  /** Removes the id from the error if `holder`, which has the unique key, is hidden. */
  redact(error: DuplicateKey, holder: Stored | undefined): DuplicateKey {
    const { collection, index } = error
    return index !== "_id" && this.#hides(holder)
      ? new DuplicateKey({ collection, index, id: "(hidden)" })
      : error
  }

  /** Returns an operation that acts as if only the visible documents existed, apart from their unique keys. */
  authorize(operation: DbOperation, lookup: Lookup): Effect.Effect<DbOperation, DbError> {
    switch (operation._tag) {
      case "AddDocument":
      case "Batch":
        return Effect.succeed(operation)
      case "UpdateDocument":
      case "DeleteDocument":
        return this.#authorizeById(operation, lookup)
      case "UpdateDocuments":
      case "DeleteDocuments":
        return Effect.succeed(this.narrow(operation))
    }
  }

  #authorizeById(operation: DbOperation & { readonly id: string }, { deny, get }: Lookup) {
    const place = { collection: this.#collection, id: operation.id }
    return Effect.flatMapEager(get(operation.id), (stored): Effect.Effect<DbOperation, DbError> => {
      if (this.#hides(stored))
        return "upsert" in operation && operation.upsert === true
          ? new DuplicateKey({ ...place, index: "_id" })
          : new DocumentNotFound(place)
      const denial = this.check([stored])
      return denial === undefined ? Effect.succeed(operation) : deny(denial)
    })
  }

  #hides(stored: Stored | undefined): boolean {
    return stored !== undefined && !this.#visible.has(stored)
  }
}
