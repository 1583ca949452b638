/**
 * Runs a history on a cloud and on the model. After each step, the documents equal the model's, a recount agrees
 * with what triggers maintain, and the same schedules exist. A command that fails changes nothing, and so does its
 * dry run, which must fail alike.
 */
import { asSystem, db, TakeBackup } from "@distri/core"
import { Effect, Stream, Struct } from "effect"
import { writeFileSync } from "node:fs"
import { CascadedMax } from "../../../../functions/src/references/cascade.ts"
import { type Action, type Cloud, type Engine, startCloud } from "../cloud.ts"
import {
  attempt,
  awaitCascades,
  eventually,
  expectData,
  newFolder,
  type Progress,
  type Tally
} from "../compare.ts"
import type { History, Step, Write } from "./history.ts"
import * as Model from "./model.ts"
import { collections, programOf, read, Reminders } from "./program.ts"

interface Run {
  readonly cloud: Omit<Cloud, "program">
  readonly folder: string
  readonly tally: Tally
  state: Model.State
  backup: Model.State
  /** The schedules at the last observation. */
  seen: Model.State["schedules"]
  /** Numbers the channels and bonuses, whose real ids the model does not know. */
  channels: number
}

const messages: Record<Model.Reason, RegExp> = {
  dangling: /no document|refers? to/,
  duplicate: /already|unique/,
  lossy: /which the backup has|refer to/,
  noMatch: /no (matching )?document/,
  occupied: /already has documents/,
  triggers: /triggers? (?!.*--skip-trigger)/
}

const asDocuments = ({ schedules }: Model.State) =>
  Object.entries(schedules)
    .map(([_id, payload]) => ({ _id, payload }))
    .toSorted((a, b) => (a._id < b._id ? -1 : 1))

/** The schedule of a deleted owner goes a moment later. */
const observe = Effect.fnUntraced(function* (run: Run, what = "") {
  const { cloud, state } = run
  yield* awaitCascades(run)
  const actual: Model.State = yield* cloud.query(read)
  const [is, should] = [actual.documents, Model.withDerived(state.documents)]
  yield* expectData(
    `${what}the documents differ`,
    is.toSorted(Model.byId),
    should.toSorted(Model.byId)
  )
  const lost = Object.keys(state.schedules).filter(
    (id) => id in run.seen && !(id in actual.schedules)
  )
  if (lost.length > 0) return yield* Effect.fail(`${what}schedules are lost\n${lost}`)
  run.seen = state.schedules
  const check = (found: Model.State): Effect.Effect<void, string> =>
    expectData(`${what}the schedules differ`, asDocuments(found), asDocuments(state))
  yield* check(actual).pipe(
    Effect.catch(() => eventually(Effect.flatMap(cloud.query(read), check)))
  )
})

const collectionOf = (_id: string) => collections[Model.nameOf({ _id })]
const open = (id: string) => db(collectionOf(id)) as any

/** Applies `write` to the model, and returns what a mutation does for it. */
const plan = (run: Run, write: Write, deleted: Set<string>): Array<Action> => {
  const { documents, schedules } = run.state
  const exists = (id: unknown) => Model.find(documents, id) !== undefined
  if ("delete" in write) {
    if (!exists(write.delete)) return []
    run.state = Model.without(run.state, ({ _id }) => _id === write.delete)
    for (const { _id } of documents) if (!Model.find(run.state.documents, _id)) deleted.add(_id)
    return [open(write.delete).delete(write.delete)]
  }
  if ("schedule" in write) {
    const { payload, schedule: id } = write
    if (!exists(id)) return []
    const next = payload === null ? Struct.omit(schedules, [id]) : { ...schedules, [id]: payload }
    run.state = { documents, schedules: next }
    const options = { every: "1 second", owner: { collection: collectionOf(id), id } } as const
    return [payload === null ? Reminders.unschedule(id) : Reminders.schedule(id, payload, options)]
  }
  const { _id, project, team } = write.put
  // An id is not free until its cascade has ended.
  if ([_id, project, team].some((id) => deleted.has(id!))) return []
  const missing = [project, team].find((id) => id && id !== _id && !exists(id))
  if (missing)
    return [{ put: { _id: missing, team } }, write].flatMap((each) => plan(run, each, deleted))
  const gone = (["parent", "assignee"] as const).filter((it) => project && !exists(write.put[it]))
  const document = { ...write.put, ...Object.fromEntries(gone.map((path) => [path, null])) }
  const channel = { _id: Model.idOf(team, "channels", ++run.channels), team }
  const written: Array<Model.Doc> = _id === team ? [document, channel] : [document]
  if (Model.nameOf(document) === "signups" && !exists(_id)) {
    const points = (Model.find(documents, Model.tallyId)?.points ?? 0) + 1
    written.push(
      { _id: Model.idOf(team, "bonuses", run.channels), team, signup: _id },
      { _id: Model.tallyId, team: "z", points }
    )
  }
  run.state = { schedules, documents: Model.merged(documents, written) }
  if (exists(_id)) return [open(_id).update(_id, { set: Struct.omit(document, ["_id"]) })]
  return [open(_id).add({ ...document, ...(project && { subtasks: 0, isUnassigned: false }) })]
}

