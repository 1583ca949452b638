import { assert } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { UserOperation } from "@distri/store/command/Command"
import * as Tree from "@distri/store/tree/Tree"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import {
  Backup,
  bulkLoad,
  type Client,
  type CloudNodeOptions,
  TakeBackup
} from "../../src/index.ts"
import { Disk } from "@distri/log/storage/Disk"
import { isSegment, isSnapshot, replaceFile } from "@distri/log/storage/dataFolder"
import { inspectFolder } from "@distri/log/storage/Recovery"
import { simulated } from "../../../harness/simulated.ts"
import { clientAs, cloudKey, keyOf, local, nothing } from "../../../harness/callers.ts"
import { address, Base, startClient, startNode } from "../../../harness/cloud.ts"

simulated.each(["memory", "disk"])(
  "[BK1] [BK2] a backup becomes a new cloud at other addresses (%s)",
  (mode) =>
    Effect.gen(function* () {
      const { backup, node } = yield* original
      const { digest, version } = yield* node.stats
      assert.deepStrictEqual([backup.version, backup.digest], [version, digest])

      const options = (port: number) => ({ restore, ...(mode === "disk" && onDisk(port)) })
      const first = yield* Scope.make()
      yield* Scope.provide(startCloud([7411, 7412, 7413], options), first)
      const client = yield* startClient([7411, 7412, 7413])
      for (const port of [7411, 7412, 7413]) {
        const copy = yield* Backup.read(client.stream(TakeBackup, {}, { node: address(port) }))
        assert.deepStrictEqual(revisions(copy), revisions(backup))
        assert.deepStrictEqual(copy.collections[0]!.definition, definition)
      }
      yield* client.documents.execute(put("later", 9))
      yield* Scope.close(first, Exit.void)
      if (mode === "memory") return

      const disk = yield* Disk
      const follower = yield* Effect.scoped(inspectFolder({ disk, directory: "/7413" }))
      assert.strictEqual((yield* Backup.read(follower.snapshot)).digest, digest)
      yield* disk.remove(restore)
      yield* startCloud([7411, 7412, 7413], options)
      assert.deepStrictEqual(yield* contents(client), { a: 1, b: 2, later: 9 })
    }).pipe(withPlatform)
)

simulated(
  "[BK1] [BK3] a node does not start on a damaged backup, or on another cloud's folder",
  () =>
    Effect.gen(function* () {
      const { bytes } = yield* original
      yield* Effect.scoped(startNode(7411, [], onDisk(7411)))
      assert.include(
        yield* failure(startNode(7411, [], { restore, ...onDisk(7411) })),
        "was not restored from"
      )
      for (const damaged of [
        bytes.subarray(0, -1),
        bytes.with(200, bytes[200]! ^ 1),
        new Uint8Array()
      ]) {
        yield* save(damaged)
        assert.include(
          yield* failure(startNode(7411, [], { restore })),
          `${restore} is not a readable backup`
        )
      }
    }).pipe(withPlatform)
)

simulated(
  "[BK3] a restore waits while a node of the original cloud runs, which cannot come back",
  () =>
    Effect.gen(function* () {
      const old = yield* Scope.make()
      const { client: writer } = yield* Scope.provide(original, old)
      yield* writer.documents.execute(put("lost", 3))
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      const waiting = yield* Effect.forkChild(
        Effect.provide(startNode(7400, [7401], { restore, ...onDisk(7400) }), logger)
      )
      yield* Effect.sleep("6 seconds")
      assert.include(lines.join(), "7401 belongs to a cloud that was not restored from")
      yield* Scope.close(old, Exit.void)
      yield* Effect.scoped(
        Effect.andThen(startNode(7401, [7400], { restore, ...onDisk(1) }), Fiber.join(waiting))
      )

      assert.include(yield* failure(startNode(7401, [7400], onDisk(7401))), "is from before that")
      assert.deepStrictEqual(yield* contents(yield* startClient([7400])), { a: 1, b: 2 })
    }).pipe(withPlatform)
)

