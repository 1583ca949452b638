/**
 * Keeps slow host names from delaying the others (TR14).
 *
 * A lookup cannot be cancelled, so it outlives the dial that has timed out. libuv runs lookups on half of its
 * threads, two by default, and queues the rest. So all dials of a name share one lookup, and the names that
 * were slow the last time take turns on one thread. Nothing is cached.
 */
import type * as dns from "node:dns"
import type * as net from "node:net"

/** A resolver that answers does so well within this time. */
const slowMs = 1000
/** Bounds the memory for names that have left the cloud. */
const slowNamesMax = 1024

type Done = (error: NodeJS.ErrnoException | null, found: Array<dns.LookupAddress>) => void

/** The threads belong to the process, so all transports with one resolver share its queue. */
const byResolver = new WeakMap<typeof dns.lookup, net.LookupFunction>()

export const sharedLookup = (lookup: typeof dns.lookup): net.LookupFunction => {
  if (!byResolver.has(lookup)) byResolver.set(lookup, make(lookup))
  return byResolver.get(lookup)!
}

export const make = (
  lookup: typeof dns.lookup,
  nowMs = () => performance.now()
): net.LookupFunction => {
  const waiting = new Map<string, Array<Done>>()
  const slowNames = new Set<string>()
  /** The lookups of slow names. The first is running. */
  const slowQueue: Array<() => void> = []

  const start = (key: string, host: string, options: dns.LookupOptions, isQueued: boolean) => {
    const startMs = nowMs()
    lookup(host, { ...options, all: true }, (error, found) => {
      slowNames.delete(host)
      if (nowMs() - startMs >= slowMs) slowNames.add(host)
      if (slowNames.size > slowNamesMax) slowNames.delete(slowNames.values().next().value!)
      const callbacks = waiting.get(key)!
      waiting.delete(key)
      if (isQueued) {
        slowQueue.shift()
        slowQueue[0]?.()
      }
      for (const done of callbacks) done(error, found)
    })
  }

  return (host, options, callback) => {
    const done: Done = (error, found) => {
      if (error !== null) return callback(error, [])
      if (options.all === true) return callback(null, [...found])
      callback(null, found[0]!.address, found[0]!.family)
    }
    const key = `${host} ${options.family} ${options.hints}`
    if (waiting.has(key)) return void waiting.get(key)!.push(done)
    waiting.set(key, [done])
    if (!slowNames.has(host)) return start(key, host, options, /* isQueued */ false)
    if (slowQueue.push(() => start(key, host, options, /* isQueued */ true)) === 1) slowQueue[0]!()
  }
}
