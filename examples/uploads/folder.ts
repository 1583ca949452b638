import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, FileSystem, Layer, Stream } from "effect"
import { Storage } from "./Storage.ts"

const make = Effect.fn(function* (folder: string) {
  const fs = yield* FileSystem.FileSystem
  yield* fs.makeDirectory(folder, { recursive: true })
  return Storage.of({
    write: (id, bytes) =>
      Effect.gen(function* () {
        const file = yield* fs.open(`${folder}/${id}`, { flag: "wx" })
        yield* Stream.runForEach(bytes, (chunk) => file.writeAll(chunk)).pipe(
          Effect.andThen(file.sync),
          Effect.onError(() => Effect.ignore(fs.remove(`${folder}/${id}`)))
        )
      }).pipe(Effect.scoped, Effect.orDie),
    read: (id) => Stream.orDie(fs.stream(`${folder}/${id}`))
  })
})

export const inFolder = (folder: string) =>
  Layer.provide(Layer.effect(Storage, make(folder)), NodeFileSystem.layer)
