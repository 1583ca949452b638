import { assert, it } from "vitest"
import { firstOfMinors } from "./versions.ts"

it("selects the first stable version of each minor release, even if that is not x.y.0", () => {
  const versions = "4.10.0 4.1.7 4.1.0 4.2.0-rc.1 4.2.0 4.3.10 4.3.2 4.2.1".split(" ")
  assert.deepEqual(firstOfMinors(versions), ["4.1.0", "4.2.0", "4.3.2", "4.10.0"])
})
