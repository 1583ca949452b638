// @module-tag long
import { layer } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { describe } from "vitest"
import { tests } from "../../../simulation/src/contract/ReplicatedLogContract.ts"
import { engine, Processes } from "./processEngine.ts"

const engines = [
  ["in memory", engine("memory")],
  ["on disks", engine("disk")]
] as const

layer(Processes.layer, { excludeTestServices: true })("the contract of RaftLog", (it) => {
  for (const [where, subject] of engines)
    describe(`three processes, ${where}`, () => {
      for (const { name, run } of tests(subject)) it.effect(name, () => Effect.scoped(run))
    })
})