simulated.each(["rename", "remove"] as const)(
  "[BK8] a founder that crashes at a %s restores at its next start, but not after losing its log",
  (step) =>
    Effect.gen(function* () {
      yield* Effect.scoped(original)
      const disk = yield* Disk
      const start = startNode(7411, [], { restore, ...onDisk(7411) })
      const crashing: typeof disk = {
        ...disk,
        ...(step === "rename"
          ? {
              rename: (from, to) =>
                to.endsWith(".wal") ? Effect.die("crash") : disk.rename(from, to)
            }
          : {
              remove: (path) =>
                path.endsWith("initializing") ? Effect.die("crash") : disk.remove(path)
            })
      }
      assert.include(yield* failure(Effect.provideService(start, Disk, crashing)), "crash")
      assert.isTrue((yield* disk.list("/7411")).some(isSnapshot))

      const restored = start.pipe(Effect.andThen(startClient([7411])), Effect.flatMap(contents))
      assert.deepStrictEqual(yield* Effect.scoped(restored), { a: 1, b: 2 })
      for (const name of (yield* disk.list("/7411")).filter(isSegment))
        yield* disk.remove(`/7411/${name}`)
      assert.include(yield* failure(start), "the log segments are missing")
    }).pipe(withPlatform)
)

simulated("[BK4] a restore ends sessions and resume tokens, and keeps idempotency keys", () =>
  Effect.gen(function* () {
    const old = yield* Scope.make()
    const { backup, client: before } = yield* Scope.provide(original, old)
    const ready = Option.getOrThrow(yield* Stream.runHead(before.documents.watch({ collection })))
    assert(ready.kind === "ready")
    const client = yield* startClient([7401])
    yield* client.documents.execute(put("lost", 3))
    yield* Scope.close(old, Exit.void)

    yield* startNode(7401, [], { restore })
    const { state } = yield* Backup.read(client.stream(TakeBackup, {}))
    assert.deepStrictEqual([backup.state.sessions.size, state.sessions.size], [1, 0])
    const resumed = client.documents.watch({ collection, from: ready.token })
    assert.strictEqual((yield* Effect.flip(Stream.runHead(resumed)))._tag, "ResumeInvalid")
    yield* client.documents.execute(put("b", 7))
    yield* client.documents.execute(put("b", 2), { idempotencyKey: "once" })
    assert.deepStrictEqual(yield* contents(client), { a: 1, b: 7 })
  }).pipe(withPlatform)
)

simulated.each([
  [{}, undefined, { a: 5, c: 6 }],
  [{ onConflict: "keep" }, [1, 0, 1], { a: 5, b: 2, c: 6 }],
  [{ onConflict: "replace" }, [1, 1, 0], { a: 1, b: 2, c: 6 }],
  [{ drop: true }, [1, 1, 0], { a: 1, b: 2 }]
] as const)("[BK5] restores into a running cloud: %j", ([options, counts, after]) =>
  Effect.gen(function* () {
    const { backup, client } = yield* original
    const { documents } = client
    const operations = [
      put("a", 5),
      put("c", 6),
      { _tag: "DeleteDocument", collection, id: "b" }
    ] as const
    yield* documents.execute({ _tag: "Batch", operations })
    const both = [{ ...backup.collections[0]!, name: "copy" }, ...backup.collections]
    const result = Option.getOrUndefined(
      yield* Effect.option(Backup.restore(documents, both, options))
    )?.[1]
    assert.deepStrictEqual<unknown>(result && [result.added, result.replaced, result.kept], counts)
    assert.deepStrictEqual(yield* contents(client), after)
    const { collections } = yield* Backup.read(client.stream(TakeBackup, {}))
    assert.deepStrictEqual(
      collections.map((one) => one.definition),
      counts ? [definition, definition] : [definition]
    )
  }).pipe(withPlatform)
)

simulated(
  "a bulk load splits large documents, keeps the first of one id, and locates a conflict",
  () =>
    Effect.gen(function* () {
      const { client } = yield* original
      const text = "x".repeat(400_000)
      const documents = [
        { _id: "c", n: 3 },
        { _id: "c", n: 4 },
        ...[5, 6, 7].map((n) => ({ n, text }))
      ]
      const keep = { onConflict: "keep" } as const
      assert.deepStrictEqual(
        yield* bulkLoad(client.documents, collection, Stream.fromArray(documents), keep),
        { added: 4, replaced: 0, kept: 1 }
      )
      const conflicting = Stream.make({ _id: "a", n: 0 }, { _id: "d", n: 3 })
      const { position, reason } = yield* Effect.flip(
        bulkLoad(client.documents, collection, conflicting, keep)
      )
      assert.deepStrictEqual([position, reason._tag], [1, "DuplicateKey"])
    }).pipe(withPlatform)
)

