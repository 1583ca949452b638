/** Draws commands that mostly make sense in a state of the embedded store. */
import { preview } from "@distri/store/apply/preview"
import type { Batch, Command, Operation, Read, Sender } from "@distri/store/command/Command"
import type { SingleOperation, UserOperation } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import * as Validate from "@distri/store/command/validate"
import { definitionOf } from "@distri/store/state/Builds"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import type { Proposed } from "../../src/prepare.ts"
import type { Data } from "./Data.ts"

export const bySystem = (operation: Operation): Proposed => ({
  command: { language: Language.of(operation), sender: { _tag: "System" }, operation }
})

/** A filter and a sort, mostly for one of the collection's indexes, whose paths are `keys`. */
export const drawQuery = (data: Data, state: State) => {
  const collection = data.collection()
  const { indexes = [] } = Tree.get(state.collections, collection) ?? {}
  const keys = data.random.pick([...indexes.map((index) => index.keys), ["_id"]])
  return { query: { collection, filter: data.filter(keys), sort: data.order(keys) }, keys }
}

export const drawRead = (data: Data, state: State): Read => {
  const { query } = drawQuery(data, state)
  const { collection, filter } = query
  return data.choose<Read>(
    [3, () => ({ collection, filter: { _id: data.id() } })],
    [3, () => ({ ...query, limit: 1 + data.random.below(5) })],
    [1, () => query],
    [2, () => ({ collection, filter, count: true })]
  )
}

const drawAdd = (data: Data, collection: string): SingleOperation => ({
  _tag: "AddDocument",
  collection,
  document: { _id: data.id(), ...data.fields() }
})

export const drawWrite = (data: Data, state: State): SingleOperation => {
  const { random } = data
  const { query } = drawQuery(data, state)
  const { collection, filter } = query
  const id = data.id()
  const stored = Tree.get(state.collections, collection)?.documents
  const returning = data.maybe(0.3, () => ({
    returning: random.pick(["before", "after"] as const)
  }))
  const update = { _tag: "UpdateDocument", collection, id, ...returning } as const
  const updateAll = { _tag: "UpdateDocuments", ...query, ...returning } as const
  const limit = random.pick([1, 2, 5])
  const rev = (stored && Tree.get(stored, id)?.rev) ?? LogIndex.make(0)
  return data.choose<SingleOperation>(
    [8, () => drawAdd(data, collection)],
    [8, () => ({ ...update, replace: data.fields(), upsert: true })],
    [4, () => ({ ...update, set: { [random.pick(["a", "b", "c"])]: data.value() } })],
    [1, () => ({ ...update, set: data.fields(), if: filter })],
    [3, () => ({ ...update, inc: { n: 1 }, ifRev: rev })],
    [3, () => ({ ...updateAll, limit, set: { c: data.scalar() }, currentDate: { seen: true } })],
    [1, () => ({ ...updateAll, limit, inc: { u: 1 } })],
    [random.below(2), () => ({ _tag: "UpdateDocuments", ...query, inc: { n: 1 } })],
    [1, () => ({ ...updateAll, limit: 1, set: data.fields(), upsert: true, newId: id })],
    [1, () => ({ ...updateAll, due: "at", limit, unset: ["at"] })],
    [2, () => ({ _tag: "DeleteDocuments", ...query, limit, returning: "before" })],
    [3, () => ({ _tag: "DeleteDocument", collection, id })]
  )
}

const drawDefinition = (data: Data, state: State): SingleOperation => {
  const { random } = data
  const collection = random.pick(["things", "things", "others", "rare"])
  const now = Tree.get(state.collections, collection)
  if (now === undefined) return { _tag: "CreateCollection", ...data.definition(collection) }
  const { indexes } = definitionOf(now)
  const background = data.maybe(0.7, () => ({ background: true as const }))
  const alter = { _tag: "AlterCollection", ...data.definition(collection), ...background } as const
  return data.choose<SingleOperation>(
    [6, () => ({ _tag: "CreateIndex", collection, index: data.index(), ...background })],
    [
      3,
      () => ({
        _tag: "DeleteIndex",
        collection,
        index: (random.pick(indexes) ?? data.index()).name
      })
    ],
    [3, () => alter],
    [4, () => ({ ...alter, indexes })],
    [collection === "things" ? 0 : 8, () => ({ _tag: "DeleteCollection", collection })]
  )
}

/** A transaction whose reads have the hashes of `state`. */
const drawTransaction = (data: Data, state: State): typeof Batch.Type => {
  const operations: Array<SingleOperation> = []
  const reads = data.some(3, () => {
    const [read, position] = [drawRead(data, state), operations.length]
    const seen = Work.finish(preview(state, data.timeMs, { _tag: "Batch", operations }, read))
    if (seen._tag !== "Preview") return []
    operations.push(drawWrite(data, state))
    return [{ ...read, position, hash: seen.hash }]
  })
  return { _tag: "Batch", operations, reads: reads.flat() }
}

