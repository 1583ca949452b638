/** `packages/distri/test/values.test.ts` has the paths that this client shares with Effect's. */
import { Query, User } from "@distri/core"
import { TestCloud } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { connect } from "../src/index.ts"

const team = Schema.optional(Schema.NullOr(Schema.String))
class Me extends User.make("Me", Schema.Struct({ id: Schema.String, team })) {}
class Who extends Query.make("Who", { user: Me, success: Schema.Struct({ team }) }) {}

it("[FN30] [FN33] a call by name keeps `undefined` apart from `null`, in its user and result", async () => {
  const who = Who.toLayer(() => Me.useSync((me) => ({ team: me.team })))
  const cloud = await connect({ layer: TestCloud.layer([Who], who) })
  const ask = (given: null | undefined) => cloud.as(Me, { id: "ada", team: given }).call("Who")
  const answers = await Promise.all([ask(undefined), ask(null)]).finally(() => cloud.close())
  assert.deepStrictEqual(answers, [{}, { team: null }])
})
