import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { tmpdir } from "node:os"
import * as Filter from "../../src/filter/Filter.ts"
import { count, explain } from "../../src/query/count.ts"
import * as Sort from "../../src/query/Sort.ts"
import { findDamage } from "../../src/state/Audit.ts"
import { checkDefinition, keysOf } from "../../src/state/IndexKeys.ts"
import { fold } from "../../src/text/Words.ts"
import type { Fields } from "../../src/value/Value.ts"
import * as Work from "../../src/Work.ts"
import * as Model from "../query/model.ts"
import { drawer, fields, index } from "../../../harness/drawnTexts.ts"
import { indexHash } from "./indexHash.ts"

const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const indexOn = (...keys: Array<string>) => ({ name: "other", keys, unique: false })
const stateOf = (all: ReadonlyArray<Fields>, indexes = [index]) =>
  Model.stateOf(
    Model.collectionOf(
      all.map((each, n) => ({ _id: `${n}`, org: 0, ...each })),
      indexes
    )
  )
const best = (text: string, more?: Fields) => ({
  collection: "things",
  filter: { org: 0, $search: { text, fields }, ...more },
  sort: [["$score", -1]] as const
})
const idsOf = (found: ReadonlyArray<Fields>) => found.map(({ _id }) => _id)

it.each([
  ["Two printers jam", "printer|JAM two|jam  print |p", "printer jam|rinter|| |?!"],
  ["Crème, Straße, İzmir", "cre\u0300me STRASSE ızmır|ＣＲＥＭＥ", "cremes"],
  ["Don’t touch l'imprimante", "don't|dont touch|imprimante", "donttouch"],
  ["O'Brien has Wi-Fi", "obrien wifi|brien|wi fi", "haswi"],
  ["١٢٣ m² علی ﾌﾟﾘﾝﾀｰ", "123 m2 علي|ぷりんたー|プリンター", "m3"],
  ["ada@example.com, #4711, v2.10", "ada@example.com|example|4711|v2.1", "bob@example.com|711"],
  ["我的HP打印机坏了。", "机|了|印机|打印 hp|坏了 我", "机打|打机|。"],
  ["프린터가 고장났어요", "프린터 고장|고자", "프터"],
  ["good😀morning", "morning good", "😀"],
  [`${"x".repeat(9000)}y`, "x".repeat(9000), `${"x".repeat(20)}y|${"x".repeat(20)} x`]
])("[TX1] ordinary input, case %#", (body, found, missed) => {
  for (const state of [stateOf([{ body }]), stateOf([{ body }], [])]) {
    const finds = (text: string) => Model.readAll(state, best(text)).length === 1
    assert.deepStrictEqual(`${found}|${missed}`.split("|").filter(finds), found.split("|"))
  }
})

it(
  "[TX1] on drawn texts, a search equals a plain scan, in pages and counts",
  { tags: "long" },
  () => {
    const draw = drawer(7)
    // Half of them replace another.
    const drawn = times(160, (n) => draw.ticket(n % 80))
    const [indexed, plain] = [stateOf(drawn), stateOf(drawn, [])]
    let matches = 0
    for (const query of times(Model.runs(80), draw.query)) {
      const { $search, org } = query.filter
      const expected = drawn
        .slice(80)
        .filter((each) => org.$in.includes(each.org) && hasAll(each, $search))
      const found = idsOf(Model.readAll(indexed, query, 15, 7))
      assert.sameMembers(found, idsOf(expected), $search.text)
      assert.deepStrictEqual(found, idsOf(Model.readAll(plain, query)))
      assert.include(Model.finish(count(indexed, query)), { count: found.length })
      matches += found.length
    }
    assert.isAbove(matches, 300)
    assert.isUndefined(Work.finish(findDamage(() => indexed)))
  }
)

const pinned = "f84d7bd5dadcef17"

it("[TX2] [TX3] keys and scores are those of language 4", { tags: "long" }, () =>
  assert.strictEqual(indexHash(), pinned)
)

it("[TX2] Node.js 22, with an earlier Unicode, gives the same", { tags: "long" }, () => {
  const args = ["-y", "-p", "node@22.19.0", "node", `${import.meta.dirname}/indexHash.ts`]
  const printed = execFileSync("npx", args, { cwd: tmpdir(), encoding: "utf8" })
  assert.strictEqual(printed.trim(), `${pinned} v22.19.0 16.0`)
})

it("[TX3] a short field, a repeat and a whole word each score more", () => {
  const filler = " and so on".repeat(30)
  const bodies = ["jam jam", "jam xxx", "jammed"].map((start) => ({ body: start + filler }))
  const state = stateOf([{ subject: "Paper jam", body: filler }, ...bodies])
  assert.deepStrictEqual(idsOf(Model.readAll(state, best("jam"))), ["0", "1", "2", "3"])
})

