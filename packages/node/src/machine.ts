/**
 * The environment variables, DNS resolver and addresses of this machine, as references that tests can
 * replace.
 */
import * as Context from "effect/Context"
import * as dns from "node:dns"
import * as os from "node:os"

/** The environment variables of this process. */
export const Environment = Context.Reference<Readonly<Record<string, string | undefined>>>(
  "@distri/node/machine/Environment",
  { defaultValue: () => process.env }
)

/** The operating system's host name resolver. */
export const Lookup = Context.Reference<typeof dns.lookup>("@distri/node/machine/Lookup", {
  defaultValue: () => dns.lookup
})

interface LocalMachine {
  readonly hostname: string
  /** The IP addresses of all network interfaces. */
  readonly addresses: ReadonlyArray<string>
}

export const LocalMachine = Context.Reference<LocalMachine>("@distri/node/machine/Self", {
  defaultValue: () => ({
    hostname: os.hostname(),
    addresses: Object.values(os.networkInterfaces()).flatMap((interfaceAddresses = []) =>
      interfaceAddresses.map(({ address }) => address)
    )
  })
})
