/** A run fails if a replica has differed, even if it has repaired itself. */
import { CloudNode } from "@distri/core/CloudNode"
import { Database } from "@distri/database/node/Database"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { type Damage, damages, Tasks, victim } from "../../../harness/damage.ts"
import { long } from "../../../harness/tags.ts"
import * as Sim from "../../src/Sim.ts"

const damageSoon = Effect.fnUntraced(function* (kind: Damage) {
  const { documents, host } = yield* Database
  yield* documents.execute({ _tag: "AddDocument", collection: "tasks", document: victim })
  damages[kind](host!.current())
}, Effect.orDie)

const run = (nodes: number, kind: Damage, duration: number, faults: Array<Sim.Fault> = []) =>
  Sim.run({
    seed: 1,
    nodes,
    clients: 0,
    duration,
    livenessPhase: 1000,
    faults,
    client: () => Effect.void,
    node: ({ address, life, name, others }) =>
      Layer.effectDiscard(name === "n1" && life === 1 ? damageSoon(kind) : Effect.void).pipe(
        Layer.provideMerge(
          CloudNode.layer(RpcGroup.make(), { listen: address, seeds: others, collections: [Tasks] })
        )
      )
  }).pipe(
    Effect.map(({ violations }) => violations.map(({ detail, rule }) => `${rule} ${detail}`).join())
  )

it.effect("[DB56] a run fails for damage that no node has found yet", () =>
  Effect.map(run(1, "document", 1000), (text) =>
    assert.match(text, /^ReplicaDiffers n1: .*"victim" has changed/)
  )
)

it.effect("[DB56] a run fails for damage that a restart has hidden", () =>
  Effect.map(
    run(1, "index", 2000, [{ kind: "restart", node: "n1", at: 1000, downMs: 100 }]),
    (text) => assert.match(text, /^ReplicaDiffers n1: .*index "owner"/)
  )
)

long(it.effect)("[DB56] a run fails for a replica that was repaired", () =>
  Effect.map(run(3, "write", 15_000), (text) =>
    assert.match(text, /^ReplicaDiffers n1: .*have other data/)
  )
)