it("[TX3] a search sorts any number of matches", () => {
  const all = times(10_002, () => ({ body: "a" }))
  assert.lengthOf(Model.readPage(stateOf(all, []), best("a"), { limit: 3 }).found, 3)
})

it.each([
  [4096, 4096],
  [4097, 1]
])("[TX4] a text of %i words has %i entries, and is found by its last", (words, entries) => {
  const body = times(words, (n) => `w${n}`).join(" ")
  assert.nestedInclude(keysOf(index, { _id: "1", body }), { "keys.length": entries })
  const state = stateOf([{ body }])
  assert.lengthOf(Model.readAll(state, best(`w0 w${words - 1}`)), 1)
  assert.lengthOf(Model.readAll(state, best("w0 other")), 0)
})

it.each<[Fields, string, number]>([
  [best("a1 b1").filter, "search", 2],
  [best("all", { n: 4 }).filter, "other", 1],
  [{ org: 0 }, "Scan", 140]
])("[TX5] %j uses %s, and examines %i", (filter, name, scanned) => {
  const all = times(140, (n) => ({ n, org: n % 2, subject: `a${n % 5}`, body: `all b${n % 7}` }))
  const state = stateOf(all, [indexOn("n"), index])
  const result = Model.finish(explain(state, { collection: "things", filter }))
  assert(result._tag === "Explanation")
  const { explained } = result
  assert.deepStrictEqual([explained.index ?? explained._tag, explained.scanned], [name, scanned])
})

it.each(["other", "name.$folded", "name.$folded.$sparse"])(
  "[TX6] a sort and an equality ignore case and accents, with an index on %s",
  (key) => {
    const all = ["Zoe", "émile", "ada", null, "Bob", "Eva", 3].map((name) => ({ name }))
    const state = stateOf(all, [indexOn("org", key)])
    const emile = { collection: "things", filter: { org: 0, name: { $folded: "EMILE" } } }
    assert.nestedInclude(Model.finish(explain(state, emile)), {
      "explained.matched": 1,
      "explained.scanned": key === "other" ? 7 : 1
    })
    for (const sign of [1, -1] as const) {
      const sort = [["name.$folded", sign]] as const
      const query = { collection: "things", filter: { org: 0 }, sort }
      const names = Model.readAll(state, query, 2).map(({ name }) => name)
      assert.strictEqual((sign > 0 ? names : names.toReversed()).join(), ",3,ada,Bob,émile,Eva,Zoe")
      assert.nestedInclude(Model.finish(explain(state, query)), {
        "explained.sorted": key !== "other"
      })
    }
  }
)

it("names the cure for a mistake in a search, a sort or an index", () => {
  for (const [refusal, message] of [
    [Filter.parse({ $search: "a" }), "it takes a text and one to 4 paths"],
    [Filter.parse({ $search: { text: "a", fields, fuzzy: true } }), "it takes a text"],
    [Filter.parse({ body: { $search: "a" } }), "it stands beside the fields"],
    [Filter.parse({ "a.$folded": "a" }), "it is an operator"],
    [Sort.parse([["a.$fold", 1]]), "<path>.$folded"],
    [checkDefinition(indexOn("a.$word")), "may end in .$words"],
    [Sort.parse([["$score", -1]]), "needs a $search"],
    [checkDefinition(indexOn("a.$words", "b")), "come last"],
    [checkDefinition({ ...index, unique: true }), "cannot be unique"],
    [checkDefinition(indexOn("a.$sparse")), "add unique: true"],
    [keysOf(index, { _id: "1", org: [1] }), "cannot combine an array with $words"]
  ] as const)
    assert.include(JSON.stringify(refusal), message)
})

const unspaced = /[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Hang}\p{sc=Thai}ー]+/gu
const spaced = (text: string) => fold(text).replaceAll(unspaced, " $& ")

/** Splits by the runtime's Unicode data, and not by the store's ranges. */
const wordsOf = (text: string): Array<string> => spaced(text).match(/[\p{L}\p{M}\p{N}]+/gu) ?? []

const hasAll = (ticket: Fields, search: { text: string; fields: Array<string> }) => {
  const values = search.fields.flatMap((field) => ticket[field])
  const present = values
    .filter((value) => typeof value === "string")
    .flatMap((text) => {
      const joined = spaced(text).matchAll(
        /(?<![\p{L}\p{M}\p{N}])(?=([\p{L}\p{M}\p{N}]+)’([\p{L}\p{M}\p{N}]+))/gu
      )
      return wordsOf(text).concat(Array.from(joined, ([, left, right]) => left! + right))
    })
  const wanted = wordsOf(search.text)
  const isPresent = (word: string, at: number) =>
    present.some((each) => {
      if (word.match(unspaced)) return each.includes(word)
      return at === wanted.length - 1 ? each.startsWith(word) : each === word
    })
  return wanted.length > 0 && wanted.every(isPresent)
}
