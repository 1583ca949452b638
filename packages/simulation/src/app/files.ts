/** Lets a check call uploads, and pass their results on (FI10). */
import { isStoredFile, StoredFile } from "@distri/database/protocol/StoredFile"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { join } from "@distri/rpc/service/files"
import type * as Service from "@distri/rpc/service/Service"
import { equals } from "effect/Equal"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Random } from "../random/Random.ts"
import { contentOf } from "./exposures/Marks.ts"
import type { Memory } from "./Memory.ts"
import { type Call, mapLeaves, type Path } from "./script/Script.ts"

export const fileTypes = ["image/png", "image/jpeg", "application/pdf", "text/csv", "video/mp4"]

export const isUpload = (service: Service.Any): boolean =>
  Parts.of(service).file !== undefined && isStoredFile(service.successSchema.ast)

/** A script has only the name and the type of a file. */
export const withBytes = (
  service: Service.Any,
  payload: unknown,
  call: Partial<Call> = {}
): unknown => {
  const { file } = Parts.of(service)
  return file
    ? join(file, payload, Stream.make(new TextEncoder().encode(contentOf(call))))
    : payload
}

const isFile = Schema.is(StoredFile)

/** Replaces each file of the payload by the result of an earlier call: of the same user, if there is one. */
export const withUploads = (
  call: Call,
  memory: Memory,
  random: Random,
  takesLatest = false
): Call => {
  if (!JSON.stringify(call.payload)?.includes('"fileId"')) return call
  const resolved = memory.resolve(call.payload)
  const valueAt = (path: Path) => path.reduce((part, key) => Object(part)[key], resolved)
  const pick = () => {
    const all = memory.calls.flatMap(({ call: each, got }) =>
      got?.some(({ name }) => name === "fileId") &&
      isFile(memory.resolve({ $result: each!.id, path: [] }))
        ? [each!]
        : []
    )
    const own = all.filter(({ user }) => equals(user, call.user))
    return ((takesLatest ? own.at(-1) : random.pick(own)) ?? random.pick(all))?.id
  }
  const picked = new Map<unknown, number | undefined>()
  const payload = mapLeaves(call.payload, (leaf, path) => {
    const file = valueAt(path.slice(0, -1))
    if (!isFile(file) || !Object.hasOwn(StoredFile.fields, path.at(-1)!)) return leaf
    if (!picked.has(file)) picked.set(file, pick())
    return picked.get(file) === undefined
      ? leaf
      : { $result: picked.get(file), path: path.slice(-1) }
  })
  return picked.size === 0 ? call : { ...call, payload }
}
