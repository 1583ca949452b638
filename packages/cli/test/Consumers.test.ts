/** `distri consumers`, against a node with a consumer that fails. */
import { Database, Topic } from "@distri/core"
import { addEvent, Events } from "@distri/features/topics/storage"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { startNode } from "./inProcess.ts"

const Ordered = Topic.make("Ordered", Schema.Int)
const mail = Ordered.consume("mail", (order) =>
  order === 13 ? Effect.fail(new Error("no such address")) : Effect.void
)

it.live("[EV5] [EV7] shows a consumer that fails, skips its event, and forgets it", () =>
  Effect.gen(function* () {
    const { context, error, json, succeed, text } = yield* startNode({ collections: [Events] })
    const { documents } = Context.get(context, Database)
    const publish = (id: string, order: number) =>
      documents.execute(addEvent(id, "Ordered", String(order)))
    const until = (state: string) =>
      Effect.repeat(json("consumers"), {
        until: ([first]) => first.state === state,
        schedule: Schedule.spaced(10)
      })
    assert.equal((yield* succeed("consumers")).stderr, "there are no consumers")
    yield* Effect.all([publish("e1", 12), publish("e2", 13), publish("e3", 14)])

    yield* Effect.gen(function* () {
      yield* Layer.build(Layer.provide(mail, [Layer.succeedContext(context), Logger.layer([])]))
      assert.equal((yield* until("failing"))[0].next.json, "13")
      const { stderr, stdout } = yield* succeed("consumers")
      assert.match(stdout, /Ordered\/mail +failing +\S+ +1 +2 /)
      assert.match(stderr, /no such address\n.*distri consumers skip Ordered\/mail e2$/)
      assert.include(yield* error("consumers skip Ordered/mail e3"), "that is e2")
      assert.include(yield* error("consumers skip Ordered/mall e2"), `did you mean "Ordered/mail"`)
      assert.equal(yield* text("consumers skip Ordered/mail e2"), "Ordered/mail has skipped e2")
      assert.include((yield* until("idle"))[0], { handled: 3, backlog: 0 })
    }).pipe(Effect.scoped)

    yield* publish("e4", 15)
    assert.include(yield* error("consumers forget Ordered/mail"), "would miss 1 event; confirm")
    yield* succeed("consumers forget Ordered/mail --yes")
    assert.equal((yield* json("consumers"))[0].state, "forgotten")
  })
)
