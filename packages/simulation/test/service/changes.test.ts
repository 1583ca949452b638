/** Clients and nodes whose schemas differ. */
import { assert, it } from "@effect/vitest"
import { type Client, Service, StatsService, VersionMismatch } from "@distri/core"
import { compare } from "@distri/rpc/codec/Compatibility"
import * as Shape from "@distri/rpc/codec/Shape"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { readFileSync } from "node:fs"
import { fails, type Offer, served } from "./story.ts"

const fields = {
  name: Schema.String,
  age: Schema.NullOr(Schema.Number),
  plan: Schema.Literals(["free", "paid"])
}
const ann = { name: "Ann", age: 30, plan: "free" }
const { name: _, ...unnamed } = fields

/** A schema, and values that cover it. */
type Version = readonly [fields: Schema.Struct.Fields, ...values: ReadonlyArray<object>]
const before: Version = [fields, ann, { ...ann, age: null }]
const changes: Record<string, Version> = {
  "an optional field added": [
    { ...fields, title: Schema.optionalKey(Schema.String) },
    ann,
    { ...ann, title: "Dr" }
  ],
  "a required field added": [
    { ...fields, title: Schema.String },
    { ...ann, title: "Dr" }
  ],
  "a field removed": [unnamed, { age: 30, plan: "free" }],
  "a field made optional": [
    { ...fields, name: Schema.optionalKey(Schema.String) },
    ann,
    { age: 30, plan: "free" }
  ],
  "a field renamed": [
    { ...unnamed, label: Schema.String },
    { label: "Ann", age: 30, plan: "free" }
  ],
  "a type widened": [
    { ...fields, name: Schema.NullOr(Schema.String) },
    ann,
    { ...ann, name: null }
  ],
  "a type narrowed": [{ ...fields, age: Schema.Number }, ann],
  "a union member added": [
    { ...fields, plan: Schema.Literals(["free", "paid", "team"]) },
    ann,
    { ...ann, plan: "team" }
  ]
}
const parts = ["payload", "success", "error"] as const

/** One cell of the tables: calls with each value that the writing side has. */
const trial = (name: string, part: (typeof parts)[number], ofCaller: Version, ofNode: Version) => {
  const serviceOf = ([fields]: Version) =>
    Service.make<string, Schema.Top, Schema.Top, Schema.Top>(name, {
      [part]: Schema.Struct(fields)
    })
  const [caller, node] = [serviceOf(ofCaller), serviceOf(ofNode)]
  const [[, ...values], [known]] = part === "payload" ? [ofCaller, ofNode] : [ofNode, ofCaller]
  const handled: Array<unknown> = []
  let value: object
  const handler = node.toLayer((payload) => {
    handled.push(payload)
    return part === "error" ? Effect.fail(value) : Effect.succeed(value)
  })
  const run = Effect.fnUntraced(function* ({ call }: Client["Service"]) {
    const errors: Array<VersionMismatch> = []
    for (value of values) {
      const got = Result.merge(yield* Effect.result(call(caller, value)))
      const payloads = handled.splice(0)
      if (got instanceof VersionMismatch) {
        assert.lengthOf(payloads, got.started ? 1 : 0)
        errors.push(got)
      } else {
        const wanted = Object.fromEntries(Object.entries(value).filter(([key]) => key in known))
        assert.deepStrictEqual(part === "payload" ? payloads : [got], [wanted])
      }
    }
    const path = errors[0]?.what.replace(` of ${name}`, "")
    const isAll = errors.length === values.length && !errors[0]!.started
    const foreseen = compare(Shape.of(caller), Shape.of(node), true).filter(
      ({ severity }) => severity !== "ignored"
    )
    // A renamed field of a payload is both missing and unknown. A call reports the first.
    const unknown =
      part === "payload" && name.includes("renamed")
        ? foreseen.find((it) => it.path !== path)
        : undefined
    assert.deepStrictEqual(
      foreseen.filter((it) => it !== unknown).map(({ path, severity }) => [path, severity]),
      path ? [[path, isAll ? "all" : "some"]] : []
    )
    return path === undefined ? "compatible" : `${isAll ? "always fails" : "may fail"}: \`${path}\``
  })
  return { offer: [node, handler] as Offer, run }
}