const drawPreviewed = (data: Data, state: State): UserOperation => {
  const batch = { _tag: "Batch", operations: [drawWrite(data, state)] } as const
  const seen = Work.finish(preview(state, data.timeMs, batch))
  return { ...batch, previewed: seen._tag === "Preview" ? seen.hash : 0 }
}

const drawMutations = (data: Data, state: State): Operation => ({
  _tag: "CommitMutations",
  mutations: data.some(3, () => ({
    key: data.random.pick(["m1", "m2", "m\u0000", `m${data.random.below(99)}`]),
    seq: data.random.pick([0, state.index, state.index, state.index + 1]),
    fingerprint: data.random.uint32() * 2 ** 20,
    batch: drawTransaction(data, state),
    outcome: data.random.pick(["", "done", '\u0000"$😀'])
  }))
})

const drawBuildStep = ({ random }: Data, { builds }: State): Operation => {
  const { collection, id: build } = random.pick(builds)
  return random.chance(0.03)
    ? { _tag: "AbortBuild", collection, build, issue: "no \u0000 room" }
    : { _tag: "ContinueBuild", collection, limit: random.pick([1, 7, 30, 100, 1000]) }
}

const sessions = ["s1", "s1", "s1", "s1", "s1", "s1", "s\u0000😀", "s\u0000😀", "late"]

export class Commands {
  readonly #data: Data
  readonly #sent: Array<Proposed> = []
  #seq = 0

  constructor(data: Data) {
    this.#data = data
  }

  /** Some commands in a row. */
  next(state: State): ReadonlyArray<Proposed> {
    const data = this.#data
    const { random } = data
    const writes = (max: number) => data.some(max, () => drawWrite(data, state))
    const send = (operation: Operation) => this.#send(operation)
    const isBuilding = state.builds.some(({ _tag }) => _tag === "Running")
    const drawn = data.choose<ReadonlyArray<Proposed>>(
      [200, () => [send(drawWrite(data, state))]],
      [30, () => [send({ _tag: "Batch", operations: writes(4) })]],
      [30, () => [send(drawTransaction(data, state))]],
      [10, () => [send(drawPreviewed(data, state))]],
      [30, () => [bySystem(drawMutations(data, state))]],
      [20, () => random.sample(this.#sent.slice(-60), 1)],
      [10, () => [send(drawDefinition(data, state))]],
      [
        1,
        () => [
          send({
            _tag: "Batch",
            operations: [...writes(2), drawDefinition(data, state), ...writes(2)]
          })
        ]
      ],
      [1, () => this.#recreate()],
      [isBuilding ? 25 : 0, () => [bySystem(drawBuildStep(data, state))]],
      [3, () => [bySystem({ _tag: "ExpireDocuments" })]],
      [2, () => [this.open(random.pick(sessions), random.pick(["ann", "ann", "bob"]))]]
    )
    this.#sent.push(...drawn)
    return drawn
  }

  open(session: string, owner: string): Proposed {
    return bySystem({ _tag: "OpenSession", session, owner })
  }

  /** Drops a collection, and makes another of its name, by several commands or by one. */
  #recreate(): ReadonlyArray<Proposed> {
    const data = this.#data
    const collection = data.random.chance(0.15) ? "things" : "others"
    const operations: ReadonlyArray<SingleOperation> = [
      drawAdd(data, collection),
      { _tag: "DeleteCollection", collection },
      { _tag: "CreateCollection", ...data.definition(collection) },
      ...data.some(10, () => drawAdd(data, collection))
    ]
    return data.random.chance(0.5)
      ? operations.map(bySystem)
      : [bySystem({ _tag: "Batch", operations: operations.slice(1, 4) })]
  }

  #send(operation: Operation): Proposed {
    const data = this.#data
    const { random } = data
    const isValid = Validate.check(operation) === undefined
    const sender = data.choose<Sender>(
      [3, () => ({ _tag: "System" })],
      [
        5,
        () => {
          // Numbers arrive out of order, and with gaps.
          const seq = (this.#seq += 3) + random.below(9)
          const ack = Math.max(0, seq - random.pick([1, 30, 200, 200, 200, 200]))
          return { _tag: "Session", session: random.pick(sessions), seq, ack }
        }
      ],
      [
        isValid ? 2 : 0,
        () => ({
          _tag: "Key",
          owner: random.pick(["ann", "bob"]),
          key: `k${random.below(1000)}`,
          fingerprint: Validate.fingerprint(operation)
        })
      ]
    )
    const command: Command = { language: Language.of(operation), sender, operation }
    return { command, owner: random.chance(0.03) ? "bob" : random.pick([undefined, "ann", "ann"]) }
  }
}
