/**
 * Checks that what a state has derived from its documents still follows from them: fingerprints, index entries
 * and totals. The digest (`Digest.ts`) sums cached fingerprints, so it misses a value that was changed in place.
 * If the audit finds nothing, the digest stands for the whole state.
 *
 * A node spreads an audit over minutes. Holding one state that long would retain every document that is replaced
 * meanwhile, so the expensive part continues on the latest state after each pause.
 */
import * as Tree from "../tree/Tree.ts"
import * as Canonical from "../value/Canonical.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import * as Work from "../Work.ts"
import { expiryOf } from "./Collections.ts"
import { documentHash } from "./Digest.ts"
import { keysOf, wordsOf } from "./IndexKeys.ts"
import * as KeyText from "./KeyText.ts"
import * as PostingsAudit from "./postingsAudit.ts"
import { hashSession, ofKey, ofSession } from "./resultFingerprints.ts"
import * as Shapes from "./Shapes.ts"
import type { Collection, Index, State, Stored } from "./State.ts"

/** The first damage that was found, as a sentence without its full stop. */
type Damage = string | undefined

/**
 * Audits the states that `latest` returns. They must not have a base. With `afterIndex`, it examines only the
 * documents that later entries of the log have written, and the sizes of their indexes.
 *
 * @category getters
 */
export const findDamage = (latest: () => State, afterIndex?: number): Work.Work<Damage> =>
  orUnreadable(() => audit(latest, afterIndex, { documents: Infinity }))

/** How many more documents an audit may examine, in the order of collections and ids. @category models */
export interface Lead {
  documents: number
}

/** Like `findDamage`, but counts `lead` down, and pauses while that is 0. @category getters */
export const findDamageBehind = (state: State, lead: Lead): Work.Work<Damage> =>
  orUnreadable(() => audit(() => state, undefined, lead))

/** Damage can break any assumption of the code that reads it. */
const orUnreadable = (begin: () => Work.Work<Damage>) =>
  Work.orElse(begin, (defect) => `its data cannot be read (${String(defect)})`)

const audit = Work.fn(function* (
  latest: () => State,
  afterIndex: number | undefined,
  lead: Lead
): Work.Steps<Damage> {
  while (lead.documents === 0) yield
  const names = Array.from(Tree.entries(latest().collections), ([name]) => name)
  for (const name of names) {
    const collection = () => Tree.get(latest().collections, name)
    const damage =
      afterIndex === undefined
        ? ((yield* checkDocuments(collection, -Infinity, lead)) ??
          (yield* checkTotals(collection())))
        : yield* checkWritten(collection, afterIndex)
    if (damage !== undefined) return `in the collection "${name}", ${damage}`
  }
  return afterIndex === undefined ? yield* checkResults(latest()) : undefined
})

function* checkWritten(
  latest: () => Collection | undefined,
  afterIndex: number
): Work.Steps<Damage> {
  if ((latest()?.version ?? 0) <= afterIndex) return undefined
  return checkCounts(latest()!) ?? (yield* checkDocuments(latest, afterIndex))
}

const checkCounts = ({ documents, indexes }: Collection): Damage => {
  const index = indexes.find((each) => !hasRightCount(each, documents.size))
  return index && strayEntriesIn(index)
}

const hasRightCount = ({ entries, multi, postings }: Index, documentCount: number) =>
  postings === undefined
    ? multi || entries.size === documentCount
    : postings.documents.size === documentCount

const strayEntriesIn = ({ name }: Index) =>
  `the index "${name}" has entries that no document accounts for`

function* checkDocuments(
  latest: () => Collection | undefined,
  afterIndex: number,
  lead: Lead = { documents: Infinity }
): Work.Steps<Damage> {
  let lastId: string | undefined
  // Generated ids ascend. Without an end, the audit would never leave a collection that grows fast enough.
  const first = latest()
  const endId = first && Tree.last(first.documents)?.[0]
  if (endId === undefined) return undefined
  const within = (id: string) => (id > endId ? 1 : lastId === undefined || id > lastId ? 0 : -1)
  for (;;) {
    while (lead.documents === 0) yield
    const collection = latest()
    if (collection === undefined) return undefined
    const scan = Tree.scan(collection.documents, { within })
    do {
      if (!scan.next()) return undefined
      Work.spend(Work.entryCost / 4)
      const damage =
        scan.value.rev <= afterIndex ? undefined : checkDocument(collection, scan.key, scan.value)
      if (damage !== undefined) return damage
      lastId = scan.key
      lead.documents -= 1
    } while (lead.documents > 0 && !Work.shouldYield())
    yield
  }
}

