/** Damages a node's state in place, as a bug or bad memory would. The tests of the audit and the repair share it. */
import * as Schema from "effect/Schema"
import * as Collection from "../database/src/collection/Collection.ts"
import { apply } from "../store/src/apply/apply.ts"
import type { State } from "../store/src/state/State.ts"
import * as Tree from "../store/src/tree/Tree.ts"
import { next } from "../store/src/value/LogIndex.ts"

export class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({ _id: Schema.String, owner: Schema.String, due: Schema.Date }),
  indexes: [{ name: "owner", keys: ["owner"] }]
}) {}

/** The document that gets damaged. Its index entry is the first. */
export const victim = { _id: "victim", owner: "a", due: new Date(0) }

const tasksOf = ({ collections }: State) => Tree.get(collections, "tasks")!

const firstLeaf = <K, V>({ root }: Tree.Tree<K, V>) => {
  let node = root!
  while (node.children !== undefined) node = node.children[0]!
  return node
}

export const damages = {
  /** The digest does not change. */
  document: (state: State) => {
    const { due } = Tree.get(tasksOf(state).documents, victim._id)!.document
    ;(due as Date).setUTCMonth((due as Date).getUTCMonth() + 1)
  },
  /** The digest does not change. */
  index: (state: State) => {
    const keys = firstLeaf(tasksOf(state).indexes[0]!.entries).keys as Array<string>
    keys[0] = keys[0]!.replace("a", "A")
  },
  /** A write that the log does not have. Only the other nodes can tell. */
  write: (state: State) => {
    const { index, time } = state
    const filter = { _id: victim._id }
    const operation = { _tag: "DeleteDocuments", collection: "tasks", filter } as const
    const command = { language: 1, sender: { _tag: "System" }, operation } as const
    const applied = apply(state, { index: next(index), time, command })
    if (applied.changes.length !== 1) throw new Error(JSON.stringify(applied.result))
    Object.assign(state, applied.state, { index })
  }
}

export type Damage = keyof typeof damages
