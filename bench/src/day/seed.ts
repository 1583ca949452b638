/** Stores organisations of 10 users and 250 tickets. A ticket has 66 words, and on average three comments of 30. */
import * as Effect from "effect/Effect"
import { createHash, scryptSync } from "node:crypto"
import { times } from "../limits/operations.ts"
import { asOperator } from "./cloud.ts"

export const usersPerOrg = 10
export const ticketsPerOrg = 250
export const password = "correct horse battery"

/** As long as the ids that the database makes. */
export const idOf = (...parts: ReadonlyArray<string | number>) =>
  createHash("md5").update(parts.join()).digest("hex").slice(0, 26)

export const emailOf = (org: number, user: number) => `user-${org}-${user}@example.test`

const syllables = "ba ce di fo gu ha je ki lo mu na pe ri so tu va we xi yo zu".split(" ")

/** The word 0 is the commonest. */
export const wordOf = (rank: number) =>
  Array.from((rank + 20).toString(20), (digit) => syllables[parseInt(digit, 20)]).join("")

/** Among 20,000 words, by Zipf's law. */
export const words = (count: number) =>
  times(count, () => wordOf(Math.floor(20_000 ** Math.random()) - 1)).join(" ")

export const seed = (orgs: number) =>
  asOperator(
    Effect.fnUntraced(function* ({ documents }) {
      const hash = hashOf(password)
      for (let org = 0; org < orgs; org++) {
        const writes = [
          ...people(org, hash),
          ...times(ticketsPerOrg, (at) => ticket(org, at + 1)).flat()
        ]
        const batches = times(Math.ceil(writes.length / 100), (at) =>
          writes.slice(at * 100, at * 100 + 100)
        )
        yield* Effect.forEach(
          batches,
          (operations) =>
            // The log can fill while a large snapshot is written. Such a write has had no effect.
            Effect.retry(documents.execute({ _tag: "Batch", operations } as never), {
              while: ({ _tag }) => _tag === "Overloaded",
              times: 12
            }),
          { concurrency: 4 }
        )
      }
    })
  )

/** As better-auth stores it. */
const hashOf = (text: string) => {
  const salt = idOf("salt")
  const key = scryptSync(text, salt, 64, { N: 16_384, r: 16, p: 1, maxmem: 2 ** 26 })
  return `${salt}:${key.toString("hex")}`
}

const put = (collection: string, id: string, replace: object) => ({
  _tag: "UpdateDocument",
  collection,
  id,
  replace,
  upsert: true
})

const now = new Date()

const people = (org: number, hash: string) => {
  const orgId = idOf("org", org)
  const orgName = `Organisation ${org}`
  const dates = { createdAt: now, updatedAt: now }
  const users = times(usersPerOrg, (user) => {
    const userId = idOf("user", org, user)
    const person = { name: `User ${org}-${user}`, email: emailOf(org, user) }
    const account = { accountId: userId, providerId: "credential", userId, password: hash }
    const role = user === 0 ? "owner" : "agent"
    return [
      put("auth-user", userId, { ...person, emailVerified: true, image: null, ...dates }),
      put("auth-account", idOf("account", org, user), { ...account, ...dates }),
      put("members", idOf("member", org, user), { orgId, orgName, role, userId, ...person })
    ]
  })
  const settings = { name: orgName, slaSeconds: 20, secret: idOf("secret", org) }
  return [put("orgs", orgId, settings), ...users.flat()]
}

const ticket = (org: number, number: number) => {
  const orgId = idOf("org", org)
  const ticketId = idOf("ticket", org, number)
  const texts = times(number % 7, () => words(30))
  const comments = texts.map((text, at) =>
    put("comments", idOf("comment", org, number, at), {
      author: `User ${org}-0`,
      text,
      orgId,
      ticketId,
      number: at + 1,
      at: now
    })
  )
  const document = {
    orgId,
    number,
    createdAt: now,
    subject: words(6),
    body: words(60),
    requester: `customer-${number}@example.test`,
    status: number > 220 ? "open" : number > 200 ? "pending" : "closed",
    assignee: null,
    escalated: false,
    comments: texts.length,
    replies: texts.join(" ")
  }
  return [put("tickets", ticketId, document), ...comments]
}
