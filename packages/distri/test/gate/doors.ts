/** Every way to a document. A door tries to read or change one, and has reached it if its result or the database shows that. */
import { Client, Collection, Database, db, Query, User } from "@distri/core"
import { ClusterDistri } from "@distri/cluster"
import { TakeBackup } from "@distri/features/backup/BackupService"
import { Execute, GetDocument } from "@distri/database/protocol/DocumentServices"
import { Effect, Schema, Stream } from "effect"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({ _id: Schema.String, org: Schema.String, text: Schema.String })
}) {}

export class Show extends Query.make("Show", {
  user: Me.optional,
  payload: Schema.String,
  success: Schema.Array(Schema.String)
}) {}

export interface Target {
  readonly _id: string
  readonly org: string
}

/**
 * - `read`, `write`: by `db`.
 * - `narrowed`: a read through a client or a database, to which rules apply.
 * - `direct`: any other use of those.
 * - `call`: of a query, which acts for the user that the call has.
 */
export type Kind = "read" | "write" | "narrowed" | "direct" | "call"

type Use = (target: Target) => Effect.Effect<unknown, unknown, any>
export interface Door {
  readonly name: string
  readonly kind: Kind
  readonly use: Use
}

/** The text of each target. */
export const secret = "the secret"
/** The id of a document that a door adds. */
export const besideOf = ({ _id }: Target) => `${_id}+`

const doorsOf = (kind: Kind, prefix: string, uses: Record<string, Use>): ReadonlyArray<Door> =>
  Object.entries(uses).map(([name, use]) => ({ name: `${prefix} ${name}`, kind, use }))

const collection = "tickets"
const tickets = db(Tickets)
const set = { set: { text: "changed" } }
const added = (target: Target) => ({ ...target, _id: besideOf(target), text: "" })
const deletion = ({ _id: id }: Target) => ({ _tag: "DeleteDocument", collection, id }) as const
const counted = Effect.map((count: number) => (count > 0 ? secret : ""))
const byText = (_id: string) =>
  ({ filter: { _id }, groupBy: ["text"], fields: { n: { $count: {} } } }) as const

const ofDb = [
  ...doorsOf("read", "db", {
    get: ({ _id }) => tickets.get(_id),
    getOrFail: ({ _id }) => tickets.getOrFail(_id),
    find: ({ _id }) => tickets.find({ filter: { _id } }),
    page: ({ _id }) => tickets.page({ filter: { _id } }),
    count: ({ _id }) => counted(tickets.count({ _id })),
    distinct: ({ _id }) => tickets.distinct("text", { _id }),
    aggregate: ({ _id }) => tickets.aggregate(byText(_id))
  }),
  ...doorsOf("write", "db", {
    add: (target) => tickets.add(added(target)),
    addAll: (target) => tickets.addAll([added(target)]),
    update: ({ _id }) => tickets.update(_id, set),
    updateOne: ({ _id }) => tickets.updateOne({ _id }, set),
    updateAll: ({ _id }) => tickets.updateAll({ _id }, set),
    findOneAndUpdate: ({ _id }) => tickets.findOneAndUpdate({ _id }, set),
    replace: (target) => tickets.replace({ ...target, text: "" }),
    delete: ({ _id }) => tickets.delete(_id),
    deleteOne: ({ _id }) => tickets.deleteOne({ _id }),
    findOneAndDelete: ({ _id }) => tickets.findOneAndDelete({ _id }),
    deleteAll: ({ _id }) => tickets.deleteAll({ _id })
  })
]

const typed = ({ documents }: Client["Service"]) => Collection.over(documents, Tickets)

