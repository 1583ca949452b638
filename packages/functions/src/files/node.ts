/** Gives a node with a storage its `FileHost`. Until the cloud has a file, that starts no fiber. */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import { constVoid } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "@distri/database/collection/schema/Definition"
import { create } from "@distri/database/collection/createCollection"
import { Database } from "@distri/database/node/Database"
import {
  type FileRecord,
  FileRecords,
  freeNow,
  Holds,
  KeepFreeMs,
  updateRecord
} from "@distri/database/node/files/fileRecords"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import {
  FileNotFound,
  isStoredFile,
  StorageUnavailable
} from "@distri/database/protocol/StoredFile"
import { Halt } from "@distri/rpc/base/Halt"
import { type Callers, judgeCaller, PeerIdentity } from "@distri/rpc/request/Access"
import { deny } from "@distri/rpc/request/denial"
import { baseName, slices, type StreamedFile } from "@distri/rpc/service/files"
import type * as Service from "@distri/rpc/service/Service"
import { NodeStorage } from "@distri/database/protocol/storage/NodeStorage"
import { isNotFound, StorageError } from "@distri/database/protocol/storage/StorageError"
import { declaresFiles } from "../declaresFiles.ts"
import { FileHost } from "../FileHost.ts"
import * as Access from "./access.ts"
import { ReadFile } from "./ReadFile.ts"
import { keyOf, sweep } from "./sweep.ts"

export const areUsedBy = (
  services: Iterable<Service.Any>,
  collections: ReadonlyArray<Any> = []
): boolean =>
  [collections]
    .flat()
    .map((each) => declaresFiles(Object(each)))
    .includes(true) ||
  Array.from(services).some(({ successSchema }) => isStoredFile(successSchema.ast))

const make = Effect.gen(function* () {
  const { guard } = yield* Halt
  const fork = yield* FiberSet.makeRuntime<Effect.Services<typeof sweep>>()
  let isInUse = false
  const { host } = yield* Database
  host!.onState(({ collections }) => {
    if (isInUse || Tree.get(collections, Holds.collection) === undefined) return
    isInUse = true
    fork(guard(sweep))
  })
  return FileHost.of({ put: yield* makePut, ...(yield* makeRead) })
})

/** `database`: the option of the node. */
export const layer = (database: Callers | undefined) =>
  Layer.provideMerge(
    ReadFile.toLayer(({ fileId, ...range }) =>
      Effect.andThen(checkGateway(database), FileHost).pipe(
        Effect.map(({ read }) => read(fileId, range)),
        Stream.unwrap,
        Stream.map(slices),
        Stream.flattenIterable
      )
    ),
    Layer.effect(FileHost, make)
  )

/** Whoever may name any user, or read any document, could get any file anyway (FI17). */
const checkGateway = Effect.fnUntraced(function* (database: Callers | undefined) {
  const identity = yield* PeerIdentity
  const { protectsFiles, trusted } = (yield* RawDatabase).host!.gate.options
  if (identity._tag !== "Client" || !protectsFiles || trusted.has(identity.name)) return
  if (typeof database === "function" && !judgeCaller(database, { identity }, constVoid)) return
  yield* deny(
    "this key may not read files by their id; list its name in the option trust of a user"
  )
})

/** Of a name or a type. The end of a name has its extension. */
const lengthMax = 255

