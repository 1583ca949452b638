/**
 * Runs a history on a cloud and on the model, and compares all documents after each step.
 *
 * A rejection must change nothing, and name a reason that the model has too. The one exception is a write that meets
 * an unfinished cascade or migration: it may be deferred, and must agree once that work has ended.
 */
import { asSystem, TakeBackup } from "@distri/core"
import { Cause, Clock, Effect, Exit, Logger, Schedule, Stream, Struct } from "effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { ListCascades } from "../../../features/src/upgrades/DataServices.ts"
import { type Action, type Cloud, type Engine, platform, programOf, startCloud } from "./cloud.ts"
import { checkComplete } from "./defaults.ts"
import { type Fields, select } from "./documents.ts"
import { perform, previewOf, read, readAll, succeed } from "./entries.ts"
import { deletes, type Edit, type History, idsOf, type Step, unlinked } from "./history.ts"
import * as Model from "./model.ts"
import { fromStored } from "./release.ts"

/** How often each entry point, method and operator had each outcome. */
export type Tally = Record<string, { accepted: number; rejected: number; deferred: number }>

interface Run {
  readonly cloud: Cloud
  readonly history: History
  readonly folder: string
  readonly log: Array<string>
  readonly tally: Tally
  data: Model.Data
  backup: Model.Data
  /** Whether a cascade may be unfinished. */
  hasDeleted: boolean
  /** Whether reads may not show it yet, as after an expiry (RF7). */
  mayLag: boolean
  /** The ids of the documents that a deploy has left without a default. */
  incomplete: ReadonlySet<string>
}

const messages: Record<Model.Reason, RegExp> = {
  absent: /DocumentNotFound|no document/,
  condition: /ConditionFailed|condition/,
  dangling: /DocumentNotFound|no document|refers to/,
  duplicate: /DuplicateKey|already|unique/,
  forbidden: /NotAuthorized/,
  invalid: /schema|Expected/,
  lossy: /which the backup has/,
  referred: /ConditionFailed|refers? to/
}

const text = (value: unknown) => JSON.stringify(value)

const expectEqual = (what: string, actual: unknown, expected: unknown) =>
  isDeepStrictEqual(actual, expected)
    ? Effect.void
    : Effect.fail(`${what}\n${text(actual)}, but the model has ${text(expected)}`)

const differing = (a: Fields, b: Fields) =>
  Object.keys({ ...a, ...b }).filter((key) => !isDeepStrictEqual(a[key], b[key]))

export const expectData = (what: string, actual: Model.Data, expected: Model.Data) => {
  if (isDeepStrictEqual(actual, expected)) return Effect.void
  const lines = [...new Set([...actual, ...expected].map(({ _id }) => _id))].flatMap((id) => {
    const [is, should] = [Model.find(actual, id), Model.find(expected, id)]
    if (!is || !should) return `${id} ${is ? "should not exist" : "is missing"}`
    return differing(is, should).map(
      (key) => `${id}.${key} is ${text(is[key])}, but the model has ${text(should[key])}`
    )
  })
  return Effect.fail([what, ...lines].join("\n"))
}

export const eventually = (check: Action) =>
  Effect.retry(check, { schedule: Schedule.exponential(50), times: 8 })

const observe = (run: Run, what: string): Action => {
  const check = Effect.flatMap(run.cloud.query(readAll(run.cloud)), (all) =>
    expectData(what, all, run.data)
  )
  return run.mayLag ? eventually(check) : check
}

const count = ({ tally }: Run, step: Step, outcome: keyof Tally[string]) => {
  const writes = "writes" in step ? step.writes : []
  for (const name of [
    step.kind,
    ...writes.flatMap(({ changes, method }) => [method, ...Object.keys(changes ?? {})])
  ])
    (tally[name] ??= { accepted: 0, rejected: 0, deferred: 0 })[outcome] += 1
}

export const awaitCascades = ({ cloud }: { readonly cloud: Pick<Cloud, "operator"> }) =>
  eventually(
    Effect.flatMap(cloud.operator.call(ListCascades, undefined), (all) =>
      expectEqual("a cascade does not end", all, [])
    )
  )

const predict = ({ backup, cloud, data, history }: Run, step: Edit): Model.Verdict => {
  const { index, release } = cloud.program()
  if (step.kind === "restore") return Model.restore(release, data, backup, step)
  if (step.kind !== "import") return Model.transaction(release, data, step.writes)
  const later = history.releases.slice(step.release + 1, index + 1)
  const isOld = later.some((each) => each[step.side].upgrade)
  const documents = later
    .reduce(Model.migrated, step.documents)
    .map((each) => (isOld ? each : Model.created(release, each)))
  return Model.load(release, data, documents, step.onConflict)
}

