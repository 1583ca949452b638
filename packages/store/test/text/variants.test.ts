import { assert, it } from "@effect/vitest"
import { drawer, fields, index } from "../../../harness/drawnTexts.ts"
import { countMatches } from "../../src/apply/conflicts.ts"
import { explain } from "../../src/query/count.ts"
import { parse, score, type Search } from "../../src/text/Search.ts"
import * as Work from "../../src/Work.ts"
import * as Model from "../query/model.ts"

const ticketsOf = (bodies: ReadonlyArray<string>) =>
  bodies.map((body, n) => ({ _id: `${n}`, org: 0, body }))
const stateOf = (bodies: ReadonlyArray<string>, indexes = [index]) =>
  Model.stateOf(Model.collectionOf(ticketsOf(bodies), indexes))
const best = (text: string) => ({
  collection: "things",
  filter: { org: 0, $search: { text, fields } },
  sort: [["$score", -1]] as const
})

it.each([
  ["바나나 우유", "ㅂ|바|반|바나|바난|바나나 ㅇ|바나나 웅|바나나 우유", "ㅅ|밥|반 우유|바나나 욱"],
  ["닭과 달걀", "ㄷ|다|달|닭|닭ㄱ|닭고|닭과 닭|닭과 달갸", "닮|닭구"],
  ["의사가 왔어요", "으|읫|의삭|의사가 오|와|왔|왔ㅇ|왔엉", "위|왓"],
  ["아빠 없이 ㅋㅋ", "아ㅃ|업|없|ㅋ|ㅋㅋ", "ㅋㅋㅋ"],
  ["Hi\u2011Fi, Sci\u2010Fi", "hifi scifi|scifi hif|hi-fi|sci fi", "hif scifi|fisci"],
  ["м\u02bcята, Hawai\u02bbi, O\u2018Neill", "мята|м'ята|hawaii|oneill", "ятам"],
  ["wifi, dont", "wi-fi|wi\u2011f|don’t wi-fi", "wi fi|wi--fi|wi-f dont"],
  ["red fox, foobar", "red\u200bfox|foo\u200bbar", "redfox|\u200b"],
  ["a", `${"\u200b".repeat(300)}a`, "b"]
])("[TX10] a read finds the variants of %s", (body, found, missed) => {
  for (const state of [stateOf([body]), stateOf([body], [])]) {
    const finds = (text: string) => Model.readAll(state, best(text)).length === 1
    assert.deepStrictEqual(`${found}|${missed}`.split("|").filter(finds), found.split("|"))
  }
})

const assertFinds = (text: string, body: string) =>
  assert.isAbove(score(parse({ text, fields }, true) as Search, { body }), 0, `${text} ${body}`)

it("[TX10] each keystroke on the way to any syllable finds it", () => {
  const vowelBefore = new Map(
    ["ㅘㅗ", "ㅙㅗ", "ㅚㅗ", "ㅝㅜ", "ㅞㅜ", "ㅟㅜ", "ㅢㅡ"].map(([whole, first]) => [
      whole!.normalize("NFKD"),
      first!.normalize("NFKD")
    ])
  )
  for (const [whole, first] of vowelBefore) assertFinds(`\u1100${first}`, `\u1100${whole}`)
  for (const consonant of "ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ")
    assertFinds(consonant, `${consonant}ㅏ`.normalize("NFKC"))
  const steps = `각가가 갂가까 갃각사 간가나 갅간자 갆간하 갇가다 갈가라 갉갈가 갊갈마 갋갈바 갌갈사 갍갈타 갎갈파 갏갈하
    감가마 갑가바 값갑사 갓가사 갔가싸 강가아 갖가자 갗가차 갘가카 같가타 갚가파 갛가하`
  for (const step of steps.split(/\s+/)) assertFinds(step[0]!, step.slice(1))
  for (const [typed, wholes] of [
    ["각", "갃"],
    ["간", "갅갆"],
    ["갈", "갉갊갋갌갍갎갏"],
    ["갑", "값"]
  ])
    for (const whole of wholes!) assertFinds(typed!, whole)
})

it("[TX10] an index changes no result, and a command finds only the plain words, with the same scores", () => {
  const { below } = drawer(5)
  const pieces = [..."ab𐐨 -’\u2011\u02bc\u200b\u1161바반나고과ㅂ", "a".repeat(14), "ab", " "]
  const text = (length: number) =>
    Array.from({ length }, () => pieces[below(pieces.length)]).join("")
  const bodies = Array.from({ length: 80 }, () => text(12))
  const [indexed, plain] = [stateOf(bodies), stateOf(bodies, [])]
  let variants = 0
  for (let run = 0; run < Model.runs(100); run += 1) {
    // Most are parts of a document without its hyphens.
    const part = [...bodies[below(80)]!.replaceAll(/[\u2011\u02bc]/g, "")].slice(
      below(6),
      7 + below(20)
    )
    const query = best(below(3) === 0 ? text(1 + below(4)) : part.join(""))
    const { $search } = query.filter
    const found = Model.readAll(indexed, query, 15, 7)
    assert.deepStrictEqual(found, Model.readAll(plain, query), $search.text)
    const scoresOf = (search: unknown) =>
      ticketsOf(bodies).map((each) => score(search as Search, each))
    const [logged, read] = [scoresOf(parse($search)), scoresOf(parse($search, true))]
    assert.deepStrictEqual(
      read.map((each, at) => (logged[at] === 0 ? 0 : each)),
      logged
    )
    const count = logged.filter((each) => each > 0).length
    assert.strictEqual(
      Work.finish(Work.fn(countMatches)(indexed, { collection: "things", filter: query.filter })),
      count
    )
    variants += found.length - count
  }
  assert.isAbove(variants, 30)
})

it.each(["wifi", "wi-fi", "ㅂ", "반"])("[TX5] [TX10] %s examines only its match", (text) => {
  const others = Array.from({ length: 40 }, (_, n) => (n % 2 === 0 ? "wi 가나" : "fi 사과"))
  const explained = Model.finish(explain(stateOf([...others, "Wi\u2011Fi 바나나"]), best(text)))
  assert.nestedInclude(explained, { "explained.scanned": 1, "explained.matched": 1 })
})
