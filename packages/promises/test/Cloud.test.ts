import {
  Collection,
  DocumentDecodeError,
  DuplicateKey,
  InvalidDocument,
  CloudNode,
  type CloudNodeOptions,
  NotAuthorized,
  ServiceError
} from "@distri/core"
import { TestCloud } from "@distri/simulation"
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Layer, Schema } from "effect"
import { getEventListeners } from "node:events"
import { type CloudTransaction, connect } from "../src/index.ts"
import * as App from "./support.ts"
import {
  Add,
  Count,
  Counters,
  Hold,
  Length,
  Me,
  Mine,
  Save,
  Sum,
  TooMuch,
  Where
} from "./support.ts"

describe("calls", () => {
  it("[PR1] resolves with the result, and rejects with the typed error itself", async () => {
    await using cloud = await start()
    const ada = cloud.as(Me, { id: "ada" })
    assert.strictEqual(await ada.call(Add, { by: 2 }), "ada")
    assert.strictEqual(await ada.call(Mine), 2)
    assert.strictEqual(await ada.as(Me, { id: "bob" }).call(Mine), 0)
    assert.instanceOf(await failure(ada.call(Add, { by: 10 })), TooMuch)
    assert.instanceOf(await failure(cloud.call(Mine)), NotAuthorized)
    assert.instanceOf(await failure(collect(cloud.stream(Count, 2))), TooMuch)
    // @ts-expect-error the payload is missing
    await failure(ada.call(Add))
  })

  it("passes on the key and the headers, and refuses any other option", async () => {
    await using cloud = await start()
    const ada = cloud.as(Me, { id: "ada" })
    for (const _ of [1, 2]) await ada.call(Add, { by: 1 }, { idempotencyKey: "once" })
    assert.strictEqual(await ada.call(Mine, undefined, { signal: undefined }), 1)
    assert.strictEqual(
      await ada.call(Where, undefined, { headers: { "X-Tenant": "acme" } }),
      "acme"
    )
    for (const [options, words] of [
      [{ user: { id: "ada" } }, "cloud.as(Me, user)"],
      [{ headers: new Headers() }, "a plain object"],
      [{ signal: new AbortController() }, "must be an AbortSignal"]
    ] as const)
      assert.include(`${await failure(cloud.call(Where, undefined, options as never))}`, words)
  })

  it("calls by name, with JSON or bytes", async () => {
    await using cloud = await start()
    const ada = cloud.as(Me, { id: "ada" })
    assert.strictEqual(await ada.call("Add", { by: 3 }), "ada")
    assert.strictEqual(await ada.call("Mine"), 3)
    assert.strictEqual(text(await ada.sendData(new Uint8Array(), "Mine")), "3")
    assert.strictEqual(text(await ada.sendData([new Uint8Array(2)], "Length")), "2")
    for await (const item of cloud.stream("Count", 1)) if (item === 1) break
    const error = await failure(ada.call("Add", { by: 10 }))
    assert.deepStrictEqual(error instanceof ServiceError && error.error, {
      _tag: "TooMuch",
      by: 10
    })
  })

  it("uploads any iterable, and rejects with what it throws", async () => {
    await using cloud = await start()
    assert.strictEqual(await cloud.call(Sum, { start: 10, numbers: [1, 2] }), 13)
    assert.strictEqual(await cloud.call(Length, new Blob(["four"]).stream()), 4)
    const broken = new Error("the disk is gone")
    const numbers = (async function* () {
      yield 1
      throw broken
    })()
    assert.strictEqual(await failure(cloud.call(Sum, { start: 0, numbers })), broken)
    assert.include(`${await failure(cloud.call(Length, new Uint8Array(1) as never))}`, "an array")
  })

  it("uploads a File, or a file whose bytes are an iterable", async () => {
    await using cloud = await start()
    const file = new File(["four"], "a.txt")
    assert.strictEqual(await cloud.call(Save, { file }), "a.txt: four")
    const streamed = { name: "b.txt", type: "", bytes: file.stream() }
    assert.strictEqual(await cloud.call(Save, { file: streamed }), "b.txt: four")
    const whole = { ...streamed, bytes: Buffer.from("five") }
    assert.strictEqual(await cloud.call(Save, { file: whole }), "b.txt: five")
  })

  it("follows a query", async () => {
    await using cloud = await start()
    const ada = cloud.as(Me, { id: "ada" })
    const seen = []
    for await (const { value } of ada.live(Mine)) {
      if (seen.push(value) === 3) break
      await ada.call(Add, { by: 1 })
    }
    assert.deepStrictEqual(seen, [0, 1, 2])
  })
})

describe("[PR2] the handler is interrupted", () => {
  it("by break", async () => {
    await using cloud = await start()
    for await (const _ of cloud.stream(Count, 0)) {
      await cloud.started()
      break
    }
    await cloud.stopped()
  })

  it("by return, while the loop waits for an item", async () => {
    await using cloud = await start()
    const { signal } = new AbortController()
    const items = cloud.stream(Count, 0, { signal })[Symbol.asyncIterator]()
    await Promise.all([items.next(), cloud.started()])
    const waiting = items.next()
    await items.return!()
    assert.isTrue((await waiting).done)
    await cloud.stopped()
    await failure(collect(cloud.stream(Count, 1, { signal })))
    await cloud.call(Where, undefined, { signal })
    assert.isEmpty(getEventListeners(signal, "abort"))
  })

  it.each(["call", "stream"])("by the signal of a %s, which throws its reason", async (kind) => {
    await using cloud = await start()
    const controller = new AbortController()
    const { signal } = controller
    const error = failure(
      kind === "call"
        ? cloud.call(Hold, undefined, { signal })
        : collect(cloud.stream(Count, 0, { signal }))
    )
    await cloud.started()
    controller.abort("enough")
    assert.strictEqual(await error, "enough")
    await cloud.stopped()
    const counters = cloud.collection(Counters)
    await counters.create()
    assert.strictEqual(await failure(counters.add({ count: 1 }, { signal })), "enough")
    assert.strictEqual(await counters.count(), 0)
  })
})

