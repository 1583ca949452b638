import type * as dns from "node:dns"
import type * as net from "node:net"

/** A host name that leads only to other machines. */
export class Elsewhere extends Error {}

export const isLoopback = (ip: string): boolean => ip.startsWith("127.") || ip === "::1"

/** As `lookup`, but finds only addresses that no other machine has. */
export const loopbackOnly =
  (lookup: typeof dns.lookup): net.LookupFunction =>
  (host, options, done) =>
    lookup(host, { ...options, all: true }, (error, found) => {
      if (error !== null) return done(error, [])
      const here = found.filter(({ address }) => isLoopback(address))
      const [first] = here
      if (first === undefined) return done(new Elsewhere(host), [])
      if (options.all === true) return done(null, here)
      done(null, first.address, first.family)
    })
