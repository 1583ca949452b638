/** Adds writes that depend on defaults to a history, and checks that each write stores a complete document (DB82). */
import { Effect, Record, Struct } from "effect"
import { Random } from "../../../simulation/src/random/Random.ts"
import type { Cloud } from "./cloud.ts"
import type { Doc, Fields } from "./documents.ts"
import { Draw, type History, type Step, unlinked } from "./history.ts"
import * as Model from "./model.ts"

const missingPaths = (stored: any, complete: Fields): Array<string> =>
  Object.entries(complete).flatMap(([name, value]) => {
    if (stored[name] === undefined) return name
    return value instanceof Object
      ? missingPaths(stored[name], value).map((path) => `${name}.${path}`)
      : []
  })

/** Reads hide a missing default, so this looks at what is stored. Returns the ids of `excused` that still lack one. */
export const checkComplete = Effect.fnUntraced(function* (
  cloud: Cloud,
  excused: ReadonlySet<string>
) {
  const pages = yield* Effect.forEach(
    Model.sides,
    (collection) => cloud.operator.documents.read({ collection }),
    { concurrency: 2 }
  )
  const incomplete = new Set<string>()
  for (const stored of pages.flatMap(({ found }) => found.map(({ document }) => document as Doc))) {
    const missing = missingPaths(stored, Model.withDefaults(cloud.program().release, stored))
    if (missing.length === 0) continue
    if (!excused.has(stored._id))
      return yield* Effect.fail(
        `a default is not stored\n${stored._id} lacks ${missing.join(", ")}`
      )
    incomplete.add(stored._id)
  }
  return incomplete
})

const member = { id: "m" }

/** By the field that they change. */
const changesOf: Readonly<Record<string, ReadonlyArray<Fields>>> = {
  credits: [{ inc: { credits: -1 } }, { mul: { credits: 2 } }, { max: { credits: 2 } }],
  tags: [{ push: { tags: "x" } }, { pull: { tags: "new" } }],
  stats: [{ inc: { "stats.level": 1 } }, { set: { "stats.rank": 1 } }, { unset: ["stats.level"] }],
  web: [
    { set: { web: {} } },
    { set: { "web.path": "shop" } },
    { inc: { "web.hits": 1 } },
    { unset: ["web.path"] },
    { unset: ["web.hits"] }
  ],
  members: [
    { addToSet: { members: member } },
    { push: { members: member } },
    { set: { members: [member] } },
    { unset: ["members.0.role"] }
  ],
  made: [{ unset: ["made"] }],
  plan: [{ unset: ["plan"] }]
}

const drawStep = (draw: Draw, at: number): Step => {
  const { side } = draw
  const kind = draw.pick(
    "system",
    "system",
    "direct",
    "direct",
    "transaction",
    "console",
    "db by id",
    "db by filter"
  )
  const anyMethod =
    kind === "system" || kind === "direct"
      ? draw.pick("update", "updateOne", "updateAll")
      : "update"
  const method = kind === "db by filter" ? "updateAll" : anyMethod
  const field = draw.path("web", "members", ...Object.keys(changesOf))
  const upsert = method !== "updateAll" && draw.random.chance(0.5)
  const { _id, ...fields } = unlinked(draw.document(draw.id(!upsert || draw.random.chance(0.3))))
  // A client's write is checked only against the stored unique keys, so it takes an unused one.
  const setOnInsert = Model.inShape(draw.shape, { ...Struct.omit(fields, [field]), code: `c${at}` })
  const write = {
    side,
    method,
    filter: { _id: method === "updateAll" ? { $in: [_id, draw.id(), draw.id(), draw.id()] } : _id },
    changes: { ...draw.pick(...changesOf[field]!), ...(upsert && { setOnInsert }) },
    options: upsert ? { upsert } : {}
  }
  return kind === "system" ? { kind, writes: [write], cascadedMax: 500 } : { kind, writes: [write] }
}

/** It has a random stream of its own, so that a seed keeps the steps with which it once found a bug. */
export const withDefaultSteps = (history: History): History => {
  const random = new Random(history.seed, "defaults")
  const some = (...fields: Array<string>) => fields.filter(() => random.chance(0.4))
  const never = some("plan", "made")
  // A release that adds a default from the clock is refused (DB86). The draw stays, so that each seed keeps its steps.
  const later = some("members", "made").filter((field) => field !== "made")
  const releases = history.releases.map((release, at) =>
    Record.map(release, (shape) => ({
      ...shape,
      lacks: [...shape.lacks, ...never, ...(at === 0 ? later : [])]
    }))
  )
  const parts = { web: { path: "shop" }, members: [member, { id: "n", role: "owner" }] }
  const initial = history.initial.map((each) =>
    Model.withDefaults(releases[0]!, {
      ...each,
      ...Struct.pick(parts as Fields, some("web", "members"))
    })
  )
  let index = 0
  const steps = history.steps.flatMap((step, at) => {
    if (step.kind === "deploy" || ("meanwhile" in step && step.meanwhile?.kind === "deploy"))
      index += 1
    const draw = new Draw(random, random.pick(Model.sides), releases[index]!, initial)
    return random.chance(0.3) ? [step, drawStep(draw, at)] : [step]
  })
  return { ...history, releases, initial, steps }
}
