/**
 * Keeps a partial restore from counting anything twice (BK32, BK33).
 *
 * The backup has what triggers had derived within the restored part, so their writes to it are skipped. Their other
 * writes keep the rest in step. A document is an exception if it also depends on a change that stays, as a count does
 * on a newer reply. A program does not declare what a trigger writes, so dry runs that undo those changes find it out.
 */
import { Client } from "@distri/core"
import { isOffered } from "@distri/core/client/editing"
import { listTriggers } from "@distri/core/client/triggers"
import { type BulkEdit, EditDocuments } from "@distri/core/cloud/BulkEditServices"
import type { ReferenceInfo } from "@distri/core/cloud/DataServices"
import {
  changedFields,
  type Place,
  RestoreDocuments,
  type TriggerWrite
} from "@distri/core/cloud/RestoreServices"
import { batchMax } from "@distri/store/command/Limits"
import * as Packed from "@distri/store/value/Packed"
import type { Document, Value } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { Checked } from "../db/dataPath.ts"
import { failCommand } from "../Program.ts"
import * as Plan from "./plan.ts"
import * as Upgrading from "./upgrading.ts"

type Tool = Client["Service"]
type Part = ReadonlyArray<Plan.Changes>

export const list = Effect.fnUntraced(function* (checked: Checked) {
  const all = checked.size === 0 ? [] : yield* Client.use(listTriggers)
  return {
    all,
    /** The collections whose triggers have handlers. */
    firing: Arr.dedupe(all.flatMap((each) => (each.isHistory ? [] : each.collection))),
    isHistory: (name: string) => all.some((each) => each.isHistory && each.name === name)
  }
})

interface Request {
  readonly checked: Checked
  readonly firing: ReadonlyArray<string>
  readonly backup: ReadonlyArray<Plan.Source>
  /** Those along which the restore brings back what is below a document. */
  readonly references: ReadonlyArray<ReferenceInfo>
}

/** Returns `wanted` without the documents that are left to the triggers, and the client that must write it. */
export const examine = Effect.fnUntraced(function* (request: Request, wanted: Part) {
  const client = yield* Client
  const { checked, firing } = request
  if (firing.length === 0 || !wanted.some(({ source }) => checked.has(source.name)))
    return { client, part: wanted }
  if (!(yield* isOffered(client, RestoreDocuments)))
    return yield* failCommand(
      "nodes of an earlier release cannot hold back their triggers, so nothing was restored; upgrade them first"
    )
  const upgrade = yield* Upgrading.make
  const derived = yield* findDerived(request, upgrade, wanted)
  const part = yield* Effect.forEach(wanted, (changes) =>
    withoutDerived(upgrade, changes, derived.get(changes.source.name) ?? new Map())
  )
  return { client: sparing(client, part, findSealed(part, request.references)), part }
})

/** By id: the fields that depend on changes which stay, and the collection of one such change. */
type Derived = Map<string, { readonly fields: ReadonlyArray<string>; readonly cause: string }>

const findDerived = Effect.fnUntraced(function* (
  { backup, checked, firing }: Request,
  upgrade: Upgrading.Upgrade,
  part: Part
) {
  const found = new Map<string, Derived>(part.map(({ source }) => [source.name, new Map()]))
  const awaited = [...checked]
  for (const name of firing) {
    const note = ({ collection, fields, id, isDeleted }: TriggerWrite) => {
      if (!id || !(isDeleted || fields.length > 0) || !Plan.restores(part, collection, id)) return
      const derived = found.get(collection)!
      derived.set(id, { fields: Arr.union(derived.get(id)?.fields ?? [], fields), cause: name })
    }
    const absent = { name, definition: {}, count: 0, documents: Stream.empty }
    const { newer, same, source } = yield* Plan.ofAll(
      checked,
      upgrade,
      backup.find((each) => each.name === name) ?? absent
    )
    const stays = (id: string) => !same.has(id) && !Plan.restores(part, name, id)
    yield* probeAll(Stream.fromIterable([...newer].filter(stays)), note, ($in) => ({
      _tag: "DeleteDocuments",
      collection: name,
      filter: { _id: { $in } },
      isOfRestore: true
    }))
    const earlier = Stream.filter(source.documents, ({ _id }) => stays(_id))
    yield* probeAll(earlier, note, (documents: ReadonlyArray<Document>) => ({
      _tag: "Load",
      collection: name,
      operations: documents.map((replace) => ({
        _tag: "UpdateDocument",
        collection: name,
        id: replace._id,
        replace,
        upsert: true
      })),
      origin: "backup",
      onConflict: "replace",
      awaited
    }))
  }
  return found
})

const requestMaxBytes = 600 * 1024

