/** The options of a call. */
import type * as Duration from "effect/Duration"
import type * as Schema from "effect/Schema"
import type * as Address from "../transport/Address.ts"
import * as Options from "../base/Options.ts"

/** @category models */
export interface CallOptions {
  /**
   * The time limit for the whole call, including retries. Default 30 s, at most 10 min. Inside a handler, the
   * deadline of the request being handled also applies.
   *
   * For a stream: the longest wait for the next item. It may be `Infinity`.
   */
  readonly timeout?: Duration.Input
  /**
   * Identifies the call, so that its write to the database takes effect only once. Default: a new key for
   * each call of a service with `repeat: "keyed"`.
   */
  readonly idempotencyKey?: string
  /** Sends the call to this node only, instead of letting `Placement` choose. */
  readonly node?: Address.Address
}

/** The options of a call by name. @category models */
export interface SendOptions extends CallOptions {
  /** The user, as JSON, for a service that needs one. A typed call takes its user from the context. */
  readonly user?: Schema.Json | undefined
}

const calling: Options.Table<CallOptions> = {
  timeout: true,
  idempotencyKey: Options.text,
  node: true
}

const synonyms = {
  key: "idempotencyKey",
  deadline: "timeout",
  headers: "set them with RpcClient.withHeaders"
}

export const checkCallOptions = Options.checker("a call", calling, {
  synonyms: {
    ...synonyms,
    user: "a typed call takes its user from the context: pipe it to Me.as(user)"
  }
})

export const checkSendOptions = Options.checker<SendOptions>(
  "a call by name",
  { ...calling, user: true },
  {
    synonyms: {
      ...synonyms,
      params: "pass parameters to sendDataWithParams, or as the option params of streamData"
    }
  }
)
