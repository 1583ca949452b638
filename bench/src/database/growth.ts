/** Measures the cost of one operation by collection size. `selectSizedTask` supplies the size. */
import { preview } from "@distri/store/apply/preview"
import type { Operation } from "@distri/store/command/Command"
import type { Preview } from "@distri/store/command/Result"
import * as Work from "@distri/store/Work"
import type { State } from "@distri/store/state/State"
import { get } from "@distri/store/query/locate"
import * as Record from "effect/Record"
import { makeFilledState, readFirstPage, applyOperation } from "./distri.ts"
import { idOf, makePerson, randomBelow } from "./documents.ts"
import { selectSizedTask } from "./task.ts"

const updateById = { _tag: "UpdateDocument", collection: "people" } as const
const updateByFilter = { _tag: "UpdateDocuments", collection: "people" } as const

/** A task that applies one write per call. `id` is that of a random document. */
const writeTask =
  (makeOperation: (id: string, callCount: number, state: State) => Operation) =>
  (state: State, size: number) => {
    let current = state
    let callCount = 0
    return () =>
      (current = applyOperation(
        current,
        makeOperation(idOf(randomBelow(size)), ++callCount, current)
      ))
  }

/** Each task returns the operation to measure on a state of `size` documents. */
const tasks: Readonly<Record<string, (state: State, size: number) => () => unknown>> = {
  get: (state, size) => () => get(state, "people", idOf(randomBelow(size))),
  // Each city has 10 documents.
  find: (state, size) => () =>
    readFirstPage(state, { city: `city ${randomBelow(Math.ceil(size / 10))}` }),
  page: (state) => () => readFirstPage(state, { age: { $gte: 18, $lt: 65 } }),
  insert: (state, size) => {
    let current = state
    let nextIndex = size
    return () => {
      // Reset the collection when it has doubled, so that it stays near the size being measured.
      if (nextIndex > size * 2) [current, nextIndex] = [state, size]
      const document = makePerson(nextIndex++) as never
      current = applyOperation(current, { _tag: "AddDocument", collection: "people", document })
    }
  },
  update: writeTask((id, callCount) => ({ ...updateById, id, set: { age: callCount } })),
  // A conditional update.
  guard: writeTask((id) => ({ ...updateById, id, inc: { age: 1 }, if: { age: { $gte: 0 } } })),
  push: writeTask((id) => ({ ...updateById, id, push: { tags: { $each: [id], $slice: -5 } } })),
  // As in a job queue: returns the first document by age, and moves it to the end.
  take: writeTask((_, callCount) => ({
    ...updateByFilter,
    filter: {},
    sort: [["age", 1]],
    limit: 1,
    set: { age: 100 + callCount },
    returning: "after"
  })),
  updateAll: writeTask((id, callCount) => ({
    ...updateByFilter,
    filter: { _id: { $gte: id } },
    limit: 10,
    set: { age: callCount }
  })),
  // Reads one document in a preview (a dry run), then commits an update if that read's hash is unchanged.
  transaction: writeTask((id, callCount, state) => {
    const read = { collection: "people", filter: { _id: id } }
    const nowMs = 0
    const noWrites = { _tag: "Batch", operations: [] } as const
    const { hash } = Work.finish(preview(state, nowMs, noWrites, read)) as Preview
    return {
      _tag: "Batch",
      reads: [{ ...read, position: 0, hash }],
      operations: [{ ...updateById, id, set: { age: callCount } }]
    }
  })
}

export const connect = selectSizedTask(
  import.meta.url,
  Record.map(tasks, (task) => (size: number) => task(makeFilledState(size), size))
)
