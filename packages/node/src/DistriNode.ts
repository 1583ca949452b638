/**
 * Everything a program on Node.js needs to run nodes, clients and peers: sockets, the disk, the load of
 * the process, and cryptography.
 */
import type { Transport } from "@distri/rpc/transport/Transport"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Runtime from "effect/Runtime"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as CloudKeys from "./cloudKeys.ts"
import * as MajorCollections from "./process/majorCollections.ts"
import * as Shutdown from "./process/shutdown.ts"
import { Environment } from "./machine.ts"
import { findMisspelt } from "./misspeltVariables.ts"
import { PlatformWithoutTransport, type Platform } from "./platform.ts"
import * as Rejections from "./process/rejections.ts"
import { readForClient, readForNode, readSecret, type Settings } from "./settings.ts"
import { setFlag } from "./process/v8Flags.ts"
import * as KeyFile from "./KeyFile.ts"
import * as TcpTransport from "./TcpTransport.ts"
import * as TlsTransport from "./TlsTransport.ts"

export { SettingRefused, type Settings } from "./settings.ts"

/** Hides the stack trace of an error whose message already explains the fix. */
const withoutStack = <A, E extends Error, R>(
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.mapError(effect, (error) => Object.assign(error, { stack: error.message }))

const withTransport = <E>(transport: Layer.Layer<Transport, E>): Layer.Layer<Platform, E> =>
  Layer.merge(transport, PlatformWithoutTransport)

/**
 * Provides the network, the disk, the load of this process, and WebCrypto.
 *
 * Building the layer reads the environment variable `DISTRI_KEY`: the path of a key file (see
 * `KeyFile.ts`), or its contents. With a key, all connections are encrypted and authenticated. Without one,
 * they are plain TCP on loopback only. An invalid value ends the program.
 *
 * @category layers
 */
export const layer: Layer.Layer<Platform> = withTransport(
  Layer.unwrap(
    Effect.gen(function* () {
      // Without its key, a node would take every local program for an operator.
      const misspelt = yield* findMisspelt("DISTRI_KEY")
      if (misspelt !== undefined)
        return yield* Effect.fail(new Error(`${misspelt} To run without a key, unset it`))
      const { DISTRI_KEY } = yield* Environment
      return DISTRI_KEY === undefined
        ? TcpTransport.layer
        : yield* loadTlsAndCloudKeys(DISTRI_KEY, "DISTRI_KEY")
    }).pipe(withoutStack, Effect.orDie)
  )
)

/**
 * Like `layer`, but ignores `DISTRI_KEY` and uses `key`: the path of a key file, or its contents.
 *
 * @category layers
 */
export const layerKey = (key: string): Layer.Layer<Platform, KeyFile.KeyFileDamaged> =>
  withTransport(Layer.unwrap(loadTlsAndCloudKeys(key, "the option key")))

const loadTlsAndCloudKeys = (pathOrContents: string, sourceForErrors: string) =>
  Effect.map(KeyFile.read(pathOrContents, sourceForErrors), (key) =>
    Layer.merge(TlsTransport.layer(key), CloudKeys.layer(key))
  )

/**
 * Reads the options for `CloudNode.layer` from the environment:
 *
 * - `DISTRI_NODES`: all nodes, the same on every machine: `10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400`. This
 *   node finds its entry by host name or IP address. Default: `DISTRI_SELF` or `127.0.0.1:7400`, alone.
 * - `DISTRI_SELF`: this node's advertised address. Set it if the node cannot find itself in the list.
 * - `DISTRI_NAME`: the node's name. Default: its address. If the node has moved, set it to the old address.
 * - `DISTRI_DATA`: the folder for its data, or `:memory:`. Without it or an engine, a node with collections,
 *   workers, files or backups does not start, unless `NODE_ENV` is `test`.
 * - `DISTRI_ENGINE`: a PostgreSQL URL, which selects that engine instead of a data folder. Needs `@effect/sql-pg`.
 *   libpq's variables, such as `PGPASSWORD` and `PGSSLMODE`, supply what the URL leaves out.
 * - `DISTRI_RESTORE`: the backup that a new cloud starts from. Default: none.
 * - `DISTRI_ABANDON`: lets a node start that is behind its own backup. The refusal prints the value.
 * - `DISTRI_CONFIRM_EXPIRY`: lets a node start whose new `expires` would delete documents. The refusal prints the value.
 * - `DISTRI_VOTER`: `false` for a compute-only node. With `DISTRI_SELF`, it need not be in the list.
 * - `DISTRI_STORAGE`: where files and scheduled backups go: a folder, or `s3://BUCKET/PREFIX`. Default: none.
 *
 * The node listens on all interfaces, unless its address is a loopback address. If a setting is invalid, the
 * promise rejects with `SettingRefused`.
 *
 * @category configuration
 */
export const settings = (): Promise<Settings> => Effect.runPromise(withoutStack(readForNode))

/**
 * Reads the seeds (the node addresses to dial first) for `Client.layer` from `DISTRI_NODES`. Throws
 * `SettingRefused`.
 *
 * @category configuration
 */
export const clientSettings = (): Pick<Settings, "seeds"> =>
  Effect.runSync(withoutStack(readForClient))

/**
 * Reads `DISTRI_SECRET`, a secret of at least 32 characters for `Jwt.make`. Throws `SettingRefused` without one.
 * `distri dev` sets the variable. If it is unset and `NODE_ENV` is `test`, the process gets a random secret.
 *
 * @category configuration
 */
export const secret = (): string => Effect.runSync(withoutStack(readSecret))

/**
 * Runs a node or a client as the main program. SIGTERM and Ctrl-C interrupt the program, so that a node
 * drains. A clean shutdown exits with status 0, because supervisors treat any other status as a failure. A
 * second Ctrl-C exits immediately with status 130.
 *
 * An unhandled promise rejection, such as from a missing `await` in a handler, is logged as an error. From
 * Node.js 24 on, it also fails the request that caused it. The node keeps serving all other requests.
 *
 * @category running
 */
export const runMain = <A, E>(program: Effect.Effect<A, E>): void => {
  if (!Effect.isEffect(program))
    throw new TypeError(
      "runMain takes an effect. Give it a program that needs the node: Effect.provide(program, Node)"
    )
  // Where stored documents were made, V8 would allocate all as old, and each write's garbage would outlive it.
  setFlag("no-allocation-site-pretenuring")
  MajorCollections.start()
  NodeRuntime.runMain(Shutdown.guard(Effect.andThen(Rejections.installListener, program)), {
    teardown: (exit, onExit) =>
      Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
        ? onExit(0)
        : Runtime.defaultTeardown(exit, onExit)
  })
}