const flags: Record<Model.Restore["mode"], string> = {
  fail: "",
  keep: " --on-conflict keep",
  replace: " --on-conflict replace",
  drop: " --drop",
  "keep and drop": " --on-conflict keep --drop",
  field: " --field points",
  unchecked: " --drop --unchecked",
  as: " --as copies --drop"
}

/** `line` is a command that has `--dry-run`. */
const command = Effect.fnUntraced(function* (
  run: Run,
  name: string,
  [given, confirm]: readonly [string, string],
  { excuses = [], reasons, state }: Model.Verdict
) {
  let line = given
  let preview = yield* run.cloud.command(`${line} --dry-run`)
  // Only the triggers of signups may need a choice, and the model expects them to be skipped.
  // Dry runs reach every write of this program, so a rewind that is only possible is none.
  for (let asked; (asked = /--skip-trigger signups\S+|--rewind [\w,]+/.exec(preview.stderr));) {
    if (line.includes(asked[0])) return yield* Effect.fail(`asked twice\n${preview.stderr}`)
    line += ` ${asked[0]}`
    preview = yield* run.cloud.command(`${line} --dry-run`)
  }
  yield* observe(run, "after a dry run, ")
  const { ok, stderr } = yield* run.cloud.command(line + confirm)
  if (ok && reasons.length > 0) return yield* Effect.fail(`accepted, although it is ${reasons}`)
  if (ok) run.state = state
  yield* observe(run, ok ? "" : `after a rejection, `).pipe(
    Effect.mapError((issue) => `${issue}\n${stderr}`)
  )
  if (!ok && ![...reasons, ...excuses].some((reason) => messages[reason].test(stderr)))
    return yield* Effect.fail(`rejected, although it is ${reasons.join() || "valid"}\n${stderr}`)
  if (preview.ok !== ok)
    return yield* Effect.fail(`the dry run disagrees\n${preview.stderr}\n${stderr}`)
  const counts = (run.tally[line.includes("--rewind") ? "restore, with --rewind" : name] ??= {
    accepted: 0,
    rejected: 0,
    deferred: 0
  })
  counts[ok ? "accepted" : "rejected"] += 1
})

const take = Effect.fnUntraced(function* (run: Run, step: Step) {
  const { cloud, folder, state } = run
  if (step.kind === "import") {
    const { onConflict, rows } = step
    // As in an export, a row has the stored count. An update leaves that field out.
    const lines = rows.map((row) => {
      const isPartial = onConflict === "update" && Model.find(state.documents, row._id)
      return JSON.stringify(isPartial ? row : Model.recounted(state.documents, row))
    })
    writeFileSync(`${folder}/tasks.jsonl`, lines.join("\n"))
    const line = `db import tasks ${folder}/tasks.jsonl --on-conflict ${onConflict}`
    const verdict = Model.load(state, rows, onConflict)
    return yield* command(run, `import ${onConflict}`, [line, ""], verdict)
  }
  if (step.kind === "restore") {
    const { collections: named, filter, mode } = step
    const which = named.map((name) => ` --collection ${name}`).join("") || " --all"
    const line = `restore ${folder}/backup${which}${flags[mode]}${filter ? ` --filter ${JSON.stringify(filter)}` : ""}`
    const name = `restore ${filter ? "filter" : named.length > 0 ? "some" : "all"}, ${mode}`
    return yield* command(
      run,
      name,
      [line, " --yes"],
      Model.restore(state, run.backup, step, ++run.channels)
    )
  }
  if (step.kind === "mutation") {
    const deleted = new Set<string>()
    const writing = asSystem(Effect.all(step.writes.flatMap((each) => plan(run, each, deleted))))
    yield* cloud.mutate(Effect.provideService(writing, CascadedMax, step.cascadedMax))
  } else if (step.kind === "db delete") {
    if (plan(run, { delete: step.id }, new Set()).length === 0) return
    const { ok, stderr } = yield* cloud.command(
      `db delete ${Model.nameOf({ _id: step.id })} ${step.id}`
    )
    if (!ok) return yield* Effect.fail(`rejected, although it is valid\n${stderr}`)
  } else if (step.kind === "backup") {
    const bytes = yield* Stream.mkUint8Array(cloud.operator.stream(TakeBackup, {}))
    writeFileSync(`${folder}/backup`, bytes)
    run.backup = state
  } else yield* cloud.restartLeader
  yield* observe(run)
})

export const compare = (history: History, tally: Tally, engine?: Engine) =>
  attempt(
    Effect.fnUntraced(function* (progress: Progress) {
      const cloud = yield* startCloud(history, progress.log, engine, () => programOf(history.seed))
      const state = { documents: [], schedules: {} }
      const run: Run = {
        cloud,
        folder: yield* newFolder,
        tally,
        state,
        backup: state,
        seen: {},
        channels: 0
      }
      for (const step of history.steps) {
        progress.steps += 1
        progress.place = step.kind
        yield* take(run, step)
      }
      // Each schedule falls due once more.
      yield* Effect.sleep("1 second")
      yield* observe(run)
    })
  )
