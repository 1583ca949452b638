import { describe, it } from "@effect/vitest"
import { Transport } from "@distri/rpc/transport/Transport"
import * as Address from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as crypto from "node:crypto"
import * as tls from "node:tls"
import {
  assertSameFrames,
  bulk,
  echo,
  receiveCount
} from "../../simulation/src/contract/transport/harness.ts"
import { transportContract } from "../../harness/TransportContract.ts"
import * as Credentials from "../src/credentials.ts"
import * as KeyFile from "../src/KeyFile.ts"
import * as TlsTransport from "../src/TlsTransport.ts"
import { knowing } from "./names.ts"
import { rawNetworkBy } from "./rawNetwork.ts"

const secret = crypto.randomBytes(32).toString("base64")
const key = await Effect.runPromise(KeyFile.read(secret, "the test"))

const connect = (address: Address.Address) =>
  Effect.acquireRelease(
    Effect.callback<tls.TLSSocket>((resume) => {
      const options = {
        ...Address.parts(address),
        ALPNProtocols: ["distri/1"],
        allowHalfOpen: true,
        secureContext: Credentials.make(key).context,
        checkServerIdentity: () => undefined
      }
      const socket = tls.connect(options)
      socket.on("error", () => {})
      socket.once("secureConnect", () => resume(Effect.succeed(socket)))
    }),
    (socket) => Effect.sync(() => socket.destroy())
  )

const rawNetwork = rawNetworkBy(connect, (socket) => void socket.destroy())

describe("the contract", { tags: "long" }, () =>
  transportContract("TLS", Layer.merge(TlsTransport.layer(key), rawNetwork))
)

it.effect("a name with several addresses leads to the one where a node listens", () =>
  Effect.gen(function* () {
    const transport = yield* Transport
    const listener = yield* transport.listen(Address.Address.make("127.0.0.1:0"))
    yield* Effect.forkScoped(listener.run(echo))
    const { port } = Address.parts(listener.address)
    const connection = yield* transport.dial(Address.Address.make(`node.test:${port}`))
    yield* connection.send(bulk)
    assertSameFrames(yield* receiveCount(connection, 1), [bulk])
  }).pipe(
    Effect.provide(
      Layer.provide(TlsTransport.layer(key), knowing({ "node.test": ["127.0.0.2", "127.0.0.1"] }))
    )
  )
)
