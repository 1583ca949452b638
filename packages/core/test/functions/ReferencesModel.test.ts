/** Deletes in drawn graphs, with chains and circles, while leaders die. A model says what must be seen. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { leaderOf } from "../../../harness/network.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import { CascadedMax } from "../../src/functions/references/cascade.ts"
import { Collection, db } from "../../src/index.ts"
import { bodyOf, look, test } from "./mutations.ts"

const Link = Schema.NullOr(Schema.String)
const document = Schema.Struct({
  _id: Schema.String,
  up: Link,
  across: Link,
  soft: Link,
  hard: Link
})
type Vertex = typeof document.Type

const sideOf = (own: string, other: string) =>
  Collection.make(own, {
    document,
    references: {
      up: { to: own, onDelete: "cascade" },
      across: { to: other, onDelete: "cascade" },
      soft: { to: other, onDelete: "clear" },
      hard: { to: own, onDelete: "refuse" }
    }
  })
const sides = { l: sideOf("l", "r"), r: sideOf("r", "l") }
const dbOf = (id: string) => db(sides[id[0] as "l" | "r"])

const size = 20

const drawLink = (random: Random, to: string, chance: number) =>
  random.chance(chance) ? `${to}${10 + random.below(size)}` : null

const drawGraph = (random: Random): Array<Vertex> =>
  ["l", "r"].flatMap((own, side) =>
    Array.from({ length: size }, (_, at) => {
      const other = "rl"[side]!
      const links = {
        up: drawLink(random, own, 0.6),
        across: drawLink(random, other, 0.3),
        soft: drawLink(random, other, 0.5)
      }
      return { _id: `${own}${10 + at}`, ...links, hard: drawLink(random, own, 0.08) }
    })
  )

/** Undefined if the delete is refused. */
const without = (graph: ReadonlyArray<Vertex>, id: string) => {
  const gone = new Set<string | null>([id])
  for (const each of gone)
    for (const { _id, across, up } of graph) if (up === each || across === each) gone.add(_id)
  const rest = graph.filter(({ _id }) => !gone.has(_id))
  if (rest.some(({ hard }) => gone.has(hard))) return undefined
  return rest.map((vertex) => (gone.has(vertex.soft) ? { ...vertex, soft: null } : vertex))
}

const observe = Effect.gen(function* () {
  const [left, right] = [db(sides.l), db(sides.r)]
  const all = [...(yield* left.find()), ...(yield* right.find())]
  return [all, yield* left.count({ soft: null }), (yield* right.find({ limit: 3, skip: 1 })).length]
})

const expectedOf = (graph: ReadonlyArray<Vertex>) => {
  const [left, right] = ["l", "r"].map((side) => graph.filter(({ _id }) => _id[0] === side))
  return [graph, left!.filter(({ soft }) => soft === null).length, right!.slice(1, 4).length]
}

const options = { collections: Object.values(sides) }

for (let seed = 1; seed <= Number(process.env["RUNS"] ?? 4); seed += 1)
  test(
    `[RF5] [RF6] a drawn graph is as its model says after each delete, through crashes, seed ${seed}`,
    function* (cloud) {
      const random = new Random(seed, "graph")
      let graph = drawGraph(random)
      yield* cloud.run(function* () {
        const unlinked = { up: null, across: null, soft: null, hard: null }
        for (const { _id } of graph) yield* dbOf(_id).add({ _id, ...unlinked })
        for (const vertex of graph) yield* dbOf(vertex._id).replace(vertex)
      })
      const nodes = [...cloud.nodes]
      for (let round = 0; round < 8 && graph.length > 0; round += 1) {
        const { _id } = random.pick(graph)
        const remove = Effect.provideService(dbOf(_id).delete(_id), CascadedMax, random.below(3))
        const after = without(graph, _id)
        graph = after ?? graph
        const result = yield* cloud.run(bodyOf(Effect.all([Effect.isSuccess(remove), observe])))
        assert.deepEqual(result, [after !== undefined, expectedOf(graph)], cloud.takeLog())
        if (round % 4 === 1) {
          const leader = yield* leaderOf(nodes)
          yield* leader.crash
          nodes[nodes.indexOf(leader)] = yield* cloud.start(leader.port, options)
        }
        assert.deepEqual(yield* look(cloud, bodyOf(observe)), expectedOf(graph))
      }
      const read = (collection: string) => cloud.client.documents.read({ collection })
      const stored = Effect.map(Effect.forEach(["l", "r"], read), (pages) =>
        pages.flatMap(({ found }) => found.map((each) => each.document))
      )
      const isSwept = () => cloud.takeLog().includes("all cascades have ended")
      yield* Effect.repeat(Effect.sleep("1 second"), {
        until: isSwept,
        schedule: Schedule.recurs(20)
      })
      assert.deepEqual(yield* stored, graph)
    },
    { ...options, size: 3 }
  )
