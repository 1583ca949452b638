/**
 * Divides a state into the application's content, and the housekeeping that changes in an idle cloud too: leases,
 * sessions, stored results and the time. Only a change of the content causes an upload (CB3).
 *
 * An idle cloud cannot keep its entries for ever. So the archive may skip them with an *idle segment*, which is a
 * snapshot of the housekeeping alone.
 */
import * as Base from "@distri/store/state/Base"
import { digestWith } from "@distri/store/state/Digest"
import * as Footprint from "@distri/store/state/Footprint"
import { type Collection, empty, type State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Fingerprint from "@distri/store/value/Fingerprint"

/** The holds have the cursor of the file sweeper. A real hold changes together with a file's record. */
const names = new Set(
  ["cluster-leases", "cluster-locks", "file-holds-v1", "limits", "storage"].map(
    (name) => `distri--${name}`
  )
)

const collectionsOf = (state: State) =>
  Array.from(Tree.entries(state.collections), ([, each]) => each)

const withCollections = (state: State, all: ReadonlyArray<Collection>): State => {
  const edit = Tree.makeEdit()
  const sum = (of: (collection: Collection) => number) =>
    all.reduce((total, each) => total + of(each), 0)
  return {
    ...state,
    collections: all.reduce(
      (tree, each) => Tree.set(tree, each.name, each, edit),
      empty.collections
    ),
    documents: sum(Base.size),
    bytes: sum(({ bytes }) => bytes),
    footprint: sum(Footprint.ofCollection)
  }
}

/** A hash of the content, and of the names of all collections. */
export const contentOf = (state: State): string => {
  const all = collectionsOf(state)
  const content = withCollections(
    { ...empty, builds: state.builds },
    all.filter(({ name }) => !names.has(name))
  )
  const digest = digestWith(content, { sessions: 0, keys: 0, sum: 0 })
  return Fingerprint.toHex(Fingerprint.of(JSON.stringify([digest, all.map(({ name }) => name)])))
}

/** The function is cheaper than `contentOf`. If it returns false, the content is the same. */
export const makeMayDiffer = () => {
  // It runs for each batch, and most change the same collection as the one before.
  let last = ""
  return ({ builds, collections }: State, after: State): boolean => {
    if (builds !== after.builds || collections.size !== after.collections.size) return true
    if (Tree.get(collections, last) !== Tree.get(after.collections, last)) return true
    for (const [name, collection] of Tree.entries(after.collections)) {
      if (names.has(name) || Tree.get(collections, name) === collection) continue
      last = name
      return true
    }
    return false
  }
}

/** The state without its content. */
export const of = (state: State): State =>
  withCollections(
    { ...state, builds: [] },
    collectionsOf(state).filter(({ name }) => names.has(name))
  )

/** The content of `state`, at the later version of `housekeeping`. */
export const advance = (state: State, housekeeping: State): State =>
  withCollections(
    { ...housekeeping, builds: state.builds },
    collectionsOf(state).map((each) => Tree.get(housekeeping.collections, each.name) ?? each)
  )
