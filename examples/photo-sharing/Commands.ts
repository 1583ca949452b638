/** The commands of a peer's prompt. Each returns the text to show. */
import { errorLine, failCommand } from "distri/cli/Program"
import { type GrantStatus, Peer, type ResourceRequest, Service } from "distri"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { hash } from "node:crypto"
import { basename } from "node:path"
import { draw, Screen } from "./Screen.ts"

/**
 * A chat message between peers. The schema rejects control characters, to protect the receiver's terminal.
 */
export class Say extends Service.make("Say", {
  payload: Schema.String.check(Schema.isPattern(/^\P{Cc}{1,500}$/u))
}) {}

export const fingerprint = (bytes: Uint8Array) => `SHA-256 ${hash("sha256", bytes).slice(0, 16)}`

export const showRequest = ({ name, note, ownerName, state, viewerName, views }: ResourceRequest) =>
  `${viewerName} asks ${ownerName} for ${views} views of ${name}${note && `: "${note}"`}${state === "denied" ? " (denied)" : ""}`

export const showGrant = ({ limit, name, ownerName, state, used, viewerName }: GrantStatus) =>
  `${name} of ${ownerName} for ${viewerName}: ${used} of ${limit} views used, ${state}`

type Run = (
  peer: Peer["Service"],
  ...words: Array<string>
) => Effect.Effect<string, Error, FileSystem.FileSystem | Screen>

const commands: Record<string, Run> = {
  "share FILE": Effect.fnUntraced(function* (peer, file) {
    const bytes = yield* (yield* FileSystem.FileSystem).readFile(file)
    yield* peer.publishInfo([{ name: basename(file), bytes }], { keep: () => true })
    return `published ${basename(file)}, ${fingerprint(bytes)}`
  }),

  catalog: Effect.fnUntraced(function* (peer) {
    const entries = yield* Stream.runCollect(peer.fetchCatalog())
    return (
      entries
        .map(({ bytes, name, ownerName }) => `${ownerName}  ${name}  ${Math.ceil(bytes / 1000)} kB`)
        .join("\n") || "nothing is published"
    )
  }),

  "ask OWNER NAME VIEWS [NOTE]": Effect.fnUntraced(function* (peer, owner, name, views, ...note) {
    yield* peer.requestResource(
      (yield* peer.findPeer(owner)).id,
      name,
      Number(views),
      note.join(" ")
    )
    return `asked ${owner}`
  }),

  "grant VIEWER NAME VIEWS": Effect.fnUntraced(function* (peer, viewer, name, views) {
    const grant = yield* peer.grantResource((yield* peer.findPeer(viewer)).id, name, Number(views))
    return grant === undefined ? "denied" : "granted"
  }),

  "view OWNER NAME": Effect.fnUntraced(function* (peer, owner, name) {
    const { progress } = yield* Screen
    const { bytes, path, remaining } = yield* peer.accessResource(
      (yield* peer.findPeer(owner)).id,
      name,
      {
        onProgress: ({ received, total }) => progress(`${Math.floor((100 * received) / total)} %`)
      }
    )
    return `${yield* draw(bytes)}${fingerprint(bytes)}, ${path}, ${remaining} left`
  }),

  "revoke VIEWER NAME": Effect.fnUntraced(function* (peer, viewer, name) {
    const { id } = yield* peer.findPeer(viewer)
    const grant = (yield* peer.sharedImages).find(
      (one) => one.viewer === id && one.name === name.normalize()
    )
    if (grant === undefined) return yield* failCommand(`${viewer} has no grant of ${name}`)
    return (yield* peer.updatePermissions(grant.id, { revoke: true })).state
  }),

  status: Effect.fnUntraced(function* (peer) {
    const requests = [...(yield* peer.inboxQueue), ...(yield* peer.pendingApproval)]
    const grants = [...(yield* peer.sharedImages), ...(yield* peer.availableResources)]
    return (
      [...requests.map(showRequest), ...grants.map(showGrant)].join("\n") ||
      "no requests and no grants"
    )
  }),

  "say PEER TEXT": Effect.fnUntraced(function* (peer, other, ...words) {
    yield* peer.call((yield* peer.findPeer(other)).id, Say, words.join(" "))
    return "delivered"
  })
}

const help = `${Object.keys(commands).join("\n")}\nquit\n0 views deny a request. Put "quotes" around a name with spaces.`

export const run = Effect.fnUntraced(
  function* (line: string) {
    const [verb = "", ...words] = Array.from(
      line.matchAll(/"([^"]*)"|\S+/g),
      ([word, quoted]) => quoted ?? word
    )
    const [usage, command] =
      Object.entries(commands).find(([usage]) => usage.split(" ")[0] === verb.toLowerCase()) ?? []
    if (usage === undefined || command === undefined) return help
    const needed = usage.match(/ [A-Z]/g)?.length ?? 0
    return words.length < needed ? `usage: ${usage}` : yield* command(yield* Peer, ...words)
  },
  Effect.catch((error) => Effect.succeed(errorLine(error)))
)
