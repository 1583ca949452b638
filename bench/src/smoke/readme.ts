/** The benchmarks behind the table in the README, at their smallest size. */
import type { Benchmark } from "../Benchmark.ts"
import { workflows } from "../cluster/cluster.ts"
import { routes } from "../conduit/conduit.ts"
import { log } from "../log/log.ts"
import { request } from "../request/request.ts"
import { transfers } from "../transfers/transfers.ts"

/** `what` and `against` are the beginnings of a row's first two cells. `against` also begins a contender's name. */
interface Claim {
  readonly what: string
  readonly against: string
  readonly benchmarks: ReadonlyArray<Benchmark>
}

export const claims: ReadonlyArray<Claim> = [
  { what: "calls", against: "Moleculer", benchmarks: [request] },
  { what: "writes", against: "etcd", benchmarks: [log.find(({ name }) => name === "log-disk")!] },
  { what: "workflows", against: "DBOS", benchmarks: [workflows] },
  // Both have the same servers, so one size of each covers the single server and the standbys.
  { what: "a whole application", against: "Hono", benchmarks: [routes(1, 1000), transfers(3, 100)] }
]
