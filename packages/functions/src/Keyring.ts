/** The secrets with which a node protects what it stores of a call. None of them is in the database (SE20). */
import type { NonEmptyReadonlyArray } from "effect/Array"
import * as Context from "effect/Context"
import * as Fingerprint from "@distri/store/value/Fingerprint"

/** @category models */
export interface Secret {
  /** Names the secret in what is stored. Like a `mac`, it has no space. */
  readonly id: string
  readonly mac: (text: string) => string
  readonly seal: (text: string, context: string) => string
  /** Undefined unless `seal` has returned `sealed` for this `context`. */
  readonly open: (sealed: string, context: string) => string | undefined
}

/** The first secret writes, and all read. A function, because most processes never need them. @category models */
export type Keyring = () => NonEmptyReadonlyArray<Secret>

const standIn: Secret = {
  id: "none",
  mac: (text) => Fingerprint.toHex(Fingerprint.of(text)),
  seal: (text) => text,
  open: (text) => text
}

/**
 * The transports of Node.js provide it. The default is for tests and the simulator, and protects nothing.
 *
 * @category references
 */
export const Keyring = Context.Reference<Keyring>("@distri/core/functions/Keyring", {
  defaultValue: () => () => [standIn]
})