/** A refusal hides what the rest of its batch would write, so that batch is halved. */
const probeAll = Effect.fnUntraced(function* <A, E>(
  items: Stream.Stream<A, E>,
  note: (write: TriggerWrite) => void,
  toEdit: (batch: ReadonlyArray<A>) => BulkEdit
) {
  const { call } = yield* Client
  const probe = Effect.fnUntraced(function* (group: ReadonlyArray<A>) {
    const batches = [group]
    for (const batch of batches) {
      const edit = Packed.encode(toEdit(batch) as Value)
      if (batch.length === 1 || edit.length < requestMaxBytes) {
        const request = { edit, mode: "probe", spared: [] } as const
        const { outcome, written } = yield* call(RestoreDocuments, request, { timeout: "1 minute" })
        written.forEach(note)
        if (batch.length === 1 || Result.isSuccess(outcome)) continue
      }
      batches.push(...Arr.split(batch, 2))
    }
  })
  yield* Stream.runForEach(Stream.grouped(items, batchMax), probe)
})

/** The triggers can keep a document right only if it exists, and nothing else in it is to be restored. */
const withoutDerived = Effect.fnUntraced(function* (
  upgrade: Upgrading.Upgrade,
  changes: Plan.Changes,
  derived: Derived
) {
  if (derived.size === 0) return changes
  const { missing, remove, source } = changes
  const conflicts = [...derived.keys()].filter((id) => missing.has(id) || remove.has(id))
  const documents = Stream.filter(source.documents, ({ _id }) => derived.has(_id))
  yield* Plan.forEachWithCurrent({ upgrade }, source.name, documents, (document, current) => {
    const { fields } = derived.get(document._id)!
    if (changedFields(document, current ?? {}).some((field) => !fields.includes(field)))
      conflicts.push(document._id)
  })
  for (const id of conflicts)
    return yield* failCommand(
      `triggers derive "${id}" of ${source.name} from changes in ${derived.get(id)!.cause} that would stay, so nothing was restored; restore those too (with --drop for newer documents), leave that document out with --filter, or restore its other fields with --field`
    )
  const replace = new Set([...changes.replace].filter((id) => !derived.has(id)))
  const same = new Set([...changes.same].filter((id) => !derived.has(id)))
  const changed = new Set([...changes.changed, ...derived.keys()])
  return { ...changes, changed, replace, same, count: missing.size + replace.size + remove.size }
})

/** The collections in which the backup has what triggers would add. A new id differs in each run, so it tells nothing. */
const findSealed = (part: Part, references: ReadonlyArray<ReferenceInfo>) => {
  const sealed = new Set(
    part.flatMap(({ missing, source }) => (missing.size > 0 ? source.name : []))
  )
  for (const name of sealed)
    for (const { from, onDelete, to } of references)
      if (to === name && onDelete === "cascade") sealed.add(from)
  for (const { count, newer, remove, same, source } of part)
    if (count + same.size > 0 && newer.size === remove.size) sealed.add(source.name)
  return sealed
}

/** Returns a client that probes each batch, and then sends it with the documents that its triggers must not write. */
const sparing = (client: Tool, part: Part, sealed: ReadonlySet<string>): Tool => {
  const placesFor = ({ collection, fields, id, isDeleted }: TriggerWrite): Array<Place> => {
    if (id === undefined) return sealed.has(collection) ? [{ collection }] : []
    const isRestored = Plan.restores(part, collection, id)
    const isBelow = part.some(({ below, source }) => source.name === collection && below.has(id))
    // A trigger that deletes documents may add them again under other ids.
    if (isDeleted && fields.length > 0 && (isRestored || isBelow))
      return [{ collection, id }, { collection }]
    return isRestored ? [{ collection, id }] : []
  }
  const edit = Effect.fnUntraced(function* (
    { isDryRun, ...request }: (typeof EditDocuments.payloadSchema)["Type"],
    options: Parameters<Tool["call"]>[2]
  ) {
    const places = new Map<string, Place>()
    const send = (mode: "real" | "dry" | "probe") =>
      client.call(RestoreDocuments, { ...request, mode, spared: [...places.values()] }, options)
    // A trigger may have failed at a write that is now skipped, and go on to others.
    for (let known = -1; known < places.size;) {
      known = places.size
      for (const place of (yield* send("probe")).written.flatMap(placesFor))
        places.set(JSON.stringify(place), place)
    }
    return yield* Effect.fromResult((yield* send(isDryRun ? "dry" : "real")).outcome)
  })
  const call: Tool["call"] = (service, payload, options) =>
    service._tag === EditDocuments._tag
      ? (edit(payload as never, options) as never)
      : client.call(service, payload, options)
  return { ...client, call }
}
