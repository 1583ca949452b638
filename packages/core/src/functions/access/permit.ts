/** What the rules of a collection allow one write (AC4). */
import * as Effect from "effect/Effect"
import { DocumentNotFound, DuplicateKey } from "@distri/store/command/Refusal"
import type { Stored } from "@distri/store/state/State"
import type { Any } from "../../database/collection/Collection.ts"
import { denialOf } from "../../rpc/denial.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Restriction } from "./restriction.ts"

/** The steps of an attempt. The commit validates what `get` has read. */
interface Steps<A> {
  readonly get: (id: string) => Effect.Effect<Stored | undefined>
  /** Default: `get`. Also finds a document that a cascade has yet to delete, which still holds its unique keys. */
  readonly getHolder?: (id: string) => Effect.Effect<Stored | undefined>
  readonly apply: (operation: DbOperation) => Effect.Effect<A, DbError>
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

  /** Applies `operation` as if only the visible documents existed, apart from their unique keys. */
  apply<A>(operation: DbOperation, steps: Steps<A>): Effect.Effect<A, DbError> {
    return Effect.catchTag(this.#applyVisible(operation, steps), "DuplicateKey", (error) =>
      Effect.flatMap((steps.getHolder ?? steps.get)(error.id), (holder) => {
        const { collection, index } = error
        return index !== "_id" && this.#hides(holder)
          ? new DuplicateKey({ collection, index, id: "(hidden)" })
          : error
      })
    )
  }

  /** The access decision for each kind of write. A new kind without one does not compile. */
  #applyVisible<A>(operation: DbOperation, steps: Steps<A>): Effect.Effect<A, DbError> {
    switch (operation._tag) {
      case "AddDocument":
      case "Batch":
        return steps.apply(operation)
      case "UpdateDocument":
      case "DeleteDocument":
        return this.#applyById(operation, steps)
      case "UpdateDocuments":
      case "DeleteDocuments":
        return steps.apply(this.narrow(operation))
    }
  }

  #applyById<A>(operation: DbOperation & { readonly id: string }, { apply, deny, get }: Steps<A>) {
    const place = { collection: this.#collection, id: operation.id }
    return Effect.flatMap(get(operation.id), (stored): Effect.Effect<A, DbError> => {
      if (this.#hides(stored))
        return "upsert" in operation && operation.upsert === true
          ? new DuplicateKey({ ...place, index: "_id" })
          : new DocumentNotFound(place)
      const denial = this.check([stored])
      return denial === undefined ? apply(operation) : deny(denial)
    })
  }

  #hides(stored: Stored | undefined): boolean {
    return stored !== undefined && !this.#visible.has(stored)
  }
}
