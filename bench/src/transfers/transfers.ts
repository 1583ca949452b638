/**
 * Benchmarks transfers between accounts over HTTP. Each is one transaction, which must not overdraw the payer.
 *
 * Both accounts are drawn by Zipf's law. With the exponent of `even`, all are equally likely. With that of `hot`,
 * the first is drawn 38 % of the time, and the first ten 77 %.
 */
import { deepStrictEqual } from "node:assert"
import type { Benchmark, Load, Run } from "../Benchmark.ts"
import { times } from "../limits/operations.ts"
import { compareSites, describeNodes, type NodeCount, runSite, type Site } from "../site/Site.ts"

/** So high that no transfer is refused. */
export const initialBalance = 1_000_000_000
const exponents = { even: 0, hot: 1.5 }

export const transfers = (nodes: NodeCount, accountCount = 100_000): Benchmark => {
  const options = { accounts: String(accountCount) }
  const sites = compareSites(import.meta.url, nodes, options)
  const interactive = new URL(sites.contenders[1]![1])
  interactive.searchParams.set("interactive", "")
  return {
    name: `transfers-${nodes}`,
    title: `Transfers over HTTP on ${describeNodes(nodes)}, between ${accountCount} accounts`,
    tasks: Object.keys(exponents),
    ...sites,
    contenders: [...sites.contenders, ["Hono, interactive", interactive]]
  }
}

export const accountCountOf = (moduleUrl: string) =>
  Number(new URL(moduleUrl).searchParams.get("accounts"))

/** Reads a site's database. Accounts are known by their numbers. */
export interface Books {
  readonly accountCount: number
  readonly sum: () => Promise<number>
  readonly balanceOf: (account: number) => Promise<number>
}

/** The sum would also be right if nothing were moved. So the balances of the first accounts are checked too. */
const watchedCount = 20
const readWatched = ({ balanceOf }: Books) => Promise.all(times(watchedCount, balanceOf))

/** Returns the function that performs one run, and checks the books. */
export const measureTransfers =
  (site: Site, books: Books) =>
  async (load: Load): Promise<Run> => {
    const draw = makeZipf(books.accountCount, exponents[load.task as keyof typeof exponents])
    const expected = await readWatched(books)
    const next = () => {
      const [from, amount] = [draw(), 1 + Math.floor(Math.random() * 100)]
      let to = draw()
      while (to === from) to = draw()
      if (from < watchedCount) expected[from]! -= amount
      if (to < watchedCount) expected[to]! += amount
      const body = JSON.stringify({ from, to, amount })
      return `POST /transfers HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`
    }
    const run = await runSite(site, next, load)
    const surplus = (await books.sum()) - books.accountCount * initialBalance
    if (surplus !== 0) throw new Error(`the sum of the balances is off by ${surplus}`)
    deepStrictEqual(await readWatched(books), expected, "the balances do not match the transfers")
    return run
  }

const makeZipf = (accountCount: number, exponent: number) => {
  let total = 0
  const bounds = times(accountCount, (account) => (total += (account + 1) ** -exponent))
  return () => {
    const point = Math.random() * total
    let [low, high] = [0, accountCount - 1]
    while (low < high) {
      const middle = (low + high) >> 1
      if (bounds[middle]! <= point) low = middle + 1
      else high = middle
    }
    return low
  }
}
