/** The contract of `ReplicatedLog` on one server. `pnpm check jetstream contract` runs it on three. */
// @module-tag long
import { tests } from "@distri/simulation/contract/ReplicatedLogContract"
import { withServer } from "../../harness/nats/withServer.ts"
import { contractEngine } from "./support.ts"

for (const [at, { name }] of tests(contractEngine({ servers: [] })).entries())
  withServer(name, function* (options) {
    yield* tests(contractEngine(options))[at]!.run
  })
