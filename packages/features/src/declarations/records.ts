/**
 * Stores, for each listed collection, the releases that may be running, oldest first. The records are a stored format.
 *
 * They tell a restart from a deploy, and what a release has declared from what an operator has added.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Rpc from "effect/rpc/Rpc"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { equals } from "@distri/store/value/Compare"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { Any } from "@distri/database/collection/schema/Definition"
import { declaredLinks, type Link } from "@distri/database/node/referenceRecords"
import type { References } from "@distri/database/node/references/references"
import { declarationsCollection as collection } from "@distri/database/node/replica/systemCollections"
import type { Declaration } from "@distri/database/node/pure/Declarations"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import type { Host } from "@distri/functions/Host"
import { stepOf } from "@distri/database/collection/schema/Step"
import * as Shape from "@distri/rpc/codec/Shape"

export type Release = Declaration & {
  readonly id: string
  /** The fingerprint of its schema and upgrades. */
  readonly schema: string
  /** The references to the collection, if it has any. */
  readonly links?: ReadonlyArray<Link>
  /** The stored documents matched it, and its restrictions have come into force. Its nodes can always restart. */
  readonly isAdmitted: boolean
  /** Its nodes have stopped, but may return. Meanwhile its expiry deletes nothing. */
  readonly isPaused?: boolean
}

/** Stands for the nodes of Distri 0.6.0, which neither record nor tell what they declare. */
export const unrecordedId = ""

export const declarationOf = (source: Declaration): Declaration => ({
  indexes: source.indexes.map(({ keys, name, unique }) => ({ name, keys, unique: !!unique })),
  ...pickDefined(source, ["expires", "documentsMax", "bytesMax"])
})

const identifier = memoize((references: References) =>
  memoize((definition: Any) => {
    // A recursive schema that makes new parts without end has no fingerprint.
    const schema = Result.getOrElse(
      Result.try(() => fingerprintOf(definition)),
      () => "recursive"
    )
    const links = declaredLinks(references, definition.collection)
    const text = JSON.stringify([
      definition.collection,
      schema,
      declarationOf(definition),
      ...links
    ])
    return { id: Fingerprint.of(text).toString(36), schema, ...(links.length > 0 && { links }) }
  })
)

export const identify = ({ references }: Pick<Host, "references">, definition: Any) =>
  identifier(references)(definition)

/** Every node has these records in memory, also with an engine. */
const recordIn = ({ collections }: State, name: string) => {
  const records = Tree.get(collections, collection)
  return records && Tree.get(records.documents, name)
}

export const releasesIn = (state: State, { collection: name }: Any): ReadonlyArray<Release> =>
  (recordIn(state, name)?.document["releases"] ?? []) as ReadonlyArray<Release>

export const isAdmitted = (host: Host, definition: Any, state = host.current()): boolean =>
  releasesIn(state, definition).some(
    (each) => each.id === identify(host, definition).id && each.isAdmitted
  )

const lostRace = ["CollectionExists", "DuplicateKey", "RevisionMismatch"]

const write = (host: Host, operation: Parameters<Host["write"]>[0]) =>
  Effect.catchIf(
    Effect.as(host.write(operation), true),
    (error: WriteError) =>
      lostRace.includes((error._tag === "BatchRefused" ? error.reason : error)._tag),
    () => Effect.succeed(false)
  )

export const createRecords = (host: Host) =>
  Effect.suspend(() =>
    Tree.get(host.current().collections, collection)
      ? Effect.void
      : write(host, { _tag: "CreateCollection", collection })
  )

/** Calls `change` again if another node has written the record first. */
export const update = Effect.fnUntraced(function* (
  host: Host,
  definition: Any,
  change: (releases: ReadonlyArray<Release>) => ReadonlyArray<Release>
) {
  const { collection: id } = definition
  for (;;) {
    const state = yield* host.latest
    const [before, ifRev] = [releasesIn(state, definition), recordIn(state, id)?.rev]
    const document = { _id: id, releases: change(before) }
    if (equals(document.releases, before)) return
    const isWritten = yield* write(
      host,
      ifRev === undefined
        ? { _tag: "AddDocument", collection, document }
        : { _tag: "UpdateDocument", collection, id, ifRev, replace: document }
    )
    if (isWritten) return
  }
})

/** Adds a release. One that is admitted stays so. */
export const withRelease = (releases: ReadonlyArray<Release>, own: Release) =>
  releases.some(({ id }) => id === own.id)
    ? releases.map((each) => (each.id === own.id && !each.isAdmitted ? own : each))
    : [...releases, own]

/** A corrected upgrade counts as another schema. */
export const fingerprintOf = memoize(({ collection, document, upgrades = [] }: Any): string => {
  const shape = Shape.of(Rpc.make(collection, { success: document }) as never)
  const sources = upgrades.map((upgrade) => String(stepOf(upgrade)?.convert ?? upgrade))
  return Fingerprint.of(JSON.stringify([collection, shape.types, sources])).toString(36)
})
