import { it } from "@effect/vitest"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import type * as Scope from "effect/Scope"
import type { JetStreamOptions } from "../../jetstream/src/index.ts"
import { skipOrFail } from "../missingProgram.ts"
import * as NatsCluster from "./NatsCluster.ts"

type Single = JetStreamOptions & { readonly servers: string }

/** A test with a server of its own. Outside CI, it is skipped if none is installed. */
export const withServer = (
  name: string,
  test: (
    options: Single
  ) => Effect.fn.Return<void, unknown, Scope.Scope | SecureRandom.SecureRandom>,
  settings?: string
) => {
  // Inside an Effect, the exception that `skip` throws would be logged as an error.
  if (NatsCluster.installed === undefined)
    return it(name, (context) => skipOrFail(context, NatsCluster.notInstalled))
  it.live(name, () =>
    NatsCluster.startSingle(settings).pipe(
      Effect.flatMap((servers) =>
        Effect.gen(() => test({ servers, replicas: 1, syncAlways: true }))
      ),
      Effect.scoped,
      Effect.provide([Logger.layer([]), SecureRandom.layerWebCrypto])
    )
  )
}
