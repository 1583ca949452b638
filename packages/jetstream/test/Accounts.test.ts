/** NATS accounts as operators set them up: with quotas, and with few permissions. */
import { withServer } from "../../harness/nats/withServer.ts"
import * as CommandCodec from "../../store/src/command/CommandCodec.ts"
import { append } from "@distri/simulation/contract/protocol/log"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import { streamApi } from "../../harness/nats/NatsCluster.ts"
import { long } from "../../harness/tags.ts"
import { openEngine, until } from "./support.ts"

const account = (jetstream: string, ...users: ReadonlyArray<string>) =>
  `max_payload: 2MB\naccounts { shop { jetstream: { ${jetstream} }, users: [${users.join()}] } }`
const user = (name: string, permissions = "") =>
  `{ user: ${name}, password: p, permissions: { ${permissions} } }`

const command = (_tag: "CreateCollection" | "DeleteCollection") =>
  CommandCodec.encode({
    language: 1,
    sender: { _tag: "System" },
    operation: { _tag, collection: "a" }
  })

long(withServer)(
  "[JS9] a snapshot that does not fit leaves nothing behind, and room for barriers and deletes",
  function* (options) {
    const servers = `u:p@${options.servers}`
    const { log } = yield* openEngine({ ...options, servers, maxBytes: 100_000 })
    const { log: other } = yield* openEngine({ ...options, servers }, "b")
    const at = yield* append(log, "x".repeat(80_000))
    const write = (bytes: number) => log.snapshots.write(at, Stream.make(new Uint8Array(bytes)))
    assert.deepInclude(yield* Effect.flip(write(2_000_000)), { reason: "StorageFull" })
    const api = yield* streamApi(servers)
    assert.isBelow((yield* Effect.promise(() => api.info("distri_state"))).state.bytes, 1000)

    const grow = other.append(command("CreateCollection"), { id: "id" })
    const spaced = Effect.delay(Effect.isFailure(grow), 100)
    yield* until(spaced)
    yield* Effect.andThen(other.barrier, other.append(command("DeleteCollection"), { id: "id" }))
    yield* write(1000)
    yield* until(Effect.isSuccess(grow))
  },
  account("max_file: 1MB", user("u"))
)

withServer(
  "[JS9] starts in an account that requires max_bytes",
  function* (options) {
    const servers = `u:p@${options.servers}`
    yield* append((yield* openEngine({ ...options, servers, maxBytes: 100_000 })).log, "a")
  },
  account("max_file: 1MB, max_bytes_required: true", user("u"))
)

withServer(
  "[JS10] names each permission that the user lacks",
  function* (options) {
    const open = (name: string) =>
      openEngine({ ...options, servers: `${name}:p@${options.servers}` })
    const { message } = yield* Effect.flip(open("blind"))
    assert.include(message, "let the NATS user publish to $JS.API.DIRECT.GET.distri")
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make((line) => lines.push(String(line.message)))])
    const { log } = yield* Effect.provide(open("slow"), logger)
    yield* Stream.runHead(log.entries(yield* append(log, "a")))
    const isLogged = (pattern: RegExp) =>
      Effect.sync(() => lines.some((line) => pattern.test(line)))
    yield* until(isLogged(/cannot be compacted.* publish to \$JS.API.STREAM.PURGE.distri$/))
    yield* until(isLogged(/delays writes.* subscribe to distri.distri.\w+.live.>$/))
  },
  account(
    "max_file: 10GB",
    user("blind", 'publish: { deny: ["$JS.API.DIRECT.>"] }'),
    user("slow", 'publish: { deny: ["$JS.API.STREAM.PURGE.>"] }, subscribe: ["_INBOX.>"]')
  )
)
