/** A node with albums, whose files are in a bucket in memory. */
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Schedule, type Scope } from "effect"
import { Albums, Api, fileOf, handlers, Me, Send } from "../../../harness/albums.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import * as NodePart from "@distri/features/node/NodePart"
import { FileRecords, KeepFreeMs } from "@distri/database/node/files/fileRecords"
import { rawOf } from "@distri/database/node/RawDatabase"
import { CloudNode, type CloudNodeOptions, Database } from "../../src/index.ts"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { sweep } from "@distri/functions/files/sweep"

export const keepMs = 4000
type Body = Effect.fn.Return<void, unknown, Scope.Scope | Layer.Success<typeof Base>>
export const test = (name: string, body: () => Body) =>
  simulated(name, () =>
    Effect.gen(body).pipe(
      Effect.scoped,
      Me.as({ id: "ada" }),
      Effect.provideService(StandIn, new MemoryBucket()),
      Effect.provide(Base)
    )
  )

/** If true, the node keeps free files for a day, and only `stay` sweeps them. No upload then races the sweeper. */
export const IsSweptOnDemand = Context.Reference("test/IsSweptOnDemand", {
  defaultValue: () => false
})

export const start = Effect.fnUntraced(function* (options: Partial<CloudNodeOptions> = {}) {
  const isOnDemand = yield* IsSweptOnDemand
  const keepBriefly = Layer.succeed(KeepFreeMs, options.backup ? 5 * keepMs : keepMs)
  let internals!: Context.Context<Effect.Services<typeof sweep>>
  const capture = Effect.map(
    Effect.context<never>(),
    (context) => (internals = context as typeof internals)
  )
  const exposeInternals = NodePart.layer("expose", { handlers: Layer.effectDiscard(capture) })
  const node = yield* CloudNode.layer(Api, {
    listen: address(1),
    collections: [Albums],
    database: () => true,
    ...options
  }).pipe(Layer.provide([handlers, isOnDemand ? exposeInternals : keepBriefly]), Layer.build)
  const client = yield* startClient([1], 1, options.cluster)
  const { objects } = (yield* StandIn)!
  const texts = () =>
    [...objects].flatMap(([key, { bytes }]) =>
      key.startsWith("files/") ? new TextDecoder().decode(bytes) : []
    )
  const awaitSweeper = Effect.fnUntraced(function* (left: number) {
    yield* Effect.sleep(2 * keepMs)
    const until = () => texts().length <= left
    yield* Effect.repeat(Effect.void, { until, schedule: Schedule.spaced(1000), times: 60 })
  })
  const sweepNow = Effect.fnUntraced(function* (left: number) {
    const briefMs = 500
    yield* Effect.forkScoped(
      Effect.provideContext(sweep, Context.add(internals, KeepFreeMs, briefMs))
    )
    // Gives a faulty sweeper the time to delete too much.
    yield* Effect.sleep(2 * briefMs)
    const records = Effect.catchTag(
      documents.count(FileRecords.collection),
      "CollectionNotFound",
      () => Effect.succeed(0)
    )
    yield* Effect.repeat(records, {
      until: (count) => count <= left,
      schedule: Schedule.spaced(50)
    })
  }, Effect.scoped)
  const stay = Effect.fnUntraced(function* (...expected: Array<string>) {
    yield* (isOnDemand ? sweepNow : awaitSweeper)(expected.length)
    assert.sameMembers(texts(), expected)
  })
  const send = (text: string) => client.upload(Send, { file: fileOf(text) })
  const { documents } = rawOf(Context.get(node, Database))
  return {
    albums: client.collection(Albums),
    call: client.call,
    client,
    documents,
    node,
    send,
    stay,
    texts
  }
})
