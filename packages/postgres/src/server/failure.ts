/** Says what an error of the driver or the server means for a node, and what cures it. */
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Data from "effect/Data"

/** The connections of a node's pool. It has up to three more: to listen, to monitor, and to look at locks. */
export const poolSize = 10

/** Keeps only text, so that no secret leaves in a cause. */
export class Failure extends Data.TaggedError("Failure")<{
  /** The cause and the cure. */
  readonly issue: string
  /** Whether waiting may help. */
  readonly mayPass: boolean
  /** The SQLSTATE, if the server itself has refused a statement, and so has rolled its transaction back. */
  readonly code?: string | undefined
}> {}

export const refused = (issue: string) => new Failure({ issue, mayPass: false })

export const noAnswer = (timeoutMs: number) =>
  new Failure({ issue: `no answer within ${timeoutMs / 1000} s`, mayPass: true })

export const lockTimedOut = "55P03"
const diskFull = "53100"

/** By the code and the message, which is all that a pooler gives. The first match counts. */
const meanings: ReadonlyArray<readonly [RegExp, mayPass: boolean, cure?: string]> = [
  [
    /^53300|no more connections allowed/,
    true,
    `a node needs up to ${poolSize + 3} connections, so raise max_connections or the limit of the role, or use a pooler`
  ],
  [/^53100/, true, "make room on the disk of the server"],
  [
    /^28P01|authentication failed|requested password/,
    false,
    "correct the user and password in the url"
  ],
  [/^28/, false, "check the user and sslmode in the url, and the server's pg_hba.conf"],
  [/^3D000|no such database/, false, "create the database, or correct its name in the url"],
  [/^42501/, false, "grant that to the role, or use the role that owns the schema"],
  [
    /unsupported startup parameter/,
    false,
    "the pooler does not pass on options, so remove it from the url"
  ],
  [
    /does not support TLS/,
    false,
    "turn ssl on at the server, or on a trusted network set sslmode=disable"
  ],
  [/^ERR_TLS_CERT_ALTNAME/, false, "use a host that the certificate names, or sslmode=verify-ca"],
  [
    /^\w*(CERT|UNABLE_TO_VERIFY)/,
    false,
    "name the authority of the server's certificate with sslrootcert=FILE, or with the option tls"
  ],
  [/^ERR_(OSSL|SSL)/, false, "check the certificates and the key"],
  [/^(E[A-Z_]+)? /, true, "check that the server runs, and its address in the url"],
  [/^55P03/, true, "another session holds a lock, or a commit waits for a synchronous standby"],
  [/^(08|25P03|40|53|57)/, true]
]

type Reported = Error & { readonly code?: string; readonly severityUnlocalized?: string }

const rootOf = (error: Error): Reported => {
  const inner = error instanceof AggregateError ? error.errors[0] : error.cause
  return inner instanceof Error ? rootOf(inner) : error
}

export const explain = (error: Error): Failure => {
  if (error instanceof Failure) return error
  const { code = "", message, severityUnlocalized } = rootOf(error)
  const [, mayPass = false, cure] = meanings.find(([is]) => is.test(`${code} ${message}`)) ?? []
  return new Failure({
    issue: cure === undefined ? message : `${message}; ${cure}`,
    mayPass,
    // Class 08 comes from a pooler that has lost its server, perhaps after the commit.
    code: severityUnlocalized === "ERROR" && !code.startsWith("08") ? code : undefined
  })
}

/** Within this process, its message names the server and the cause. Only `reason` crosses the wire. */
export class ServerUnavailable extends Unavailable {
  readonly #text: string
  readonly #code: string | undefined

  constructor(server: string, { code, issue }: Failure) {
    super({ reason: code === diskFull ? "StorageFull" : "NoLeader" })
    this.#text = `${server}: ${issue}`
    this.#code = code
  }

  override get message() {
    return this.#text
  }

  /** Whether the transaction of the statement has certainly not committed. */
  static isRollback(error: Unavailable): boolean {
    return #code in error && error.#code !== undefined
  }
}
