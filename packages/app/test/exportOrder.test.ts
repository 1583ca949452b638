import { Service } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { partsOf } from "../src/parts.ts"

class Remove extends Service.make("Remove") {}
class Add extends Service.make("Add") {}

const namesOf = (api: object) =>
  partsOf({ api, handlers: [] } as never).served.map(({ _tag }) => _tag)

it("[AP1] the services of a module have the order of Node.js, also under Vitest", () => {
  // Vite's module runner keeps the order of the declarations. These tests run without it.
  const module = { Remove, Add, [Symbol.toStringTag]: "Module" }
  assert.deepEqual(namesOf(module), ["Add", "Remove"])
  assert.deepEqual(namesOf({ Remove, Add }), ["Remove", "Add"])
})
