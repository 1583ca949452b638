/**
 * Stores how a mutation ended under its idempotency key, so that every retry ends in the same way (FN1).
 *
 * The commit carries the outcome (`store/apply/mutations.ts`), and `keyedOutcomes.ts` seals it. The keys, their
 * fingerprints and the text of an outcome are stored formats.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import type { AST } from "effect/SchemaAST"
import * as Struct from "effect/Struct"
import type * as Schema from "effect/Schema"
import * as Mutations from "@distri/store/apply/mutations"
import type { Batch, Mutation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { utf8Bytes } from "@distri/store/value/Canonical"
import { date } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import * as Verdict from "@distri/rpc/base/Verdict"
import { errorAtHandler } from "@distri/rpc/service/handlerPlace"
import { slipOf } from "@distri/rpc/server/results"
import { compiledJson, plainWriter } from "@distri/rpc/codec/json/compiledJson"
import { outcomeTextsOf } from "@distri/rpc/wire/JsonResult"
import { hasAmbiguity } from "@distri/rpc/codec/json/exactJson"
import { toWhiteSpace } from "@distri/rpc/codec/json/jsonMarks"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { plainCopier } from "@distri/rpc/codec/values/plainCopier"
import { reasonOf } from "@distri/rpc/request/refusedValues"
import {
  type Admitted,
  redirect,
  type Request,
  shownToCaller
} from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import * as ChannelKey from "@distri/rpc/request/ChannelKey"
import { digestOf } from "@distri/rpc/base/keyDigest"
import type { Keyring, Secret } from "../Keyring.ts"
import * as KeyedOutcomes from "./keyedOutcomes.ts"
import * as ScratchOutcomes from "./scratchOutcomes.ts"
import * as Limits from "../limits.ts"

/** The result or the typed error as JSON. A defect may quote anything, so only the node's log has its cause. */
export interface Outcome {
  /** `sealed` is never stored: it stands for an outcome that this node cannot open. */
  readonly kind: "success" | "failure" | "defect" | "sealed"
  readonly json: string
}

/** An outcome, and the exit of this node's attempt that it was made from. */
export interface Ending {
  readonly outcome: Outcome
  readonly exit: Exit.Exit<unknown, unknown>
  readonly isTooLarge?: boolean
}

/** Names a call. Another service or payload has another `fingerprint`. */
export interface CallId {
  readonly service: string
  readonly keyring: Keyring
  readonly key: string
  /** It confirms a guess of the payload, so it is not stored, nor what follows from it. */
  readonly fingerprint: number
  /**
   * A hash of the payload's marks, as white space, or nothing if its schema needs none. It precedes the JSON of the
   * outcome, because `fingerprint` is a stored format without marks (FN32).
   */
  readonly marks: string
  /** Where its outcome is stored: under `key`, or in the channel that a generated key names. */
  readonly place: Pick<Mutation, "key" | "seq" | "fingerprint">
  /** What `keyedOutcomes.ts` authenticates, once it has needed that. */
  text?: string
  /** The last result of `KeyedOutcomes.macOf`, which a limit and the commit both need. */
  mac?: { readonly secret: Secret; readonly text: string }
}

/** Of the 128 bytes of a key, the rest was for its number in the chain of `scratchOutcomes.ts`. */
const keyMaxBytes = 120

/** `userId`: the id of the call's user, if it has one. */
export const callIdOf = (
  service: Service.Any,
  payload: unknown,
  { idempotencyKey, sent }: Pick<Request, "sent"> & { readonly idempotencyKey: string },
  userId: string | undefined,
  keyring: Keyring
): CallId => {
  const user = userId === undefined ? undefined : Service.optionsOf(service).user
  const sentKey = sent?.key ?? idempotencyKey
  // A user's key is not scoped by its caller too, because the retry may come through another gateway (FN3).
  const text = JSON.stringify(user === undefined ? [idempotencyKey] : [user.key, userId, sentKey])
  const key = utf8Bytes(text) <= keyMaxBytes ? text : `#${digestOf(text)}`
  const marked = Result.merge(compiledJson(service.payloadSchema).encode(payload))
  const json = marked.trimEnd()
  const marks = hasAmbiguity(service.payloadSchema)
    ? toWhiteSpace(Fingerprint.of(marked.slice(json.length)) % 2 ** 24)
    : ""
  const fingerprint = Fingerprint.of(`${service._tag} ${json}`)
  const inChannel = ChannelKey.parse(sentKey)
  // One channel serves all users of its client, so the user is a part of the fingerprint instead of the key.
  const place =
    inChannel === undefined
      ? { key, seq: 0, fingerprint }
      : {
          key: `${inChannel.channel} ${user === undefined ? (sent?.owner ?? "") : ""}`,
          seq: inChannel.seq,
          fingerprint: Fingerprint.of(`${fingerprint} ${text}`)
        }
  return { service: service._tag, keyring, key, fingerprint, marks, place }
}

