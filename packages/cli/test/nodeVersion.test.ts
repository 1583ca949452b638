import { assert, it } from "@effect/vitest"
import { tooOld } from "../src/nodeVersion.ts"

it.for(["18.20.4", "20.20.2", "22.18.0", "23.11.0"])("names the cure on Node.js %s", (version) => {
  assert.include(tooOld(version), `this is ${version}`)
  assert.include(tooOld(version), "npm install --save-dev node@24")
})

it.for(["22.19.0", "22.100.1", "24.0.0", "26.1.0"])("accepts Node.js %s", (version) => {
  assert.isUndefined(tooOld(version))
})