/** What a client and a database have in common. */
const ofBoth = (name: string, source: Effect.Effect<any, never, any>) => {
  const using =
    (use: (both: Client["Service"], target: Target) => Effect.Effect<unknown, unknown>): Use =>
    (target) =>
      Effect.flatMap(source, (both) => use(both, target))
  const inTransaction = (use: (tx: any, target: Target) => Effect.Effect<unknown, unknown>) =>
    using(({ transaction }, target) => transaction((tx) => use(tx, target)))
  return [
    ...doorsOf("narrowed", name, {
      get: using((both, { _id }) => typed(both).get(_id)),
      read: using((both, { _id }) => typed(both).read({ filter: { _id } })),
      count: using((both, { _id }) => counted(typed(both).count({ _id }))),
      distinct: using((both, { _id }) => typed(both).distinct("text", { _id })),
      aggregate: using((both, { _id }) => typed(both).aggregate(byText(_id)))
    }),
    ...doorsOf("direct", name, {
      explain: using((both, { _id }) =>
        Effect.as(typed(both).explain({ filter: { _id } }), secret)
      ),
      execute: using(({ documents }, target) => documents.execute(deletion(target))),
      batch: using(({ documents }, target) =>
        documents.execute({ _tag: "Batch", operations: [deletion(target)] })
      ),
      addAll: using((both, target) => typed(both).addAll([added(target)])),
      watch: using((both, { _id }) =>
        Stream.runHead(typed(both).watch({ filter: { _id }, from: "start" }))
      ),
      live: using((both, { _id }) => Stream.runHead(typed(both).live({ filter: { _id } }))),
      "tx.collection": inTransaction((tx, { _id }) => tx.collection(Tickets).get(_id)),
      "tx.find": inTransaction((tx, { _id }) => tx.find({ collection, filter: { _id } })),
      "tx.count": inTransaction((tx, { _id }) => counted(tx.count(collection, { _id }))),
      "tx.execute": inTransaction((tx, target) => tx.execute(deletion(target)))
    })
  ]
}

const json = (value: unknown) => new TextEncoder().encode(JSON.stringify(value))
const toText = Effect.map((bytes: Uint8Array) => new TextDecoder().decode(bytes))
const byName = (service: string, data: unknown) =>
  Client.use((client) => toText(client.sendDataWithParams(json(data), service, [collection])))
const begins = (stream: Stream.Stream<unknown, unknown>) =>
  Effect.as(Stream.runHead(stream), secret)

const ofClient = [
  ...doorsOf("narrowed", "client", {
    collection: ({ _id }) => Client.use((client) => client.collection(Tickets).get(_id))
  }),
  ...doorsOf("direct", "client", {
    "call GetDocument": ({ _id: id }) =>
      Client.use(({ call }) => call(GetDocument, { collection, id })),
    "call Execute": (target) =>
      Client.use(({ call }) => call(Execute, { operation: deletion(target) })),
    "stream TakeBackup": () => Client.use(({ stream }) => begins(stream(TakeBackup, {}))),
    "by name Find": ({ _id }) => byName("distri/Find", { filter: { _id } }),
    "by name DeleteDocument": ({ _id }) => byName("DeleteDocument", { _id }),
    "by name Execute": (target) =>
      Client.use((client) => client.sendData(json(deletion(target)), "Execute")),
    "by name TakeBackup": () =>
      Client.use((client) => begins(client.streamData(json({}), TakeBackup._tag)))
  }),
  ...doorsOf("call", "client", {
    query: ({ _id }) => Client.use(({ call }) => call(Show, _id)),
    "live query": ({ _id }) => Client.use(({ live }) => Stream.runHead(live(Show, _id)))
  })
]

const ofDatabase = doorsOf("direct", "database", {
  getAll: ({ _id }) => Database.use(({ getAll }) => getAll(collection, [_id])),
  preview: ({ _id }) =>
    Database.use(({ preview }) =>
      preview(
        {
          write: { _tag: "Batch", operations: [] },
          read: { collection, filter: { _id } }
        },
        "5 seconds"
      )
    ),
  executeForRemoteCaller: (target) =>
    Database.use(({ executeForRemoteCaller }) => executeForRemoteCaller(deletion(target))),
  backup: () => Database.use(({ backup }) => begins(backup)),
  "ClusterDistri.write": (target) => ClusterDistri.write(Effect.succeed(deletion(target)))
})

export const doors: ReadonlyArray<Door> = [
  ...ofDb,
  ...ofBoth("client", Client),
  ...ofBoth("database", Database),
  ...ofClient,
  ...ofDatabase
]
