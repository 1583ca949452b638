/** Turns the bytes of a file into text. */
import * as Channel from "effect/Channel"
import * as Stream from "effect/Stream"
import type { Bytes } from "../terminal/Files.ts"
import { UserError } from "../terminal/Program.ts"

export type Text = Stream.Stream<string, UserError>

/** The longest text of one document. Well above the limit of a stored one, to allow for spaces and escapes. */
export const recordMaxLength = 8 * 1024 * 1024

export const notText = (encoding: string, advice = "save it as UTF-8") =>
  new UserError({ issue: `the input is not text in ${encoding.toUpperCase()}; ${advice}` })

/** Drops a byte order mark. Unlike `Stream.decodeText`, fails on invalid bytes instead of replacing them. */
export const decode = (bytes: Bytes, encoding = "utf-8", advice?: string): Text =>
  bytes.pipe(
    Stream.pipeThroughChannel(Channel.decodeText(encoding, { fatal: true })),
    Stream.catchDefect((defect) =>
      defect instanceof TypeError ? Stream.fail(notText(encoding, advice)) : Stream.die(defect)
    )
  )