const makePut = Effect.gen(function* () {
  const [database, storage] = [yield* Database, yield* NodeStorage]
  const random = yield* SecureRandom.SecureRandom
  // A put has long ended when the sweeper takes its record.
  const duration = (yield* KeepFreeMs) / 2
  const write = (id: string, changes: Parameters<typeof updateRecord>[1]) =>
    database.documents.execute(updateRecord(id, { ...changes, ...freeNow }))

  return Effect.fnUntraced(function* <E, R>(file: StreamedFile<E, R>, owner?: string) {
    const fileId = `distri-${yield* random.uuidV4()}`
    const name = baseName(file.name.slice(-lengthMax))
    const type = file.type.slice(0, lengthMax).replaceAll(/[^ -~]/g, "")
    yield* Effect.mapError(begin(database, fileId, pickDefined({ type, owner })), ofDatabase)
    let size = 0
    const counted = Stream.map(file.bytes, (chunk) => ((size += chunk.length), chunk))
    yield* storage.put(keyOf(fileId), counted).pipe(
      Effect.catchIf((error) => error instanceof StorageError, ofStorage),
      Effect.timeoutOrElse({ duration, orElse: tooSlow })
    )
    yield* write(fileId, { if: { state: "uploading" }, set: { state: "stored", size } }).pipe(
      // This process was paused for so long that the sweeper came before the bytes.
      Effect.catchTag(["ConditionFailed", "DocumentNotFound"], () =>
        Effect.andThen(write(fileId, { upsert: true, set: { state: "condemned", type } }), tooSlow)
      ),
      Effect.mapError(ofDatabase)
    )
    return { fileId, name, type, size }
  })
})

const begin = Effect.fnUntraced(function* (
  { documents, host }: Database["Service"],
  id: string,
  fields: {}
) {
  const { collections } = host!.current()
  for (const each of [FileRecords, Holds])
    if (Tree.get(collections, each.collection) === undefined) yield* create(documents, each)
  // No upsert, which a full database would accept.
  const document = { ...fields, _id: id, state: "uploading" }
  const add = { _tag: "AddDocument", collection: FileRecords.collection, document } as const
  yield* documents.execute({ _tag: "Batch", operations: [add, updateRecord(id, freeNow)] })
})

const makeRead = Effect.gen(function* () {
  const [database, storage] = [yield* RawDatabase, yield* NodeStorage]
  const { protectsFiles } = database.host!.gate.options
  const recordOf = Effect.fnUntraced(function* (fileId: string) {
    const record = yield* Effect.mapError(Access.recordOf(database, fileId), ofDatabase)
    return record?.state === "stored" ? record : yield* new FileNotFound()
  })
  const bytesOf = ({ _id: fileId, size = 0 }: FileRecord, range?: Range) => {
    const { end = size, start = 0 } = range ?? {}
    if (end > size) return Stream.fail(new FileNotFound())
    if (start >= end) return Stream.empty
    let missing = end - start
    const lost = Effect.andThen(
      Effect.logError(
        `${keyOf(fileId)} is missing in the storage, or is not ${size} bytes long; put a copy there`
      ),
      Effect.failSync(() => new FileNotFound())
    )
    return storage.get(keyOf(fileId), range).pipe(
      Stream.map((chunk) => ((missing -= chunk.length), chunk)),
      Stream.catch((error) =>
        isNotFound(error) ? Stream.empty : Stream.fromEffect(ofStorage(error))
      ),
      Stream.onEnd(Effect.suspend(() => (missing === 0 ? Effect.void : lost)))
    )
  }
  const read: FileHost["Service"]["read"] = (fileId, range) =>
    Stream.unwrap(Effect.map(recordOf(fileId), (record) => bytesOf(record, range)))
  const open: FileHost["Service"]["open"] = Effect.fnUntraced(function* ({ fileId, size, type }) {
    const record = yield* recordOf(fileId)
    if (record.size !== size || record.type !== type) return yield* Effect.die(new Error(madeUp))
    if (protectsFiles) yield* Effect.mapError(Access.checkReader(database, record), ofDatabase)
    return bytesOf(record)
  }, Stream.unwrap)
  return { open, read }
})

type Range = Parameters<FileHost["Service"]["read"]>[1]

/** An id alone is only a text, which no check of a payload takes for a file. */
const madeUp =
  "Files.read got a file whose size or type is not the stored one; pass a StoredFile unchanged, and make none from an id"

const tooSlow = () => new StorageUnavailable({ message: "the upload has taken over 12 hours" })

const ofDatabase = ({ message }: { readonly message: string }) =>
  new StorageUnavailable({ message })

/** The cause names a bucket or a path, which a caller must not learn. */
const ofStorage = ({ message }: StorageError) =>
  Effect.andThen(
    Effect.logWarning(`a file cannot be stored or read: ${message}`),
    new StorageUnavailable({
      message: "the storage of files is unavailable; try again later. The node's log has the cause"
    })
  )
