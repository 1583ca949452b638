// @module-tag long
import { Backup, CloudNode } from "@distri/core"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Stream from "effect/Stream"
import { readdirSync } from "node:fs"
import { newFolder } from "../../harness/newFolder.ts"
import * as Sim from "../../simulation/src/Sim.ts"
import * as FolderStorage from "../src/FolderStorage.ts"

it.live("[SO4] [BK12] a good backup stays while nodes crash and the storage fails", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const backup = { cron: "* * * * * *", zone: "UTC", keep: 1 }
    const options = { backup, data: "/data", storage: FolderStorage.layer(folder) }
    let total = 0
    yield* Sim.passes({
      seeds: Sim.seeds({ fresh: 2 }),
      nodes: 3,
      clients: 1,
      faults: Sim.faults({ crashes: true, partitions: true, pauses: true }),
      node: ({ address, others }) =>
        CloudNode.layer(RpcGroup.make(), { ...options, listen: address, seeds: others }),
      client: Effect.fnUntraced(function* (client) {
        const { objects } = Object.assign((yield* StandIn)!, { failureRatio: 0.02 })
        const seen = new Set<string>()
        const look = Effect.gen(function* () {
          yield* Effect.sleep(10)
          const verified = [...objects.keys()].filter((key) => key.endsWith(".verified"))
          assert(verified.length > 0 || seen.size === 0, "no backup is left")
          const all = verified.map((key) => objects.get(key.replace("verified", "backup"))!.bytes)
          for (const [at, key] of verified.entries())
            if (!seen.has(key))
              yield* Effect.as(Backup.verify(Stream.make(all[at]!)), seen.add(key))
        })
        yield* client.untilEnd(look)
        total += seen.size
      })
    })
    assert.isAbove(total, 10)
    assert.isEmpty(readdirSync(folder))
  })
)
