/** What a seed draws for a program without sign-ups, if each call succeeds and stores nothing. */
import { assert, it } from "@effect/vitest"
import { drawSteps } from "../../src/app/drawSteps.ts"
import { Memory } from "../../src/app/Memory.ts"
import { callsOf } from "../../src/app/script/Script.ts"
import { Add, Open, Peek, Total, Touch } from "./shop.ts"

const stepsOf = (seed: number, nodes: number) => {
  const memory = new Memory()
  const services = [Open, Add, Total, Peek, Touch]
  const steps = []
  const setting = { seed, nodes, services, memory, users: undefined, accounts: undefined }
  for (const step of drawSteps(setting)) {
    steps.push(step)
    for (const call of callsOf(step)) {
      memory.noteSent(call)
      memory.noteSuccess(call, 1)
    }
  }
  return steps
}

it("[SIM65] repeats each kind of write at the end of a seed without sign-ups", () => {
  const calls = stepsOf(2, 1).flatMap(callsOf)
  const texts = calls.map(({ call, payload, user }) => JSON.stringify([call, payload, user]))
  assert.sameMembers(
    calls.slice(-3).map(({ call }) => call),
    ["Open", "Add", "Touch"]
  )
  assert.includeMembers(texts.slice(0, -3), texts.slice(-3))
})