/** Compares its counts with what the command has done. */
const checkPreview = (
  step: Edit,
  { stderr, stdout }: { stdout: string; stderr: string },
  before: Model.Data,
  { data, result }: Model.Verdict
) => {
  const kept = data.filter(({ _id }) => Model.find(before, _id))
  const changed = kept.filter((each) => !isDeepStrictEqual(each, Model.find(before, each._id)))
  const deleted = before.length - kept.length
  const sum = (pattern: RegExp) =>
    [...(stdout + stderr).matchAll(pattern)].reduce((total, [, count]) => total + Number(count), 0)
  const what = `the preview differs\n${stdout}${stderr}`
  if (step.kind === "restore") {
    const shown = [/"add":(\d+)/g, /"replace":(\d+)/g, /"delete":(\d+)/g].map(sum)
    // A replacement whose reference is cleared may change nothing.
    return expectEqual(what, shown, [
      data.length - kept.length,
      Math.max(shown[1]!, changed.length),
      deleted
    ])
  }
  const matched = sum(/would \w+ (\d+)/g)
  if (!deletes(step)) return expectEqual(what, [matched], result)
  const cleared = changed.flatMap((each) => differing(each, Model.find(before, each._id)!))
  return expectEqual(
    what,
    [matched + sum(/(\d+) doc.*by the cascade/g), sum(/(\d+) doc.*to clear/g)],
    [deleted, cleared.length]
  )
}

/** An import may refuse what could be of either schema: a document without a version, or a row with empty cells. */
const isAmbiguous = ({ cloud, history }: Run, step: Edit, error: string) => {
  if (step.kind !== "import") return false
  const shapes = history.releases.slice(0, cloud.program().index + 1).map((each) => each[step.side])
  if (shapes.at(-1)!.version === 1) return false
  return step.format === "csv"
    ? /Missing key/.test(error)
    : shapes[step.release]!.version === 1 && /also fits an earlier schema/.test(error)
}

/** A direct write that changes nothing may pass, or fail for its own reason. */
const expectRefusal = Effect.fnUntraced(function* (run: Run, step: Step, write: Action) {
  const exit = yield* Effect.exit(write)
  yield* observe(run, "a direct write has skipped the triggers")
  if (Exit.isFailure(exit) && /has triggers/.test(`${Cause.squash(exit.cause)}`))
    count(run, step, "rejected")
})

/** A cascade fires the triggers of its documents as it reaches them, so a step that it outlasts is checked later. */
const checkTriggers = Effect.fnUntraced(function* (run: Run) {
  const { cloud, data } = run
  const { triggers } = cloud.program()
  if (triggers === undefined) return
  if ((yield* cloud.operator.call(ListCascades, undefined)).length > 0) return
  const [actual, expected] = [yield* cloud.query(triggers.read), triggers.expectedOf(data)]
  yield* expectData("the sums differ", actual.sums, expected.sums)
  yield* expectData("the history differs", actual.documents, expected.documents as never)
  ;(run.tally["sums and history"] ??= { accepted: 0, rejected: 0, deferred: 0 }).accepted += 1
})

