/** Tests that the former names of the entry point still work. */
import { assert, it } from "@effect/vitest"
import * as Store from "../src/index.ts"

it.each<[string, string, Record<string, unknown>]>([
  ["recall", "findStoredResult", Store],
  ["checkOutside", "checkMetadata", Store.Validate],
  ["isFields", "isObject", Store.Compare],
  ["encodeBehind", "encodeWithHeadroom", Store.Packed],
  ["look", "read", Store.WatchFilter],
  ["lookInSteps", "readInSteps", Store.WatchFilter],
  ["meaning", "classify", Store.WatchFilter]
])("%s is an alias of %s", (former, current, module) => {
  assert.isFunction(module[former])
  assert.strictEqual(module[former], module[current])
})
