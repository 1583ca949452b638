/** Draws tickets and searches in several scripts. */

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
    const sort = pick<Array<[string, 1 | -1]>>([[], [["$score", -1]], [["subject.$folded", 1]]])
    return { collection: "things", filter, sort }
  }
  return { below, query, ticket }
}
