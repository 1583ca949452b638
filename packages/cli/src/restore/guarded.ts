/**
 * Finds the writes that a trigger has made for a document, but would not make for it as it is now (BK42).
 *
 * A trigger that numbers invoices skips those that have a number, so a replay never reaches its counter. This replays
 * the states that the document may have been in: with a field still blank, with another status, or both. A few
 * documents try all such guesses, and the others only those that have led to a further write.
 */
import type { Replay, TriggerWrite } from "@distri/features/admin/services/RestoreServices"
import type { Form, StoredType } from "@distri/features/admin/services/StoredTypes"
import { batchMax } from "@distri/store/command/Limits"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { applied, type Change, type Path, valueAt } from "../db/fieldChanges.ts"
import { describeDocuments } from "../db/schema/records.ts"
import * as Plan from "../loading/plan.ts"
import { changesIn, replay } from "./probes.ts"
import type { Upgrade } from "../loading/upgrading.ts"

/** A stored document, with its version in the backup. */
interface Staying {
  readonly before?: Document
  readonly now: Document
}

interface Guess {
  /** What the trigger may have filled in. */
  readonly blanks: ReadonlyArray<Change>
  /** An update of one field, by default to its present value. Without it, the change is that since the backup. */
  readonly from?: Change
  readonly to?: Change
}

/** Returns the writes to `targets` that the opposite change would not take back. `isGuarded` ones need a blank. */
export const findWrites = Effect.fnUntraced(function* (
  upgrade: Upgrade,
  plan: Plan.Plan,
  stays: (id: string) => boolean,
  targets: ReadonlyArray<string>
) {
  const { name } = plan.source
  const batches = changesIn(plan).pipe(
    Stream.filter(({ id }) => targets.length > 0 && stays(id)),
    Stream.grouped(batchMax),
    Stream.mapEffect((batch) => {
      const ids = batch.map(({ id }) => id)
      return Effect.map(Plan.getAll({ upgrade }, name, ids), (byId) =>
        batch.flatMap(({ id, ...rest }) => (byId.has(id) ? { ...rest, now: byId.get(id)! } : []))
      )
    })
  )
  const type = (yield* describeDocuments(name))?.current ?? []
  const [seen, fruitful] = [new Set<string>(), new Map<string, [Guess, Array<string>]>()]
  yield* Stream.runForEach(Stream.flattenIterable(batches), (each) =>
    Effect.gen(function* () {
      const guessables = guessablesOf(type, each)
      const traits = guessables.map(({ path, values }) => {
        const at = values.findIndex((it) => equals(it, valueAt(each.now, path)))
        return `${!each.before} ${path} ${at}`
      })
      if (traits.every((it) => seen.has(it))) return
      for (const it of traits) seen.add(it)
      for (const [guess, fields] of yield* tryAll(name, targets, each, guessesOf(guessables)))
        fruitful.set(JSON.stringify([guess, fields]), [guess, fields])
    })
  )
  const found: Array<TriggerWrite & { readonly isGuarded: boolean }> = []
  for (const [guess, fields] of fruitful.values())
    yield* Stream.runForEach(batches, (batch) => {
      const pairs = batch.flatMap((each) => changeOf(each, guess)).map((it) => [it, oppositeOf(it)])
      return Effect.map(replay(name, pairs), ({ written }) => {
        for (const write of written) {
          const named = write.named.filter(
            (it) => fields.includes(`${write.collection}.${it}`) && write.steps[it] !== 0
          )
          if (named.length > 0) found.push({ ...write, named, isGuarded: guess.blanks.length > 0 })
        }
      })
    })
  return found
})

