/**
 * One round of the differential test: a new database, whose commands follow from the seed. Reads run while the commands
 * commit, so the versions that they see, and the order of statements, differ from run to run.
 */
import { nameOf } from "@distri/store/apply/mutations"
import * as Tree from "@distri/store/tree/Tree"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import { Random } from "../../../simulation/src/random/Random.ts"
import * as Results from "../../src/results.ts"
import * as Server from "../../src/server/server.ts"
import { bySystem, Commands } from "./Commands.ts"
import { Data, type Shape } from "./Data.ts"
import { drawReading, pageOf } from "./reads.ts"
import { ensureSame, type Tally, Twins } from "./Twins.ts"

const kibibyte = 1024
const noEnd = new Error("a read or a write does not end")
let schemas = 0

/** A new schema, which lasts as long as the scope. */
export const openSchema = Effect.fnUntraced(function* (url: string) {
  const server = yield* Server.open({ url, schema: `twins_${schemas++}` }, "distri").pipe(
    // It warns that the server has no standby.
    Effect.provideService(References.MinimumLogLevel, "Error"),
    Effect.orDie
  )
  // A statement of a stopped node may still be running. If the two deadlock, the server must end that one.
  const drop = server.query({
    sql: `do $$ begin set local deadlock_timeout = '1min'; drop schema ${server.schema} cascade; end $$`
  })
  yield* Effect.addFinalizer(() => Effect.orDie(drop))
  return server
})

/** More documents than are sorted in memory, or counted in one go. */
const large: Shape = { ids: 12_000, hasArrays: false, padding: 0 }

/** Any ten seeds in a row have every kind of round, but for the large one. */
const shapeOf = (seed: number): Shape =>
  seed % 40 === 39
    ? large
    : {
        ids: [60, 60, 20, 60, 600, 60, 24, 60, 150, 60][seed % 10]!,
        hasArrays: Math.floor(seed / 10) % 2 === seed % 2,
        padding: seed % 10 === 6 ? 250 * kibibyte : 0
      }

/** Small limits reach the paths that take a large database otherwise. */
const optionsOf = (random: Random, { ids }: Shape, isTight: boolean) => ({
  resident: random.pick([[], [], ["others"], ["others", "rare"], ids < 100 ? ["things"] : []]),
  limits: {
    pageMax: random.pick([Math.ceil(ids / 30) + 1, Math.ceil(ids / 8), 2000]),
    cacheBytes: random.pick([0, 30 * kibibyte, 2 ** 25]),
    ...(isTight && { workBytes: random.pick([12, 30]) * kibibyte, scanMax: random.pick([30, 999]) })
  }
})

export const round = Effect.fnUntraced(function* (
  url: string,
  seed: number,
  operations: number,
  tally: Tally
) {
  const shape = shapeOf(seed)
  const writes = new Data(new Random(seed, "writes"), shape)
  const reads = new Data(new Random(seed, "reads"), shape)
  const timing = new Random(seed, "timing")
  const server = yield* openSchema(url)
  const twins = new Twins()
  twins.isTight = seed % 5 === 3
  for (let n = 0; n < 2; n += 1)
    yield* twins.addNode(server, optionsOf(writes.random, shape, twins.isTight), timing)
  const commands = new Commands(writes)

  const write = Effect.suspend(() => {
    const { random } = writes
    twins.timeMs = reads.timeMs = writes.timeMs += random.pick([0, 0, 5, 20, 60])
    const group = writes.some(random.pick([3, 12, 40]), () => commands.next(twins.latest)).flat()
    return twins.write(random.pick(twins.nodes), group, timing.pick([1, 3, Infinity]))
  })
  const read = Effect.suspend(() => {
    const node = timing.pick(twins.nodes)
    const older = (than: number) => Math.max(0, than - timing.pick([0, 0, 0, 1, 2, 5, 20]))
    const at = older(node.states.length - 1)
    const likely = timing.chance(0.3) ? node.states[older(at)] : undefined
    return twins.read(node, node.states[at]!, drawReading(reads, twins.latest), likely)
  })

  const filling = [
    commands.open("s1", "ann"),
    commands.open("s\u0000😀", "ann"),
    ...fill(writes, "things", shape.ids),
    ...fill(writes, "others", 15)
  ]
  while (filling.length > 0) yield* twins.write(twins.nodes[0]!, filling.splice(0, 500))
  // What only fills the database is compared, but not counted.
  twins.tally = tally
  const end = tally.operations + operations / (shape.padding > 0 || shape === large ? 5 : 1)
  while (tally.operations < end) {
    if (timing.chance(0.7)) yield* timing.pick(twins.nodes).synced
    yield* Effect.all([Effect.andThen(write, write), ...Array.from({ length: 24 }, () => read)], {
      concurrency: "unbounded"
    }).pipe(Effect.timeoutOrElse({ duration: "2 minutes", orElse: () => Effect.die(noEnd) }))
    twins.check()
  }
  yield* compareAll(twins, server)
}, Effect.scoped)

const fill = (data: Data, collection: string, length: number) => [
  bySystem({ _tag: "CreateCollection", ...data.definition(collection) }),
  ...Array.from({ length }, (_, u) =>
    bySystem({
      _tag: "AddDocument",
      collection,
      document: { ...data.fields(), _id: data.id(u), u }
    })
  )
]

/** Every document, through every index, and the results under keys. */
const compareAll = Effect.fnUntraced(function* (twins: Twins, server: Server.Server) {
  const { collections, keys } = twins.latest
  for (const node of twins.nodes) {
    yield* node.synced
    for (const [collection, { indexes }] of Tree.entries(collections))
      for (const paths of [[], ...indexes.map((index) => index.keys)]) {
        const sort = paths.filter((path) => !path.includes("$")).map((path) => [path, 1] as const)
        yield* twins.read(node, node.states.at(-1)!, pageOf({ collection, sort }, { limit: 1000 }))
      }
  }
  twins.check()
  const names = [nameOf("never used"), ...Array.from(Tree.entries(keys), ([name]) => name)]
  const recalled = yield* Effect.orDie(Results.recallKeys(server, names))
  ensureSame(withoutTotals(recalled), withoutTotals(keys), () => "the results under keys")
})

/** `totals` is a cache, which is not stored. */
const withoutTotals = (keys: Twins["latest"]["keys"]) =>
  Array.from(Tree.entries(keys), ([name, stored]) => [name, { ...stored, totals: 0 }])
