/** Ordinary mistakes, as patches of the examples. The list was written before the checker, and keeps its misses. */
import type { Patch } from "../../../harness/mutants/patch.ts"

export interface Bug {
  readonly name: string
  readonly example: "chat" | "conduit" | "orders"
  readonly patches: ReadonlyArray<Patch>
  /** The body of a query that returns true. It sees `db`, `Client`, `Effect`, and the exports of `modules`. */
  readonly invariant?: string
}

export const modules = {
  chat: ["api.ts", "model.ts"],
  conduit: ["model.ts"],
  orders: ["shop.ts"]
}

export const bugs: ReadonlyArray<Bug> = [
  {
    name: "lost-update",
    example: "chat",
    patches: [
      ["api.ts", "Query, User }", "Query, Service, User }"],
      ["api.ts", 'Mutation.make("Post"', 'Service.make("Post"'],
      ["handlers.ts", "{ db }", "{ Collection, Database, db }"],
      [
        "handlers.ts",
        `Post.toLayer(function* ({ room, text }) {
  const { person } = yield* mySeat({ room })
  const { messages } = yield* db(Rooms).getOrFail(room)
  const number = messages + 1
  yield* db(Rooms).update(room, { set: { messages: number } })
  yield* db(Messages).add({ room, number, author: person, text })
  yield* db(People).update(person, { inc: { posts: 1 } })
  return number
})`,
        `Post.toLayer(Effect.fnUntraced(function* ({ room, text }) {
  const [{ id: person }, { documents }] = [yield* Me, yield* Database]
  const of = (collection) => Collection.over(documents, collection)
  if (Option.isNone(yield* of(Seats).get(room + "/" + person))) return yield* new NotInRoom()
  const number = Option.getOrThrow(yield* of(Rooms).get(room)).document.messages + 1
  yield* of(Rooms).update(room, { set: { messages: number } })
  yield* of(Messages).add({ room, number, author: person, text })
  yield* of(People).update(person, { inc: { posts: 1 } })
  return number
}, Effect.retry({ while: (error) => error._tag !== "NotInRoom" })))`
      ]
    ],
    invariant: `
      const all = yield* db(Messages).find({})
      return new Set(all.map(({ number, room }) => room + "/" + number)).size === all.length`
  },
  {
    name: "missing-guard",
    example: "chat",
    patches: [["handlers.ts", "Feed.toLayer(mySeat, ", "Feed.toLayer("]],
    invariant: `
      const read = (yield* Client).call(Feed, { room: "red" }).pipe(Me.as({ id: "a stranger" }))
      return yield* Effect.isFailure(read)`
  },
  {
    name: "uncaught-duplicate",
    example: "chat",
    patches: [["handlers.ts", '.pipe(Effect.catchTag("DuplicateKey", () => new NameInUse()))', ""]]
  },
  {
    name: "stale-cache",
    example: "chat",
    patches: [
      ["handlers.ts", "export const feed = ", "const names = new Map()\nexport const feed = "],
      [
        "handlers.ts",
        "const { name } = yield* db(People).getOrFail(author)",
        `if (!names.has(author)) names.set(author, (yield* db(People).getOrFail(author)).name)
    const name = names.get(author)`
      ]
    ]
  },
  {
    name: "wrong-repeat",
    example: "orders",
    patches: [["shop.ts", 'repeat: "keyed"', 'repeat: "read"']]
  },
  {
    name: "step-outside-activity",
    example: "orders",
    patches: [["Fulfil.ts", 'pay("paid", id)', 'record("paid", id)']],
    invariant: `
      const paid = yield* db(Ledger).find({ filter: { step: "paid" } })
      return new Set(paid.map(({ order }) => order)).size === paid.length`
  },
  {
    name: "endless-workflow",
    example: "orders",
    patches: [
      ["Fulfil.ts", "DurableClock, Workflow }", "DurableDeferred, Workflow }"],
      [
        "Fulfil.ts",
        'DurableClock.sleep({ name: "hold", duration: "500 millis", inMemoryThreshold: 0 })',
        'DurableDeferred.await(DurableDeferred.make("new card"))'
      ]
    ]
  },
  {
    name: "drifting-counter",
    example: "conduit",
    patches: [
      [
        "articles.ts",
        `    yield* db(Articles).update(article, { inc: { favoritesCount: isOn ? 1 : -1 } })
  }`,
        `  }
  yield* db(Articles).update(article, { inc: { favoritesCount: isOn ? 1 : -1 } })`
      ]
    ],
    invariant: `
      for (const { _id, favoritesCount } of yield* db(Articles).find({}))
        if (favoritesCount !== (yield* db(Favorites).count({ article: _id }))) return false
      return true`
  },
  {
    name: "forgotten-cascade",
    example: "conduit",
    patches: [
      [
        "model.ts",
        `"createdAt"] }],\n  references: { article: { to: Articles, onDelete: "cascade" } },`,
        `"createdAt"] }],`
      ]
    ],
    invariant: `
      const rows = [...(yield* db(Comments).find({})), ...(yield* db(Favorites).find({}))]
      for (const { article } of rows)
        if ((yield* db(Articles).count({ _id: article })) === 0) return false
      return true`
  },
  {
    name: "unfit-document",
    example: "conduit",
    patches: [
      [
        "users.ts",
        "db(Follows).replace(\n    { _id: `${follower}/${followee}`, follower, followee },",
        "db(Follows).update(\n    `${follower}/${followee}`,\n    { set: { follower } },"
      ]
    ]
  }
]
