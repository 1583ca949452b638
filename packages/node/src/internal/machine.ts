/** What a program finds out about the machine that it runs on. A test brings another one. */
import * as Context from "effect/Context"
import * as dns from "node:dns"
import * as os from "node:os"

/** The variables that the process was started with. */
export const Environment = Context.Reference<Readonly<Record<string, string | undefined>>>(
  "@distri/node/internal/machine/Environment",
  { defaultValue: () => process.env }
)

/** Finds the addresses of a host name, as for all programs. */
export const Lookup = Context.Reference<typeof dns.lookup>("@distri/node/internal/machine/Lookup", {
  defaultValue: () => dns.lookup
})

interface Self {
  readonly hostname: string
  /** Of all its interfaces. */
  readonly addresses: ReadonlyArray<string>
}

export const Self = Context.Reference<Self>("@distri/node/internal/machine/Self", {
  defaultValue: () => ({
    hostname: os.hostname(),
    addresses: Object.values(os.networkInterfaces()).flatMap((all = []) =>
      all.map(({ address }) => address)
    )
  })
})
