/** Random changes to a declaration, through deploys, rollbacks and crashes. `RUNS=200` tries more seeds. */
// @module-tag long
import { date } from "@distri/store/value/Compare"
import { assert } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber, Schedule, Schema } from "effect"
import { Base, startClient } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { onPostgres, tagged, tagsOfSeed } from "../../../harness/tags.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import { Collection } from "../../src/index.ts"

interface Declared {
  readonly needsTag: boolean
  readonly index: { name: string; keys: Array<"code" | "shelf">; unique: boolean } | undefined
  readonly expires: "until" | "ends" | undefined
  readonly documentsMax: number | undefined
}

type Thing = { _id: string; code: string; shelf: string; tag?: string; until?: Date; ends?: Date }

const collection = "things"
const ports = [7401, 7402, 7403]
const [past, future] = [date(1000), date(8e12)]

const definitionOf = ({ documentsMax, expires, index, needsTag }: Declared) =>
  Collection.make(collection, {
    document: Schema.Struct({
      _id: Schema.String,
      code: Schema.String,
      shelf: Schema.String,
      tag: needsTag ? Schema.String : Schema.optionalKey(Schema.String),
      until: Schema.optionalKey(Schema.Date),
      ends: Schema.optionalKey(Schema.Date)
    }),
    indexes: (index ? [index] : []) as never,
    ...(expires && { expires }),
    ...(documentsMax && { documentsMax })
  })

const draw = (random: Random): Declared => ({
  needsTag: random.chance(0.3),
  index: random.chance(0.75)
    ? {
        name: random.pick(["a", "b"]),
        keys: random.pick([["code"], ["code", "shelf"]]),
        unique: random.chance(0.6)
      }
    : undefined,
  expires: random.pick([undefined, "until", "until", "ends"] as const),
  documentsMax: random.pick([undefined, undefined, 3, 6])
})

const hasDuplicates = ({ index }: Declared, all: ReadonlyArray<Thing>) =>
  index?.unique === true &&
  new Set(all.map((each) => index.keys.map((key) => each[key]).join())).size < all.length

const isOverLimit = ({ documentsMax = Infinity }: Declared, all: ReadonlyArray<Thing>) =>
  all.length > documentsMax

const unexpired = ({ expires }: Declared, all: ReadonlyArray<Thing>) =>
  all.filter((each) => expires === undefined || each[expires] !== past)

/** A pattern for each reason to refuse `next`. */
const obstacles = (current: Declared, next: Declared, all: ReadonlyArray<Thing>) => {
  const { expires, needsTag } = next
  const deletes = expires && expires !== current.expires && all.some((each) => each[expires])
  return [
    needsTag && all.some(({ tag }) => tag === undefined) && "do not match its schema",
    hasDuplicates(next, all) && "has duplicates",
    isOverLimit(next, all) && "cannot get its declared",
    deletes && "would delete"
  ].filter((each) => typeof each === "string")
}

const start = Effect.fnUntraced(function* (random: Random, first: Declared) {
  const network = yield* makeNetwork
  const nodes = yield* network.startAll(ports, { collections: [definitionOf(first)] })
  const client = yield* startClient(ports, ports.length)
  /** Returns the refusal, if any. The node is then down until the next call. */
  const replace = Effect.fnUntraced(function* (at: number, declared: Declared) {
    yield* random.chance(0.3) ? nodes[at]!.crash : nodes[at]!.stop
    const options = { collections: [definitionOf(declared)] }
    const exit = yield* Effect.exit(network.start(ports[at]!, ports, options))
    if (Exit.isFailure(exit)) return Cause.pretty(exit.cause)
    nodes[at] = exit.value
    return undefined
  })
  const version = Effect.map(client.documents.read({ collection }), (page) => page.version)
  /** Kills the node once the log has grown by `entries`, or its start has ended. */
  const abortStart = Effect.fnUntraced(function* (at: number, declared: Declared, entries: number) {
    yield* nodes[at]!.stop
    const before = yield* version
    const options = { collections: [definitionOf(declared)] }
    const starting = yield* Effect.forkChild(network.start(ports[at]!, ports, options))
    const hasGrown = Effect.repeat(version, { until: (now) => now >= before + entries })
    yield* Effect.raceFirst(hasGrown, Fiber.await(starting))
    const stop = Fiber.interrupt(starting).pipe(
      Effect.andThen(Fiber.await(starting)),
      Effect.flatMap((exit) => (Exit.isSuccess(exit) ? exit.value.stop : Effect.void))
    )
    yield* network.crash(ports[at]!, stop)
  })
  return { abortStart, client, replace }
})

