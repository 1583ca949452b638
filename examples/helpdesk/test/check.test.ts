// @module-tag long
import { assert, it } from "@effect/vitest"
import { Sim } from "distri/simulation"
import { Effect } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../../packages/harness/newFolder.ts"
import { Suggest } from "../api.ts"
import * as check from "../check.ts"

const run = ({ app, options }: typeof check, except: Sim.CheckOptions["except"] = []) =>
  Sim.check(app, { ...options, except, seeds: [2], coverageMin: 0.5 })

const allowAll =
  "Tickets.rules(Me, { read: () => Effect.succeed({}), write: () => Effect.succeed({}) }),"

it.live("the help desk keeps its invariants", () => run(check))

it.live("with a rule that allows all tickets, the check fails without an invariant", () =>
  Effect.gen(function* () {
    const [cwd, copy] = [join(import.meta.dirname, ".."), yield* newFolder]
    fs.symlinkSync(join(cwd, "node_modules"), join(copy, "node_modules"))
    for (const file of fs.globSync("*.{ts,json}", { cwd })) {
      const text = fs.readFileSync(join(cwd, file), "utf8")
      fs.writeFileSync(join(copy, file), text.replace(/Tickets\.rules\(Me.*/, allowAll))
    }
    const broken = yield* Effect.promise(() => import(`${copy}/check.ts`))
    // Its defect would fail the check first.
    const failure = yield* Effect.flip(
      run({ ...broken, options: { ...broken.options, invariants: {} } }, [Suggest])
    )
    assert.match(failure.message, /rules +shows +tickets +to a stranger/)
  }).pipe(Effect.scoped)
)
