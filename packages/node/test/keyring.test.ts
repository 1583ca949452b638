/** Where the secrets of a node come from, and their stored format. */
import { Keyring } from "@distri/functions/Keyring"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { readdirSync, statSync, writeFileSync } from "node:fs"
import { newFolder } from "../../harness/newFolder.ts"
import { DistriNode } from "../src/index.ts"
import { Environment } from "../src/machine.ts"

const secretsWith = (env: Record<string, string>) =>
  Keyring.useSync((keyring) => keyring()).pipe(
    Effect.provide(DistriNode.layer),
    Effect.provideService(Environment, env)
  )
const idsWith = (env: Record<string, string>) =>
  Effect.map(secretsWith(env), (secrets) => secrets.map(({ id }) => id))
const DISTRI_SECRET = "s".repeat(32)

it.live("[SE21] a sealed text keeps its format, and opens only for its call", () =>
  Effect.gen(function* () {
    const [id, mac, sealed] = [
      "-bIb2cJ3",
      "h4om0F55_pr7xmzhqOpOn2gf-ayiR-XrAaDnS6tOmXY",
      "HdQFEFcXrY_R1rnATugSoy3ZJCvkm27t4az9nTahJmCSAG0"
    ]
    const [secret] = yield* secretsWith({ DISTRI_SECRET })
    assert.deepEqual([secret.id, secret.mac("call")], [id, mac])
    for (const each of [sealed, secret.seal("Grüße", "call")])
      assert.equal(secret.open(each, "call"), "Grüße")
    assert.notEqual(secret.seal("", "call"), secret.seal("", "call"))
    const [other] = yield* secretsWith({ DISTRI_SECRET: "t".repeat(32) })
    assert.notEqual(other.mac("call"), mac)
    assert.isUndefined(other.open(sealed, "call"))
    assert.isUndefined(secret.open(sealed, "another"))
    assert.isUndefined(secret.open("", "call"))
  })
)

it.live("[SE24] each line of the cloud key gives a secret", () =>
  Effect.gen(function* () {
    const keys = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64"))
    const ids = yield* Effect.forEach(keys, (DISTRI_KEY) => idsWith({ DISTRI_KEY }))
    assert.notDeepEqual(ids[0], ids[1])
    assert.deepEqual(yield* idsWith({ DISTRI_KEY: keys.join("\n"), DISTRI_SECRET }), ids.flat())
  })
)

it.live("[SE24] without a key, processes share a file in the home folder, or else say so", () =>
  Effect.gen(function* () {
    const HOME = yield* newFolder
    yield* idsWith({ HOME, DISTRI_SECRET })
    assert.isEmpty(readdirSync(HOME))
    const ids = yield* idsWith({ HOME })
    assert.deepEqual(yield* idsWith({ HOME }), ids)
    assert.notDeepEqual(yield* idsWith({ HOME: yield* newFolder }), ids)
    const file = `${HOME}/.distri/secret`
    assert.equal(statSync(file).mode & 0o777, 0o600)

    writeFileSync(file, "")
    const logged: Array<unknown> = []
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(message))])
    for (const home of [HOME, file]) {
      const alone = Effect.provide(idsWith({ HOME: home }), logger)
      assert.notDeepEqual(yield* alone, yield* alone)
      assert.include(String(logged.splice(0)), "set DISTRI_SECRET")
    }
  })
)