interface Noted {
  readonly id: CallId
  readonly request: Request
  readonly payload: unknown
  readonly userId: string | undefined
}
type WithNoted = Admitted & { noted?: Noted }

/** A limit needs the id first, and leaves it in the request for the mutation. */
export const noteCallId = (noted: Noted): void => {
  const admitted: WithNoted | undefined = noted.request.admitted
  if (admitted !== undefined) admitted.noted = noted
}

/** Undefined unless it was made from the same arguments. */
export const notedCallId = (request: Request, payload: unknown, userId: string | undefined) => {
  const noted = (request.admitted as WithNoted | undefined)?.noted
  return noted?.request === request && noted.payload === payload && noted.userId === userId
    ? noted.id
    : undefined
}

export type Status =
  | { readonly _tag: "Ended"; readonly outcome: Outcome }
  | { readonly _tag: "KeyReused" }
  /** As far as `state` knows. */
  | { readonly _tag: "Open" }

/** Whether mutations have committed below language 3. */
const hasScratch = ({ collections }: State): boolean =>
  Tree.get(collections, ScratchOutcomes.collection) !== undefined

export const statusOf = (state: State, id: CallId): Status => {
  const status = storedStatusOf(state, id)
  if (status._tag !== "Ended" || id.marks === "") return status
  const { json } = status.outcome
  return json.startsWith(id.marks) || json === json.trimStart() ? status : { _tag: "KeyReused" }
}

/** For a key that seems reused: the outcome of the same call under a release with fewer fields, if there is one. */
export const findEarlier = (state: State, id: CallId, service: Service.Any, payload: unknown) =>
  earlierFormsOf(service.payloadSchema, payload)
    .map((json) => Fingerprint.of(`${service._tag} ${json}`))
    .map((fingerprint) => statusOf(state, { ...Struct.omit(id, ["text", "mac"]), fingerprint }))
    .find((status) => status._tag === "Ended")

const storedStatusOf = (state: State, id: CallId): Status => {
  const { fingerprint, key, seq } = id.place
  const stored = Mutations.find(state, key)
  if (stored?.mutation === undefined || stored.mutation.seq < seq)
    return hasScratch(state) ? ScratchOutcomes.statusOf(state, id) : { _tag: "Open" }
  if (stored.mutation.seq > seq) return { _tag: "KeyReused" }
  const text = stored.mutation.outcome
  const kind = text.slice(0, text.indexOf(" ")) as Outcome["kind"]
  const outcome = { kind, json: text.slice(kind.length + 1) }
  if (stored.fingerprint === fingerprint) return { _tag: "Ended", outcome }
  return stored.fingerprint === KeyedOutcomes.fingerprintOf(id)
    ? KeyedOutcomes.read(id, outcome)
    : { _tag: "KeyReused" }
}

/** `state`, with all that `statusOf` needs even if an engine keeps the keys. If that fails, the caller goes elsewhere. */
export const recall = (
  host: FunctionHost,
  state: State,
  id: CallId,
  started = false,
  otherKeys: ReadonlyArray<string> = []
): Effect.Effect<State> => {
  if (host.recall === undefined) return Effect.succeed(state)
  const earlier = hasScratch(state) ? ScratchOutcomes.namesOf(id) : []
  const names = [id.place.key, ...otherKeys].map(Mutations.nameOf)
  return Effect.matchEffect(host.recall([...names, ...earlier]), {
    onSuccess: (keys) => Effect.succeed({ ...state, keys }),
    onFailure: ({ message }) => redirect(message, { started })
  })
}

export const toMutation = (id: CallId, batch: typeof Batch.Type, outcome: Outcome): Mutation => {
  const { json, kind } = KeyedOutcomes.write(id, outcome)
  const fingerprint = KeyedOutcomes.fingerprintOf(id)
  return { key: id.place.key, seq: id.place.seq, fingerprint, batch, outcome: `${kind} ${json}` }
}

/** Its JSON is what the caller may learn, so that a retry gets the same status (GW70). */
export const ofDefect = (exit: Exit.Exit<unknown, unknown>): Ending => {
  const reason = Exit.isFailure(exit) ? reasonOf(Cause.squash(exit.cause)) : undefined
  return { outcome: { kind: "defect", json: JSON.stringify(reason ?? null) }, exit }
}

