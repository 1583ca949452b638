/** Generates the releases and the steps of a seed. They are plain data, so a history can be printed and shrunk. */
import * as Struct from "effect/Struct"
import { Random } from "../../../simulation/src/random/Random.ts"
import type { Doc, Fields, Query } from "./documents.ts"
import * as Model from "./model.ts"
import type { Data, Release, Shape, Side, Write } from "./model.ts"

export type Edit =
  | { kind: "user" | "system" | "job"; writes: Array<Write>; cascadedMax: number }
  | { kind: "console" | "db by id" | "db by filter" | "direct" | "transaction"; writes: [Write] }
  | {
      kind: "import"
      side: Side
      documents: Data
      release: number
      format: string
      onConflict: string
    }
  | ({ kind: "restore" } & Model.Restore)

export type Step =
  | Edit
  | { kind: "client" | "expiry"; id: string; meanwhile?: Step | undefined }
  | { kind: "read"; side: Side; user: string | undefined; query: Query }
  | { kind: "migrate"; side: Side }
  | { kind: "wait"; ms: number }
  | { kind: "backup" | "deploy" | "restart" }

export interface History {
  readonly seed: number
  readonly nodes: number
  /** How long a turn of the event loop takes. The shorter, the more steps a cascade outlasts. */
  readonly turnMs: number
  /** That of the operator's writes. */
  readonly cascadedMax: number
  readonly migrateAfter: 1 | false
  /** See `triggers.ts`. */
  readonly hasTriggers?: boolean
  readonly releases: ReadonlyArray<Release>
  readonly initial: Data
  readonly steps: ReadonlyArray<Step>
}

export const methodsById = ["add", "update", "replace", "delete"]
export const methods = [
  ...methodsById,
  "addAll",
  "updateOne",
  "updateAll",
  "findOneAndUpdate",
  "deleteOne",
  "deleteAll",
  "findOneAndDelete"
]

export const deletes = (step: Step) =>
  "writes" in step && step.writes.some(({ method }) => /delete/i.test(method))

export const idsOf = (side: Side) => [..."0123456789"].map((digit) => side + digit)
export const unlinked = (document: Doc): Doc => ({
  ...(Struct.omit(document, ["soft"]) as Doc),
  up: null,
  across: null,
  hard: null,
  list: []
})

const firstShape = (random: Random): Shape => {
  const rule = () => random.pick(Object.keys(Model.rules)) as "all"
  const read = rule()
  return {
    lacks: random.sample(Object.keys(Model.defaults), random.below(4)),
    renamed: [],
    version: 1,
    factor: 1,
    unique: random.pick([[], ["code"], ["org", "code"]]),
    rules: [read, random.pick([read, rule()])]
  }
}

const nextShape = (random: Random, shape: Shape): Shape => {
  const some = (fields: Array<string>, chance: number) =>
    fields.filter(
      (each) => random.chance(chance) && ![...shape.renamed, ...shape.lacks].includes(each)
    )
  const lacks = shape.lacks.filter((each) => !(each in Model.defaults) || random.chance(0.3))
  if (random.chance(0.25)) return { ...shape, lacks, factor: 1, upgrade: undefined }
  const removed = some(["code", "memo"], 0.1)
  const required = some(["price", "org", "code", "weight", "up", "across", "list"], 0.2).filter(
    (each) => !removed.includes(each)
  )
  // Something must tell the two forms apart: a new required field, or else a version.
  const isTagged = required.length === 0 || shape.version > 1 || random.chance(0.3)
  return {
    ...shape,
    lacks: [...lacks, ...removed],
    renamed: [...shape.renamed, ...required, ...some(["note", "until", "soft"], 0.2)],
    version: shape.version + Number(isTagged),
    upgrade: random.pick(["rest", "spread", "partial"] as const),
    factor: random.pick([1, 2]),
    unique: removed.includes("code") ? [] : shape.unique
  }
}

/** Draws for one collection. `data` is a guess of what exists by then, so that most writes are valid. */
export class Draw {
  readonly random: Random
  readonly side: Side
  readonly shape: Shape
  readonly data: Data

  constructor(random: Random, side: Side, release: Release, data: Data) {
    this.random = random
    this.side = side
    this.shape = release[side]
    this.data = data
  }

  pick<const A>(...choices: Array<A>): A {
    return this.random.pick(choices)
  }

  id(exists = true, side = this.side): string {
    const likely = idsOf(side).filter((id) => (Model.find(this.data, id) !== undefined) === exists)
    return this.random.pick(likely.length > 0 && this.random.chance(0.92) ? likely : idsOf(side))
  }

