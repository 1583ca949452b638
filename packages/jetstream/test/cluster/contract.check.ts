/** The contract of `ReplicatedLog`. For RL12, all servers are killed. */
import { tests } from "@distri/simulation/contract/ReplicatedLogContract"
import * as Effect from "effect/Effect"
import { contractEngine } from "../support.ts"
import { withCluster } from "./support.ts"

for (const [at, { name }] of tests(contractEngine({ servers: [] })).entries())
  withCluster(name, function* ({ servers, url }) {
    const restart = Effect.all(
      [...servers.map(({ kill }) => kill), ...servers.map(({ start }) => start)],
      { discard: true }
    )
    yield* tests(contractEngine({ servers: url }, restart))[at]!.run
  })
