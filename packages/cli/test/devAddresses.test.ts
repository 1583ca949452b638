import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as FreePorts from "../../harness/FreePorts.ts"
import { AddressFlag } from "../src/terminal/Connection.ts"
import { chooseAddresses } from "../src/dev/addresses.ts"

const choose = (nodePort: number, address?: string) =>
  chooseAddresses(undefined, nodePort).pipe(
    Effect.provideService(AddressFlag, address),
    Effect.provide(DistriNode.layer)
  )

it.live("--node-port chooses the node's port", () =>
  Effect.gen(function* () {
    const [address] = yield* FreePorts.find(1)
    assert.deepEqual((yield* choose(Number(address!.split(":")[1]))).addresses, [address])
  })
)

it.live("--node-port is refused out of range, and beside --address", () =>
  Effect.gen(function* () {
    assert.include((yield* Effect.flip(choose(70_000))).message, "from 0 to 65535")
    assert.include((yield* Effect.flip(choose(0, "127.0.0.1:0"))).message, "give only one")
  })
)
