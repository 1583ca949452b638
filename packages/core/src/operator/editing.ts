/** How the command line and the dashboard write: checked by a node that has the schema, and logged there (DA44, DA45). */
import * as Effect from "effect/Effect"
import * as Packed from "@distri/store/value/Packed"
import type { Fields, Value } from "@distri/store/value/Value"
import type { CallError } from "@distri/rpc/calls/CallError"
import {
  CheckDocuments,
  describeEdit,
  DescribeProgram,
  type Edit,
  EditDocument,
  NoteEdit,
  type ProgramShapes
} from "@distri/features/admin/services/EditServices"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import type { Client } from "../Client.ts"
import { withOperator } from "./operatorName.ts"
import { reportsOf } from "./nodeStatus.ts"

/** Whether some node offers the service. That depends on its program, and on the caller's key. */
export const isOffered = Effect.fnUntraced(function* (
  client: Client["Service"],
  service: { readonly _tag: string }
) {
  if ((yield* reportsOf(client)).length === 0) yield* client.call(StatsService, undefined)
  return (yield* reportsOf(client)).some((info) => offers(info, service))
})

/** Undefined if no node offers `service` to this caller. A client key may be admitted to the documents alone. */
export const ifAvailable = <A, E extends { readonly _tag: string }>(
  client: Client["Service"],
  service: { readonly _tag: string },
  call: Effect.Effect<A, E>
) =>
  Effect.flatMap(isOffered(client, service), (offers) =>
    offers
      ? Effect.catchIf(
          call,
          ({ _tag }) => _tag === "NotAuthorized" || _tag === "ServiceNotFound",
          () => Effect.undefined
        )
      : Effect.undefined
  )

/** Returns whether a node has logged it. */
export const noteEdit = (client: Client["Service"], action: string) =>
  Effect.map(
    ifAvailable(client, NoteEdit, Effect.as(client.call(NoteEdit, { action }), true)),
    Boolean
  )

/** `isChecked` is false if no node had a schema for it. `isLogged` is false if none could be told of it. */
export const editDocument = Effect.fnUntraced(function* (
  client: Client["Service"],
  edit: Edit,
  { unchecked = false }: { readonly unchecked?: boolean } = {}
) {
  const options = { timeout: "1 minute" } as const
  const checking = client.call(EditDocument, { operation: Packed.encode(edit as Value) }, options)
  const checked = unchecked
    ? undefined
    : yield* ifAvailable(client, EditDocument, withOperator(checking))
  if (checked) return { written: checked, isChecked: true, isLogged: true }
  const written = yield* client.documents.execute(edit, options)
  const action = `${describeEdit(edit, "id" in edit ? edit.id : written.id!)}, unchecked`
  // The write has taken effect, so it must not seem to have failed.
  const isLogged = yield* Effect.orElseSucceed(noteEdit(client, action), () => false)
  return { written, isChecked: false, isLogged }
})

/** Empty if no node tells. */
export const fetchShapes = (client: Client["Service"]) =>
  Effect.map(
    ifAvailable(client, DescribeProgram, client.call(DescribeProgram, undefined)),
    (shapes): ProgramShapes => shapes ?? { collections: [], services: [] }
  )

const checkedBytesMax = 4 * 1024 * 1024

/** See `CheckDocuments`. Finds nothing if no node can check. */
export const checkDocuments = (
  client: Client["Service"],
  collection: string,
  documents: ReadonlyArray<Fields>,
  before?: ReadonlyArray<Fields>
) => {
  const check = (start: number, end: number): Effect.Effect<Misfits, CallError> => {
    const payload = {
      collection,
      documents: Packed.encode(documents.slice(start, end)),
      ...(before && { before: Packed.encode(before.slice(start, end)) })
    }
    const middle = Math.floor((start + end) / 2)
    if (
      payload.documents.length + (payload.before?.length ?? 0) > checkedBytesMax &&
      middle > start
    )
      return Effect.zipWith(check(start, middle), check(middle, end), (a, b) => [...a, ...b])
    return Effect.map(
      ifAvailable(client, CheckDocuments, client.call(CheckDocuments, payload)),
      (misfits = []) => misfits.map((each) => ({ ...each, position: start + each.position }))
    )
  }
  return check(0, documents.length)
}

type Misfits = (typeof CheckDocuments.successSchema)["Type"]