const edit = Effect.fnUntraced(function* (
  run: Run,
  step: Edit,
  mayDefer = true
): Effect.fn.Return<void, unknown, any> {
  const { cloud, data: before, folder, history, log } = run
  // A client sees the documents that a cascade has yet to delete.
  if (step.kind === "direct" || step.kind === "transaction") yield* awaitCascades(run)
  if (history.hasTriggers && (step.kind === "direct" || step.kind === "transaction"))
    return yield* expectRefusal(run, step, perform(cloud, history, step, folder))
  const verdict = predict(run, step)
  const line = previewOf(cloud, step, folder)
  const preview = line === undefined ? undefined : yield* cloud.command(line)
  if (preview) yield* observe(run, "a preview has changed documents")
  const logged = log.length
  const exit = yield* Effect.exit(perform(cloud, history, step, folder))
  if (Exit.isSuccess(exit)) {
    const { inside, results } = exit.value
    if (verdict.reasons.length > 0)
      return yield* Effect.fail(`accepted, although it is ${verdict.reasons}`)
    run.data = verdict.data
    run.hasDeleted ||= before.some(({ _id }) => !Model.find(run.data, _id))
    yield* observe(run, "the documents differ")
    if (!deletes(step) || ("writes" in step && step.writes.length > 1))
      run.incomplete = yield* checkComplete(cloud, run.incomplete)
    if (inside && !run.mayLag)
      yield* expectData("the mutation sees other documents", inside, run.data)
    if (results) yield* expectEqual("the results differ", results, verdict.result)
    if (preview && !/under way/.test(preview.stderr))
      yield* checkPreview(step, preview, before, verdict)
    return count(run, step, "accepted")
  }
  // Only the log has the cause of a defect.
  const error = [Cause.squash(exit.cause), ...log.slice(logged)].join("\n")
  yield* observe(run, `a rejection has changed documents\n${error}`)
  const explanations = verdict.reasons.concat(verdict.excuses ?? [])
  if (explanations.some((reason) => messages[reason].test(error)) || isAmbiguous(run, step, error))
    return count(run, step, "rejected")

  if (mayDefer && /distri migrate/.test(error)) yield* succeed(cloud, "migrate")
  else if (
    mayDefer &&
    (run.hasDeleted || deletes(step)) &&
    (/cascade/.test(error) || messages.duplicate.test(error))
  )
    yield* awaitCascades(run)
  else
    return yield* Effect.fail(
      `rejected, although it is ${verdict.reasons.join() || "valid"}\n${error}`
    )
  count(run, step, "deferred")
  yield* edit(run, "cascadedMax" in step ? { ...step, cascadedMax: 500 } : step, false)
})

const bySystem = ({ cloud, folder, history }: Run, writes: Array<Model.Write>) =>
  perform(cloud, history, { kind: "system", writes, cascadedMax: 500 }, folder)

/** A delete outside of any mutation. Nothing can reject it, so it is left out where a reference would. */
const vanish = Effect.fnUntraced(function* (run: Run, step: Extract<Step, { id: string }>) {
  const { id, kind, meanwhile } = step
  const [{ cloud }, side] = [run, Model.sideOf(id)]
  const isPossible = Model.find(run.data, id) && Model.remove(run.data, [id]).reasons.length === 0
  const deploys = meanwhile?.kind === "deploy"
  if (!isPossible) return deploys ? yield* take(run, meanwhile) : undefined
  const direct = cloud.operator.collection(cloud.program().collections[side]).delete(id)
  if (run.history.hasTriggers) {
    if (kind === "client") yield* expectRefusal(run, step, direct)
    const writes = [{ side, method: "delete", filter: { _id: id } }]
    yield* edit(run, { kind: "system", writes, cascadedMax: 0 })
    return meanwhile && (yield* take(run, meanwhile))
  }
  if (kind === "client") yield* direct
  else {
    const lifeMs = deploys ? 2000 : 500
    const changes: Fields = { set: { until: new Date((yield* Clock.currentTimeMillis) + lifeMs) } }
    yield* bySystem(run, [{ side, method: "update", filter: { _id: id }, changes }])
    if (deploys) yield* deploy(run)
    yield* Effect.sleep(lifeMs + 1200)
  }
  Object.assign(run, { data: Model.remove(run.data, [id]).data, hasDeleted: true, mayLag: true })
  if (meanwhile && !deploys) yield* take(run, meanwhile)
  yield* observe(run, "the documents differ")
  run.mayLag = false
  count(run, step, "accepted")
})

const deploy = (run: Run) =>
  Effect.map(run.cloud.deploy, () => {
    const { index, release } = run.cloud.program()
    run.data = Model.migrated(run.data, release)
    run.backup = Model.migrated(run.backup, release)
    const earlier = run.history.releases[index - 1]!
    const gainsField = (side: Model.Side) =>
      earlier[side].lacks.some((field) => !release[side].lacks.includes(field))
    run.incomplete = new Set([...run.incomplete, ...Model.sides.filter(gainsField).flatMap(idsOf)])
  })

const checkRead = ({ cloud, data }: Run, { query, side, user }: Step & { kind: "read" }) => {
  const all = select(Model.visible(cloud.program().release, data, side, user), {
    filter: query.filter
  })
  const reading = read(cloud, side, query)
  return Effect.flatMap(cloud.query(user ? reading : asSystem(reading), user), (actual) =>
    expectEqual("the results differ", actual, {
      found: select(all, query),
      count: all.length,
      orgs: [...new Set(all.map(({ org }) => org as string))].toSorted(),
      sum: all.reduce((sum, { price }) => sum + price, 0)
    })
  )
}

