/**
 * Runs one node of the image cloud in this process, until it is told to stop.
 *
 * It prints `ready ADDRESS (pid PID)` when it serves, and `stopped ADDRESS` when it has drained.
 */
import { type Address, CloudNode } from "distri"
import { ImageServices } from "distri/image"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Runtime from "effect/Runtime"
import * as Schema from "effect/Schema"
import * as os from "node:os"
import { Screen } from "./Screen.ts"

/** The exit status of a server whose address is taken. */
export const addressInUseStatus = 75

/** The address is in use. The exit status lets the parent process retry with another port. */
export class AddressInUse extends Schema.TaggedError<AddressInUse>()("AddressInUse", {
  issue: Schema.String
}) {
  override readonly [Runtime.errorExitCode] = addressInUseStatus
  override get message() {
    return this.issue
  }
}

/**
 * Serves on the first address, with the others as seeds. The log is in the folder `data`, on the NATS servers
 * `log`, or in memory. With `attached`, the node stops when stdin closes, which happens when the
 * parent process exits or is killed.
 */
export const serve = Effect.fnUntraced(function* (
  [listen, ...seeds]: readonly [Address.Address, ...ReadonlyArray<Address.Address>],
  {
    attached,
    data,
    log
  }: {
    readonly attached: boolean
    readonly data: string | undefined
    readonly log: string | undefined
  }
) {
  const screen = yield* Screen
  const engine = log === undefined ? undefined : yield* jetStream(log)
  const serving = Effect.gen(function* () {
    const { address, halted } = yield* CloudNode
    yield* screen.say(`ready ${address} (pid ${process.pid})`)
    yield* attached ? Effect.raceFirst(halted, stdinEnds) : halted
  })
  yield* serving.pipe(
    Effect.provide(
      CloudNode.layer(ImageServices, { listen, seeds, data, engine }).pipe(
        Layer.provide(
          ImageServices.layer({ concurrency: os.availableParallelism(), hardenSharp: true })
        )
      )
    ),
    Effect.catchTag("ListenFailed", (error) =>
      Effect.fail(
        error.reason === "AddressInUse" ? new AddressInUse({ issue: error.message }) : error
      )
    ),
    Effect.onExit((exit) =>
      exit._tag === "Success" || exit.cause.reasons.every(({ _tag }) => _tag === "Interrupt")
        ? screen.say(`stopped ${listen}`)
        : Effect.void
    )
  )
})

/** Loads the NATS client only if it is needed. */
const jetStream = (servers: string) =>
  Effect.promise(async () =>
    (await import("distri/jetstream")).JetStreamLog.layer({ servers, syncAlways: false })
  )

const stdinEnds = Effect.callback<void>((resume) => {
  const end = () => resume(Effect.void)
  process.stdin.once("end", end).once("close", end).resume()
})
