/**
 * Tells whether a command needs language 4 because two documents would have an empty list under one unique index
 * (ST24). No name in the command says so: it depends on the documents, so a node asks before it proposes.
 */
import { isUserOperation, type Operation, type SingleOperation } from "../command/Command.ts"
import * as Base from "../state/Base.ts"
import * as BaseScan from "../state/BaseScan.ts"
import * as Builds from "../state/Builds.ts"
import { isOfEmptyList } from "../state/Indexes.ts"
import { keysOf } from "../state/IndexKeys.ts"
import * as KeyRange from "../state/KeyRange.ts"
import type { RunningBuild, State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { operatorsWith } from "../update/operatorTraits.ts"
import { isObject } from "../value/Compare.ts"
import * as Work from "../Work.ts"
import { applyOperation } from "./apply.ts"
import * as builds from "./builds.ts"
import * as Draft from "./Draft.ts"

/** Whether `useOf` is worth its cost. Reads no stored document. `operation` must be valid. @category predicates */
export const mayUse = (state: State, operation: Operation): boolean => {
  if (state.language >= 4 || !isUserOperation(operation)) return false
  const singles = operation._tag === "Batch" ? operation.operations : [operation]
  let isRedefined = false
  return singles.some((single) => {
    const collection = Tree.get(state.collections, single.collection)
    if ("indexes" in single || single._tag === "CreateIndex") {
      const indexes = single._tag === "CreateIndex" ? [single.index] : (single.indexes ?? [])
      const hasUnique = indexes.some(({ unique }) => unique === true)
      isRedefined ||= hasUnique
      const buildsNow = single._tag !== "CreateCollection" && single.background !== true
      return hasUnique && buildsNow && collection !== undefined && Base.size(collection) > 1
    }
    if (isRedefined) return hasEmptyList(single)
    return collection?.indexes.some((index) => index.unique && mayEmpty(single, index))
  })
}

/** The members of a write that name the paths which it changes. */
const changing = ["document", "replace", ...operatorsWith("writesLists")]

const mayEmpty = (
  write: SingleOperation,
  { keys, multi }: { readonly keys: ReadonlyArray<string>; readonly multi: boolean }
): boolean => {
  if ("rename" in write || (multi && "unset" in write)) return true
  // An update may empty a stored list, or the other paths of its key.
  const changesLists = multi && write._tag !== "AddDocument"
  return changing.some((member) => {
    const changes = (write as Record<string, unknown>)[member]
    if (!isObject(changes)) return false
    for (const path in changes)
      if (changesLists || hasEmptyList(changes[path]))
        if (keys.some((key) => fieldOf(key) === fieldOf(path))) return true
    return false
  })
}

const fieldOf = (path: string) => path.split(".", 1)[0]

/** At any depth. @category predicates */
export const hasEmptyList = (value: unknown): boolean =>
  Array.isArray(value)
    ? value.length === 0 || value.some(hasEmptyList)
    : isObject(value) && Object.values(value).some(hasEmptyList)

/** What the operations do with empty lists, each in turn. One that is refused does nothing. @category getters */
export const useOf = Work.fn(function* (
  initial: State,
  operations: ReadonlyArray<Operation>
): Work.Steps<ReadonlyArray<Draft.Draft["emptyLists"]>> {
  let state = initial
  const uses: Array<Draft.Draft["emptyLists"]> = []
  for (const operation of operations) {
    const draft = Draft.dryRun(state)
    const result = isUserOperation(operation)
      ? yield* Work.wait(applyOperation(draft, operation))
      : undefined
    if (result?._tag === "Written") state = draft.state
    uses.push(result?._tag === "Written" ? draft.emptyLists : undefined)
  }
  return uses
})

/** Whether the next step of `build`, of `limit` documents, needs language 4. @category predicates */
export const isNeededByStep = Work.fn(function* (
  state: State,
  build: RunningBuild,
  limit: number
): Work.Steps<boolean> {
  const collection = Tree.get(state.collections, build.collection)!
  const added = Builds.newIndexes(collection, build.target.indexes).filter(({ unique }) => unique)
  const range = { from: KeyRange.only(build.cursor).to!, to: KeyRange.only(build.last).to }
  const scan = BaseScan.open(collection.documents, collection.base, range, { expected: limit })
  // A look at the documents costs much less than a dry run, which would double the time of the build.
  for (let left = limit; left > 0 && (yield* BaseScan.next(scan)); left -= 1) {
    Work.spend(Work.entryCost + scan.value.bytes)
    for (const index of added) {
      const computed = keysOf(index, scan.value.document)
      if (computed._tag !== "Keys" || !computed.keys.some((key) => isOfEmptyList(index, key)))
        continue
      const draft = Draft.dryRun(state)
      const step = { _tag: "ContinueBuild", collection: build.collection, limit } as const
      yield* Work.wait(builds.step(draft, step))
      const hasFailed = Builds.get(draft.state, build.collection)?._tag === "Failed"
      return draft.emptyLists === "shared" && !hasFailed
    }
    if (Work.shouldYield()) yield
  }
  return false
})