/** Returns the first guess that leads to each further field of another document. */
const tryAll = Effect.fnUntraced(function* (
  name: string,
  targets: ReadonlyArray<string>,
  staying: Staying,
  guesses: ReadonlyArray<Guess>
) {
  const fieldsFor = (some: ReadonlyArray<Guess>) =>
    Effect.map(
      replay(
        name,
        some.map((it) => changeOf(staying, it))
      ),
      ({ written }) =>
        written
          .filter((it) => targets.includes(it.collection))
          .filter((it) => it.collection !== name || it.id !== staying.now._id)
          .flatMap(({ collection, named }) => named.map((field) => `${collection}.${field}`))
    )
  const known = yield* fieldsFor([{ blanks: [] }])
  const found: Array<[Guess, Array<string>]> = []
  const batches = Arr.chunksOf(guesses, batchMax) as Array<Array<Guess>>
  for (let batch; (batch = batches.shift());) {
    const fields = Arr.difference(yield* fieldsFor(batch), known)
    if (fields.length === 0) continue
    if (batch.length > 1) batches.unshift(...Arr.split(batch, 2))
    else {
      known.push(...fields)
      found.push([batch[0]!, fields])
    }
  }
  return found
})

type Replayed = Replay["changes"][number] & { readonly after: Fields }

/** None if the guess is about a field that is blank now, or is as in the backup. */
const changeOf = ({ before, now }: Staying, { blanks, from, to }: Guess): Array<Replayed> => {
  const differs = (path: Path, value?: Value) => !equals(value, valueAt(now, path))
  const hasChanged = ({ path }: Change) => !before || differs(path, valueAt(before, path))
  const isId = blanks[0]?.path[0] === "_id"
  const filled = blanks.filter((it) => isId || (hasChanged(it) && differs(it.path, it.value)))
  const update = from ?? to
  if ((blanks.length > 0 && filled.length === 0) || (update && !hasChanged(update))) return []
  const after = applied(now, to ? [...filled, to] : filled)
  const earlier = from ? applied(after, [from]) : before && { ...before, _id: after["_id"]! }
  return [{ id: String(after["_id"]), after, ...(earlier && { before: earlier }) }]
}

const oppositeOf = ({ after, before = {}, id }: Replayed) => ({ id, before: after, after: before })

/** A field that has changed since the backup, with the values that it may have had. */
interface Guessable {
  readonly path: Path
  readonly values: ReadonlyArray<Value | undefined>
  /** Whether those are all the values of a status or a flag. */
  readonly isState: boolean
}

const blanksByKind: Record<string, ReadonlyArray<Value>> = {
  any: [null],
  boolean: [false, true],
  list: [[]],
  null: [null],
  number: [0],
  numberAsText: ["0"],
  string: [""]
}

const valuesOf = ({ kind, literal }: Form) =>
  literal === undefined ? (blanksByKind[kind] ?? []) : [literal]

/** A longer list, as of countries, is no status. */
const statesMax = 12

const guessablesOf = (type: StoredType, staying: Staying, prefix: Path = []): Array<Guessable> =>
  type
    .flatMap(({ fields = [] }) => fields)
    .flatMap(({ isOptional, name, type: inner }) => {
      const path = [...prefix, name]
      const now = valueAt(staying.now, path)
      // A trigger may have noted the id in another collection. Digits fit most formats of ids.
      if (path[0] === "_id")
        return { path, values: [String(now).replace(/\w(?=\w{0,7}$)/g, "9")], isState: false }
      if (staying.before && equals(now, valueAt(staying.before, path))) return []
      const values = [...(isOptional ? [undefined] : []), ...inner.flatMap(valuesOf)]
      const isState = inner.some((it) => it.kind === "boolean" || it.literal !== undefined)
      const own = { path, values: values.slice(0, statesMax), isState }
      return isObject(now) ? [own, ...guessablesOf(inner, staying, path)] : own
    })

/** The plainest come first. */
const guessesOf = (guessables: ReadonlyArray<Guessable>): Array<Guess> => {
  const changesOf = ({ path, values }: Guessable) => values.map((value) => ({ path, value }))
  const updates = guessables.flatMap((guessable): Array<Omit<Guess, "blanks">> => {
    const all = guessable.path[0] === "_id" ? [] : changesOf(guessable)
    const states = guessable.isState ? all : []
    return [
      ...all.map((from) => ({ from })),
      ...states.flatMap((to) => all.map((from) => (from === to ? { to } : { from, to })))
    ]
  })
  const singles = guessables.flatMap(changesOf)
  const absent = singles.filter(({ value }) => value === undefined || value === null)
  return [[], ...singles.map(Arr.of), absent].flatMap((blanks) =>
    [{}, ...updates].map((update) => ({ blanks, ...update }))
  )
}
