/** Tests the packed index on `$words` against lists of pairs, against `keysOf`, and against release 0.2.0. */
import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { createHash } from "node:crypto"
import { apply } from "../../src/apply/apply.ts"
import { findDamage } from "../../src/state/Audit.ts"
import { digest } from "../../src/state/Digest.ts"
import * as Indexes from "../../src/state/Indexes.ts"
import * as Postings from "../../src/state/Postings.ts"
import { hasRightBlocks } from "../../src/state/postingsAudit.ts"
import * as Size from "../../src/state/Size.ts"
import { type Collection, empty, type Stored } from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import * as Work from "../../src/Work.ts"
import { index } from "../../../harness/drawnTexts.ts"
import { inSteps } from "../model/steps.ts"
import * as Model from "../query/model.ts"
import { history } from "../text/history.ts"
import { runs } from "../value/values.ts"
import { collectionOf, put } from "./documents.ts"

const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const postingsOf = ({ indexes }: Collection) => indexes[0]!.postings!
const storedOf = (_id: string) => ({ document: { _id } }) as unknown as Stored

it("[TX11] a drawn log has the results and digests that release 0.2.0 has computed for it", () => {
  const hash = createHash("sha256")
  let state = empty
  for (const entry of history(1, 400)) {
    const applied = apply(state, entry)
    state = applied.state
    hash.update(JSON.stringify([applied.result, digest(state)]))
  }
  assert.strictEqual(hash.digest("hex").slice(0, 16), "00b6ff567ccc7b51")
  assert.isUndefined(Work.finish(findDamage(() => state)))
})

type Documents = ReadonlyMap<string, Postings.Entries>

/** Few and short, so that lists span blocks, and words begin with others. */
const word = fc.string({ unit: fc.constantFrom("a", "b", "ÿ", "я"), minLength: 1, maxLength: 3 })
const words = fc.uniqueArray(word, { minLength: 1, maxLength: 30, size: "max" })
const entries = fc.record({ group: fc.constantFrom("g", "g", "g", "h"), words })
const writes = fc.array(fc.tuple(fc.nat(300), fc.option(entries, { nil: undefined })), {
  maxLength: 400,
  size: "max"
})

const write = (
  postings: Postings.Postings,
  id: string,
  removed: Postings.Entries | undefined,
  added: Postings.Entries | undefined
) => {
  const edit = Tree.makeEdit()
  if (added !== undefined) return Postings.put(postings, { added, removed }, storedOf(id), edit)
  return removed === undefined ? postings : Postings.remove(postings, removed, id, edit)
}

const build = (documents: Documents) => {
  const entriesOf = ({ document }: Stored) => documents.get(document["_id"])!
  const sorted = [...documents.keys()].toSorted().map(storedOf)
  const run = Work.fn(Postings.build)
  return inSteps(() =>
    run(
      sorted,
      (each) => entriesOf(each).group,
      (each) => entriesOf(each).words
    )
  ).result
}

const idsIn = (postings: Postings.Postings, range: Postings.Range) => {
  const next = Postings.read(postings, range)
  const numbers: Array<number> = []
  for (let batch = next(); batch !== undefined; batch = next()) numbers.push(...batch)
  return numbers.map((number) => Tree.get(postings.documents, number)!.document["_id"]).toSorted()
}

const assertHas = (postings: Postings.Postings, documents: Documents, asked: Array<string>) => {
  assert.isTrue(Work.finish(Work.fn(hasRightBlocks)(postings)))
  for (const [at, text] of asked.entries()) {
    const range = { group: at % 3 === 0 ? "h" : "g", word: text, isPrefix: at % 2 === 0 }
    const isIn = (each: string) => (range.isPrefix ? each.startsWith(text) : each === text)
    const expected = [...documents].flatMap(([id, each]) =>
      each.group === range.group ? each.words.filter(isIn).map(() => id) : []
    )
    assert.deepStrictEqual(idsIn(postings, range), expected.toSorted())
    const estimate = Postings.estimate(postings, range)
    if (expected.length < 10) assert.strictEqual(estimate, expected.length)
    else assert.isTrue(estimate > expected.length / 5 && estimate < 5 * expected.length)
  }
}

