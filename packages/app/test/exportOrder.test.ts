import { assert, it } from "@effect/vitest"
import { partsOf } from "../src/internal/parts.ts"
import * as Api from "./unsortedApi.ts"

const namesOf = (api: object) =>
  partsOf({ api, handlers: [] } as never).served.map(({ _tag }) => _tag)

it("[AP1] the services of a module have the order of Node.js, also under Vitest", () => {
  assert.deepEqual(namesOf(Api), ["Add", "Remove"])
  assert.deepEqual(namesOf([Api.Remove, Api.Add]), ["Remove", "Add"])
})
