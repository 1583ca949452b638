/**
 * Lets the leader delete the documents beyond a collection's bound (KP2 to KP4).
 *
 * A step reads the excess of the groups that writes have named (`Backlog.ts`), and deletes it in mutations, so
 * references and files count as for any delete of `db`.
 *
 * **Gotcha**: a mutation validates the stored bound and the documents that it deletes, but not the newer ones. Otherwise
 * it would conflict with every insert. So a document is deleted if it was beyond the bound, and has the same `by` and
 * `per` as then.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { selectionMaxBytes } from "@distri/store/command/Limits"
import * as Base from "@distri/store/state/Base"
import * as KeyText from "@distri/store/state/KeyText"
import type { Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import type { Any } from "@distri/database/collection/schema/Definition"
import { Bounds, inForce, recordIn } from "@distri/database/node/bounds/bounds"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import { DbRead } from "@distri/functions/DbRead"
import type { Host } from "@distri/functions/Host"
import type * as LocalMutations from "@distri/functions/node/LocalMutations"
import type * as LocalQueries from "@distri/functions/node/LocalQueries"
import { keptIn } from "@distri/functions/references/storage"
import { sourceOf } from "@distri/functions/stored/scan"
import { asSystem } from "@distri/functions/System"
import { leaderTask, type Stepped } from "@distri/log/leaderTask"
import { Backlog, type Group, groupsMax } from "./pure/Backlog.ts"
import { isTransient } from "../upgrades/rewriting.ts"
import { deleteUnchanged } from "./deletes.ts"
import {
  findObstacle,
  hasSamePosition,
  isKey,
  makeFilterOf,
  nextGroups,
  valueAt
} from "./groups.ts"

export interface Runners {
  readonly host: Host
  readonly mutations: LocalMutations.Run
  readonly queries: LocalQueries.Run
}

interface Trimmer extends Runners {
  readonly definition: Any
  readonly filterOf: (key: Value) => Fields
  readonly backlog: Backlog
  readonly backpressure: Backpressure
  /** By group: the documents whose delete has failed. The steps pass over them until the next retry. */
  readonly held: Map<string, { readonly key: Value; readonly ids: Set<string> }>
  retriedMs: number
  /** The inserts that no step has made up for yet. */
  debt: number
  /** From a step until the end of its rest. False while the steps fail, or another node leads. */
  isBusy: boolean
  lastInserted?: string
}

/** The documents of one step, of one read, and of one mutation. */
const [stepMax, readMax, deletesMax] = [20_000, 4000, 1000]
/** Once a step has caught up, the next one waits, so that it covers several writes. */
const restMs = 250
/** Beyond this debt, inserts wait. */
const debtMax = 10_000
const surveyPages = 20
const retryMs = 60_000

/** Returns a task for each collection, which never ends. A write costs only the collections that it changes (KP2). */
export const keepTrimmed = (runners: Runners, definitions: ReadonlyArray<Any>) => {
  const { host } = runners
  const all = new Map(definitions.map((each) => [each.collection, makeTrimmer(runners, each)]))
  const changed = new Set(all.values())
  const wakeEach = () => all.forEach((each) => changed.add(each))
  host.onChanges({
    push: (_, changes) => {
      for (const change of changes) {
        if (change.kind === "dropped") continue
        const isBound = change.collection === Bounds.collection
        const found = all.get(isBound ? change.id : change.collection)
        if (found === undefined) continue
        if (isBound) found.trimmer.backlog.invalidate()
        else note(found.trimmer, change)
        changed.add(found)
      }
    },
    reset: () => {
      for (const { trimmer } of all.values()) trimmer.backlog.invalidate()
      wakeEach()
    }
  })
  WriteHold.onChange(host, wakeEach)
  let bounds: unknown
  host.onState(({ collections }) => {
    const latest = Tree.get(collections, Bounds.collection)
    if (latest !== bounds) wakeEach()
    bounds = latest
    for (const each of changed) {
      changed.delete(each)
      each.wakeAll()
    }
  })
  return Array.from(all.values(), ({ task }) => task)
}

