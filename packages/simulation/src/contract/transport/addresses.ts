import * as Address from "@distri/rpc/transport/Address"
import { Transport } from "@distri/rpc/transport/Transport"
import * as Effect from "effect/Effect"
import * as assert from "./assert.ts"
import { type Test, anyPort } from "./harness.ts"

export const addresses = (test: Test) => {
  test(
    "[TR10] port 0 binds a free port, which the listener reports",
    Effect.gen(function* () {
      const transport = yield* Transport
      const [first, second] = yield* Effect.all([
        transport.listen(anyPort),
        transport.listen(anyPort)
      ])
      assert.isAbove(Address.parts(first.address).port, 0)
      assert.notStrictEqual(first.address, second.address)
    })
  )

  test(
    "[TR10] dialing an address without a listener fails with the address and a reason",
    Effect.gen(function* () {
      const transport = yield* Transport
      const { address } = yield* Effect.scoped(transport.listen(anyPort))
      const error = yield* Effect.flip(transport.dial(address))
      assert.strictEqual(error._tag, "DialFailed")
      assert.strictEqual(error.message, `cannot connect to ${address}: nothing listens there`)
    })
  )

  test(
    "[TR10] listening on a port in use fails with a remedy",
    Effect.gen(function* () {
      const transport = yield* Transport
      const { address } = yield* transport.listen(anyPort)
      const error = yield* Effect.flip(transport.listen(address))
      assert.strictEqual(error.reason, "AddressInUse")
      assert.include(error.message, "choose another port")
    })
  )

  test(
    "[TR11] only an authenticated transport may listen where other machines can connect",
    Effect.gen(function* () {
      const transport = yield* Transport
      if (transport.isProven === true) {
        // An address reserved for documentation: listening fails only because no machine has it.
        const address = Address.Address.make("192.0.2.1:7400")
        const error = yield* Effect.flip(transport.listen(address))
        return assert.strictEqual(error.reason, "NotSupported")
      }
      for (const text of ["0.0.0.0:7400", "[::]:7400", "10.0.0.6:7400"]) {
        const error = yield* Effect.flip(transport.listen(Address.Address.make(text)))
        assert.strictEqual(error.reason, "NotLoopback")
        assert.include(error.message, "set DISTRI_KEY")
        assert.include(error.message, "listen on 127.0.0.1:7400")
      }
    })
  )
}