it.effect.each(["old client, new node", "new client, old node"])(
  "[SC1] [SC2] [SC3] [SC5] calls and the schema comparison both match the table in docs/guides/changing-a-service.md: %s",
  (title) => {
    const rows = Object.entries(changes).map(([change, after]) => {
      const [caller, node] = title.startsWith("old") ? [before, after] : [after, before]
      return { change, cells: parts.map((part) => trial(`${change} ${part}`, part, caller, node)) }
    })
    const table = [
      [title, "in the payload", "in the result", "in the error"],
      ["-", "-", "-", "-"]
    ]
    return served(
      () => rows.flatMap(({ cells }) => cells.map(({ offer }) => offer)),
      function* (client) {
        for (const { cells, change } of rows)
          table.push([change, ...(yield* Effect.forEach(cells, ({ run }) => run(client)))])
      }
    ).pipe(
      Effect.map(() => {
        const made = table.map((cells) => `| ${cells.join(" | ")} |`).join("\n")
        const page = readFileSync(
          `${import.meta.dirname}/../../../../docs/guides/changing-a-service.md`,
          "utf8"
        )
        assert.isTrue(
          page.replaceAll(/([ -])\1+/g, "$1").includes(made),
          `the page lacks:\n${made}\n`
        )
      })
    )
  }
)

const plans = <const Plan extends string>(...plans: ReadonlyArray<Plan>) =>
  Service.make("Plan", { payload: Schema.Literals(plans), success: Schema.String })

it.effect("[SC2] a value that one node does not know goes to a node that does", () => {
  const [Old, New] = [plans("free"), plans("free", "team")]
  return served(
    (name) => {
      const own = name === "n3" ? New : Old
      return [[own, own.toLayer(() => Effect.succeed(name))]]
    },
    function* ({ call }, [node]) {
      for (let i = 0; i < 10; i++) assert.strictEqual(yield* call(New, "team"), "n3")
      const { message } = yield* fails("VersionMismatch", call(New, "team", { node }))
      assert.include(message, 'payload of Plan differs: we have "team", the other side has "free"')
    },
    { nodes: 3 }
  )
})

it.effect("[SC5] a call with a new field goes to a node that declares it", () => {
  const folder = Schema.String
  const Old = Service.make("Empty", { payload: Schema.Struct({ folder }), success: Schema.String })
  const New = Service.make("Empty", {
    payload: Schema.Struct({ folder, dryRun: Schema.optional(Schema.Boolean) }),
    success: Schema.String
  })
  return served(
    (name) => {
      const own = (name === "n3" ? New : Old) as typeof New
      return [[own, own.toLayer(() => Effect.succeed(name))]]
    },
    function* ({ call, sendData }, [node]) {
      const dry = { folder: "work", dryRun: true }
      for (let i = 0; i < 10; i++) assert.strictEqual(yield* call(New, dry), "n3")
      const { message } = yield* fails("VersionMismatch", call(New, dry, { node }))
      assert.include(message, "payload.dryRun of Empty")
      assert.strictEqual(yield* call(New, { ...dry, dryRun: undefined }, { node }), "n1")
      const asJson = sendData(new TextEncoder().encode(JSON.stringify(dry)), "Empty", { node })
      assert.include((yield* fails("InvalidPayload", asJson)).message, 'no field "dryRun"')
    },
    { nodes: 3 }
  )
})

it.effect(
  "[SC1] only the first call on a connection is sent twice, and none with equal schemas",
  () => {
    const New = plans("free", "team")
    return served(
      () => [[New, New.toLayer(Effect.succeed)]],
      function* ({ call }) {
        const refusals = Effect.map(call(StatsService, undefined), ({ refused }) => refused)
        yield* call(plans("free", "team"), "free")
        assert.deepStrictEqual(yield* refusals, {})
        yield* Effect.replicateEffect(call(plans("free"), "free"), 5)
        assert.deepStrictEqual(yield* refusals, { VersionMismatch: 1 })
      }
    )
  }
)

const echo = (takes: Schema.Top, gives: Schema.Top) =>
  Service.make("Echo", { payload: Service.input(takes), success: gives, stream: true })

it.effect("[SC2] a stream ends at the first item that does not fit", () => {
  const Node = echo(Schema.NullOr(Schema.Number), Schema.NullOr(Schema.Number))
  return served(
    () => [[Node, Node.toLayer((items) => items)]],
    function* ({ stream }) {
      for (const [odd, what] of [
        [null, "result of Echo"],
        ["x", "input of Echo"]
      ] as const) {
        const echoed = stream(echo(Schema.Json, Schema.Number), Stream.make(1, 2, odd, 3))
        const all = (yield* Stream.runCollect(Stream.result(echoed))).map(Result.merge)
        assert.deepInclude(all.pop(), { what, started: true })
        assert.deepStrictEqual(all, [1, 2])
      }
    }
  )
})

it.effect(
  "[SC2] if a result fails only the caller's validation, the error reports that the handler ran",
  () => {
    const Node = Service.make("Half", { success: Schema.Number })
    return served(
      () => [[Node, Node.toLayer(() => Effect.succeed(0.5))]],
      function* ({ call }) {
        const error = yield* Effect.flip(
          call(Service.make("Half", { success: Schema.Int }), undefined)
        )
        assert.deepInclude(error, { what: "result of Half", ours: "an integer", started: true })
      }
    )
  }
)