it("[PR3] close ends endless loops, and rejects all else", async () => {
  const cloud = await start()
  const live = collect(cloud.as(Me, { id: "ada" }).live(Mine))
  const errors = [failure(cloud.call(Hold)), failure(collect(cloud.stream(Count, 0)))]
  await cloud.started()
  await Promise.all([cloud.close(), cloud.close(), live])
  for (const error of [...errors, failure(cloud.call(Where))])
    assert.include(`${await error}`, "the client is closed")
})

describe("the database", () => {
  it("[PR1] returns plain values", async () => {
    await using cloud = await start()
    const counters = cloud.collection(Counters)
    await counters.create()
    await counters.addAll(["a", "b"].map((_id) => ({ _id, count: 1 })))
    const { signal } = new AbortController()
    const changed = await counters.update(
      "a",
      { inc: { count: 1 } },
      { returning: "after", signal }
    )
    assert.strictEqual(changed.document?.count, 2)
    assert.strictEqual((await counters.get("a", { signal }))?.document.count, 2)
    assert.isUndefined(await counters.get("c"))
    assert.isUndefined(await counters.findOneAndDelete({ count: 7 }))
    assert.isUndefined(await cloud.documents.get("counters", "c"))
    assert.instanceOf(await failure(counters.add({ _id: "a", count: 0 })), DuplicateKey)
    assert.lengthOf(await collect(counters.stream({}, { limit: 1, signal })), 2)
    assert.strictEqual((await collect(counters.migrate())).at(-1)?.scanned, 2)
    expectTypeOf((await counters.read({}, { total: true })).total).toEqualTypeOf<number>()
    expectTypeOf(await counters.distinct("count")).toEqualTypeOf<ReadonlyArray<number>>()
    const { groups } = await counters.aggregate({ fields: { sum: { $sum: "count" } } })
    assert.strictEqual(groups[0]?.sum, 3)
    for (const stats of (await cloud.collectStats()).values()) assert.property(stats, "address")
    // @ts-expect-error no such field
    await failure(counters.update("a", { inc: { cuont: 1 } }, { timout: 1 }))
  })

  it("watches, and reports documents that do not fit", async () => {
    await using cloud = await start()
    const counters = cloud.collection(Counters)
    await counters.create()
    for await (const { kind } of counters.watch())
      if (kind === "ready") await counters.add({ count: 1 })
      else break
    const document = Schema.Struct({ _id: Schema.String, name: Schema.String })
    const errors: Array<unknown> = []
    await cloud
      .collection(Collection.make("counters", { document }))
      .read({}, { onUndecodable: (error) => errors.push(error) })
    assert.instanceOf(errors[0], DocumentDecodeError)
  })

  it("[PR4] runs a transaction again after a conflict", async () => {
    await using cloud = await start()
    await cloud.collection(Counters).create()
    const increment = () =>
      cloud.transaction(async (tx) => {
        const counters = tx.collection(Counters)
        const count = ((await counters.get("a"))?.count ?? 0) + 1
        await counters.replace({ _id: "a", count }, { upsert: true })
        return count
      })
    assert.sameMembers(await Promise.all([increment(), increment(), increment()]), [1, 2, 3])
  })

  it("[PR4] writes nothing if the function or one of its steps fails", async () => {
    await using cloud = await start()
    await cloud.collection(Counters).create()
    const thrown = new Error("no")
    let hasEnded = Promise.resolve<unknown>(undefined)
    const after = (last: (counters: ReturnType<typeof countersOf>) => unknown) =>
      failure(
        cloud.transaction(async (tx) => {
          await countersOf(tx).add({ _id: "a", count: 1 })
          await last(countersOf(tx))
        })
      )
    assert.strictEqual(await after(() => Promise.reject(thrown)), thrown)
    assert.instanceOf(await after(({ add }) => void add({ count: 0.5 })), InvalidDocument)
    const duplicate = await after(async ({ add, count }) => {
      await add({ _id: "a", count: 2 })
      await (hasEnded = failure(count()))
    })
    assert.instanceOf(duplicate, DuplicateKey)
    assert.include(`${await hasEnded}`, "the transaction has ended")
    assert.strictEqual(await cloud.collection(Counters).count(), 0)
  })
})

it.each([
  [{}, "only Node.js connects to nodes"],
  [{ url: "http://127.0.0.1:1", key: "k" }, "both key and url"],
  [{ token: "t" }, "its url too"],
  [{ url: "127.0.0.1" }, "not the URL of a gateway"],
  [{ seed: [] }, `did you mean "seeds"`]
])("connect refuses %o", async (options, words) => {
  assert.include(`${await failure(connect(options as never))}`, words)
})

const start = async () => {
  const { layer, ...probes } = App.makeHandlers()
  const node = (options: CloudNodeOptions) =>
    Layer.provide(CloudNode.layer(App.Api, { ...options, database: () => true }), layer)
  return { ...(await connect({ layer: TestCloud.layer(node) })), ...probes }
}

const countersOf = (tx: CloudTransaction) => tx.collection(Counters)

const failure = (promise: Promise<unknown>) =>
  promise.then(
    () => assert.fail("it has not failed"),
    (error: unknown) => error
  )

const collect = async <A>(items: AsyncIterable<A>) => {
  const all = []
  for await (const item of items) all.push(item)
  return all
}

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes)
