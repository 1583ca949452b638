/** Which services `Sim.check` treats as open to visitors, if no `App` says what its gateway exposes. */
import {
  asSystem,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query,
  User
} from "@distri/core"
import type { Callers } from "@distri/rpc/request/Access"
import { checkSeed } from "@distri/simulation/app/check"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { long } from "../../harness/tags.ts"

class Member extends User.make("Member", Schema.Struct({ id: Schema.String })) {}
class Teams extends Collection.make("teams", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String })
}) {}
class MyTeams extends Query.make("MyTeams", { user: Member, success: Schema.Int }) {}

const nodeWith = (access: Access) => (options: CloudNodeOptions) => {
  const payload = Schema.Struct({ name: Schema.String })
  const AddTeam = Mutation.make("AddTeam", { payload, ...access })
  return Layer.provide(
    CloudNode.layer(RpcGroup.make(AddTeam, MyTeams), { ...options, collections: [Teams] }),
    [
      AddTeam.toLayer((team) => Effect.asVoid(asSystem(db(Teams).add(team)))),
      MyTeams.toLayer(() => db(Teams).count()),
      Teams.rules(Member, { read: ({ id }) => Effect.succeed({ _id: id }) })
    ]
  )
}

interface Access {
  readonly callers?: Callers
  readonly http?: "POST /teams"
}
const cloud: Callers = ({ _tag }) => _tag === "Cloud"
const orWeb: Callers = (caller) =>
  caller._tag === "Client" ? caller.name === "web" : caller._tag === "Cloud"

long(
  it.live.each<readonly [string, Access, number]>([
    ["only the cloud key", { callers: cloud }, 0],
    ["every client", {}, 1],
    ["one client key", { callers: orWeb }, 1],
    ["the cloud key, through a route", { callers: cloud, http: "POST /teams" }, 1]
  ])
)("[SIM59] the exposures of a service that admits %s", ([, access, count]) =>
  Effect.gen(function* () {
    const replay = { seed: 1, nodes: 1, steps: [{ call: "AddTeam", payload: { name: "red" } }] }
    const { coverage, exposed = [] } = yield* checkSeed(nodeWith(access), { replay }, 1)
    assert.deepStrictEqual([coverage["AddTeam"], exposed.length], [{ succeeded: 1 }, count])
  })
)
