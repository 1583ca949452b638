/** A fake DNS resolver for tests. */
import * as Layer from "effect/Layer"
import type { lookup, LookupAddress } from "node:dns"
import * as net from "node:net"
import { Lookup } from "../src/machine.ts"

type Done = (error: Error | null, found: ReadonlyArray<LookupAddress>) => void

/** The addresses of each name. The lookup of a name without addresses never completes. */
export const knowing = (names: Readonly<Record<string, ReadonlyArray<string>>>) => {
  const find = (host: string, _: object, done: Done) => {
    const found = net.isIP(host) === 0 ? names[host] : [host]
    if (found === undefined) return done(new Error("ENOTFOUND"), [])
    if (found.length === 0) return
    done(
      null,
      found.map((address) => ({ address, family: net.isIP(address) }))
    )
  }
  return Layer.succeed(Lookup, find as typeof lookup)
}
