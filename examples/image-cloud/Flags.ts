/**
 * Defines and validates the flags that the commands share.
 */
import { type UserError, failCommand } from "distri/cli/Program"
import { Address } from "distri"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { resolve } from "node:path"

export type Addresses = readonly [Address.Address, ...ReadonlyArray<Address.Address>]

/** An integer flag from 1 to `most`. Accepts digit separators: 2,500 or 2_500. */
export const count = (name: string, most: number) =>
  Flag.String(name).pipe(
    Flag.filterMap(
      (text) => {
        const isGrouped = /^\d{1,3}([,_]\d{3})+$/.test(text)
        const value = Number(isGrouped ? text.replaceAll(/[,_]/g, "") : text)
        return Option.some(value).pipe(
          Option.filter(() => text !== "" && Number.isInteger(value) && value >= 1 && value <= most)
        )
      },
      () => `Expected a whole number from 1 to ${most}`
    )
  )

/** A path relative to the user's working directory. pnpm runs scripts in the project folder instead. */
export const path = (name: string) =>
  Flag.String(name).pipe(Flag.map((given) => resolve(process.env["INIT_CWD"] ?? "", given)))

export const image = path("image").pipe(
  Flag.optional,
  Flag.withMetavar("FILE"),
  Flag.withDescription("The picture to encrypt, of any format. Default: rocket.jpg, a photograph")
)

export const json = Flag.Boolean("json").pipe(
  Flag.withDefault(false),
  Flag.withDescription("Print one JSON object as the last line of stdout; all else goes to stderr")
)

export const key = path("key").pipe(
  Flag.optional,
  Flag.withMetavar("FILE"),
  Flag.withDescription(
    "The cloud key, or a client's key. Required for servers on other machines. Default: DISTRI_KEY"
  )
)

/** Sets DISTRI_KEY, so that child processes inherit the key. */
export const useKey = (file: Option.Option<string>) =>
  Effect.sync(() => {
    if (Option.isSome(file)) process.env["DISTRI_KEY"] = file.value
  })

/** Parses `--ips`. Without a key, only loopback addresses are allowed. */
export const addresses = Effect.fnUntraced(function* (
  ips: Option.Option<string>
): Effect.fn.Return<Option.Option<Addresses>, UserError> {
  if (Option.isNone(ips)) return Option.none()
  const list = Address.list(ips.value)
  if (Result.isFailure(list)) return yield* failCommand(`--ips: ${list.failure.message}`)
  for (const address of list.success) {
    if (!Address.isLoopback(address) && process.env["DISTRI_KEY"] === undefined) {
      return yield* failCommand(
        `--ips: ${address} is not on this machine; that requires a key: make one with "openssl rand -base64 32 > cloud.key", and name it with --key`
      )
    }
    if (Address.parts(address).port === 0) {
      return yield* failCommand(`--ips: ${address} has no port; write it like 127.0.0.1:7400`)
    }
  }
  // `Address.list` never returns an empty list.
  return Option.some(list.success as unknown as Addresses)
})

/** Returns the addresses, or fails because `mode` requires `--ips`. */
export const needed = (mode: string, ips: Option.Option<Addresses>) =>
  Option.match(ips, {
    onNone: () => failCommand(`--mode ${mode} needs --ips, such as 127.0.0.1:7400,127.0.0.1:7401`),
    onSome: (all) => Effect.succeed(all)
  })
