import { Context, type Effect, type Stream } from "effect"

/** Where the bytes of files are kept. A `write` that fails or is interrupted leaves nothing. */
export class Storage extends Context.Service<
  Storage,
  {
    readonly write: (id: string, bytes: Stream.Stream<Uint8Array>) => Effect.Effect<void>
    readonly read: (id: string) => Stream.Stream<Uint8Array>
  }
>()("Storage") {}
