import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { RequestMap } from "../src/base/pure/RequestMap.ts"

const steps = fc.array(fc.tuple(fc.constantFrom("add", "delete", "list"), fc.nat(3)), {
  minLength: 20
})

it("has the entries and the order of a Map", () =>
  fc.assert(
    fc.property(steps, (all) => {
      const [map, model] = [new RequestMap<number>(), new Map<number, number>()]
      for (const [at, [step, key]] of all.entries()) {
        assert.deepEqual(
          [map.size, map.has(key), map.get(key)],
          [model.size, model.has(key), model.get(key)]
        )
        if (step === "list") assert.deepEqual([...map.values()], [...model.values()])
        else if (step === "delete") for (const each of [map, model]) each.delete(key)
        else if (!model.has(key)) {
          map.add(key, at)
          model.set(key, at)
        }
      }
    })
  ))