  /** A value for each path of the collection. */
  values(): Fields {
    const { random, side } = this
    const link = (field: string, chance = 1) =>
      random.chance(chance) ? this.id(true, Model.targetOf(side, field)) : null
    return Model.inShape(this.shape, {
      org: this.pick("a", "b"),
      code: `${random.below(30)}`,
      price: random.below(6),
      weight: `${random.below(4)}`,
      credits: this.pick(0, 5, 10),
      tags: random.sample(["new", "x", "y"], random.below(3)),
      stats: { rank: random.below(5) },
      note: this.pick("x", "y"),
      memo: this.pick("z", "true"),
      until: new Date(Date.UTC(2200, random.below(3))),
      up: link("up", 0.5),
      across: link("across", 0.3),
      soft: link("soft"),
      list: [link("list", 0.3), link("list", 0.3)].filter(Boolean),
      hard: link("hard", 0.08)
    })
  }

  document(_id: string): Doc {
    const omitted = this.random.sample(
      ["credits", "tags", "stats", "note", "memo", "until", "soft"],
      4
    )
    return { _id, ...Model.inShape({ ...this.shape, lacks: omitted }, this.values()) }
  }

  documents(exists: boolean): Data {
    return [...new Set([this.id(exists), this.id(false)])].map((id) => this.document(id))
  }

  path(...paths: Array<string>): string {
    return this.random.pick(paths.filter((each) => !this.shape.lacks.includes(each.split(".")[0]!)))
  }

  filter(): Fields {
    const values: Fields = { ...this.values(), tags: this.pick("new", "x"), list: this.id() }
    const field = this.path(
      "org",
      "price",
      "weight",
      "credits",
      "tags",
      "note",
      "up",
      "soft",
      "list"
    )
    const [equal, org] = [{ [field]: values[field] }, { org: values["org"] }]
    return this.pick<Fields>(
      equal,
      org,
      { [field]: { $ne: values[field] }, ...org },
      { [this.pick("$or", "$nor")]: [equal, org] },
      { [this.path("price", "credits", "stats.rank")]: { [this.pick("$gte", "$lt")]: 3 } },
      { [this.pick("note", "soft")]: { $exists: this.pick(true, false) } },
      { _id: { $in: [this.id(), this.id(false)] } }
    )
  }

  query(): Query {
    return {
      filter: this.filter(),
      sort: [[this.path("_id", "price", "credits", "code"), this.pick(1, -1)]]
    }
  }

  changes(): Fields {
    const values = this.values()
    const set = (field: string) => ({ set: { [field]: values[field] } })
    const [number, list] = [this.path("price", "credits", "stats.rank"), this.path("tags", "list")]
    const element = list === "tags" ? this.pick("new", "x") : this.id()
    // Each group has its own fields, since an update cannot change a path twice.
    const groups = [
      [
        { inc: { [number]: this.pick(-1, 2) } },
        { [this.pick("mul", "min", "max")]: { [number]: 2 } }
      ],
      [
        ...["push", "addToSet", "pull"].map((name) => ({ [name]: { [list]: element } })),
        { pop: { [list]: this.pick(1, -1) } }
      ],
      [set(this.path("org", "code", "weight", "up", "across", "hard"))],
      [
        { currentDate: { seen: true } },
        "memo" in values
          ? { rename: this.pick<Fields>({ note: "memo" }, { memo: "note" }) }
          : { unset: ["note"] }
      ]
    ]
    if (this.random.chance(0.25))
      return this.pick<Fields>(set(this.pick(...Object.keys(values))), {
        unset: [this.path("note", "soft", "until", "credits")]
      })
    return Object.assign(
      {},
      ...this.random.sample(groups, this.pick(1, 2)).map((group) => this.pick<Fields>(...group))
    )
  }

  write(among: ReadonlyArray<string>, user?: string): Write {
    const method = this.pick(
      ...among,
      ...among.filter((each) => !/delete/i.test(each)),
      ...among.filter((each) => each.startsWith("update"))
    )
    const call = { side: this.side, method, user, filter: {} }
    if (method === "add") return { ...call, documents: [this.document(this.id(false))] }
    if (method === "addAll") return { ...call, documents: this.documents(false) }
    const isById = methodsById.includes(method)
    const upsert = !/delete|All/i.test(method) && this.random.chance(0.2)
    const document = this.document(this.id(!upsert || this.pick(true, false)))
    const { _id, price, ...setOnInsert } = document
    const byFilter = method.endsWith("All")
      ? { filter: this.filter() }
      : { ...this.query(), limit: 1 }
    return {
      ...call,
      ...(isById || upsert ? { filter: { _id } } : byFilter),
      ...(method === "replace" && { documents: [document] }),
      ...(/update/i.test(method) && {
        changes: upsert ? { set: { price }, setOnInsert } : this.changes()
      }),
      options: {
        ...(upsert && { upsert }),
        ...(isById &&
          !upsert &&
          (among === methods || method !== "delete") &&
          this.random.chance(0.2) && { if: this.filter() }),
        ...(method === "findOneAndUpdate" && { returning: this.pick("before", "after") })
      }
    }
  }
}

const weights = {
  user: 8,
  system: 8,
  job: 12,
  console: 4,
  "db by id": 3,
  "db by filter": 3,
  import: 2,
  restore: 2,
  client: 1,
  expiry: 1,
  read: 6,
  migrate: 1,
  wait: 2,
  backup: 1,
  restart: 1
}
type Kind = keyof typeof weights

