/**
 * Keeps the last mails under `distri dev`, for the dashboard and `distri users mails` (DA41).
 *
 * They are documents, so every node has them, also after a reload. They are encrypted and expire, because the data of
 * development may be copied elsewhere.
 */
import type { SentMail } from "@distri/features/admin/services/UserServices"
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { randomUUID } from "node:crypto"
import type { Mail } from "./BetterAuth.ts"
import { seal, type Secrets, unseal } from "./secrets.ts"

export const DevMails = Collection.make("distri-auth-dev-mails", {
  document: Schema.Struct({ _id: Schema.String, sealed: Schema.String, expiresAt: Schema.Date }),
  expires: "expiresAt"
})

const mailsMax = 50
const textMaxLength = 8000
const keepMs = 86_400_000

const { collection } = DevMails
/** An id begins with its time. */
const newestFirst = { collection, sort: [["_id", -1]] } as const

/** A program in JavaScript may leave a field out. */
const clipped = (text: unknown) => String(text ?? "").slice(0, textMaxLength)

export const makeKeeper = (secrets: Secrets) =>
  Database.useSync((database) => {
    const { documents } = rawOf(database)
    let count = 0
    return Effect.fnUntraced(
      function* ({ kind, subject, text, to, url }: Mail) {
        const nowMs = yield* Clock.currentTimeMillis
        const at = new Date(nowMs).toISOString()
        const id = `${at}-${String(++count).padStart(6, "0")}-${randomUUID().slice(0, 8)}`
        const texts = Object.entries({ kind, to, subject, text, url })
        const mail = {
          id,
          at,
          ...Object.fromEntries(texts.map(([key, one]) => [key, clipped(one)]))
        }
        const sealed = seal(secrets, JSON.stringify(mail))
        const document = { _id: id, sealed, expiresAt: new Date(nowMs + keepMs) }
        yield* documents.execute({ _tag: "AddDocument", collection, document })
        const { found } = yield* documents.read(newestFirst, { skip: mailsMax, limit: 1 })
        if (found[0] === undefined) return
        const filter = { _id: { $lte: found[0].document["_id"]! } }
        yield* documents.execute({ _tag: "DeleteDocuments", collection, filter })
      },
      Effect.catch(({ message }) =>
        Effect.logWarning(`the dashboard will not show a mail: ${message}`)
      )
    )
  })

export const read = ({ documents }: Database["Service"], secrets: Secrets) =>
  Effect.map(documents.read(newestFirst, { limit: mailsMax }), ({ found }) =>
    found.flatMap(({ document }): Array<SentMail> => {
      const json = unseal(secrets, String(document["sealed"]))
      return json === undefined ? [] : [JSON.parse(json)]
    })
  )
