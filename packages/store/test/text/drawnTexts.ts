/** Draws tickets and searches in several scripts. As a program, prints `indexHash` and the runtime's version. */
import { createHash } from "node:crypto"
import type { Query } from "../../src/query/Query.ts"
import { keysOf } from "../../src/state/IndexKeys.ts"
import { parse, score, type Search } from "../../src/text/Search.ts"

export const fields = ["subject", "body"]
export const index = {
  name: "search",
  keys: ["org", "subject.$words", "body.$words"],
  unique: false
}

const pieces =
  `print printer PRINTERS Ｐｒｉｎｔ Crème cre\u0300me Straße STRASSE İzmir ızmır don’t 42 4.2 ada@example.com
  ${"long".repeat(5)} ${"long".repeat(5)}er ΟΔΌΣ οδός Ёлка елки مُحَمَّد שלום किताब 𐐀𐐨 打印机 打印 机 故障 印 𠮷野家
  プリンター ﾌﾟﾘﾝﾀｰ の 프린터 가 각 เครื่องพิมพ์ พิมพ์`.split(/\s+/)
const gaps = ["", "", " ", " ", " ", " ", ", ", "。", "\n", "😀", "—", "\u0000", "،", "।"]

export const drawer = (seed: number) => {
  let state = seed
  const below = (max: number) => (state = (state * 48_271) % 0x7fff_ffff) % max
  const pick = <A>(all: ReadonlyArray<A>) => all[below(all.length)]!
  const text = (length: number) => Array.from({ length }, () => pick(pieces) + pick(gaps)).join("")
  const ticket = (n: number) => ({
    _id: `t${n}`,
    org: below(3),
    subject: text(below(4)),
    body: pick([text(below(40)), text(20), [text(9), 7, text(9)], null])
  })
  const query = () => {
    const typed = [...text(pick([1, 1, 2, 2, 3]))].slice(below(2), 1 + below(20)).join("")
    const $search = { text: typed, fields: pick([fields, fields, ["body"]]) }
    const filter = { org: { $in: pick([[0], [0, 1, 2]]) }, $search }
    const sort = pick<NonNullable<Query["sort"]>>([[], [["$score", -1]], [["subject.$folded", 1]]])
    return { collection: "things", filter, sort }
  }
  return { query, ticket }
}

/** Hashes the keys and scores of drawn tickets, and the keys of every code point of the planes in use. */
export const indexHash = (): string => {
  const hash = createHash("sha256")
  const draw = drawer(1)
  for (let n = 0; n < 300; n += 1) {
    const ticket = draw.ticket(n)
    const search = parse(draw.query().filter.$search) as Search
    hash.update(JSON.stringify([keysOf(index, ticket), score(search, ticket)]))
  }
  for (let first = 0; first < 0x40000; first += 0x100) {
    const points = Array.from({ length: 0x100 }, (_, at) => String.fromCodePoint(first + at))
    hash.update(JSON.stringify(keysOf(index, { _id: "1", body: points.join("x ") })))
  }
  return hash.digest("hex").slice(0, 16)
}

if (import.meta.main) console.log(indexHash(), process.version, process.versions["unicode"])