const checkDocument = (collection: Collection, id: string, stored: Stored): Damage => {
  const { document } = stored
  const { expires } = collection.options
  const measured = Canonical.measure(document)
  Work.spend(Work.entryCost)
  const isIntact =
    measured._tag === "Measured" &&
    measured.fingerprint === stored.fingerprint &&
    measured.bytes === stored.bytes &&
    stored.expiresMs === (expires === undefined ? Infinity : expiryOf(expires, document)) &&
    document._id === id &&
    Tree.get(collection.documents, id) === stored
  if (!isIntact) return `the document ${JSON.stringify(id)} has changed without a write`
  const index = collection.indexes.find((each) => !isIndexed(each, stored))
  return index && `the index "${index.name}" is wrong about the document ${JSON.stringify(id)}`
}

const isIndexed = (index: Index, stored: Stored): boolean => {
  const { document, rev } = stored
  const computed = (index.postings === undefined ? keysOf : wordsOf)(index, document)
  if (computed._tag !== "Keys" && computed._tag !== "WordKeys") return false
  if (Shapes.replace(index.shapes, computed.mask, 0).some((count) => count < 0)) return false
  if (computed._tag === "WordKeys") {
    Work.spend(2 * (lookupCost + stored.bytes))
    return PostingsAudit.has(index.postings!, computed, stored)
  }
  return computed.keys.every((key) => {
    Work.spend(lookupCost + key.length)
    const entry = Tree.get(index.entries, key)
    return entry?.document === document && entry.rev === rev
  })
}

/** Documents come in the order of their ids, so a lookup in an index misses the processor's caches. */
const lookupCost = 4 * Work.entryCost

/** Every document has its entries. So an index whose size is right has no others. */
function* checkTotals(collection: Collection | undefined): Work.Steps<Damage> {
  if (collection === undefined) return undefined
  let [bytes, sum] = [0, 0]
  const isCounted = yield* visit(collection.documents, (_, stored) => {
    bytes += stored.bytes
    sum = Fingerprint.add(sum, documentHash(stored))
  })
  if (!isCounted || sum !== collection.sum) return "the documents do not match their checksum"
  for (const index of collection.indexes) {
    if (!(yield* hasRightTotals(index, collection.documents.size))) return strayEntriesIn(index)
    bytes += index.bytes
  }
  return bytes === collection.bytes ? undefined : "the size is wrong"
}

function* hasRightTotals(index: Index, documentCount: number): Work.Steps<boolean> {
  const { entries, postings } = index
  if (!hasRightCount(index, documentCount)) return false
  if (postings !== undefined) return yield* PostingsAudit.hasRightBlocks(postings)
  let keyBytes = 0
  const isCounted = yield* visit(entries, (key) => void (keyBytes += KeyText.size(key)))
  return isCounted && keyBytes === index.bytes
}

function* checkResults({ keys, keysSum, sessions }: State): Work.Steps<Damage> {
  let sum = 0
  let isIntact = true
  yield* visit(sessions, (id, session) => {
    isIntact &&= ofSession(id, session) === hashSession(id, session)
  })
  yield* visit(keys, (name, stored) => {
    Work.spend(4 * Work.entryCost + name.length + (stored.mutation?.outcome.length ?? 0))
    sum = Fingerprint.add(sum, ofKey(name, stored))
  })
  return isIntact && sum === keysSum ? undefined : "the stored result of a write has changed"
}

/** Calls `onEntry` for each entry. Returns whether the sizes in the tree, which counts rely on, are right. */
function* visit<K, V>(
  { root, size }: Tree.Tree<K, V>,
  onEntry: (key: K, value: V) => void
): Work.Steps<boolean> {
  function* countOf(node: Tree.Node<K, V>): Work.Steps<number> {
    let count = 0
    if (node.children !== undefined)
      for (const child of node.children) count += yield* countOf(child)
    else
      for (; count < node.keys.length; count += 1) {
        onEntry(node.keys[count]!, node.values[count]!)
        Work.spend(Work.entryCost)
        if (Work.shouldYield()) yield
      }
    return count === node.size ? count : NaN
  }
  return size === (root === undefined ? 0 : yield* countOf(root))
}
