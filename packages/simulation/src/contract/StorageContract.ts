/** The tests that every implementation of `Storage` must pass. Give each of them an empty storage. */
import { Storage } from "@distri/database/protocol/storage/Storage"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { assert, assertEqual, type ContractTest, contractTest } from "./protocol/ContractTest.ts"

const mebibyte = 1024 * 1024

/** @category constants */
export const tests: ReadonlyArray<ContractTest<Storage>> = [
  contractTest("[SO1] gives back what was put last, at any size", function* () {
    const storage = yield* Storage
    for (const size of [33 * mebibyte + 1, 16 * mebibyte, 8 * mebibyte, 1, 0]) {
      yield* storage.put("files/a", pattern(size))
      yield* expectPattern(storage.get("files/a"), 0, size)
    }
  }),
  contractTest("[SO1] reads a range, up to the end of the object", function* () {
    const storage = yield* Storage
    yield* storage.put("a", pattern(200_000))
    for (const start of [0, 70_000, 199_999])
      for (const end of [start + 1, start + 100_000])
        yield* expectPattern(storage.get("a", { start, end }), start, Math.min(end, 200_000))
  }),
  contractTest("[SO1] shows nothing of a put that runs, fails or is interrupted", function* () {
    const storage = yield* Storage
    yield* storage.put("files/a", pattern(5))
    for (const size of [9, 9 * mebibyte]) {
      const broken = storage.put("files/a", Stream.concat(pattern(size), Stream.fail("broken")))
      assertEqual(yield* Effect.flip(broken), "broken", "the error of the stream")
      const sent = yield* Deferred.make<void>()
      const stall = Stream.fromEffect(Effect.andThen(Deferred.succeed(sent, void 0), Effect.never))
      const put = yield* Effect.forkChild(
        storage.put("files/b", Stream.concat(pattern(size), stall))
      )
      yield* Deferred.await(sent)
      assertEqual(yield* listed, ["files/a 5"], "during the put")
      yield* Fiber.interrupt(put)
      assertEqual(yield* listed, ["files/a 5"], "after the put")
    }
  }),
  contractTest("[SO1] deletes an object, also if it is missing", function* () {
    const storage = yield* Storage
    yield* storage.delete("files/a")
    yield* storage.put("files/a", pattern(1))
    yield* storage.delete("files/a")
    const { reason } = yield* Effect.flip(Stream.runDrain(storage.get("files/a")))
    assertEqual([reason, yield* listed], ["NotFound", []], "after the delete")
  }),
  contractTest("[SO1] lists the objects of one folder, beyond a page of 1,000", function* () {
    const storage = yield* Storage
    assertEqual(yield* listed, [], "at first")
    const keys = Array.from({ length: 1001 }, (_, at) => `files/${1000 + at}`)
    const all = [...keys, "files/inner/a", "files2/a", "filesa"]
    yield* Effect.forEach(all, (key) => storage.put(key, pattern(2)), { concurrency: 16 })
    assertEqual(
      yield* listed,
      keys.map((key) => `${key} 2`),
      "the folder"
    )
    if (storage.listFolders)
      assertEqual(
        yield* Stream.runCollect(storage.listFolders("files")),
        ["files/inner"],
        "its folders"
      )
  }),
  contractTest("[SO2] refuses what is no key", function* () {
    const storage = yield* Storage
    for (const key of ["", "../a", "/a", "a/", "a//b", "a\\b", ".a", "a?b", "a".repeat(256)]) {
      const reads = [Stream.runDrain(storage.get(key)), Stream.runDrain(storage.list(key))]
      for (const use of [storage.put(key, pattern(1)), storage.delete(key), ...reads])
        assertEqual((yield* Effect.flip(use)).reason, "Refused", `the key "${key}"`)
    }
  })
]

/** A prime, so that parts in a wrong order differ. */
const period = 251

const pattern = (size: number) => {
  const chunk = new Uint8Array(Math.min(size, 400 * period)).map((_, at) => at % period)
  return Stream.iterate(size, (left) => left - chunk.length).pipe(
    Stream.takeWhile((left) => left > 0),
    Stream.map((left) => chunk.subarray(0, left))
  )
}

const expectPattern = <E>(stream: Stream.Stream<Uint8Array, E>, start: number, end: number) =>
  Effect.map(Stream.mkUint8Array(stream), (bytes) => {
    assertEqual(bytes.length, end - start, "the size")
    let at = 0
    while (at < bytes.length && bytes[at] === (start + at) % period) at++
    assert(at === bytes.length, `byte ${start + at} differs`)
  })

const listed = Storage.use((storage) => Stream.runCollect(storage.list("files"))).pipe(
  Effect.map((all) => all.map(({ key, size }) => `${key} ${size}`).toSorted())
)
