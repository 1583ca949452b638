import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type { ConnectionOptions } from "node:tls"
import { withServer } from "../../harness/nats/withServer.ts"
import type { JetStreamOptions } from "../src/index.ts"
import { resolve, serverIssues, streamIssues } from "../src/settings.ts"
import { streamApi } from "../../harness/nats/NatsCluster.ts"
import { openEngine } from "./support.ts"

const refusal = (options: JetStreamOptions, cluster?: string) =>
  Effect.map(Effect.flip(openEngine(options, "a", cluster)), ({ message }) => message)

it.effect("reads servers, login and stream from URLs", () =>
  Effect.gen(function* () {
    assert.deepInclude(
      yield* resolve({ servers: ["tls://u:p%40@a, b:1", "nats://[::1]:2/shop/"] }),
      {
        servers: ["a:4222", "b:1", "[::1]:2"],
        stream: "shop"
      }
    )
    const { connection } = yield* resolve({ servers: "tls://u:p%40@a" })
    assert.deepStrictEqual(connection, { user: "u", pass: "p@", tls: {} })
    for (const servers of ["", "http://u:secret@a", "u:secret@a:x", "a/b.c", "a/one,b/two"])
      assert.notInclude((yield* Effect.flip(resolve({ servers }))).message, "secret")
  })
)

it.effect("does not quote a password with an unescaped slash as the name of a stream", () =>
  Effect.gen(function* () {
    for (const servers of ["u:12/secret@a", "nats://token/secret@a/shop"]) {
      const { message } = yield* Effect.flip(resolve({ servers, stream: "shop" }))
      assert.notInclude(message, "secret")
      assert.include(message, "percent-encode")
    }
  })
)

it.effect("refuses a URL with a space, and a misspelt option", () =>
  Effect.gen(function* () {
    for (const servers of ["nats://u:12 secret@a", "secret word@a", "a b"]) {
      const { message } = yield* Effect.flip(resolve({ servers }))
      assert.notInclude(message, "secret")
      assert.include(message, "has a space")
    }
    assert.lengthOf((yield* resolve({ servers: " nats://a tls://b ,\nc" })).servers, 3)
    const misspelt = resolve({ servers: "a", replica: 1 } as JetStreamOptions)
    assert.include(String(yield* Effect.exit(misspelt)), 'did you mean "replicas"')
  })
)

it.effect(
  "with TLS to an IP address, accepts only a certificate that names one of the servers",
  () =>
    Effect.gen(function* () {
      const servers = "tls://127.0.0.1,[::1],nats-3"
      const { tls } = (yield* resolve({ servers, connection: { tls: undefined as never } }))
        .connection
      const { checkServerIdentity } = tls as ConnectionOptions
      const accepts = (host: string, subjectaltname: string) =>
        checkServerIdentity!(host, { subjectaltname, subject: {} } as never) === undefined
      assert.isTrue(accepts("localhost", "IP Address:127.0.0.1"))
      assert.isFalse(accepts("localhost", "IP Address:127.0.0.2"))
      assert.isFalse(accepts("nats-3", "IP Address:127.0.0.1"))
      assert.isTrue(accepts("nats-3", "DNS:nats-3"))
    })
)

it("[JS1] names an old server, and a stream in memory", () => {
  assert.match(serverIssues({ version: "2.9.10", max_payload: 2 ** 21 }).join(), /must be 2.14/)
  assert.match(
    streamIssues({ storage: "memory" }, { storage: "file" }).join(),
    /^storage is memory/
  )
})

withServer(
  "[JS1] refuses a wrong password, and the default max_payload",
  function* ({ servers }) {
    assert.include(yield* refusal({ servers: `u:wrong@${servers}` }), "check the credentials")
    assert.include(yield* refusal({ servers: `u:right@${servers}` }), "max_payload is 1048576")
  },
  "authorization { user: u, password: right }"
)

withServer("[JS1] [RL15] refuses unsafe and foreign streams", function* (options) {
  const api = yield* streamApi(options.servers)
  assert.include(yield* refusal({ ...options, replicas: undefined }), "num_replicas must be 3")
  yield* Effect.scoped(openEngine(options))
  assert.include(yield* refusal({ ...options, replicas: undefined }), "num_replicas is 1")
  assert.include(yield* refusal(options, "other"), 'belongs to the cloud "distri"')
  yield* Effect.promise(() => api.update("distri_state", { max_age: 1e15 }))
  assert.match(yield* refusal(options), /distri_state .* max_age is/)
  yield* Effect.promise(() => api.update("distri", { discard: "old" }))
  assert.include(yield* refusal(options), "discard is old, and must be new")
  yield* Effect.promise(() => api.delete("distri"))
  assert.include(yield* refusal(options), "distri is missing")
  yield* Effect.promise(() => api.add({ name: "distri" }))
  assert.include(yield* refusal(options), "another program")
})

withServer("[JS1] a node must be told whether the servers sync each write", function* (options) {
  const { message } = yield* Effect.flip(openEngine({ ...options, syncAlways: undefined }))
  assert.include(message, "add syncAlways: true")
  const { log } = yield* openEngine({ ...options, syncAlways: false })
  assert.deepInclude(log.info, { durability: "os" })
})
