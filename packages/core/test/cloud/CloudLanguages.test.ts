/** Clouds whose nodes support different languages. */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { CloudNode } from "../../src/cloud/CloudNode.ts"
import * as Backup from "../../src/database/node/Backup.ts"
import { Database } from "../../src/database/node/Database.ts"
import { Execute } from "../../src/database/node/DatabaseServices.ts"
import {
  ExecuteV2,
  languageOfService,
  Preview
} from "../../src/database/node/DatabaseServicesV2.ts"
import { simulated } from "../../../harness/simulated.ts"
import {
  address,
  Base,
  NodeOverrides,
  Services,
  startClient,
  startNode
} from "../../../harness/cloud.ts"
import { long } from "../../../harness/tags.ts"

const ports = [7601, 7602, 7603]
const together = { concurrency: "unbounded" } as const

const update = { _tag: "UpdateDocument", collection: "c", id: "1" } as const
const in2 = { ...update, mul: { n: 2 } }
const filter = { n: { $in: Array.from({ length: 1001 }, (_, at) => at) } }
const in3 = { ...update, inc: { n: 1 }, if: filter }

/** Starts a node of language 3 that joins the cloud, and returns its database. */
const join = Effect.fnUntraced(function* (port: number) {
  const options = { listen: address(port), seeds: [address(7601)], ...(yield* NodeOverrides) }
  return Context.get(yield* Layer.build(CloudNode.layer(Services, options)), Database)
})

const startCloud = Effect.fnUntraced(function* (languages: ReadonlyArray<number>) {
  yield* Effect.forEach(
    ports,
    (port, at) => startNode(port, ports, { language: languages[at] }),
    together
  )
  const client = yield* startClient(ports)
  const { execute } = client.documents
  yield* execute({ _tag: "CreateCollection", collection: "c" })
  yield* execute({ _tag: "AddDocument", collection: "c", document: { _id: "1", n: 1 } })
  const database = yield* join(7604)
  const writesIn3: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
    execute(in3),
    execute(in3, { idempotencyKey: "k" }),
    client.transaction((tx) => Effect.andThen(tx.count("c", filter), tx.execute(in2))),
    database.documents.execute(in3)
  ]
  const enabled = Effect.andThen(
    database.documents.count("c"),
    Effect.map(Backup.read(database.backup), ({ state }) => state.language)
  )
  return { client, enabled, execute, writesIn3 }
})
type Cloud = Effect.Success<ReturnType<typeof startCloud>>

const inCloud = (
  name: string,
  languages: ReadonlyArray<number>,
  test: (cloud: Cloud) => Effect.fn.Return<void, unknown>
) =>
  simulated(`${name}, among nodes of the languages ${languages}`, () =>
    Effect.flatMap(startCloud(languages), Effect.fnUntraced(test)).pipe(
      Effect.scoped,
      Effect.provide(Base)
    )
  )

const outcomeOf = (write: Effect.Effect<unknown, unknown>) =>
  Effect.match(write, { onSuccess: () => "written", onFailure: String })
const nodesIn = (outcome: string) =>
  outcome.match(/760\d(?= runs an earlier release)/g) ?? [outcome]

for (const languages of [
  [2, 3, 3],
  [3, 3, 2],
  [2, 2, 2]
])
  long(inCloud)(
    "[WR10] language 3 is refused, and language 2 goes on",
    languages,
    function* ({ enabled, execute, writesIn3 }) {
      const older = ports.filter((_, at) => languages[at] === 2).map(String)
      for (const write of writesIn3) {
        const outcome = yield* outcomeOf(write)
        assert.include(outcome, '"a long $in or $nin" needs language 3')
        assert.sameMembers<string>(nodesIn(outcome), older)
      }
      assert.strictEqual(yield* enabled, 1)
      yield* execute(in2)
      assert.strictEqual(yield* enabled, 2)
    }
  )

inCloud("[WR10] a write names the nodes below its language", [1, 2, 3], function* ({ execute }) {
  assert.sameMembers<string>(nodesIn(yield* outcomeOf(execute(in2))), ["7601"])
  assert.sameMembers<string>(nodesIn(yield* outcomeOf(execute(in3))), ["7601", "7602"])
})

inCloud(
  "[WR14] a write enables the language that it uses",
  [3, 3, 3],
  function* ({ enabled, execute, writesIn3 }) {
    yield* execute(in2)
    assert.strictEqual(yield* enabled, 2)
    yield* Effect.all(writesIn3)
    assert.strictEqual(yield* enabled, 3)
  }
)

inCloud("[WR15] older services do not carry language 3", [3, 3, 3], function* ({ client }) {
  const calls: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
    client.call(Execute, { operation: in3 }),
    client.call(ExecuteV2, { operation: in3 }),
    client.call(Preview, { write: in3 }),
    client.call(Preview, { read: { collection: "c", filter } })
  ]
  for (const call of calls) assert.include(yield* outcomeOf(call), "InvalidPayload")
})

it("[WR10] a command that understates its language does not decode", () => {
  const operation = { _tag: "AlterCollection", collection: "c", background: true } as const
  const data = CommandCodec.encode({ language: 2, sender: { _tag: "System" }, operation })
  const issue = "language 2 has no background"
  assert.deepStrictEqual(CommandCodec.decode(data), { _tag: "Unsupported", issue })
})

it.each([
  ["Execute", 1],
  ["resize/3", 1],
  ["distri/Execute", 2],
  ["distri/Execute/12", 12]
])("[WR10] a node that offers %s reports language %i", (service, language) => {
  assert.strictEqual(languageOfService(service), language)
})
