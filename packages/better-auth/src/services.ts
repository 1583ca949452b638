/** The services between a gateway and the nodes. They are no mutations, so the log gets none of their payloads. */
import type { Identity } from "@distri/rpc/request/Access"
import * as Service from "@distri/rpc/service/Service"
import type { AccountRequest } from "@distri/gateway/Accounts"
import * as Schema from "effect/Schema"

/** The tags of these two give the status at the gateway: 503 and 429. */
export class AccountsUnavailable extends Schema.TaggedError<AccountsUnavailable>()("Unavailable", {
  message: Schema.String
}) {}

export class KeyLimited extends Schema.TaggedError<KeyLimited>()("TooManyCalls", {
  message: Schema.String,
  retryAfterMs: Schema.Finite
}) {}

export const Credentials = Schema.Struct({ token: Schema.String, cookie: Schema.String })

/** The node sets it on each request that a gateway passes on. */
export const originsHeader = "distri-origins"

const hashingPath =
  /\/(?:sign-(?:in|up)\/(?:email|username|phone-number)|(?:reset|change|verify)-password|verify-email)\/*$/

/** Whether it is for one of the usual routes that hash a password. Any other takes turns only for the hash itself. */
export const needsHash = ({ method, target }: AccountRequest): boolean =>
  method === "POST" && hashingPath.test(URL.parse(target, "http://host")?.pathname ?? "")

/** A caller names the visitor's address, so it must be one that may vouch for the user. */
export const make = (trust: ReadonlyArray<string>) => {
  const callers = (caller: Identity) =>
    (caller._tag === "Client" ? trust.includes(caller.name) : caller._tag !== "Anonymous") ||
    "this caller may not log users in; list its key's name in the option trust of the user"
  return {
    Respond: Service.make("distri/AuthRespond", {
      payload: Schema.Struct({
        method: Schema.String,
        target: Schema.String,
        headers: Schema.Record(Schema.String, Schema.String),
        body: Schema.Uint8Array,
        origins: Schema.Array(Schema.String)
      }),
      success: Schema.Struct({
        status: Schema.Int,
        headers: Schema.Array(Schema.Tuple([Schema.String, Schema.String])),
        body: Schema.Uint8Array
      }),
      error: AccountsUnavailable,
      // Anybody may sign up, and better-auth stores a name or an image of any length.
      bodyBytesMax: 64 * 1024,
      callers
    }),
    /** Returns the whole user as JSON, so that gateway and node may differ in the fields that they declare. */
    Identify: Service.make("distri/AuthIdentify", {
      payload: Credentials,
      success: Schema.NullOr(Schema.String),
      error: Schema.Union([AccountsUnavailable, KeyLimited]),
      // At worst, a retry counts one use of an API key twice.
      repeat: "read",
      callers
    }),
    /** Nobody calls it. A node of 0.6.0 encrypts codes only while all nodes offer it. */
    ReadsSealedCodes: Service.make("distri/AuthReadsSealedCodes", { callers })
  }
}