const run = Effect.fnUntraced(function* (seed: number) {
  const random = new Random(seed, "declarations")
  let [current, things, count] = [draw(random), [] as ReadonlyArray<Thing>, 0]
  const { abortStart, client, replace } = yield* start(random, current)
  const { documents } = client
  const story = [JSON.stringify(current)]
  const told = () => story.join("\n")

  /** While several releases run, the restrictions of each hold. */
  const write = Effect.fnUntraced(function* (...running: ReadonlyArray<Declared>) {
    const field = random.pick(["until", "ends"])
    const document: Thing = {
      _id: `t${++count}`,
      code: random.pick(["x", "y", "z"]),
      shelf: random.pick(["1", "2"]),
      ...((running.some((each) => each.needsTag) || random.chance(0.8)) && { tag: "t" }),
      ...(running.length === 1 && random.chance(0.3) && { [field]: random.pick([past, future]) })
    }
    const all = [...things, document]
    const isAdded = yield* documents.execute({ _tag: "AddDocument", collection, document }).pipe(
      Effect.as(true),
      Effect.catchTag(["DuplicateKey", "CollectionFull"], () => Effect.succeed(false))
    )
    story.push(`add ${JSON.stringify(document)}: ${isAdded}`)
    if (unexpired(current, [document]).length === 0) return
    const fits = running.every((each) => !hasDuplicates(each, all) && !isOverLimit(each, all))
    assert.equal(isAdded, fits, told())
    if (isAdded) things = all
  })

  const restart = Effect.fnUntraced(function* (at: number, declared: Declared) {
    story.push(`node ${at} starts ${declared === current ? "the current" : "the new"} release`)
    assert.isUndefined(yield* replace(at, declared), told())
  })

  const deploy = Effect.fnUntraced(function* (next: Declared) {
    story.push(`deploy ${JSON.stringify(next)}`)
    const [first, second, third] = random.sample([0, 1, 2], 3) as [number, number, number]
    const reasons = obstacles(current, next, things)
    if (random.chance(0.5)) {
      const entries = 1 + random.below(6)
      story.push(`node ${first} crashes ${entries} entries into its start`)
      yield* abortStart(first, next, entries)
      if (random.chance(0.4)) return yield* restart(first, current)
    }
    if (reasons.length > 0) {
      assert.match((yield* replace(first, next)) ?? "ready", new RegExp(reasons.join("|")), told())
      yield* restart(first, current)
      if (reasons.join() !== "would delete") return
      story.push("the operator confirms")
      const stored = yield* documents.describe(collection)
      const confirmed = { ...stored, expires: next.expires! }
      yield* documents.execute({ _tag: "AlterCollection", collection, ...confirmed })
      things = unexpired(next, things)
    }
    yield* restart(first, next)
    yield* write(current, next)
    if (random.chance(0.4)) yield* restart(second, current)
    if (random.chance(0.3)) yield* restart(first, next)
    if (reasons.length === 0 && random.chance(0.3)) return yield* restart(first, current)
    for (const at of [second, third]) yield* restart(at, next)
    current = next
  })

  /** The definition is that of a new cloud, and no document is missing. */
  const compare = Effect.gen(function* () {
    const { documentsMax, expires, index } = current
    const expected = JSON.stringify([index ? [index] : [], expires, documentsMax])
    const actual = yield* documents.describe(collection).pipe(
      Effect.map(({ documentsMax, expires, indexes }) => {
        const all = indexes.map(({ keys, name, unique }) => ({ name, keys, unique: !!unique }))
        return JSON.stringify([all, expires, documentsMax])
      }),
      Effect.repeat({ until: (it) => it === expected, schedule: Schedule.spaced(250), times: 240 })
    )
    assert.equal(actual, expected, told())
    const { found } = yield* client.collection(definitionOf(current)).read()
    const ids = found.map(({ document }) => document._id)
    assert.sameMembers(
      ids,
      things.map(({ _id }) => _id),
      told()
    )
  })

  let previous = current
  for (let round = 0; round < 5; round += 1) {
    for (let left = random.below(4); left > 0; left -= 1) yield* write(current)
    const [before, part] = [current, random.pick(Object.keys(current)) as keyof Declared]
    const changed = random.chance(0.5) ? draw(random) : { ...current, [part]: draw(random)[part] }
    yield* deploy(random.chance(0.25) ? { ...previous } : changed)
    if (current !== before) previous = before
    yield* compare
  }
})

const seeds = Array.from({ length: Number(process.env["RUNS"] ?? 4) }, (_, at) => at + 1)

for (const [at, seed] of seeds.entries())
  onPostgres(tagged(tagsOfSeed(at), simulated))(
    `[DB21] [DB86] [DB87] a cloud behaves as its declaration says, or refuses the release, seed ${seed}`,
    () => run(seed).pipe(Effect.scoped, Effect.provide(Base))
  )
