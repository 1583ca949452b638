import { assert, it } from "@effect/vitest"
import { isRoutable } from "../../src/peer/pure/isRoutable.ts"

it("accepts addresses of other machines, and rejects every form of loopback and link-local address", () => {
  const others = ["10.0.0.2", "192.168.1.20", "203.0.113.7", "[2001:db8::1]", "[fd12::1]"]
  const own =
    "127.0.0.1 0177.0.0.1 2130706433 0.0.0.0 169.254.1.1 [::] [::1] [::ffff:127.0.0.1] [fe80::1] localhost. 1.2.3.4.test".split(
      " "
    )
  assert.deepStrictEqual(
    [...others, ...own].filter((host) => isRoutable(`${host}:7400`)),
    others
  )
})
