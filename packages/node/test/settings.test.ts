import { assert, it } from "@effect/vitest"
import { Deployment } from "@distri/core/cloud/options/Deployment"
import { withDataPlace } from "@distri/core/cloud/Production"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { mkdirSync } from "node:fs"
import { vi } from "vitest"
import { newFolder } from "../../harness/newFolder.ts"
import { Environment, LocalMachine } from "../src/machine.ts"
import { optionsIssue } from "../../core/src/cloud/options/validation.ts"
import * as DistriNode from "../src/DistriNode.ts"
import { PlatformWithoutTransport } from "../src/platform.ts"
import * as Settings from "../src/settings.ts"
import { knowing } from "./names.ts"

/** On every machine. */
const names = knowing({
  a: ["10.0.0.1"],
  b: ["10.0.0.2"],
  c: ["10.0.0.3"],
  "me.lan": ["10.0.0.2"]
})

const on =
  (
    environment: Readonly<Record<string, string>>,
    { addresses = ["127.0.0.1", "10.0.0.2"], hostname = "machine-b" } = {}
  ) =>
  <A, E>(effect: Effect.Effect<A, E>) =>
    effect.pipe(
      Effect.provideService(Environment, environment),
      Effect.provideService(LocalMachine, { hostname, addresses }),
      Effect.provide(names)
    )

const listed = "10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400"
const self = (name: string, listen: string, ...seeds: ReadonlyArray<string>) => ({
  name,
  advertise: name,
  listen,
  seeds,
  data: undefined
})

it.effect("without variables a node is alone on its machine", () =>
  Effect.gen(function* () {
    const alone = self("127.0.0.1:7400", "127.0.0.1:7400")
    assert.deepStrictEqual(yield* on({})(Settings.readForNode), alone)
    assert.deepStrictEqual(yield* on({ DISTRI_NODES: alone.name })(Settings.readForNode), alone)
    assert.deepStrictEqual(yield* on({})(Settings.readForClient), { seeds: [alone.name] })
    const { data } = yield* on({ DISTRI_DATA: " data " })(Settings.readForNode)
    assert.strictEqual(data, "data")
  })
)

it.effect(
  "[PG107] DISTRI_ENGINE selects PostgreSQL, but not beside a folder or another engine",
  () =>
    Effect.gen(function* () {
      const DISTRI_ENGINE = "postgres://shop:s3cret@db/shop"
      const settings = yield* on({ DISTRI_ENGINE })(Settings.readForNode)
      assert.isTrue(Layer.isLayer(settings.engine))
      assert.isUndefined(optionsIssue(settings))
      assert.include(optionsIssue({ ...settings, engine: Layer.empty }), "remove one of the two")
      assert.notProperty(yield* on({ DISTRI_ENGINE: "" })(Settings.readForNode), "engine")
      for (const [variables, issue] of [
        [{ DISTRI_ENGINE, DISTRI_DATA: "data" }, "distri engine move"],
        [{ DISTRI_ENGINE: `"${DISTRI_ENGINE}"` }, "without quotes"]
      ] as const) {
        const { message } = yield* Effect.flip(on(variables)(Settings.readForNode))
        assert.include(message, issue)
        assert.notInclude(message, "s3cret")
      }
    })
)

it.effect("[PG107] in a bundle, DISTRI_ENGINE uses the engine that the bundler has injected", () =>
  Effect.gen(function* () {
    const urls: Array<string> = []
    const layer = ({ url }: { readonly url: string }) => (urls.push(url), Layer.empty)
    vi.stubGlobal("PostgresEngine", { layer })
    yield* on({ DISTRI_ENGINE: "postgres://shop@db/shop" })(Settings.readForNode)
    assert.deepStrictEqual(urls, ["postgres://shop@db/shop"])
  }).pipe(Effect.ensuring(Effect.sync(vi.unstubAllGlobals)))
)

