/** An application with files, which neither keeps nor deletes one. */
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import {
  asSystem,
  Collection,
  db,
  DocumentNotFound,
  Mutation,
  Query,
  StoredFile,
  Upload,
  User
} from "../core/src/index.ts"

const { Array, optionalKey, String, Struct } = Schema
export class Me extends User.make("Me", Struct({ id: String })) {}
const Album = Struct({ _id: String, cover: optionalKey(StoredFile), photos: Array(StoredFile) })
export class Albums extends Collection.make("albums", {
  document: Struct({
    ...Album.fields,
    notes: optionalKey(Array(String)),
    until: optionalKey(Schema.Date)
  }),
  expires: "until",
  open: true
}) {}

const error = DocumentNotFound.annotate({ httpApiStatus: 404 })
const takes = <F extends Schema.Struct.Fields>(fields: F) => ({
  user: Me,
  payload: Struct(fields),
  error
})
export class Send extends Upload.make("Send", {
  http: "POST /files",
  user: Me,
  error: String,
  bytesMax: 500_000
}) {}
export class Save extends Mutation.make("Save", takes(Album.fields)) {}
export class Push extends Mutation.make("Push", takes({ id: String, file: StoredFile })) {}
export class Note extends Mutation.make(
  "Note",
  takes({ note: Schema.Union([String, StoredFile]) })
) {}
export class Copy extends Mutation.make("Copy", takes({ id: String, to: String })) {}
export class Found extends Mutation.make(
  "Found",
  takes({ file: StoredFile, from: optionalKey(String), isSystem: optionalKey(Schema.Boolean) })
) {}
export class Clear extends Mutation.make("Clear", takes({ ids: Array(String) })) {}
export class Cover extends Query.make("Cover", {
  http: "GET /covers/:id",
  ...takes({ id: String }),
  success: Schema.Option(StoredFile)
}) {}
export const Api = RpcGroup.make(Send, Save, Push, Note, Copy, Clear, Cover, Found)

export const handlers = Layer.mergeAll(
  Send.toLayer(function* ({ file }) {
    const bans = yield* db(Albums).count({ _id: `ban ${(yield* Me).id.slice(0, 9)}` })
    if (file.type === "text/csv") yield* Effect.fail("refused")
    return bans === 0
  }),
  Save.toLayer((album) => db(Albums).replace(album, { upsert: true })),
  Push.toLayer(({ file, id }) => db(Albums).update(id, { push: { photos: file } })),
  Note.toLayer(({ note }) =>
    Effect.asVoid(
      db(Albums).add({ photos: [], notes: [typeof note === "string" ? note : note.fileId] })
    )
  ),
  Copy.toLayer(function* ({ id, to }) {
    const { photos } = yield* db(Albums).getOrFail(id)
    yield* db(Albums).updateAll({ _id: to }, { set: { photos } }, { upsert: true })
  }),
  Found.toLayer(function* ({ file, from, isSystem }) {
    const read = db(Albums).get(from ?? "none")
    yield* isSystem ? asSystem(read) : read
    yield* asSystem(db(Albums).add({ photos: [file] }))
  }),
  Clear.toLayer(({ ids }) => Effect.asVoid(db(Albums).deleteAll({ _id: { $in: ids } }))),
  Cover.toLayer(function* ({ id }) {
    const { cover } = yield* db(Albums).getOrFail(id)
    return Option.fromUndefinedOr(cover)
  })
)

export const fileOf = (text: string, type = "text/plain") => ({
  name: text,
  type,
  bytes: Stream.make(new TextEncoder().encode(text))
})
