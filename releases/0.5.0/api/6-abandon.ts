/** A node that is behind its own backup starts only with the `DISTRI_ABANDON` that it prints. */
import { Effect } from "effect"
import { onShop, order, refusal, setBack } from "./shop.ts"
import { has, run, temporaryFolder } from "./support.ts"

const folder = temporaryFolder()

const program = Effect.gen(function* () {
  yield* setBack(folder)
  const value = yield* refusal(folder)
  has(yield* onShop(folder, order("new"), value), ["kept", "new"])
})

await run(program)
console.log("ok abandon: an old data folder is refused, until the operator chooses it")