it.effect("[PG36] under `distri dev`, a node uses no engine but that of DISTRI_DEV_ENGINE", () =>
  Effect.gen(function* () {
    vi.stubGlobal("PostgresEngine", { layer: () => Layer.empty })
    const own = Layer.effectDiscard(Effect.void) as never
    const placeOf = (variables: Record<string, string>, options = {}) =>
      on({ DISTRI_UNDER_DEV: "1", DISTRI_DATA: "dev", ...variables })(Settings.readForNode).pipe(
        Effect.map((settings) => withDataPlace({ ...settings, ...options })),
        Effect.tap((placed) => Effect.sync(() => assert.isUndefined(optionsIssue(placed)))),
        Effect.map(({ data, engine }) => [data, engine === own ? "own" : engine && "dev"]),
        Effect.provide(Logger.layer([]))
      )
    const url = "postgres://shop@db/shop"
    assert.deepEqual(yield* placeOf({ DISTRI_ENGINE: url }), ["dev", undefined])
    assert.deepEqual(yield* placeOf({}, { engine: own, data: undefined }), ["dev", undefined])
    const chosen = yield* placeOf({ DISTRI_DEV_ENGINE: url }, { engine: own })
    assert.deepEqual(chosen, [undefined, "dev"])

    const settings = yield* on({ DISTRI_DATA: "data" })(Settings.readForNode)
    assert.include(optionsIssue({ ...settings, engine: own }), "(or unset DISTRI_DATA)")
  }).pipe(Effect.ensuring(Effect.sync(() => vi.unstubAllGlobals())))
)

it.effect("a node that has another address now keeps its name", () =>
  Effect.gen(function* () {
    const moved = { DISTRI_NODES: listed, DISTRI_NAME: "10.9.9.9:7400\n" }
    const { advertise, name } = yield* on(moved)(Settings.readForNode)
    assert.deepStrictEqual([name, advertise], ["10.9.9.9:7400", "10.0.0.2:7400"])
    const wrong = yield* Effect.flip(
      on({ ...moved, DISTRI_NAME: "two words" })(Settings.readForNode)
    )
    assert.match(wrong.message, /^DISTRI_NAME: "two words" is not a valid name/)
  })
)

it.effect("a node finds itself in the list by its addresses or its name", () =>
  Effect.gen(function* () {
    const others = ["10.0.0.1:7400", "10.0.0.3:7400"]
    const second = self("10.0.0.2:7400", "0.0.0.0:7400", ...others)
    for (const spelling of [listed, ` ${listed.replaceAll(",", " ,\r\n")},\n`])
      assert.deepStrictEqual(yield* on({ DISTRI_NODES: spelling })(Settings.readForNode), second)
    const named = { DISTRI_NODES: "A:1,B:2,C:3" }
    assert.deepStrictEqual(
      yield* on(named)(Settings.readForNode),
      self("b:2", "0.0.0.0:2", "a:1", "c:3")
    )
    assert.deepStrictEqual(yield* on(named)(Settings.readForClient), {
      seeds: ["a:1", "b:2", "c:3"]
    })

    // The host name matches even before DNS resolves it, as in a pod that has just started.
    const pods = { DISTRI_NODES: "distri-0.distri:7400,distri-1.distri:7400" }
    const pod = { hostname: "distri-1", addresses: ["127.0.0.1", "10.0.0.9"] }
    assert.strictEqual((yield* on(pods, pod)(Settings.readForNode)).name, "distri-1.distri:7400")
    const whole = { ...pod, hostname: "Distri-0.distri.default.svc.cluster.local" }
    assert.strictEqual((yield* on(pods, whole)(Settings.readForNode)).name, "distri-0.distri:7400")
  })
)

it.effect("a node with IPv6 listens on both kinds of addresses", () =>
  Effect.gen(function* () {
    const machine = { addresses: ["::1", "fd00::2"] }
    const nodes = { DISTRI_NODES: "[FD00::1]:7400,[fd00:0::2]:7400" }
    assert.deepStrictEqual(
      yield* on(nodes, machine)(Settings.readForNode),
      self("[fd00::2]:7400", "[::]:7400", "[fd00::1]:7400")
    )
  })
)

it.effect("DISTRI_SELF sets the node's address, whether or not it is in the list", () =>
  Effect.gen(function* () {
    const local = "127.0.0.1:1,127.0.0.1:2"
    assert.deepStrictEqual(
      yield* on({ DISTRI_NODES: local, DISTRI_SELF: "127.0.0.1:2 " })(Settings.readForNode),
      self("127.0.0.1:2", "127.0.0.1:2", "127.0.0.1:1")
    )
    assert.deepStrictEqual(
      yield* on({ DISTRI_NODES: listed, DISTRI_SELF: "D:7400" })(Settings.readForNode),
      self("d:7400", "0.0.0.0:7400", ...listed.split(","))
    )
  })
)

