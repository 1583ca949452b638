/**
 * Stores an outcome so that nothing in the database reveals it or the payload without a secret of the `Keyring`.
 *
 * The fingerprint names only the service and the key. The text of the outcome is `ID MAC ~SEALED`: the id of the
 * secret, its MAC of the call, and the encrypted JSON. `ID MAC JSON` is for a call without a result, and releases up to
 * 0.6.0 wrote it for others too. Both are stored formats.
 */
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { Secret } from "../Keyring.ts"
import type { CallId, Outcome, Status } from "./outcomes.ts"

export const fingerprintOf = ({ key, service }: CallId): number =>
  Fingerprint.of(`keyed ${service} ${key}`)

/** With the key, so that equal payloads do not look alike. */
const textOf = (id: CallId) => (id.text ??= `${id.fingerprint} ${id.key}`)

export const macOf = (id: CallId, secret: Secret = id.keyring()[0]): string => {
  if (id.mac?.secret !== secret) id.mac = { secret, text: secret.mac(textOf(id)).slice(0, 12) }
  return id.mac.text
}

export const write = (id: CallId, { json, kind }: Outcome): Outcome => {
  const [secret] = id.keyring()
  const body = json === "null" ? json : `~${secret.seal(json, textOf(id))}`
  return { kind, json: `${secret.id} ${macOf(id, secret)} ${body}` }
}

/** Without the secret, the payload cannot be compared, and the call counts as a retry (SE23). */
export const read = (id: CallId, { json: text, kind }: Outcome): Status => {
  const [secretId = "", mac = ""] = text.split(" ", 2)
  const secret = id.keyring().find((each) => each.id === secretId)
  if (secret !== undefined && macOf(id, secret) !== mac) return { _tag: "KeyReused" }
  const body = text.slice(secretId.length + mac.length + 2)
  const json = body.startsWith("~") ? secret?.open(body.slice(1), textOf(id)) : body
  return {
    _tag: "Ended",
    outcome: json === undefined ? { kind: "sealed", json: "" } : { kind, json }
  }
}