/** Each seed leaves some kinds out, so that a frequent failure does not hide the others. A runner of jobs is costly. */
const drawKinds = (random: Random, seed: number) =>
  Object.entries(weights)
    .filter(([kind]) => (kind === "job" ? seed % 8 === 2 : kind === "system" || random.chance(0.6)))
    .flatMap(([kind, weight]) => Array<Kind>(weight).fill(kind as Kind))

const drawStep = (
  random: Random,
  kind: Kind,
  releases: ReadonlyArray<Release>,
  data: Data
): Step => {
  const drawIn = (release = releases.at(-1)!) =>
    new Draw(random, random.pick(Model.sides), release, data)
  const [draw, user] = [drawIn(), random.pick(["a", "b"])]
  const { side } = draw
  switch (kind) {
    case "user":
    case "system":
    case "job": {
      const actor = { user, system: undefined, job: draw.pick(user, undefined) }[kind]
      const writes = Array.from({ length: draw.pick(1, 1, 2, 3) }, () =>
        drawIn().write(methods, actor)
      )
      return { kind, writes, cascadedMax: draw.pick(0, 0, 1, 2, 500) }
    }
    case "console":
    case "db by id":
      return { kind, writes: [draw.write(methodsById)] }
    case "db by filter":
      return { kind, writes: [draw.write(["updateAll", "deleteAll"])] }
    case "import": {
      // A file of JSON may be the export of an earlier release.
      const format = draw.pick("jsonl", "jsonl", "csv")
      const release = format === "csv" ? releases.length - 1 : random.below(releases.length)
      const [from, onConflict] = [drawIn(releases[release]), draw.pick("fail", "keep", "replace")]
      return {
        kind,
        side: from.side,
        documents: from.documents(onConflict !== "fail"),
        release,
        format,
        onConflict
      }
    }
    case "restore":
      return {
        kind,
        side,
        filter: draw.filter(),
        keep: random.chance(0.25),
        drop: random.chance(0.5)
      }
    case "client":
    case "expiry": {
      const id = draw.id()
      const writes = [{ side, method: "add", filter: {}, documents: [unlinked(draw.document(id))] }]
      const meanwhile = draw.pick<Step | undefined>(
        undefined,
        { kind: "restart" },
        { kind: "system", writes, cascadedMax: 0 }
      )
      return { kind, id, meanwhile }
    }
    case "read":
      return {
        kind,
        side,
        user: draw.pick(user, undefined),
        query: { ...draw.query(), skip: draw.pick(0, 1), limit: draw.pick(2, 9) }
      }
    case "migrate":
      return { kind, side }
    case "wait":
      return { kind, ms: draw.pick(1, 1, 2, 3, 5, 20, 200, 6000) }
    default:
      return { kind }
  }
}

/** A graph with chains and circles. */
const drawInitial = (random: Random, release: Release): Data => {
  const ids = Model.sides.flatMap((side) => idsOf(side).slice(0, 7)).map((_id) => ({ _id }))
  return ids.map(({ _id }, at) => {
    for (;;) {
      const document = {
        ...new Draw(random, Model.sideOf(_id), release, ids).document(_id),
        code: `${at}`
      }
      if (!Model.load(release, ids, [document], "replace").reasons.includes("dangling"))
        return Model.created(release, document)
    }
  })
}

export const generate = (seed: number): History => {
  const random = new Random(seed, "history")
  const releases = [{ l: firstShape(random), r: firstShape(random) }]
  const initial = drawInitial(random, releases[0]!)
  const steps: Array<Step> = [{ kind: "backup" }]
  const deploysAt = [random.below(6), random.integer(6, 60)]
  const nodes = seed % 32 === 0 ? 3 : 1
  const kinds = drawKinds(random, seed)
  let data = initial
  for (let at = 0; at < 24; at += 1) {
    const release = releases.at(-1)!
    let step = drawStep(random, random.pick(kinds), releases, data)
    if (deploysAt.includes(at)) {
      releases.push({ l: nextShape(random, release.l), r: nextShape(random, release.r) })
      data = Model.migrated(data, releases.at(-1)!)
      const deploy = { kind: "deploy" } as const
      step = random.chance(0.15)
        ? { kind: "expiry", id: random.pick(initial)._id, meanwhile: deploy }
        : deploy
    }
    steps.push(step)
    const guess =
      "id" in step
        ? Model.remove(data, [step.id])
        : Model.transaction(release, data, "writes" in step ? step.writes : [])
    if (guess.reasons.length > 0) continue
    // Another leader has to finish the cascade.
    if (nodes > 1 && guess.data.length < data.length - 1) steps.push({ kind: "restart" })
    data = guess.data
  }
  return {
    seed,
    nodes,
    turnMs: random.pick([0.001, 0.001, 0.02, 1]),
    cascadedMax: random.pick([0, 2, 500]),
    migrateAfter: random.pick([1, false] as const),
    releases,
    initial,
    steps
  }
}