it.effect("the error for an invalid value names the variable and the fix", () =>
  Effect.gen(function* () {
    const cases: ReadonlyArray<readonly [Record<string, string>, RegExp]> = [
      [{ DISTRI_NODES: "" }, /^DISTRI_NODES: .*write it like/],
      [{ DISTRI_NODES: "10.0.0.1,10.0.0.2" }, /^DISTRI_NODES: .*the port is missing/],
      [{ DISTRI_NODES: "b:1,b:1" }, /^DISTRI_NODES: .*b:1 comes twice/],
      [
        { DISTRI_NODES: "0.0.0.0:7400" },
        /^DISTRI_NODES: other machines cannot connect to 0\.0\.0\.0:7400; write/
      ],
      [{ DISTRI_NODES: "a:1,c:1,x:1" }, /^DISTRI_NODES: none of a:1, c:1, x:1 .* DISTRI_SELF/],
      [{ DISTRI_NODES: "b:1,me.lan:2" }, /^DISTRI_NODES: b:1 and me\.lan:2 .* DISTRI_SELF=b:1$/],
      [{ DISTRI_SELF: "$(POD).distri:7400" }, /^DISTRI_SELF: .*is not an address/],
      [{ DISTRI_SELF: "b:0" }, /^DISTRI_SELF: other machines cannot connect to b:0/],
      [{ DISTRI_DATA: " " }, /^DISTRI_DATA: it is empty; name a folder/]
    ]
    for (const [environment, message] of cases)
      assert.match((yield* Effect.flip(on(environment)(Settings.readForNode))).message, message)
  })
)

it.effect("a variable that resembles one that is not set gets a warning", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => lines.push(String(message)))
    const misspelt = { DISTRI_DATA_DIR: "data" }
    const harmless = { DISTRI_NAME: "a", DISTRI_NAMES: "a,b", DISTRI_PORT: "tcp://10.0.0.9:7400" }
    yield* Effect.provide(
      on({ ...misspelt, ...harmless })(Settings.readForNode),
      Logger.layer([logger])
    )
    assert.deepStrictEqual(lines, [
      "Distri does not read DISTRI_DATA_DIR; did you mean DISTRI_DATA?"
    ])
  })
)

it.effect("[DP3] a node refuses a misspelt variable without which it would start empty", () =>
  Effect.gen(function* () {
    for (const [misspelt, meant] of [
      ["DISTRI_NODE", "DISTRI_NODES"],
      ["DISTRI_DATABASE_URL", "DISTRI_ENGINE"],
      ["DISTRI_RESTOER", "DISTRI_RESTORE"]
    ] as const) {
      const { message } = yield* Effect.flip(on({ [misspelt]: "a:1" })(Settings.readForNode))
      assert.include(message, `does not read ${misspelt}; did you mean ${meant}?`)
    }
    yield* on({ DISTRI_DATABASE_URL: "a:1", DISTRI_ENGINE: "" })(Settings.readForNode)
  })
)

it.effect("[OP1] a program with a misspelt DISTRI_KEY does not start without a key", () =>
  Effect.gen(function* () {
    const build = Effect.scoped(Layer.build(Layer.fresh(DistriNode.layer)))
    const error = yield* Effect.flip(Effect.sandbox(on({ DISTRI_KEY_FILE: "cloud.key" })(build)))
    assert.include(String(error), "does not read DISTRI_KEY_FILE; did you mean DISTRI_KEY?")
    yield* on({ DISTRI_NAME: "a" })(build)
  })
)

it.effect("[DA14] only a test runs without a real secret", () =>
  Effect.gen(function* () {
    const real = "s".repeat(32)
    assert.strictEqual(yield* on({ DISTRI_SECRET: `${real}\n` })(Settings.readSecret), real)
    for (const environment of [{}, { DISTRI_SECRET: "" }, { DISTRI_SECRET: "hunter2" }]) {
      const { message } = yield* Effect.flip(on(environment)(Settings.readSecret))
      assert.match(message, /^DISTRI_SECRET: .*openssl rand/)
      assert.notInclude(message, "hunter2")
    }
    const inTest = on({ NODE_ENV: "test" })(Settings.readSecret)
    assert.strictEqual(yield* inTest, yield* inTest)
  })
)

