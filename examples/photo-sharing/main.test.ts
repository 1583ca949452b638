// @module-tag long
// @module-tag e2e
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Hosts from "../../packages/harness/Hosts.ts"
import * as FreePorts from "../../packages/harness/FreePorts.ts"
import { type Machine, start, startCloud, thisMachine } from "./Cloud.ts"
import { story } from "./Story.ts"

/** `RUNS=3` also runs the demo on one network, and with only the owner behind a router. */
const runs = Number(process.env["RUNS"] ?? 1)

const quiet = () => Effect.void
const on =
  ({ node }: Pick<Hosts.Host, "node">): Machine =>
  (args, options) =>
    node(args, options).process

it.live("the scripted demo runs on one machine", () =>
  Effect.flatMap(start(thisMachine, ["main.ts", "story"], { cwd: ".", env: {} }), ({ awaitLine }) =>
    Effect.andThen(awaitLine(/direct, 2 left/), awaitLine(/^All checks passed/))
  )
)

it.live("the program of docs/guides/peers.md prints what the page shows", () =>
  Effect.gen(function* () {
    const [address] = yield* FreePorts.find(1)
    const { folder, invite, photo } = yield* startCloud([[address!, thisMachine]])
    const { awaitLine } = yield* start(
      thisMachine,
      ["guide.ts", yield* invite("ana"), yield* invite("ben")],
      { cwd: folder, env: {} }
    )
    assert.strictEqual(yield* awaitLine(/./), `${photo.length} bytes, direct, 2 views left`)
    assert.strictEqual(yield* awaitLine(/./), "Hello, ben")
  }).pipe(Effect.provide(NodeServices.layer))
)

it.live("the photograph is relayed where routers let neither peer dial the other", (context) => {
  Hosts.skipIfUnavailable(context, { routers: true })
  return Effect.gen(function* () {
    const { hosts } = yield* Hosts.make([1, 2, 3, 4, 5].map((last) => `10.0.0.${last}`))
    const cloud = yield* startCloud(
      hosts.slice(0, 3).map((host, at) => [`10.0.0.${at + 1}:7400`, on(host)])
    )
    const [left, right] = [hosts[3]!, hosts[4]!]
    const [home, office] = [left.behind("192.168.1"), right.behind("192.168.2")]
    const casts = [
      [home, office, "relayed"],
      [left, right, "direct"],
      [home, right, "direct"]
    ] as const
    for (const [at, [owner, viewer, path]] of casts.slice(0, runs).entries()) {
      const cast = { owner: [`ana${at}`, on(owner)], viewer: [`ben${at}`, on(viewer)] } as const
      assert.strictEqual(yield* story(cloud, cast, quiet), path)
    }
  }).pipe(Effect.provide(NodeServices.layer))
})