const makeTrimmer = (runners: Runners, definition: Any) => {
  const { host } = runners
  const [backlog, held, filterOf] = [new Backlog(), new Map(), makeFilterOf(definition)]
  const trimmer: Trimmer = {
    ...runners,
    definition,
    filterOf,
    backlog,
    backpressure: makeBackpressure(host, definition),
    held,
    retriedMs: 0,
    debt: 0,
    isBusy: false
  }
  const wakers = [trimmer.backpressure.update]
  const wakeAll = () => wakers.forEach((wake) => wake())
  const task = (hasWork: () => boolean, step: (it: Trimmer) => Effect.Effect<Stepped, unknown>) =>
    leaderTask({
      name: `the bound of "${definition.collection}"`,
      onChange: (wake) => void wakers.push(wake),
      hasWork: () =>
        hasWork() && inForce(host.current(), definition) !== undefined && !WriteHold.isHeld(host),
      step: () => Effect.ensuring(step(trimmer), Effect.sync(wakeAll)),
      isTransient,
      ...(step === trim && { reset: () => setBusy(trimmer, false) })
    })
  // Separate tasks, because the rests of one must not delay the deletes.
  const tasks = [
    task(() => backlog.size > 0 || trimmer.isBusy, trim),
    task(() => backlog.isSurveying && backlog.size < groupsMax / 2, survey),
    task(() => held.size > 0, retry),
    trimmer.backpressure.publish
  ]
  return { trimmer, wakeAll, task: Effect.all(tasks, { concurrency: "unbounded" }) }
}

const setBusy = (trimmer: Trimmer, isBusy: boolean) => {
  trimmer.isBusy = isBusy
  trimmer.backpressure.set(isBusy && trimmer.debt > debtMax)
}

const note = (trimmer: Trimmer, { after, before, id }: Change) => {
  const { backlog, definition } = trimmer
  if (after === undefined) return
  const bound = definition.declaredBound!
  if (before === undefined) trimmer.lastInserted = id
  else if (hasSamePosition(bound, before.document, after.document)) return
  const key = valueAt(after.document, bound.per)
  if (bound.per !== undefined && !isKey(key)) return
  if (backlog.add(key, 1)) trimmer.debt += 1
  if (trimmer.isBusy) setBusy(trimmer, true)
}

/** Has every change that the backlog has noted. */
const latestSource = Effect.fnUntraced(function* ({ definition, host }: Trimmer) {
  const source = sourceOf(host, yield* host.latest)
  const obstacle = yield* findObstacle(source, definition)
  return obstacle === undefined ? source : yield* Effect.fail(new Error(obstacle))
})

const survey = Effect.fnUntraced(function* (trimmer: Trimmer) {
  const { backlog, definition } = trimmer
  let after = backlog.surveyed()
  const source = yield* latestSource(trimmer)
  for (let pages = 0; pages < surveyPages; pages += 1) {
    const { keys, last } = yield* nextGroups(source, definition, after)
    for (const key of keys) backlog.add(key, 1)
    backlog.advance((after = last))
    if (last === undefined) break
  }
  return {}
})

/** Tries at most ten held documents per second, however many there are. */
const retry = (trimmer: Trimmer) =>
  Effect.sync((): Stepped => {
    const { backlog, held, host } = trimmer
    const count = [...held.values()].reduce((sum, { ids }) => sum + ids.size, 0)
    if (host.elapsedMs() - trimmer.retriedMs >= Math.max(retryMs, 100 * count)) {
      for (const { ids, key } of held.values()) backlog.add(key, ids.size)
      held.clear()
      trimmer.retriedMs = host.elapsedMs()
    }
    return { afterMs: retryMs, weight: 0 }
  })

const trim = (trimmer: Trimmer) => {
  const { backlog, definition, host } = trimmer
  // An engine loads whole documents, so large ones make a step smaller.
  const kept = host.isExternal ? keptIn(host.current(), definition.collection) : undefined
  const fitting = kept ? Math.ceil((selectionMaxBytes * Base.size(kept)) / kept.bytes) : Infinity
  const groups = backlog.take(Math.min(stepMax, fitting))
  const [debt, isBehind] = [trimmer.debt, backlog.size > 0]
  setBusy(trimmer, groups.length > 0)
  if (groups.length === 0) return Effect.succeed({ weight: 0 })
  return trimGroups(trimmer, groups).pipe(
    Effect.map(({ checked, hasMore }): Stepped => {
      const hasCaughtUp = !isBehind && !hasMore
      trimmer.debt -= hasCaughtUp ? debt : Math.min(debt, checked)
      const rests = hasCaughtUp && trimmer.debt <= debtMax
      setBusy(trimmer, true)
      // An engine passes `newest` index entries for each group.
      const afterMs = restMs + (host.isExternal ? definition.declaredBound!.newest / 200 : 0)
      return { afterMs: rests ? afterMs : 0, weight: 0 }
    }),
    Effect.onError(() =>
      Effect.sync(() => {
        for (const { excess, key } of groups) backlog.add(key, excess)
        setBusy(trimmer, false)
      })
    )
  )
}

