import { assert, it } from "@effect/vitest"
import { Client, Database } from "@distri/core"
import { Disk } from "@distri/log/storage/Disk"
import { ListPeers, Publish } from "@distri/core/peer/Protocol"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { long } from "../../../harness/tags.ts"
import { DiskImage, Random, SimDisk } from "../../src/index.ts"
import { peerNode } from "./node.ts"
import { fails, granted, join, photo, story } from "./story.ts"

it.effect("[PE11] publishing writes only the differences, and is idempotent", () =>
  story(function* () {
    const { ana, view } = yield* granted(2)
    const all = [photo(), photo("a"), photo("b")]
    assert.deepStrictEqual(yield* ana.publishInfo(all), { changed: ["a", "b"], removed: [] })
    yield* ana.stop
    const again = yield* join("ana")
    assert.deepStrictEqual(yield* again.publishInfo(all), { changed: [], removed: [] })
    const published = yield* again.publishInfo([photo("a", 5)], { keep: (name) => name !== "b" })
    assert.deepStrictEqual(published, { changed: ["a"], removed: ["b"] })
    assert.lengthOf(yield* (yield* Disk).list("ana/own"), 4)
    assert.deepStrictEqual((yield* view).bytes, photo().bytes)
    yield* fails("Conflict", again.cloud(Publish, { edition: 0, put: [], remove: ["a"] }))
  })
)

it.effect("[PE11] a request is deleted only once its resource is withdrawn", () =>
  story(function* () {
    const [ana, ben] = [yield* join("ana"), yield* join("ben")]
    yield* ana.publishInfo([photo("a"), photo("b")])
    for (const name of ["a", "b"]) yield* ben.requestResource(ana.id, name, 1)
    const requested = Effect.map(ana.inboxQueue, (all) => all.map(({ name }) => name))
    const publish = (remove: Array<string>) => ana.cloud(Publish, { edition: 1, put: [], remove })
    const [, isWithdrawn] = yield* Effect.forEach(
      [[], ["a"]],
      (remove) => Effect.isSuccess(publish(remove)),
      { concurrency: 2 }
    )
    assert.sameMembers(yield* requested, isWithdrawn ? ["b"] : ["a", "b"])
    yield* ana.publishInfo([photo("b")])
    assert.deepStrictEqual(yield* requested, ["b"])
  })
)

long(it.effect)(
  "[PE11] wherever the power fails while a peer publishes, each entry of the catalog can be read",
  () =>
    story(function* () {
      const ben = yield* join("ben")
      const image = new DiskImage()
      let left = Infinity
      const fault = () => (--left < 0 ? "Io" : undefined)
      const start = join("ana", { swap: Layer.sync(Disk, () => SimDisk.make(image, { fault })) })
      let ana = yield* start
      for (let steps = 0, isDone = false; !isDone; steps++) {
        yield* ana.publishInfo([photo("a"), photo("b")])
        left = steps
        isDone = yield* Effect.isSuccess(ana.publishInfo([photo("a", 5)]))
        left = Infinity
        yield* ana.stop
        image.crash(new Random(steps, "power"))
        ana = yield* start
        const catalog = yield* Stream.runCollect(ben.fetchCatalog())
        assert.isNotEmpty(catalog)
        for (const { bytes, name } of catalog) {
          yield* ana.grantResource(ben.id, name, 1)
          assert.deepStrictEqual(
            (yield* ben.accessResource(ana.id, name)).bytes,
            photo(name, bytes - 60).bytes
          )
        }
      }
    })
)

long(it.effect)("[PE16] a catalog takes entries up to its limit, and is read page by page", () =>
  story(
    function* () {
      const { ana, ben } = yield* granted(1)
      const all = Array.from({ length: 510 }, (_, at) => photo(String(at), 1))
      yield* ben.publishInfo(all)
      yield* fails("PeerLimitReached", ben.publishInfo([photo()], { keep: () => true }))
      const names = (filter = {}) =>
        Stream.runCollect(Stream.map(ana.fetchCatalog(filter), ({ name }) => name))
      assert.sameMembers(
        yield* names({ owner: ben.id }),
        all.map(({ name }) => name)
      )
      assert.deepStrictEqual(yield* names({ name: "cat.jpg" }), ["cat.jpg"])
      assert.lengthOf(yield* Stream.runCollect(ana.fetchPeers), 2)
      yield* fails("PayloadTooLarge", ana.publishInfo([photo("large", 16 * 1024 * 1024 + 1)]))
    },
    { limits: { resourcesMax: 510 } }
  )
)

it.effect(
  "[PE9] peer and node refuse a name that is a path or controls a terminal, and no name becomes a file",
  () =>
    story(function* () {
      const { ana, ben, view } = yield* granted(2, {}, photo("cafe\u0301 CON:*.jpg"))
      for (const name of [
        "",
        "..",
        "../x",
        "a\\b",
        "a\0b",
        "x".repeat(10_000),
        "a\u202egpj.exe",
        "\u001b[2J",
        "\ud800"
      ]) {
        yield* fails("InvalidName", ana.publishInfo([photo(name)]))
        yield* fails("InvalidName", ben.requestResource(ana.id, name, 1))
        yield* fails("InvalidName", ben.accessResource(ana.id, name))
        // Send raw bytes to bypass the peer's validation.
        const raw = JSON.stringify({
          edition: 0,
          put: [{ name, contentId: "0".repeat(64), bytes: 1 }],
          remove: []
        })
        yield* fails(
          "InvalidPayload",
          ben.as(Client.use(({ sendData }) => sendData(Buffer.from(raw), Publish._tag)))
        )
      }
      yield* fails("InvalidName", ana.publishInfo([photo("\u00e9"), photo("e\u0301")]))
      yield* fails("InvalidPayload", ben.requestResource(ana.id, "x", 1, "\u001b[2J"))
      yield* view
      assert.strictEqual((yield* ben.availableResources)[0]?.name, "caf\u00e9 CON:*.jpg")
      const { list } = yield* Disk
      for (const file of [...(yield* list("ben/cache")), ...(yield* list("ana/own"))])
        assert.match(file, /^(order|[\da-f]{64}\.(dst|json))$/)
    })
)

it.effect("[LI25] an entry of the directory that does not decode does not look absent", () => {
  const damage = Database.use(({ documents }) =>
    documents.execute({ _tag: "AddDocument", collection: "distri--peers", document: { _id: "x" } })
  )
  const Damage = Layer.effectDiscard(Effect.delay(damage, "2 seconds"))
  return story(
    function* () {
      yield* Effect.sleep("5 seconds")
      const { cloud } = yield* join("ana")
      yield* fails("ServiceFailed", cloud(ListPeers, {}))
    },
    { node: (node) => Layer.provide(Damage, peerNode(node)), check: [] }
  )
})
