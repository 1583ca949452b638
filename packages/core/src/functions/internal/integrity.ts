/**
 * What an attempt (`attempt.ts`) does around a write to a collection that has references or outdated documents:
 *
 * ```
 *   store the corrections  -->  apply to a copy  -->  check  -->  publish  -->  cascade
 * ```
 *
 * Corrections and cascades are the database's own writes. No rule applies to them.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { Draft } from "@distri/store/apply/Draft"
import type { Read, SingleOperation } from "@distri/store/command/Command"
import { pageMax } from "@distri/store/command/Limits"
import type { Stored } from "@distri/store/state/State"
import type { Change } from "@distri/store/watch/Change"
import type { Any } from "../../database/collection/Collection.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import type { Permit, VisibleIn } from "../access/permit.ts"
import { mayNeed, type Reading } from "../corrections/reads.ts"
import type { Source } from "../stored/scan.ts"
import { checkUnique } from "../corrections/uniqueKeys.ts"
import { prepare } from "../corrections/writes.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import { cascade, type Used } from "../references/cascade.ts"
import * as Checks from "../references/checks.ts"

/** The commit validates what these read. */
export interface Steps extends Reading {
  readonly sourceOf: (draft: Draft) => Source
  readonly get: (collection: string, id: string) => Effect.Effect<Stored | undefined>
  readonly select: (definition: Any, read: Read) => Effect.Effect<ReadonlyArray<Stored>>
  /** Applies the database's own writes. */
  readonly apply: (definition: Any, operation: DbOperation) => Effect.Effect<unknown, DbError>
  readonly abort: (error: unknown) => Effect.Effect<never>
  readonly newId: Effect.Effect<string>
}

/** A write of the handler. */
export interface Intent {
  readonly definition: Any
  readonly visibleIn: VisibleIn | undefined
}

export const concerns = (host: FunctionHost, definition: Any): boolean =>
  mayNeed(host, definition) || host.references.to(definition.collection).length > 0

export class Integrity {
  readonly #steps: Steps
  readonly #used: Used = { documents: 0, searches: 0 }
  /** The documents of which the commit checks that they exist, as `collection/id`. */
  readonly #required = new Set<string>()

  constructor(steps: Steps) {
    this.#steps = steps
  }

  prepare(definition: Any, operation: DbOperation, permit: Permit | undefined) {
    const steps = this.#steps
    const { collection } = definition
    const store = Effect.fnUntraced(
      { self: this },
      function* (write: SingleOperation) {
        const stored = yield* steps.get(collection, (write as { id: string }).id)
        yield* steps.apply(definition, write as DbOperation)
        if (write._tag === "DeleteDocument") yield* this.#cascade(collection, [stored!.document])
      },
      Effect.uninterruptible
    )
    const findStored = (read: Read) => steps.select(definition, read)
    return prepare({ ...steps, findStored, store }, definition, operation, permit?.fields ?? [])
  }

  /** `publish` makes `draft` that of the attempt. */
  around<A>(
    { definition, visibleIn }: Intent,
    operation: DbOperation,
    draft: Draft,
    publish: () => Effect.Effect<A, DbError>
  ): Effect.Effect<A, DbError> {
    const steps = this.#steps
    const changes = draft.changes as ReadonlyArray<Change>
    const applied = { definition, operation, changes, after: steps.sourceOf(draft) }
    const checks: Checks.Steps = {
      ...steps,
      dependOnIds: (target, ids) => this.#dependOnIds(target, ids),
      visibleIn: visibleIn ?? (() => Effect.undefined)
    }
    return Effect.gen({ self: this }, function* () {
      yield* checkUnique(applied, steps)
      yield* Checks.checkReuse(applied, checks)
      yield* Checks.checkTargets(applied, checks)
      yield* Checks.checkRefusals(applied, checks)
      const cascading = this.#cascade(definition.collection, Checks.deletedIn(changes))
      return yield* Effect.uninterruptible(Effect.tap(Effect.suspend(publish), cascading))
    })
  }

  #cascade(...deleted: [string, Parameters<typeof cascade>[2]]): Effect.Effect<void> {
    const { abort, apply, newId, select, source } = this.#steps
    // The write has been published, so the handler must not go on without its cascade.
    const write = (definition: Any, operations: Array<SingleOperation>) =>
      apply(definition, { _tag: "Batch", operations } as DbOperation).pipe(Effect.catch(abort))
    return cascade({ used: this.#used, dependOn: select, newId, source, write }, ...deleted)
  }

  /** A count, so that a change of such a document is no conflict. */
  #dependOnIds(definition: Any, ids: ReadonlyArray<string>): Effect.Effect<unknown> {
    const { collection } = definition
    const fresh = ids.filter((id) => !this.#required.has(`${collection}/${id}`))
    for (const id of fresh) this.#required.add(`${collection}/${id}`)
    return Effect.forEach(Arr.chunksOf(fresh, pageMax), ($in) =>
      this.#steps.select(definition, { collection, filter: { _id: { $in } }, count: true })
    )
  }
}
