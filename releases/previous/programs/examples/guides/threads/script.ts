import { Batch, Client } from "distri"
import { DistriNode } from "distri/node"
import { Effect } from "effect"
import { Compress } from "./api.ts"

const archives = await Batch.all(Compress, ["first text", "second text"]).pipe(
  Effect.provide(Client.layer({ seeds: ["127.0.0.1:7400"] })),
  Effect.provide(DistriNode.layer),
  Effect.runPromise
)
console.log(archives.map(({ length }) => length))