const withConfirmation = (DISTRI_CONFIRM_EXPIRY: string) =>
  on({ DISTRI_CONFIRM_EXPIRY })(Settings.readForNode)

it.effect("[DB87] DISTRI_CONFIRM_EXPIRY is the option confirmExpiry", () =>
  Effect.gen(function* () {
    assert.equal((yield* withConfirmation(" notes:until ")).confirmExpiry, "notes:until")
    assert.notProperty(yield* withConfirmation(""), "confirmExpiry")
  })
)

const withVoter = (DISTRI_VOTER: string) =>
  on({ DISTRI_VOTER, DISTRI_NODES: "a:7400", DISTRI_SELF: "b:7400" })(Settings.readForNode)

it.effect("[LM30] DISTRI_VOTER is true or false, and the node need not be listed", () =>
  Effect.gen(function* () {
    for (const text of ["false", " False ", "0", "no", "OFF"])
      assert.deepInclude(yield* withVoter(text), { voter: false, seeds: ["a:7400"] })
    for (const text of ["true", "1", "yes", "on"]) assert.isTrue((yield* withVoter(text)).voter)
    assert.notProperty(yield* withVoter(""), "voter")
    assert.include(
      (yield* Effect.flip(withVoter("never"))).message,
      `DISTRI_VOTER: "never" is neither`
    )
  })
)

it.effect("[DP4] DISTRI_SELF without DISTRI_NODES is a cloud of one, for its clients too", () =>
  Effect.gen(function* () {
    const alone = on({ DISTRI_SELF: "b:7500" })
    assert.deepStrictEqual(yield* alone(Settings.readForNode), self("b:7500", "0.0.0.0:7500"))
    assert.deepStrictEqual(yield* alone(Settings.readForClient), { seeds: ["b:7500"] })
  })
)

it.effect("[DP1] only :memory: and a test runner make the data disposable", () =>
  Effect.gen(function* () {
    for (const [variables, allowsMemory] of [
      [{}, false],
      [{ NODE_ENV: "development", DISTRI_DATA: "data" }, false],
      [{ NODE_ENV: "production", DISTRI_DATA: ":memory:" }, true],
      [{ NODE_ENV: "test" }, true]
    ] as const) {
      const deployment = yield* on(variables)(Effect.provide(Deployment, PlatformWithoutTransport))
      assert.deepStrictEqual(deployment, { allowsMemory })
    }
    assert.isUndefined((yield* on({ DISTRI_DATA: ":memory:" })(Settings.readForNode)).data)
  })
)

it.effect("[DP3] quotes, URLs and shell syntax do not become a folder", () =>
  Effect.gen(function* () {
    const urls = ["gs://b", "s3+http://u:hunter2@b", "s3//b", "s3:/b", "S3://b", "file:///b"]
    for (const variable of ["DISTRI_DATA", "DISTRI_STORAGE"]) {
      for (const value of [...urls, '"s3://b/p"', "'/b'", "~/b", "$HOME/b", "/b # c"]) {
        const error = yield* Effect.flip(on({ [variable]: value })(Settings.readForNode))
        assert.strictEqual(error.variable, variable)
        assert.notInclude(error.message, "hunter2")
      }
      for (const value of ["C:/data", "/ana's files/a:7400", "s3/data", "a~#1"])
        yield* on({ [variable]: value })(Settings.readForNode)
    }
    for (const variable of ["DISTRI_NODES", "DISTRI_SELF", "DISTRI_NAME", "DISTRI_VOTER"])
      yield* Effect.flip(on({ [variable]: '"b:7400"' })(Settings.readForNode))
  })
)

it.effect("[DP3] such a folder that exists, and a quoted secret, are used with a warning", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    const DISTRI_DATA = `${yield* newFolder}/data'`
    mkdirSync(DISTRI_DATA)
    const read = on({ DISTRI_DATA, DISTRI_SECRET: '"hunter2"' })(Settings.readForNode)
    assert.strictEqual((yield* Effect.provide(read, logger)).data, DISTRI_DATA)
    assert.match(
      lines.join(),
      /^DISTRI_SECRET is used with its quotes.*DISTRI_DATA: it contains quotes/
    )
    assert.notInclude(lines.join(), "hunter2")
  })
)