const trimGroups = Effect.fnUntraced(function* (trimmer: Trimmer, groups: ReadonlyArray<Group>) {
  const { backlog, definition, held, host, lastInserted } = trimmer
  const { state } = yield* latestSource(trimmer)
  const [bound, record] = [inForce(state, definition), recordIn(state, definition.collection)]
  if (bound === undefined) return { checked: 0, hasMore: false }
  const readAll = (some: ReadonlyArray<Group>) =>
    Effect.forEach(some, (group) => readExcess(trimmer, bound.newest, group), {
      concurrency: host.isExternal ? "unbounded" : 1
    }).pipe(asSystem, (reading) => trimmer.queries("distri/Keep", reading))
  // An engine's reads get slower with each write since their version, so each query is short.
  const chunks = Arr.chunksOf(groups, host.isExternal ? 100 : groups.length)
  const pages = (yield* Effect.forEach(chunks, readAll)).flat()
  const found = pages.flatMap(({ documents }) => documents)
  if (found.some(({ document }) => document._id === lastInserted))
    host.warn("keep inserts", definition.collection, () => deletesInserts(definition))
  const failures = yield* Effect.forEach(
    Arr.chunksOf(found, deletesMax),
    (chunk) => deleteUnchanged(trimmer.mutations, definition, record!, chunk),
    { concurrency: "unbounded" }
  )
  for (const { document, issue } of failures.flat()) {
    const key = valueAt(document, bound.per)
    const entry = held.get(KeyText.of(key)) ?? { key, ids: new Set() }
    held.set(KeyText.of(key), entry)
    entry.ids.add(document._id)
    const { collection } = definition
    host.warn(
      "keep",
      collection,
      () => `"${collection}" keeps documents beyond its bound: ${issue}`
    )
  }
  const unfinished = groups.filter((_, at) => pages[at]!.hasMore)
  for (const { excess, key } of unfinished) backlog.add(key, Math.min(8 * excess, readMax))
  const checked = groups.reduce((sum, { excess }) => sum + Math.min(excess, readMax), 0)
  return { checked, hasMore: unfinished.length > 0 }
})

/** Values from a wrong clock, or in another unit, would otherwise push out every later document in silence. */
const deletesInserts = ({ collection, declaredBound }: Any) =>
  `the bound of "${collection}" deletes documents that were just added, because others have a later "${declaredBound!.by}". If those values are wrong, correct them. To stop the deletes, run: distri db keep ${collection} --suspend`

/** Newest first, a group has the documents to keep, the new excess, those that are held, and any older excess. */
const readExcess = Effect.fnUntraced(function* (
  { definition, filterOf, held }: Trimmer,
  newest: number,
  { excess, key }: Group
) {
  const { find } = yield* DbRead
  const { collection, declaredBound } = definition
  const { ids } = held.get(KeyText.of(key)) ?? {}
  const limit = Math.min(excess + 1, readMax)
  const read = {
    collection,
    filter: filterOf(key),
    sort: [[declaredBound!.by, -1]],
    limit
  } as const
  const byId = new Map<string, Stored>()
  let hasMore = false
  for (const skip of ids ? [newest, newest + ids.size] : [newest]) {
    const page = yield* find(definition, { ...read, skip })
    const free = page.filter(({ document }) => !ids?.has(document._id))
    for (const stored of free) byId.set(stored.document._id, stored)
    hasMore ||= page.length === limit && free.length > 0
  }
  return { documents: [...byId.values()], hasMore }
})

export type Backpressure = ReturnType<typeof makeBackpressure>

/**
 * Tells all nodes that the deletes of a bound are far behind, so that each delays its inserts (KP8).
 *
 * Only the leader knows that. It stores a marker beside the bound, which is a stored format. A new leader removes the
 * marker unless it is behind too.
 */
const makeBackpressure = (host: Host, definition: Any) => {
  const marker = { collection: Bounds.collection, id: `${definition.collection} is behind` }
  const isMarked = () => recordIn(host.current(), marker.id) !== undefined
  let [isBehind, wake] = [false, () => {}]
  const update = () => {
    const isSignaled =
      isMarked() && inForce(host.current(), definition) !== undefined && !WriteHold.isHeld(host)
    host.throttle?.set(definition.collection, isBehind || isSignaled)
    wake()
  }
  return {
    /** Call it when the stored bounds change, or a hold begins or ends. */
    update,
    set: (value: boolean) => {
      if (isBehind === value) return
      isBehind = value
      update()
    },
    /** Never ends. */
    publish: leaderTask({
      name: `the bound of "${definition.collection}"`,
      onChange: (given) => void (wake = given),
      hasWork: () => isBehind !== isMarked() && !WriteHold.isHeld(host),
      step: () =>
        host
          .write(
            isBehind
              ? { _tag: "UpdateDocument", ...marker, replace: { _id: marker.id }, upsert: true }
              : { _tag: "DeleteDocument", ...marker }
          )
          .pipe(
            // An earlier leader has removed it.
            Effect.catchTag("BatchRefused", () => Effect.void),
            Effect.as({ weight: 0 })
          )
    })
  }
}
