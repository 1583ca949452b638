/** Serves `editServices`. An edit is a mutation of this node, so it keeps references and files as the program's do. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import * as Hold from "@distri/store/apply/hold"
import * as Base64 from "@distri/store/value/Base64"
import { isObject } from "@distri/store/value/Compare"
import * as Packed from "@distri/store/value/Packed"
import type { Fields } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import type { Database } from "@distri/database/node/Database"
import { heldError } from "@distri/database/node/replica/limits"
import { DbRead } from "@distri/functions/DbRead"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as LocalQueries from "@distri/functions/node/LocalQueries"
import * as RequiredMembers from "@distri/functions/transaction/requiredMembers"
import { asSystem } from "@distri/functions/System"
import { Topics } from "@distri/functions/Topics"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { Ambiguous } from "@distri/log/protocol/ReplicatedLog"
import { redirect } from "@distri/rpc/request/RequestContext"
import type * as Service from "@distri/rpc/service/Service"
import * as Sha256 from "@distri/rpc/base/sha256"
import { audit } from "../../node/audit.ts"
import {
  CheckDocuments,
  describeEdit,
  DescribeProgram,
  Edit,
  EditDocument,
  NoteEdit
} from "../services/EditServices.ts"
import * as BulkEdits from "./bulkEdits.ts"
import * as DryRuns from "./dryRuns.ts"
import { findIssues } from "./misfits.ts"
import { asOperator, editOne } from "./operatorWrites.ts"
import { describeProgram } from "./shapes.ts"
import * as StoredTypes from "./storedTypes.ts"
import { unpack, unpackAs } from "./unpack.ts"
import { identify, upgraded } from "./wholeDocuments.ts"

export const layer = (collections: ReadonlyArray<Collection.Any>, node: string) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const byName = new Map(collections.map((each) => [each.collection, each]))
      const { offered } = yield* Topics
      const database = yield* RawDatabase
      const context = yield* Effect.context<never>()
      // Most nodes never get an edit.
      const onDemand = <A, R>(make: Effect.Effect<A, never, R>) =>
        Effect.cached(Effect.uninterruptible(Effect.setContext(make, context as never)))
      const mutations = yield* onDemand(LocalMutations.make)
      const queries = yield* onDemand(LocalQueries.make)
      const dryRuns = yield* DryRuns.make(database.host!, node)
      return Layer.mergeAll(
        BulkEdits.layer({ host: database.host!, byName, dryRuns, mutations, queries }),
        DescribeProgram.toLayer(() =>
          Effect.succeed(
            describeProgram(byName.values(), offered.values() as Iterable<Service.Any>)
          )
        ),
        CheckDocuments.toLayer((request) =>
          checkAll(byName.get(request.collection), request).pipe(
            Effect.catch((message) =>
              Effect.succeed([{ position: 0, issues: [{ path: [], message }] }])
            )
          )
        ),
        StoredTypes.layer(collections),
        NoteEdit.toLayer(({ action }) => audit(action)),
        EditDocument.toLayer(
          Effect.fnUntraced(function* ({ operation }) {
            const edit = yield* decodeEdit(operation)
            const definition = byName.get(edit.collection)
            if (definition === undefined) return null
            // After a run, the refusal could only be reported as an unknown outcome.
            if (Hold.isHeld(database.host!.current())) return yield* heldError()
            const { hash, ...counts } = yield* commit(yield* mutations, definition, edit)
            yield* audit(describeEdit(edit, counts.id))
            const version = yield* versionOf(database, edit.collection, counts.id, hash)
            const written: Written = { _tag: "Written", ...counts, version }
            return written
          }, Effect.uninterruptible)
        )
      )
    })
  )

const hashOf = (document: Fields) => Base64.encode(Sha256.of(Packed.encode(document)))

/**
 * A script may use the version of a write as the revision for its next one. So it is the document's, unless another
 * write has changed that meanwhile.
 */
const versionOf = (
  { documents, host }: Database["Service"],
  collection: string,
  id: string,
  hash: string | undefined
) =>
  documents.get(collection, id, { consistency: "local" }).pipe(
    Effect.match({ onSuccess: Option.getOrUndefined, onFailure: () => undefined }),
    Effect.map((found) =>
      found && hashOf(found.document) === hash ? found.rev : host!.current().index
    )
  )

const documentsIn = (bytes: Uint8Array): Effect.Effect<ReadonlyArray<Fields>, string> =>
  Effect.map(unpack(bytes), (value) =>
    [value ?? []].flat().map((each) => (isObject(each) ? each : {}))
  )

const checkAll = Effect.fnUntraced(function* (
  definition: Collection.Any | undefined,
  { before, documents }: (typeof CheckDocuments.payloadSchema)["Type"]
) {
  if (definition === undefined) return []
  const earlier = before && (yield* documentsIn(before))
  const found = yield* Effect.forEach(yield* documentsIn(documents), (document, position) =>
    identify(definition, document).pipe(
      Effect.flatMap(({ identified }) => upgraded(definition, identified)),
      Effect.flatMap((current) => findIssues(definition, current, earlier?.[position])),
      Effect.map((issues) => ({ position, issues }))
    )
  )
  return found.filter(({ issues }) => issues.length > 0)
})

const decodeEdit = (bytes: Uint8Array) =>
  Effect.mapError(
    unpackAs(Edit, bytes),
    (issue) => new InvalidCommand({ path: "operation", issue })
  )

const isEditError = Schema.is(EditDocument.errorSchema)

const commit = (run: LocalMutations.Run, definition: Collection.Any, edit: Edit) =>
  asOperator(run(EditDocument._tag, asSystem(apply(definition, edit)))).pipe(
    Effect.catch(({ isDeclined, message }) =>
      isDeclined
        ? redirect(message)
        : Effect.fail(new Ambiguous({ id: `an edit of ${edit.collection}` }))
    ),
    Effect.flatMap(Effect.fromResult),
    // To a mutation, most refusals of the database are defects.
    Effect.catchDefect((defect) => (isEditError(defect) ? Effect.fail(defect) : Effect.die(defect)))
  )

const apply = Effect.fnUntraced(function* (definition: Collection.Any, edit: Edit) {
  const counts = yield* RequiredMembers.checkedAfter(editOne(definition, edit, "operator"))
  const result = yield* (yield* DbRead).get(definition, counts.id)
  return { ...counts, ...(result && { hash: hashOf(result.document) }) }
})