/** A backup would have the remainder of a cascade, which the model does not know. */
const backUp = Effect.fnUntraced(function* (run: Run) {
  if (run.hasDeleted) yield* awaitCascades(run)
  writeFileSync(
    `${run.folder}/backup`,
    yield* Stream.mkUint8Array(run.cloud.operator.stream(TakeBackup, {}))
  )
  run.backup = run.data
})

const isNeedless = (error: unknown) => /collection with an upgrade/.test(`${error}`)

const take = (run: Run, step: Step): Action => {
  const unseen = (action: Action) =>
    Effect.andThen(action, () => observe(run, "the documents differ"))
  switch (step.kind) {
    case "client":
    case "expiry":
      return vanish(run, step)
    case "read":
      return checkRead(run, step)
    case "backup":
      return backUp(run)
    case "deploy":
      return unseen(deploy(run))
    case "restart":
      return unseen(run.cloud.restartLeader)
    case "wait":
      return unseen(Effect.sleep(step.ms))
    case "migrate": {
      return unseen(
        Effect.catchIf(succeed(run.cloud, `migrate ${step.side}`), isNeedless, () => Effect.void)
      )
    }
    default:
      return edit(run, step)
  }
}

/** Once all background work has ended, the stored documents are those of the model. */
const checkStored = Effect.fnUntraced(function* (run: Run) {
  const { operator, program } = run.cloud
  yield* awaitCascades(run)
  yield* succeed(run.cloud, "migrate")
  for (const side of Model.sides) {
    const { found } = yield* operator.documents.read({ collection: side })
    const shape = program().release[side]
    // An upgrade that spreads the whole document returns its old fields too.
    const spreads = run.history.releases.some((each) => each[side].upgrade === "spread")
    const leftovers = spreads ? [...shape.lacks, ...shape.renamed] : []
    const stored = found.map(({ document }) => fromStored(shape, Struct.omit(document, leftovers)))
    yield* expectData(
      "the stored documents differ",
      stored,
      Model.visible(program().release, run.data, side)
    )
  }
})

export interface Failure {
  /** How many steps have begun. */
  readonly steps: number
  /** The first line is the kind of failure. */
  readonly issue: string
  readonly log: ReadonlyArray<string>
}

export const newFolder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "distri-model-"))),
  (folder) => Effect.sync(() => rmSync(folder, { recursive: true }))
)

const fill = (method: string, documents: Model.Data) =>
  documents.map((each) => ({
    side: Model.sideOf(each._id),
    method,
    filter: {},
    documents: [each]
  }))

export const compare = (history: History, tally: Tally, engine?: Engine) =>
  attempt(
    Effect.fnUntraced(function* (progress: Progress) {
      const { log } = progress
      const [cloud, folder, data] = [
        yield* startCloud(history, log, engine, (index) => programOf(history, index)),
        yield* newFolder,
        history.initial
      ]
      const run: Run = {
        cloud,
        history,
        folder,
        log,
        tally,
        data,
        backup: [],
        hasDeleted: false,
        mayLag: false,
        incomplete: new Set()
      }
      yield* bySystem(run, [...fill("add", data.map(unlinked)), ...fill("replace", data)])
      for (const step of history.steps) {
        progress.steps += 1
        progress.place = step.kind
        yield* take(run, step)
        if (history.hasTriggers) yield* checkTriggers(run)
      }
      progress.place = "end"
      yield* checkStored(run)
      yield* checkTriggers(run)
    })
  )

export interface Progress {
  steps: number
  place: string
  readonly log: Array<string>
}

/** Runs a comparison on a network in memory, and returns where it has failed. */
export const attempt = (begin: (progress: Progress) => Action) => {
  const progress: Progress = { steps: 0, place: "start", log: [] }
  return Effect.flatMap(platform, (services) =>
    Effect.provideContext(begin(progress), services)
  ).pipe(
    Effect.catchCause((cause) => {
      const { log, place, steps } = progress
      const issue = Cause.hasDies(cause) ? Cause.pretty(cause) : Cause.squash(cause)
      return Effect.succeed({ steps, issue: `${place}: ${issue}`, log: log.slice(-5) })
    }),
    Effect.scoped,
    Effect.withTracerEnabled(false),
    Effect.provideService(Logger.CurrentLoggers, new Set())
  ) as Effect.Effect<Failure | undefined>
}
