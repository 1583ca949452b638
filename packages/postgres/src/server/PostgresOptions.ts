/** The options for keeping the documents in PostgreSQL, and the error for a server that cannot be used. */
import type * as Collection from "@distri/database/collection/Collection"
import type * as Duration from "effect/Duration"
import type * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"

/** @category models */
export interface PostgresOptions {
  /**
   * `postgres://USER:PASSWORD@HOST:PORT/DATABASE?sslmode=verify-full`, with the meaning that it has for `psql`. For
   * another machine, `sslmode` defaults to `verify-full`. Of several hosts, a node uses the first that is a primary.
   * libpq's variables, such as `PGPASSWORD` and `PGSSLMODE`, supply what it leaves out. Each other option but `tls` may
   * be a parameter instead: `?atomicPages=true&history=2hours&resident=plans,rates`.
   */
  readonly url: string | Redacted.Redacted<string>
  /** The schema for the tables, one for each cloud. The first node creates it. Default: `?schema=`, else `distri`. */
  readonly schema?: string | undefined
  /** Small collections, or their names, that every node also holds in memory. */
  readonly resident?: ReadonlyArray<string | Collection.Any> | undefined
  /** How long changes are kept, for old versions, resume tokens and nodes that lag. Default one hour. */
  readonly history?: Duration.Input | undefined
  /** Certificates as PEM text, in place of the files that `url` can name. `sslmode` then defaults to `verify-full`. */
  readonly tls?:
    | {
        /** The authority that has signed the server's certificate. Default: those that Node.js trusts. */
        readonly ca?: string | undefined
        /** This node's certificate, if the server asks for one. */
        readonly cert?: string | undefined
        readonly key?: string | Redacted.Redacted<string> | undefined
      }
    | undefined
  /**
   * Whether `url` is a pooler in transaction mode. Nodes then keep no state in a connection, and see the changes of
   * other nodes up to 200 ms later. Default: true if a pooler or a proxy answers in place of the server.
   */
  readonly pooled?: boolean | undefined
  /** Confirms that the server's storage never tears a page, as with ZFS. `full_page_writes` may then be off. */
  readonly atomicPages?: boolean | undefined
  /** Confirms that the server's storage makes a commit durable by itself, as on Neon. `fsync` may then be off. */
  readonly durableStorage?: boolean | undefined
  /** How long a starting node waits for a server that is down or has no free connection. Default 30 s. */
  readonly startTimeout?: Duration.Input | undefined
}

/** The server cannot be used. `issue` has the cause and the fix. @category errors */
export class PostgresError extends Schema.TaggedError<PostgresError>()("PostgresError", {
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}
