/** Draws documents that hide the ids of files, and checks that a node keeps exactly those files. */
import { assert } from "@effect/vitest"
import { Context, Effect, Schedule } from "effect"
import { KeepFreeMs } from "../database/src/node/files/fileRecords.ts"
import { rawOf } from "../database/src/node/RawDatabase.ts"
import { Database, Files } from "../core/src/index.ts"
import { StandIn } from "../database/src/protocol/storage/Storage.ts"
import type { Value } from "../store/src/value/Value.ts"
import { fileOf } from "./albums.ts"
import { drawer } from "./drawnTexts.ts"

type Node = Context.Context<Database>

const eachByte = (text: string, escape: (hex: string) => string) =>
  Array.from(Buffer.from(text), (byte) => escape(byte.toString(16).padStart(2, "0"))).join("")

/** Each keeps a text a text, so they combine. */
const inTexts: ReadonlyArray<(text: string) => string> = [
  (text) => `https://example.com/files/${text}?size=2`,
  (text) => `See ![the plan](/files/${text}), 100% 😀`,
  (text) => JSON.stringify({ blocks: [{ picture: text }] }),
  (text) => `abc${text}def`,
  (text) => `%2${text}`,
  (text) => `distri-${"0".repeat(35)}${text}`,
  encodeURIComponent,
  (text) => text.replaceAll("-", "%2D"),
  (text) => text.replaceAll("-", "\\-"),
  (text) => text.replaceAll("-", "&#45;"),
  (text) => text.replaceAll("-", "&#x2d;"),
  (text) => text.replaceAll("-", "\\u002d")
]

const outermost: ReadonlyArray<(text: string) => Value> = [
  (text) => text,
  (text) => text.toUpperCase(),
  (text) => eachByte(text, (hex) => `%${hex}`),
  (text) => ({ [text.replaceAll(".", "")]: true }),
  (text) => Uint8Array.of(0xff, 0xe2, ...Buffer.from(text), 0),
  (text) => new Uint8Array(Buffer.from(text, "utf16le")),
  (text) => JSON.stringify({ bytes: Buffer.from(text).toString("base64") }),
  (text) => `token${Buffer.from(text).toString("base64url")}`
]

/** `below` draws a natural number. */
export const hide = (fileId: string, below: (end: number) => number): Value => {
  let text = fileId
  for (let left = below(3); left > 0; left -= 1) text = inTexts[below(inTexts.length)]!(text)
  let value = outermost[below(outermost.length)]!(text)
  for (let left = below(4); left > 0; left -= 1)
    value = below(2) === 0 ? [null, value, 1] : { at: new Date(0), inner: value }
  return value
}

const collections = ["notes", "pages", "distri--cluster-drawn"]

/** Stores files, and hides their ids. Returns the keys of all but one, which is in no document. */
export const hideFiles = Effect.fnUntraced(function* (node: Node, count: number, seed: number) {
  const { below } = drawer(seed)
  const { documents } = rawOf(Context.get(node, Database))
  const put = Effect.map(Effect.provide(Files.put(fileOf("a")), node), ({ fileId }) => fileId)
  const add = (collection: string, document: Record<string, Value>) =>
    documents.execute({ _tag: "AddDocument", collection, document })
  for (const collection of collections)
    yield* documents.execute({ _tag: "CreateCollection", collection })
  // So that the hidden ids are beyond the first page.
  const fillers = Array.from({ length: 300 }, (_, at) => add("notes", { _id: `!${at}` }))
  yield* Effect.all(fillers, { concurrency: 100 })
  const [, inId, ...others] = yield* Effect.replicateEffect(put, count + 2)
  yield* add("pages", { _id: `preview of ${inId}` })
  for (const fileId of others) yield* add(collections[below(3)]!, { value: hide(fileId, below) })
  return [inId, ...others].map((fileId) => `files/${fileId}`)
})

/** The node's day must be short. */
export const assertKept = Effect.fnUntraced(function* (node: Node, keys: Array<string>) {
  const { documents } = rawOf(Context.get(node, Database))
  const { objects } = (yield* StandIn)!
  const stored = () => [...objects.keys()].filter((key) => key.startsWith("files/"))
  const until = (left: number) =>
    Effect.repeat(Effect.void, {
      until: () => stored().length <= left,
      schedule: Schedule.spaced(100),
      times: 400
    })
  yield* Effect.andThen(until(keys.length), Effect.sleep(2 * (yield* KeepFreeMs)))
  assert.sameMembers(stored(), keys)
  for (const collection of collections)
    yield* documents.execute({ _tag: "DeleteCollection", collection })
  yield* until(0)
  assert.isEmpty(stored())
})
