/** Restricts DNS lookups to loopback addresses, so that unauthenticated TCP stays on this machine. */
import type * as dns from "node:dns"
import type * as net from "node:net"

/** The host name resolves to no loopback address. */
export class NotLoopback extends Error {}

export const isLoopback = (ip: string): boolean => ip.startsWith("127.") || ip === "::1"

/** Wraps `lookup` so that it returns only loopback addresses. */
export const loopbackOnly =
  (lookup: net.LookupFunction): net.LookupFunction =>
  (host, options, done) =>
    lookup(host, { ...options, all: true }, (error, addresses) => {
      if (error !== null) return done(error, [])
      const loopbackAddresses = (addresses as Array<dns.LookupAddress>).filter(({ address }) =>
        isLoopback(address)
      )
      const [first] = loopbackAddresses
      if (first === undefined) return done(new NotLoopback(host), [])
      if (options.all === true) return done(null, loopbackAddresses)
      done(null, first.address, first.family)
    })