simulated("[BK6] a backup needs the cloud key, unless the node allows other callers", () =>
  Effect.gen(function* () {
    const allowed = Effect.fnUntraced(function* (options: Partial<CloudNodeOptions>) {
      yield* startNode(7401, [], options)
      return yield* Effect.forEach(
        [cloudKey, keyOf("cron"), keyOf("web"), nothing, local],
        (proof) =>
          Effect.flatMap(clientAs(proof), ({ stream }) =>
            Effect.isSuccess(Stream.runDrain(stream(TakeBackup, {})))
          )
      )
    }, Effect.scoped)
    assert.deepStrictEqual(yield* allowed({ database: () => true }), [
      true,
      false,
      false,
      false,
      true
    ])
    assert.isFalse((yield* allowed({ database: "nodes" })).at(-1))
    assert.deepStrictEqual(
      yield* allowed({
        backup: (caller) => ("name" in caller && caller.name === "cron" ? true : "no")
      }),
      [false, true, false, false, false]
    )
  }).pipe(withPlatform)
)

simulated("[BK7] without a majority, a running node and its folder each yield a backup", () =>
  Effect.gen(function* () {
    const ports = [7401, 7402, 7403]
    const [lost, survivor] = [yield* Scope.make(), yield* Scope.make()]
    yield* Effect.forEach(
      ports,
      (port) =>
        Scope.provide(
          startNode(port, ports, { ...onDisk(port), drainTimeout: 0 }),
          port === 7403 ? survivor : lost
        ),
      { concurrency: 3 }
    )
    const client = yield* startClient(ports)
    yield* client.documents.execute({ _tag: "CreateCollection", collection })
    const { version } = yield* client.documents.execute(put("a", 1))
    yield* Effect.sleep("1 second")
    yield* Scope.close(lost, Exit.void)

    const take = (local: boolean) =>
      Backup.read(client.stream(TakeBackup, { local }, { node: address(7403) }))
    assert.strictEqual((yield* Effect.flip(take(false)))._tag, "Unavailable")
    const applied = yield* take(true)
    yield* Scope.close(survivor, Exit.void)
    const folder = yield* Backup.openFolder("/7403")
    assert.isBelow(folder.committed, folder.version)
    assert.deepStrictEqual(revisions(applied), [[{ _id: "a", n: 1 }, version]])
    const stored = yield* folder.backup
    assert.deepStrictEqual(
      [stored.version, revisions(stored)],
      [folder.version, revisions(applied)]
    )
  }).pipe(withPlatform)
)

const collection = "items"
const restore = "/backups/shop.backup"
const definition = {
  expires: "until",
  documentsMax: 50,
  indexes: [{ name: "byN", keys: ["n"], unique: true }]
}

const put = (id: string, n: number) =>
  ({ _tag: "UpdateDocument", collection, id, replace: { n }, upsert: true }) satisfies UserOperation

const onDisk = (port: number) => ({ data: `/${port}`, log: { segmentBytes: 65_536 } })

const startCloud = (
  ports: ReadonlyArray<number>,
  options: (port: number) => Partial<CloudNodeOptions>
) => Effect.forEach(ports, (port) => startNode(port, ports, options(port)), { concurrency: 3 })

const failure = <A, E, R>(start: Effect.Effect<A, E, R>) =>
  start.pipe(Effect.scoped, Effect.sandbox, Effect.flip, Effect.map(Cause.pretty))

const save = Effect.fnUntraced(function* (bytes: Uint8Array) {
  const disk = yield* Disk
  yield* disk.makeDirectory("/backups")
  yield* replaceFile({ disk, directory: "/backups" }, "shop.backup", bytes)
})

/** A running cloud with two documents, and its backup in the file `restore`. */
const original = Effect.gen(function* () {
  const node = yield* startNode(7401, [], { ...onDisk(7401), leaveOnStop: false })
  const client = yield* startClient([7401])
  yield* client.documents.execute({ _tag: "CreateCollection", collection, ...definition })
  yield* client.documents.execute(put("a", 1))
  yield* client.documents.execute(put("b", 2), { idempotencyKey: "once" })
  const bytes = yield* Stream.mkUint8Array(client.stream(TakeBackup, {}))
  yield* save(bytes)
  return { node, client, bytes, backup: yield* Backup.read(Stream.make(bytes)) }
})

const contents = ({ documents }: Client["Service"]) =>
  Effect.map(documents.read({ collection }), ({ found }) =>
    Object.fromEntries(found.map(({ document }) => [document["_id"], document["n"]]))
  )

const revisions = ({ state }: Backup.Backup) =>
  Array.from(
    Tree.entries(Tree.get(state.collections, collection)!.documents),
    ([, { document, rev }]) => [document, rev]
  )

const withPlatform = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.scoped,
    Effect.provide(Base),
    Effect.provideService(Disk, SimDisk.make(new DiskImage()))
  )
