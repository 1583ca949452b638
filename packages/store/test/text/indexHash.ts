/** As a program, prints `indexHash` and the runtime's version. */
import { createHash } from "node:crypto"
import { keysOf } from "../../src/state/IndexKeys.ts"
import { parse, score, type Search } from "../../src/text/Search.ts"
import { drawer, index } from "../../../harness/drawnTexts.ts"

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

if (import.meta.main)
  process.stdout.write(`${indexHash()} ${process.version} ${process.versions["unicode"]}\n`)
