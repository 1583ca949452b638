/** Asks for the rows that commands will probably need, so that they arrive with the write lock. */
import { applyOperation } from "@distri/store/apply/apply"
import { runRead } from "@distri/store/apply/conflicts"
import * as Draft from "@distri/store/apply/Draft"
import { type Batch, type Command, isUserOperation } from "@distri/store/command/Command"
import type { SingleOperation } from "@distri/store/command/Command"
import { documentOf } from "@distri/store/command/validate"
import * as Base from "@distri/store/state/Base"
import { keysOf } from "@distri/store/state/IndexKeys"
import { collectConflicts } from "@distri/store/state/Indexes"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { next } from "@distri/store/value/LogIndex"
import type { Document } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type { Run } from "./run.ts"

/** Takes the first step of each read and write by itself. Any mistake in that costs only a round trip. */
export const prefetch = (run: Run, state: State, commands: ReadonlyArray<Command>): void => {
  const attempt = (work: (draft: Draft.Draft) => unknown) => {
    const entry = { index: next(state.index), time: state.time }
    run.step(() => Work.orElse(() => work(Draft.make(state, entry, Tree.makeEdit())), ignore))
  }
  for (const { operation } of commands)
    for (const { operations, reads = [] } of batchesOf(operation)) {
      for (const read of reads) attempt((draft) => runRead(draft, read))
      for (const write of operations)
        if ("filter" in write) attempt((draft) => applyOperation(draft, write))
        else run.step(() => Work.orElse(() => lookUp(state, write), ignore))
    }
}

const ignore = () => undefined

const batchesOf = (operation: Command["operation"]): ReadonlyArray<typeof Batch.Type> => {
  if (operation._tag === "CommitMutations") return operation.mutations.map(({ batch }) => batch)
  if (!isUserOperation(operation)) return []
  return [operation._tag === "Batch" ? operation : { _tag: "Batch", operations: [operation] }]
}

/** The document of a write by id, and the holders of a new document's unique keys. */
const lookUp = ({ collections }: State, write: SingleOperation): void => {
  const collection = Tree.get(collections, write.collection)
  if (collection === undefined) return
  if (write._tag === "UpdateDocument" || write._tag === "DeleteDocument")
    return void Base.get(collection, write.id)
  if (write._tag !== "AddDocument") return
  const document = documentOf(write) as Document
  Base.get(collection, document["_id"])
  for (const index of collection.indexes) {
    const computed = index.unique ? keysOf(index, document) : undefined
    if (computed?._tag === "Keys") collectConflicts(index, document, computed.keys, [])
  }
}