/** A value that cannot be stored makes the ending a defect. */
export const encode = (
  service: Service.Any,
  { marks }: CallId,
  exit: Exit.Exit<unknown, unknown>
): Ending => {
  const defect = (issue: string, cause?: unknown) =>
    ofDefect(Exit.die(new Error(`${service._tag} ${issue}`, { cause })))
  const within = (kind: Outcome["kind"], json: string | number, own: Ending["exit"]): Ending =>
    typeof json === "string" && json.trimEnd().length <= Limits.outcome.max
      ? { outcome: { kind, json: marks + json }, exit: own }
      : { ...ofDefect(Exit.die(Limits.errorOf(service._tag, Limits.outcome))), isTooLarge: true }
  if (Exit.isSuccess(exit)) {
    const slip = slipOf(service, exit.value)
    if (slip) return ofDefect(Exit.die(Verdict.errorOf(`the handler of ${service._tag}`, slip)))
    const json = encodeResult(service, exit.value)
    return Result.isSuccess(json) || typeof json.failure === "number"
      ? within("success", Result.merge(json), exit)
      : ofDefect(
          Exit.die(
            errorAtHandler(
              service,
              `${service._tag} returned a value that its schema does not allow: ${json.failure}`
            )
          )
        )
  }
  const { reasons } = exit.cause
  const failure = reasons.find(Cause.isFailReason)
  if (failure === undefined || reasons.some(Cause.isDieReason))
    return ofDefect(
      Exit.failCause(Cause.fromReasons(reasons.filter((each) => !Cause.isFailReason(each))))
    )
  const json = jsonText(service.errorSchema).encodeWithin(failure.error, Limits.outcome.max)
  return Result.isSuccess(json) || typeof json.failure === "number"
    ? within("failure", Result.merge(json), Exit.fail(failure.error))
    : defect(`has to catch or declare "${String(failure.error)}"`, failure.error)
}

/** Copies the result, because the reply is encoded after the commit, and must be what the outcome says. */
export const withOwnResult = (service: Service.Any, exit: Ending["exit"]): Ending["exit"] => {
  if (!Exit.isSuccess(exit) || typeof exit.value !== "object" || slipOf(service, exit.value))
    return exit
  return Exit.succeed(copierOf(service.successSchema.ast)(exit.value) ?? copy(exit.value))
}

const copierOf = memoize((ast: AST) => plainCopier(ast, (given) => date(given.getTime())))

/** `value` is the transaction's own copy, so a gateway can get the same text. */
const encodeResult = ({ successSchema }: Service.Any, value: unknown) => {
  const isPlain = typeof value === "object" && value !== null && !hasAmbiguity(successSchema)
  const { max } = Limits.outcome
  const text = isPlain ? plainWriter(successSchema)(value, max) : undefined
  if (text === undefined) return compiledJson(successSchema).encodeWithin(value, max)
  outcomeTextsOf(successSchema).set(value as object, text)
  return Result.succeed(text)
}

export const lacksSecret = (name: string): string =>
  `${name} has ended, but its outcome is sealed with a secret that this node lacks; give all nodes the same DISTRI_KEY, or without one the same DISTRI_SECRET`

/** Ends as another attempt did. */
export const replay = (
  { _tag: name, errorSchema, successSchema }: Service.Any,
  { json, kind }: Outcome
): Effect.Effect<unknown, unknown> => {
  if (kind === "defect")
    return Effect.die(
      Object.assign(
        new Error(
          `an earlier call of ${name} with this idempotency key ended with a defect, and wrote nothing; call it with a new key`
        ),
        json.startsWith('"') && { [shownToCaller]: JSON.parse(json) }
      )
    )
  if (kind === "sealed") return redirect(lacksSecret(name), { started: true })
  const value = jsonText(kind === "success" ? successSchema : errorSchema).decodeStored(json)
  if (Result.isSuccess(value))
    return kind === "success" ? Effect.succeed(value.success) : Effect.fail(value.success)
  // Not a defect, which would tell the caller that nothing was written. Another node may have that schema.
  return redirect(
    `${name} has ended with a ${kind} that the schema of this node cannot read: ${value.failure}`,
    { started: true }
  )
}

/** These bound the work for a key that is really reused. The last fields of a payload are the likeliest to be new. */
const [charactersMax, fieldsMax] = [2 ** 22, 4]

/**
 * Finds the forms that an earlier release may have given the same payload (FN3).
 *
 * A key is bound to the decoded payload. If a release adds a field with a default, an unchanged retry therefore looks
 * like another call, until that field is left out again.
 *
 * The JSON of the payload, without each combination of the fields that only have their defaults.
 */
const earlierFormsOf = (schema: Schema.Top, payload: unknown): ReadonlyArray<string> => {
  const { decode, encode } = jsonText(schema)
  const json = Result.getOrElse(encode(payload), () => "null").trimEnd()
  const names = new Set<string>()
  const value: unknown = JSON.parse(json, function (this: unknown, name, member) {
    if (!Array.isArray(this)) names.add(name)
    return member
  })
  names.delete("")
  const without = (omitted: ReadonlyArray<string>) =>
    JSON.stringify(value, (name, member) => (omitted.includes(name) ? undefined : member))
  const hasDefault = (name: string) =>
    Result.merge(Result.flatMap(decode(without([name])), encode)).trimEnd() === json
  const triedMax = Math.floor(Math.min(100, charactersMax / json.length))
  return [...names]
    .toReversed()
    .slice(0, triedMax)
    .filter(hasDefault)
    .slice(0, fieldsMax)
    .reduce<Array<Array<string>>>((all, name) => all.flatMap((it) => [it, [...it, name]]), [[]])
    .slice(1)
    .map(without)
}
