/**
 * Everything a program on Node.js needs to run nodes, clients and peers: sockets, the disk, the load of
 * the process, and cryptography.
 */
import type { Transport } from "@distri/core/transport/Transport"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Runtime from "effect/Runtime"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as CloudKeys from "./internal/cloudKeys.ts"
import * as Ending from "./internal/ending.ts"
import { Environment } from "./internal/machine.ts"
import { Machine, type Platform } from "./internal/platform.ts"
import * as Rejections from "./internal/rejections.ts"
import { ofClient, ofNode, type Settings } from "./internal/settings.ts"
import * as KeyFile from "./KeyFile.ts"
import * as TcpTransport from "./TcpTransport.ts"
import * as TlsTransport from "./TlsTransport.ts"

export { SettingRefused, type Settings } from "./internal/settings.ts"

/** The cure is in the message, so the error is shown without its stack. */
const alone = <A, E extends Error, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.mapError(effect, (error) => Object.assign(error, { stack: error.message }))

const withTransport = <E>(transport: Layer.Layer<Transport, E>): Layer.Layer<Platform, E> =>
  Layer.merge(transport, Machine)

/**
 * The network, the disk, the load of this process, and WebCrypto.
 *
 * The environment variable `DISTRI_KEY` is read when the layer is built: the path of a key file, or its
 * text. With it all connections are encrypted and prove what the other end is. Without it they are plain
 * TCP, and reach this machine only. A variable that holds no key ends the program.
 *
 * @category layers
 * @since 0.1.0
 */
export const layer: Layer.Layer<Platform> = withTransport(
  Layer.unwrap(
    Effect.gen(function* () {
      const { DISTRI_KEY } = yield* Environment
      return DISTRI_KEY === undefined
        ? TcpTransport.layer
        : yield* withKey(DISTRI_KEY, "DISTRI_KEY")
    }).pipe(alone, Effect.orDie)
  )
)

/**
 * The same with a key that the program names: the path of a key file, or its text. `DISTRI_KEY` is not
 * read.
 *
 * @category layers
 * @since 0.1.0
 */
export const layerKey = (key: string): Layer.Layer<Platform, KeyFile.KeyFileDamaged> =>
  withTransport(Layer.unwrap(withKey(key, "the option key")))

const withKey = (key: string, source: string) =>
  Effect.map(KeyFile.read(key, source), (key) =>
    Layer.merge(TlsTransport.layer(key), CloudKeys.layer(key))
  )

/**
 * What `CloudNode.layer` needs to know, from the environment:
 *
 * - `DISTRI_NODES`: all nodes, the same on every machine: `10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400`. This
 *   machine is found in it by its name or its addresses. Default: `127.0.0.1:7400` alone.
 * - `DISTRI_SELF`: where others reach this node, if it cannot be found or is not in the list.
 * - `DISTRI_NAME`: which node this is, if it is not named by its address: after it has moved.
 * - `DISTRI_DATA`: the folder for its data. Default: memory.
 *
 * The node listens on all interfaces, unless its entry is of this machine only. Fails with `SettingRefused`.
 *
 * @category configuration
 * @since 0.1.0
 */
export const settings = (): Promise<Settings> => Effect.runPromise(alone(ofNode))

/**
 * What `Client.layer` needs to know: the nodes in `DISTRI_NODES`. Throws `SettingRefused`.
 *
 * @category configuration
 * @since 0.1.0
 */
export const clientSettings = (): Pick<Settings, "seeds"> => Effect.runSync(alone(ofClient))

/**
 * Runs a node, or a client, as the main program: SIGTERM and Ctrl-C interrupt it, so that it drains, and a clean
 * end after that has exit status 0. A supervisor takes anything else for a failure. A second Ctrl-C ends it
 * at once, with status 130.
 *
 * A promise that is rejected while nobody waits for it, as when a handler forgets an `await`, is logged
 * as an error and fails the request that made it. The node goes on: one request must not end what serves
 * all others.
 *
 * @category running
 * @since 0.1.0
 */
export const runMain = <A, E>(program: Effect.Effect<A, E>): void => {
  if (!Effect.isEffect(program))
    throw new TypeError(
      "runMain takes an effect. Give it a program that needs the node: Effect.provide(program, Node)"
    )
  NodeRuntime.runMain(Ending.guard(Effect.andThen(Rejections.handled, program)), {
    teardown: (exit, onExit) =>
      Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
        ? onExit(0)
        : Runtime.defaultTeardown(exit, onExit)
  })
}
