/** `distri logs`, against nodes in this process. */
import { Client, CloudNode, Service } from "@distri/core"
import { gatherFailures } from "@distri/core/operator/gatherFailures"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Schedule, Scope, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { Readable, Writable } from "node:stream"
import { long } from "../../harness/tags.ts"
import * as Program from "../src/terminal/Program.ts"
import { commands, distri } from "./inProcess.ts"

class Die extends Service.make("Die") {}
const die = Die.toLayer(() => Effect.die(new Error("red \u001b[31m\nsecond line")))

const startNode = Effect.fnUntraced(function* (name: string, seeds: ReadonlyArray<string> = []) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const options = { listen: "127.0.0.1:0", name, seeds, drainTimeout: 0, leaveOnStop: name !== "a" }
  const context = yield* CloudNode.layer(RpcGroup.make(Die), options).pipe(
    Layer.provide(die),
    Layer.provide([DistriNode.layer, Logger.layer([])]),
    Layer.buildWithScope(scope)
  )
  const { address } = Context.get(context, CloudNode)
  const connection = Layer.provide(Client.layer({ seeds: [address] }), DistriNode.layer)
  const client = Context.get(yield* Layer.buildWithScope(connection, scope), Client)
  // A busy machine may refuse the call first.
  const fail = Effect.flip(client.call(Die, undefined, { node: address })).pipe(
    Effect.repeat({ until: ({ _tag }) => _tag === "ServiceFailed", schedule: Schedule.spaced(20) }),
    Effect.map(String)
  )
  return { address, client, fail, stop: Scope.close(scope, Exit.void) }
})

const call = () => Effect.fail({ _tag: "DeadlineExceeded", message: "too late" }) as never

it.live("[WF108] suggests the service that a mistyped --service means", () =>
  Effect.gen(function* () {
    const { succeed } = commands(`--address ${(yield* startNode("a")).address}`)
    assert.include((yield* succeed("logs --service die")).stderr, 'did you mean "Die"?')
    assert.equal((yield* succeed("logs --service Die")).stderr, "there are no such failures")
  })
)

it.live("[DA35] lists failures, finds one by its message, and escapes control characters", () =>
  Effect.gen(function* () {
    const { address, client, fail } = yield* startNode("a")
    const { error, json, succeed, text } = commands(`--address ${address}`)
    assert.equal((yield* succeed("logs --kind defect")).stderr, "there are no such failures")
    const message = yield* fail
    yield* fail
    assert.match(
      yield* text("logs --service Die --kind defect"),
      /^\S+Z {2}a {2}defect +Die {2}\[\w{8}\] {2}\(2 times\) {2}Error: red \\u001b\[31m second line$/
    )
    const shown = yield* text(`logs ${message}`)
    assert.include(shown, `Reference: ${message.slice(-8)}`)
    assert.match(shown, /\\u001b\[31m\n {2}second line\n +at .*Logs\.test\.ts/)
    assert.include((yield* json("logs --node a --kind defect"))[0], { node: "a", count: 2 })
    assert.isEmpty(yield* json("logs --user nobody"))
    assert.include(yield* error("logs 0badc0de"), "keeps only its recent failures")
    assert.include(yield* error("logs --kind defects"), `did you mean "defect"`)
    assert.include(yield* error("logs --node nope"), "known: a")

    // As if another node were down.
    const nodes = Stream.map(client.nodes, (views) => {
      const view = [...views.values()][0]!
      return new Map([
        ["down", { ...view, info: { ...view.info, node: "down" } }]
      ] as never) as typeof views
    })
    const { cursors, missing } = yield* gatherFailures({ call, nodes }, { after: { down: "1-2" } })
    assert.deepEqual(
      missing.map(({ cause, node }) => `${node} ${cause}`),
      ["down silent"]
    )
    assert.deepEqual(cursors, { down: "1-2" })
  })
)

long(it.live)("[DA35] follows a node that joins, and that restarts", () =>
  Effect.gen(function* () {
    const a = yield* startNode("a")
    let output = ""
    const stdout = new Writable({ write: (piece, _, done) => done(void (output += piece)) })
    const streams = { stdin: Readable.from([]), stdout, stderr: stdout }
    const failAndSee = Effect.fnUntraced(function* ({ fail }: typeof a) {
      const reference = (yield* fail).slice(-8)
      const until = () => output.includes(reference)
      yield* Effect.repeat(Effect.void, { until, schedule: Schedule.spaced(20) })
    })
    yield* Program.main(distri, ["logs", "--follow", "--address", a.address]).pipe(
      Effect.provideService(Program.StandardStreams, streams),
      Effect.forkScoped
    )
    yield* failAndSee(a)
    const b = yield* startNode("b", [a.address])
    yield* failAndSee(b)
    yield* b.stop
    yield* failAndSee(yield* startNode("b", [a.address]))
    assert.deepEqual(output.match(/\w(?= {2}defect)/g), ["a", "b", "b"])
  })
)