it(
  "[TX11] postings have the pairs that were written or built, also in earlier states",
  { tags: "long" },
  () => {
    const property = fc.property(writes, words, fc.nat(400), (all, asked, builtAt) => {
      const documents = new Map<string, Postings.Entries>()
      const kept: Array<readonly [Postings.Postings, Documents]> = []
      let postings = Postings.empty
      for (const [at, [n, added]] of all.entries()) {
        if (at === builtAt) postings = build(documents)
        if (at === builtAt || at % 100 === 50) kept.push([postings, new Map(documents)])
        postings = write(postings, `${n}`, documents.get(`${n}`), added)
        if (added === undefined) documents.delete(`${n}`)
        else documents.set(`${n}`, added)
      }
      for (const [state, had] of [...kept, [postings, documents] as const])
        assertHas(state, had, asked)
      for (const [id, removed] of documents) postings = write(postings, id, removed, undefined)
      assert.deepStrictEqual({ ...postings, nextNumber: 0 }, Postings.empty)
    })
    // Shrinking hundreds of writes takes many minutes.
    fc.assert(property, { ...runs(15), endOnFailure: true })
  }
)

it("[TX11] a build takes a group with more words than it holds at once", { tags: "long" }, () => {
  const wordsOf = (n: number) => ["all", ...times(2000, (at) => `w${n}x${at}`)]
  const documents = new Map(times(130, (n) => [`${n}`, { group: "g", words: wordsOf(n) }] as const))
  assertHas(build(documents), documents, ["a", "all", "w99x1", "a", "w9", "w0x0"])
})

const thingsOf = (length: number) =>
  Model.collectionOf(
    times(length, (n) => ({ _id: `${n}`, org: 0, body: times(200, (at) => `w${at}`).join(" ") })),
    [index]
  )

it("[TX11] a write leaves alone the blocks of the words that stay", () => {
  const before = thingsOf(20)
  const { document } = Tree.get(before.documents, "7")!
  const blocksOf = (collection: Collection) =>
    Array.from(Tree.entries(Tree.first(postingsOf(collection).groups)![1]), ([, block]) => block)
  const changed = collectionOf(put(before, { ...document, n: 1 }))
  assert.strictEqual(postingsOf(changed).groups, postingsOf(before).groups)
  const longer = {
    ...Tree.get(before.documents, "7")!,
    document: { ...document, subject: "w1 more" }
  }
  const change = Indexes.indexChange(before.indexes[0]!, Tree.get(before.documents, "7"), longer)
  assert.deepNestedInclude(change, { "words.added.words": ["more"], "words.removed": undefined })
  const after = blocksOf(collectionOf(put(before, longer.document)))
  assert.lengthOf(
    blocksOf(before).filter((block) => !after.includes(block)),
    1
  )
})

it("[TX12] an entry counts 8 bytes towards the size of the database", () => {
  const things = thingsOf(3)
  const state = { ...Model.stateOf(things), bytes: things.bytes }
  assert.strictEqual(Size.of(state), things.bytes - things.indexes[0]!.bytes + 8 * 3 * 200)
})

const leafOf = ({ groups }: Postings.Postings): any => Tree.first(groups)![1].root
const changeBlock = (from: string, to: string) => (postings: Postings.Postings) =>
  (leafOf(postings).values[0] = leafOf(postings).values[0].replace(from, to))

it.each<[string, (postings: any) => unknown]>([
  ["a word", changeBlock("w0", "v0")],
  ["a number", changeBlock("\u0002\u0012", "\u0002\u0013")],
  ["the order of numbers", changeBlock("\u0010\u0002\u0011", "\u0011\u0002\u0010")],
  [
    "the key of a block",
    (postings) => (leafOf(postings).keys[0] = "w0".padEnd(leafOf(postings).keys[0].length, "0"))
  ],
  ["a document", ({ documents }) => documents.root.values.fill(documents.root.values[0])],
  ["a hash", ({ members }) => (members.root.values[0].hash += 1)],
  ["the next number", (postings) => (postings.nextNumber = 1)],
  ["the size", (postings) => (postings.size += 1)]
])("[DB50] the audit finds a change of %s in postings", (_, damage) => {
  const things = thingsOf(3)
  const audit = () => Work.finish(findDamage(() => Model.stateOf(things)))
  assert.isUndefined(audit())
  damage(postingsOf(things))
  assert.match(audit() ?? "nothing", /the index "search"/)
})
