import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { assertRefuses } from "../../harness/optionTables.ts"
import { Carrier } from "../src/Carrier.ts"
import { ImageServices } from "../src/ImageServices.ts"

it.effect("[OP1] a carrier refuses a mistake in its options", () =>
  assertRefuses(
    Carrier.layer,
    [{ hardenSharp: "yes" }, "true or false"],
    [{ maxFile: 1 }, `"fileMax"?`]
  )
)

it.effect("[OP1] hide refuses a mistake in its options", () =>
  assertRefuses(
    (options) =>
      Carrier.use(({ hide }) => hide({} as never, options)).pipe(Effect.provide(Carrier.layer())),
    [{ bit: 4 }, `"bits"?`],
    [{ cover: { size: "stretch" } }, `one of "crop"`]
  )
)

it.effect("[OP1] the services warn that their fileMax is fixed", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => lines.push(String(message)))
    const layer = ImageServices.layer({ fileMax: 1000 } as never)
    yield* Effect.provide(Layer.build(layer), Logger.layer([logger]))
    assert.include(lines.join(), "ignores fileMax")
  })
)
